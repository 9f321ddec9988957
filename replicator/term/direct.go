package term

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
)

const (
	// directRounds bounds the attempts to write a marker when errors are retriable, such as a leader change. Further retries are
	// left to the caller, whose other partitions wait for this call.
	directRounds = 5
	// markersPerRequest bounds the partitions of one request: a leader writes 1,000 markers in about 0.1 s.
	markersPerRequest = 1000
)

// sealDirectly sends WriteTxnMarkers to each job's partition leader, bypassing the transaction coordinator. Afterwards every
// job is either written or has an error.
func (s *Sealer) sealDirectly(ctx context.Context, jobs []*job) {
	backoff := newBackoff()
	pending := jobs
	for round := 1; ; round++ {
		s.writeMarkers(ctx, withoutError(pending))
		pending = slices.DeleteFunc(slices.Clone(pending), func(j *job) bool { return !retriableAtLeader(j.err) })
		if len(pending) == 0 || round == directRounds || !backoff.Wait(ctx) {
			return
		}
		s.prepare(ctx, pending)
	}
}

// retriableAtLeader reports whether a job that failed with err should be retried within this Seal.
func retriableAtLeader(err error) bool {
	switch {
	case err == nil:
		return false
	case errors.Is(err, kerr.NotLeaderForPartition),
		errors.Is(err, kerr.LeaderNotAvailable),
		errors.Is(err, kerr.UnknownLeaderEpoch),
		errors.Is(err, kerr.FencedLeaderEpoch),
		errors.Is(err, kerr.RequestTimedOut),
		errors.Is(err, kerr.TransactionCoordinatorFenced), // the coordinator epoch changed since DescribeProducers
		errors.Is(err, kerr.UnknownTopicOrPartition),      // a new leader whose metadata lags
		errors.Is(err, ErrNoLeader):                       // often an election in progress
		return true
	case errors.Is(err, ErrDenied), errors.Is(err, ErrUnknownPartition), errors.Is(err, kgo.ErrClientClosed), kafka.Unsupported(err):
		return false
	}
	// Any other Kafka error code is final for this Seal. The remaining errors are connection failures.
	var brokerErr *kerr.Error
	return !errors.As(err, &brokerErr) && !errors.Is(err, ErrSuperseded)
}

// writeMarkers sends one request per leader and chunk, all leaders at the same time.
func (s *Sealer) writeMarkers(ctx context.Context, jobs []*job) {
	for _, j := range jobs {
		j.way = WayDirect
	}
	atLeaders(ctx, jobs, markersPerRequest, s.writeChunk)
}

// writeChunk sends one WriteTxnMarkers request, and stores each partition's result in its job.
func (s *Sealer) writeChunk(ctx context.Context, leader int32, jobs []*job) {
	var resp kmsg.Response
	err := attempt(ctx, func(ctx context.Context) (err error) {
		resp, err = kafka.BrokerOf(ctx, s.dst.Admin(), leader).Request(ctx, markerRequest(jobs))
		return err
	})
	if err != nil {
		fail(jobs, fmt.Errorf("write marker at broker %d: %w", leader, kafka.NameRequest(kmsg.WriteTxnMarkers, err)))
		return
	}
	codes := markerErrors(resp.(*kmsg.WriteTxnMarkersResponse))
	for _, j := range jobs {
		code, ok := codes[j.part()]
		if !ok {
			code = kerr.UnknownServerError.Code
		}
		j.err = markerError(code)
		switch {
		case j.err == nil:
			j.written = true
		case errors.Is(j.err, kerr.ClusterAuthorizationFailed):
			j.directDenied = j.err
		}
	}
}

// markerKey holds the fields that all partitions of one WriteTxnMarkers entry share.
type markerKey struct {
	pid              int64
	epoch            int16
	coordinatorEpoch int32
}

// markerRequest builds one request with an entry per producer id, epoch and coordinator epoch.
func markerRequest(jobs []*job) *kmsg.WriteTxnMarkersRequest {
	var order []markerKey
	parts := make(map[markerKey][]partition)
	for _, j := range jobs {
		m := markerKey{j.pid, j.epoch, j.coordinatorEpoch}
		if _, ok := parts[m]; !ok {
			order = append(order, m)
		}
		parts[m] = append(parts[m], j.part())
	}
	req := kmsg.NewPtrWriteTxnMarkersRequest()
	for _, m := range order {
		entry := kmsg.NewWriteTxnMarkersRequestMarker()
		entry.ProducerID = m.pid
		entry.ProducerEpoch = m.epoch
		entry.CoordinatorEpoch = m.coordinatorEpoch
		for topic, ps := range byTopic(parts[m]) {
			t := kmsg.NewWriteTxnMarkersRequestMarkerTopic()
			t.Topic, t.Partitions = topic, ps
			entry.Topics = append(entry.Topics, t)
		}
		req.Markers = append(req.Markers, entry)
	}
	return req
}

// markerErrors returns each partition's error code.
func markerErrors(resp *kmsg.WriteTxnMarkersResponse) map[partition]int16 {
	codes := make(map[partition]int16)
	for _, m := range resp.Markers {
		for _, t := range m.Topics {
			for _, p := range t.Partitions {
				codes[partition{t.Topic, p.Partition}] = p.ErrorCode
			}
		}
	}
	return codes
}

// markerError translates a WriteTxnMarkers error code. nil means that the leader has written the marker.
func markerError(code int16) error {
	err := kerr.ErrorForCode(code)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		return denied(fmt.Errorf("%w; before Kafka 3.8 only ClusterAction allows direct markers", err), "Alter", "--cluster")
	case errors.Is(err, kerr.InvalidProducerEpoch), errors.Is(err, kerr.ProducerFenced):
		return fmt.Errorf("%w: %w", ErrSuperseded, err)
	}
	return fmt.Errorf("write marker: %w", err)
}
