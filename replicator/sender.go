package replicator

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/failpoint"
	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator/internal/flow"
)

const (
	// sendBytes and sendParts bound one produce request. Many partitions share it, since a request per batch is slow for small batches.
	sendBytes = flow.RequestBytes
	sendParts = 256
	// linger is how long a request waits for lanes that are still being prepared, unless a lane has a backlog.
	linger = time.Millisecond
	// crowdedAfter is how many full requests in a row wait for the window before their connection counts as the limit.
	crowdedAfter = 16
	// produceTimeout is how long a leader waits for its followers.
	produceTimeout = 30 * time.Second
)

// route is one of the connections to a target broker.
type route struct {
	broker int32
	slot   int32 // 0: the first one; above: an extra one
}

// sender produces over one connection to a target broker, several requests in flight in a fixed order.
type sender struct {
	route
	pool   *senders
	ready  *queue // lanes that may have a batch to send
	pipe   *kafka.Pipeline
	cancel context.CancelFunc

	window   flow.SendWindow
	usage    flow.Usage
	throttle flow.Throttle
	retiring bool // its lanes were moved back to the first connection; only runSpreader uses this
}

// run sends until ctx ends. Requests without a response then fail, and waiting lanes are passed to the next sender.
func (s *sender) run(ctx context.Context) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.pipe.Run(ctx)
	}()
	unsent, err := s.loop(ctx)
	<-done
	if unsent != nil {
		s.handleResponse(unsent, nil, err) // after the pipeline has ended: lanes need their responses in the order of sending
	}
	if s.pool.work.Err() == nil {
		s.pool.wake(s.ready.drain()...)
	}
}

// loop sends until ctx ends. If a request could not be sent, it returns that request and the error.
func (s *sender) loop(ctx context.Context) (unsent *produceRequest, err error) {
	crowded := 0
	for {
		// Wait for the window before taking batches, so that those which become ready meanwhile fill the request.
		waited := s.window.Await(ctx, s.pool.load.Target.RoundTrip())
		l, ok := s.ready.wait(ctx)
		if !ok {
			return nil, nil
		}
		if s.pool.load.Busy.Load() == 0 && !l.m.preparers.queue.empty() {
			pause.For(ctx, linger)
		}
		if ctx.Err() != nil || !s.pool.suspension.await(ctx) {
			s.ready.push(l)
			return nil, nil
		}
		r := s.gather(l)
		if r == nil {
			continue
		}
		crowded++
		if !waited || !r.full() {
			crowded = 0
		}
		r.crowded = crowded >= crowdedAfter
		if err := s.send(ctx, r); err != nil {
			return r, err
		}
	}
}

// produceRequest is the batches of one request, in order.
type produceRequest struct {
	batches []*outgoing
	size    int
	crowded bool // more lanes wait than the connection serves
}

func (r *produceRequest) full() bool { return r.size >= sendBytes || len(r.batches) >= sendParts }

// gather takes one batch of each ready lane, up to a request's bounds. Every response queues its lanes again, so a lane may
// appear twice. Its second batch waits for the next request, since a broker rejects two for one partition.
func (s *sender) gather(first *lane) *produceRequest {
	r, id := &produceRequest{}, s.pool.requests.Add(1)
	var again []*lane
	for l := first; l != nil; l = s.next(r) {
		if l.lastRequest.Load() == id {
			again = append(again, l)
			continue
		}
		o := l.take(s)
		if o == nil {
			continue
		}
		l.lastRequest.Store(id)
		r.batches = append(r.batches, o)
		r.size += len(o.raw)
		if l.sendable() {
			again = append(again, l)
		}
	}
	s.ready.push(again...)
	if len(r.batches) == 0 {
		return nil
	}
	return r
}

// next returns the next lane for a request, or nil if the request is full or no lane is ready.
func (s *sender) next(r *produceRequest) *lane {
	if r.full() {
		return nil
	}
	l, _ := s.ready.pop()
	return l
}

