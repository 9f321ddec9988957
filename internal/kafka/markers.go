package kafka

import (
	"cmp"
	"context"
	"errors"
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/xslices"
)

// MarkersPerRequest is about how many markers one call of [Cluster.WriteMarkers] writes, in some 40 ms of a broker's thread.
const MarkersPerRequest = 1000

// ErrMarkersOff says that no marker was written because the link forbids it.
var ErrMarkersOff = errors.New("the link has markers: none")

// SealOff is the stored way of a seal that markers: none has prevented. Unlike "none", it says nothing of what the target allows,
// and older releases ignore it.
const SealOff = "off"

// ErrMarkersRejected says that one mirror takes no markers, although its cluster offers them.
var ErrMarkersRejected = errors.New("the mirror rejects markers, as a diskless topic does")

// SealRejected is the stored way of a seal that ended with ErrMarkersRejected. It says nothing of the link's other mirrors.
const SealRejected = "rejected"

// MarkersOff reports whether these are the clients of a link with markers: none.
func (c *Cluster) MarkersOff() bool { return c.cfg.NoMarkers }

// WhyNoMarkers returns the reason for a cluster whose Capabilities lack WriteTxnMarkers.
func (c *Cluster) WhyNoMarkers() string {
	return Lack{Use: Use{Key: kmsg.WriteTxnMarkers}, Cluster: c.Name(), Off: c.MarkersOff()}.cause()
}

// Marking asks for abort markers in a partition, each of which takes one offset. They leave the producer's sequence alone.
type Marking struct {
	Part
	Marker
	Wanted int64

	// Set by [Cluster.WriteMarkers]. After an error, any of the markers may have been written, or may be later.
	Sent int64 // at least 1, at most Wanted
	// End is the high watermark after the markers. A leader reports one outcome for all markers of a partition, so only End shows
	// that none was rejected.
	End int64
	Err error
}

// Marker is the producer that a marker belongs to. [Cluster.WriteMarkers] raises CoordinatorEpoch if the leader demands that.
type Marker struct {
	PID              int64
	Epoch            int16
	CoordinatorEpoch int32
}

// WriteMarkers sends the first markers of each partition to their leader. It repeats none that may have been written.
func (c *Cluster) WriteMarkers(ctx context.Context, leader int32, all []*Marking) {
	if c.MarkersOff() {
		for _, m := range all {
			m.Err = ErrMarkersOff
		}
		return
	}
	c.writeMarkersOnce(ctx, leader, all)
	fenced := xslices.Filter(all, func(m *Marking) bool { return errors.Is(m.Err, kerr.TransactionCoordinatorFenced) })
	if len(fenced) == 0 {
		return
	}
	// The producer has had a real transaction. An epoch above that coordinator's would make its next one hang.
	described := c.DescribeProducers(ctx, xslices.Map(fenced, func(m *Marking) Part { return m.Part }))
	for _, m := range fenced {
		known, _ := described[m.Part].Find(m.PID)
		m.CoordinatorEpoch = max(0, known.CoordinatorEpoch)
	}
	c.writeMarkersOnce(ctx, leader, fenced)
	for _, m := range fenced {
		if err := described[m.Part].Err; err != nil && errors.Is(m.Err, kerr.TransactionCoordinatorFenced) {
			m.Err = err // which may pass
		}
	}
}

// writeMarkersOnce takes one round trip: a broker handles the ListOffsets request after it has responded to the markers before it.
func (c *Cluster) writeMarkersOnce(ctx context.Context, leader int32, all []*Marking) {
	parts := make([]located, len(all))
	for i, m := range all {
		parts[i].Part = m.Part
		parts[i].leader.Epoch = -1
	}
	responses, err := c.inOrder(ctx, leader, markersRequest(all), listOffsetsRequest(parts, AtEnd, false))
	if err != nil {
		for _, m := range all {
			m.Err = NameRequest(kmsg.WriteTxnMarkers, err)
		}
		return
	}
	errs := markerErrors(responses[0].(*kmsg.WriteTxnMarkersResponse))
	ends := readOffsets(responses[1].(*kmsg.ListOffsetsResponse), parts)
	for _, m := range all {
		m.End = ends[m.Part].Offset
		m.Err = cmp.Or(errs[m.key()], ends[m.Part].Err)
	}
}

