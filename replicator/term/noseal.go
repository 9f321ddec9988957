package term

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

const (
	// quietTime is how long the end offset of a partition that cannot be sealed must stay the same. It covers the requests that a
	// killed process left in the network or at the broker, and the time until a running process reads that it must stop.
	quietTime = 2 * time.Second
	// quietRounds bounds that wait: the log never stops growing if an application produces to it.
	quietRounds = 5
)

// sealWithoutMarkers handles a target that does not offer WriteTxnMarkers. own are the jobs of t's producer id, which are
// sealed by transaction if the operator allows it. All others, including the jobs of old ids, get ErrNoSeal.
func (s *Sealer) sealWithoutMarkers(ctx context.Context, t model.Term, own, old []*job, offered kafka.Seals) {
	why := ErrNoSeal
	if s.dst.MarkersOff() {
		why = noSealError{kafka.ErrMarkersOff}
	}
	if offered.Transaction {
		s.retryPrepare(ctx, own)
		tried := withoutError(own)
		// A link that has sealed by transaction keeps the error of a revoked ACL, as on Apache Kafka, rather than go on unsealed.
		if err := s.sealByTransaction(ctx, t, own, offered); !txnIDUnusable(err) || s.Way() == WayTransaction {
			if slices.ContainsFunc(tried, func(j *job) bool { return j.written }) {
				s.setWay(WayTransaction)
			}
			s.awaitQuiet(ctx, old, why)
			return
		}
		for _, j := range tried {
			j.way = WayNone
			j.err = nil
		}
	}
	s.setWay(WayNone)
	s.awaitQuiet(ctx, slices.Concat(own, old), why)
}

// awaitRejected treats the partitions whose topic has rejected the marker like those of a target without markers. The link keeps
// its way for the others.
func (s *Sealer) awaitRejected(ctx context.Context, jobs []*job) {
	rejected := xslices.Filter(jobs, func(j *job) bool { return kafka.TopicRejectsMarkers(j.err) })
	for _, j := range rejected {
		j.way = WayNone
		j.err = nil
	}
	s.awaitQuiet(ctx, rejected, noSealError{kafka.ErrMarkersRejected})
}

// noSealError is ErrNoSeal with another cause.
type noSealError struct{ error }

func (e noSealError) Unwrap() []error { return []error{e.error, ErrNoSeal} }

// awaitQuiet waits until the partitions' end offsets stop moving, and then gives why to those that have no other error.
func (s *Sealer) awaitQuiet(ctx context.Context, jobs []*job, why error) {
	moving := withoutError(jobs)
	for round := 0; round < quietRounds && len(moving) > 0; round++ {
		if !pause.For(ctx, quietTime) {
			fail(moving, fmt.Errorf("wait until the log stops growing: %w", context.Cause(ctx)))
			break
		}
		before := make(map[*job]int64, len(moving))
		for _, j := range moving {
			before[j] = j.readOffset
			j.producerState = nil
		}
		s.prepare(ctx, moving)
		moving = slices.DeleteFunc(withoutError(moving), func(j *job) bool { return j.readOffset == before[j] })
	}
	fail(jobs, why)
}