// send starts a request. An error means that it was not sent, because the pipeline has ended.
func (s *sender) send(ctx context.Context, r *produceRequest) error {
	failpoint.Pass("before_send")
	f := s.window.Sent(int64(r.size), s.pool.now())
	err := s.pipe.Send(ctx, s.encode(r), func(resp kmsg.Response, err error) {
		failpoint.Pass("before_answer")
		s.handleResponse(r, resp, err)
		s.adjustFlow(f, r.crowded, err == nil)
	})
	failpoint.Pass("after_send")
	if s.slot != 0 {
		failpoint.Pass("after_extra_send")
	}
	return err
}

// adjustFlow records a finished request in the window, and asks runSpreader for more connections if this one is the limit.
// They do not help against a quota, which counts all connections of a client together.
func (s *sender) adjustFlow(f flow.Flight, crowded, responded bool) {
	now := s.pool.now()
	rate, slow := s.window.Done(f, s.pool.load.Target.RoundTrip(), now)
	if !responded {
		s.usage.Failed.Store(true)
		return
	}
	s.usage.Worked.Store(true)
	s.usage.Bytes.Add(f.Size)
	if !slow && !crowded && !s.pool.stress || s.throttle.Recent(now) > 0 {
		return
	}
	if s.usage.Limited(rate, slow, now) {
		select {
		case s.pool.crowded <- s:
		default: // the next response tries again
		}
	}
}

func (s *sender) encode(r *produceRequest) kmsg.Request {
	return kafka.ProduceRequest(produceTimeout, func(yield func(kafka.Part, []byte) bool) {
		for _, o := range r.batches {
			if !yield(o.lane.dstPart(), o.raw) {
				return
			}
		}
	})
}

// errPartitionOmitted is the outcome of a batch whose partition is missing from the response.
var errPartitionOmitted = errors.New("the response omits the partition")

// partitionResponse is one partition's part of a produce response. It has the topic's id from version 13 on, and its name before.
type partitionResponse struct {
	topic      string
	id         model.TopicID
	partition  int32
	base       int64
	appendTime int64
	err        error
}

// handleResponse passes each batch's outcome to its lane. An error of the whole request, err, is the outcome of every batch.
func (s *sender) handleResponse(r *produceRequest, resp kmsg.Response, err error) {
	var responses []partitionResponse
	if pr, ok := resp.(*kmsg.ProduceResponse); ok && err == nil {
		s.pool.noteThrottle(sideTarget, &s.throttle, pr.ThrottleMillis)
		responses = partitionResponses(pr, len(r.batches))
	}
	var lanes []*lane
	for i, o := range r.batches {
		a := partitionResponse{err: err}
		if err == nil {
			a = responseFor(responses, o.lane.dstPart(), i)
		}
		s.pool.deliver(o, a)
		if o.lane.sendable() {
			lanes = append(lanes, o.lane)
		}
	}
	// All at once, so that the next request is filled with all of them.
	s.pool.wake(lanes...)
}

// deliver passes a batch's response to its lane.
func (ss *senders) deliver(o *outgoing, a partitionResponse) {
	if a.err == nil {
		ss.checkAppendTime(o.lane, o, a.appendTime)
		a.err = o.lane.checkFirstWriter(a.appendTime)
	}
	o.lane.settle(o, a.base, a.err)
}

func partitionResponses(pr *kmsg.ProduceResponse, expected int) []partitionResponse {
	responses := make([]partitionResponse, 0, expected)
	for i := range pr.Topics {
		t := &pr.Topics[i]
		for j := range t.Partitions {
			p := &t.Partitions[j]
			responses = append(responses, partitionResponse{t.Topic, t.TopicID, p.Partition, p.BaseOffset, p.LogAppendTime, kafka.ProduceError(p)})
		}
	}
	return responses
}

// responseFor finds a partition's response. It starts at likelyIndex, since responses are usually in the request's order.
func responseFor(responses []partitionResponse, p kafka.Part, likelyIndex int) partitionResponse {
	for i := range responses {
		a := &responses[(likelyIndex+i)%len(responses)]
		if a.partition == p.Partition && (a.id == p.ID && a.topic == "" || a.topic == p.Topic) {
			return *a
		}
	}
	return partitionResponse{err: errPartitionOmitted}
}