// inOrder pipelines requests to a broker, on a connection that carries neither batches nor admin requests.
func (c *Cluster) inOrder(ctx context.Context, broker int32, reqs ...kmsg.Request) ([]kmsg.Response, error) {
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	pipe := NewPipeline(c.produce, broker, len(reqs))
	responses, errs := make([]kmsg.Response, len(reqs)), make([]error, len(reqs))
	var running sync.WaitGroup
	running.Go(func() { pipe.Run(ctx) })
	for i, req := range reqs {
		done := func(resp kmsg.Response, err error) {
			responses[i], errs[i] = resp, err
			if i == len(reqs)-1 {
				cancel()
			}
		}
		if err := pipe.Send(ctx, req, done); err != nil {
			done(nil, err)
		}
	}
	running.Wait()
	return responses, cmp.Or(errs...)
}

// markersRequest gives the partitions one marker each in turn, until the request is full, and sets Sent.
func markersRequest(all []*Marking) *kmsg.WriteTxnMarkersRequest {
	req := kmsg.NewPtrWriteTxnMarkersRequest()
	for turn, total := int64(1), 0; len(all) > 0 && total < MarkersPerRequest; turn++ {
		for marker, same := range xslices.Group(all, func(m *Marking) Marker { return m.Marker }) {
			entry := kmsg.NewWriteTxnMarkersRequestMarker()
			entry.ProducerID = marker.PID
			entry.ProducerEpoch = marker.Epoch
			entry.CoordinatorEpoch = marker.CoordinatorEpoch
			for topic, ms := range xslices.Group(same, func(m *Marking) string { return m.Topic }) {
				partitions := xslices.Map(ms, func(m *Marking) int32 { return m.Partition })
				entry.Topics = append(entry.Topics, kmsg.WriteTxnMarkersRequestMarkerTopic{Topic: topic, Partitions: partitions})
			}
			req.Markers = append(req.Markers, entry)
		}
		for _, m := range all {
			m.Sent = turn
		}
		total += len(all)
		all = xslices.Filter(all, func(m *Marking) bool { return m.Wanted > turn })
	}
	return req
}

func markerErrors(resp *kmsg.WriteTxnMarkersResponse) map[partKey]error {
	errs := make(map[partKey]error)
	for _, m := range resp.Markers {
		for _, t := range m.Topics {
			for _, p := range t.Partitions {
				key := partKey{t.Topic, p.Partition}
				errs[key] = cmp.Or(errs[key], kerr.ErrorForCode(p.ErrorCode))
			}
		}
	}
	return errs
}

// MarkersRefused reports whether an error says that this client cannot write markers, so that none was written.
func MarkersRefused(err error) bool {
	return errors.Is(err, kerr.ClusterAuthorizationFailed) || errors.Is(err, kerr.TransactionCoordinatorFenced) || Unsupported(err) ||
		errors.Is(err, ErrMarkersOff) || TopicRejectsMarkers(err)
}

// TopicRejectsMarkers reports whether the error of WriteTxnMarkers or AddPartitionsToTxn says that the topic takes no markers.
// Inkless responds so for a diskless topic.
func TopicRejectsMarkers(err error) bool {
	return errors.Is(err, kerr.UnsupportedForMessageFormat) || errors.Is(err, kerr.InvalidTopicException)
}

// markerProbeTimeout is short, since a failover's plan waits for the probe.
const markerProbeTimeout = 2 * time.Second

// RefusesMarkers reports whether the cluster is known to deny this client markers, or not to offer them. It writes nothing: it asks
// for a marker in a partition that cannot exist.
func (c *Cluster) RefusesMarkers(ctx context.Context) bool {
	if c.MarkersOff() {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, markerProbeTimeout)
	defer cancel()
	if caps, err := c.Capabilities(ctx); err == nil && !caps.Seals().Direct {
		return true
	}
	probe := &Marking{Part: Part{Topic: "lockstep.probe", Partition: math.MaxInt32}, Wanted: 1}
	// The wrapper keeps the client library from looking for the partition's leader.
	resp, err := c.admin.Request(ctx, struct{ kmsg.Request }{markersRequest([]*Marking{probe})})
	if err == nil {
		err = markerErrors(resp.(*kmsg.WriteTxnMarkersResponse))[probe.key()]
	}
	return MarkersRefused(err)
}
