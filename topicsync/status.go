package topicsync

import (
	"errors"
	"fmt"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/topicsync/claims"
	"lockstep/topicsync/configs"
)

// TopicState is the sync state of one source topic.
type TopicState string

// The states.
const (
	TopicCopied        TopicState = "copied"         // every lane has been offered
	TopicWaiting       TopicState = "waiting"        // a transient condition, such as a partition without a leader
	TopicFailed        TopicState = "failed"         // an operator has to act; retries continue
	TopicSkipped       TopicState = "skipped"        // the link does not copy it
	TopicSourceDeleted TopicState = "source_deleted" // deleted on the source; the mirror stays
	TopicTargetLost    TopicState = "target_lost"    // the mirror was deleted
)

// TopicStatus is the status of one source topic and its mirror.
type TopicStatus struct {
	Link, Topic, DstTopic string
	State                 TopicState
	Detail                string // the reason for State, or a note; may be ""
	Remedy                string // a command or configuration change; "" if no action is needed
	Partitions            int    // on the source
	DstPartitions         int
	Ready                 int // lanes that were offered
	// Left lists the source's topic configs that were omitted or changed when the mirror was created.
	Left  []configs.Left
	Since time.Time // when State last changed
	Err   error
}

// statusOf derives a wanted topic's status from its number of offered lanes and its error in this pass.
func statusOf(link string, w Wanted, ready int, err error) TopicStatus {
	s := TopicStatus{
		Link: link, Topic: w.Src.Name, DstTopic: w.Dst.Name, Err: err, Ready: ready,
		Partitions: len(w.Src.Parts), DstPartitions: len(w.Dst.Parts),
	}
	switch refusal, refused := errors.AsType[*claims.Refusal](err); {
	case refused:
		s.State, s.Remedy = TopicFailed, refusal.Remedy
	case errors.Is(err, errTargetLost):
		s.State = TopicTargetLost
		s.Remedy = model.Remedy(model.ReasonTargetLost, model.Lane{Link: link, Topic: w.Src.Name})
	case err != nil && kafka.Retriable(err):
		s.State = TopicWaiting
	case err != nil:
		s.State = TopicFailed
	case ready < s.Partitions || s.Partitions == 0:
		s.State = TopicWaiting
		s.Detail = fmt.Sprintf("%d of %d lanes are ready", ready, s.Partitions)
	default:
		s.State = TopicCopied
		if extra := s.DstPartitions - s.Partitions; extra > 0 {
			s.Detail = fmt.Sprintf("the target has %d partitions more than the source; they stay empty", extra)
		}
	}
	if err != nil {
		s.Detail = err.Error()
	}
	if te := (*TopicError)(nil); errors.As(err, &te) {
		s.Remedy = te.Hint
	}
	return s
}

func (s *TopicStatus) setSourceDeleted() {
	s.State = TopicSourceDeleted
	s.Since = time.Now()
	s.Ready = 0
	s.Err = nil
	s.Detail = "the source topic is gone; the target keeps its copy"
	s.Remedy = ""
}
