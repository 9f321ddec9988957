package kafka

import (
	"errors"
	"fmt"
	"net"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Certainty says whether a batch was written, judging by the produce response or the lack of one.
type Certainty int

// The zero value is OutcomeUnknown, so that an unforeseen case never counts as certain.
const (
	OutcomeUnknown    Certainty = iota // the batch may be in the log, now or soon
	OutcomeNotWritten                  // this request wrote nothing
	OutcomeWritten                     // the batch is in the leader's log, replicated as acks requires
)

// RefusedError is one partition's error in a produce response.
type RefusedError struct {
	Err  *kerr.Error
	Base int64  // the response's base offset: -1 if the batch was rejected before the append
	Text string // the broker's error message, "" for none
}

// Error implements error.
func (e *RefusedError) Error() string {
	if e.Text == "" {
		return e.Err.Error()
	}
	return e.Err.Error() + ": " + e.Text
}

// Unwrap returns the kerr error.
func (e *RefusedError) Unwrap() error { return e.Err }

// ProduceError returns one partition's error in a produce response as a *RefusedError, or nil. Pass it to Outcome to learn
// whether the batch was written.
func ProduceError(p *kmsg.ProduceResponseTopicPartition) error {
	if p.ErrorCode == 0 {
		return nil
	}
	e := &RefusedError{Err: kerr.TypedErrorForCode(p.ErrorCode), Base: p.BaseOffset}
	if p.ErrorMessage != nil {
		e.Text = *p.ErrorMessage
	}
	for _, r := range p.ErrorRecords {
		if r.ErrorMessage != nil {
			e.Text = fmt.Sprintf("record %d: %s", r.RelativeOffset, *r.ErrorMessage)
			break // one example is enough
		}
	}
	return e
}

// Outcome returns whether the batch of a produce request is in the log. err comes from ProduceError, or is the error of a
// request that got no response.
//
// A leader that appended, and then lost its leadership or its disk while it waited for the replicas, returns
// NOT_LEADER_FOR_PARTITION, UNKNOWN_TOPIC_OR_PARTITION or KAFKA_STORAGE_ERROR, just like one that rejected the batch at once.
// Only the base offset distinguishes them (kafka.server.DelayedProduce). So the first two are OutcomeNotWritten only in an
// error of ProduceError. A storage error is always OutcomeUnknown.
func Outcome(err error) Certainty {
	if err == nil {
		return OutcomeWritten
	}
	ke, ok := errors.AsType[*kerr.Error](err)
	if !ok {
		return neverSent(err)
	}
	if ke == kerr.DuplicateSequenceNumber {
		return OutcomeWritten
	}
	refusal, told := errors.AsType[*RefusedError](err)
	if told && refusal.Base >= 0 {
		return OutcomeUnknown // appended, but not known to be replicated
	}
	if refusedBeforeAppend(ke) || told && refusedByLeadership(ke) {
		return OutcomeNotWritten
	}
	return OutcomeUnknown
}

// neverSent returns OutcomeNotWritten if there was no connection or no attempt to write, and otherwise OutcomeUnknown.
func neverSent(err error) Certainty {
	if errors.Is(err, ErrNotSent) {
		return OutcomeNotWritten
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return OutcomeNotWritten
	}
	return OutcomeUnknown
}

// refusedByLeadership reports whether e means that the broker is not the leader. It may have noticed before or after the append.
func refusedByLeadership(e *kerr.Error) bool {
	switch e {
	case kerr.NotLeaderForPartition, kerr.LeaderNotAvailable, kerr.UnknownTopicOrPartition, kerr.UnknownTopicID,
		kerr.InconsistentTopicID, kerr.FencedLeaderEpoch, kerr.UnknownLeaderEpoch, kerr.ReplicaNotAvailable:
		return true
	}
	return false
}

// refusedBeforeAppend reports whether e comes from a check that a leader makes only before the append.
func refusedBeforeAppend(e *kerr.Error) bool {
	switch e {
	case kerr.NotEnoughReplicas: // unlike NOT_ENOUGH_REPLICAS_AFTER_APPEND
		return true
	case kerr.OutOfOrderSequenceNumber, kerr.InvalidProducerEpoch, kerr.ProducerFenced, kerr.UnknownProducerID,
		kerr.InvalidProducerIDMapping, kerr.InvalidTxnState, kerr.TransactionCoordinatorFenced: // producer state
		return true
	case kerr.TopicAuthorizationFailed, kerr.ClusterAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed,
		kerr.SaslAuthenticationFailed, kerr.IllegalSaslState, kerr.SecurityDisabled: // authentication and ACLs
		return true
	case kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidTimestamp, kerr.InvalidRecord, kerr.CorruptMessage,
		kerr.UnsupportedCompressionType, kerr.UnsupportedForMessageFormat, kerr.InvalidTopicException,
		kerr.InvalidRequiredAcks, kerr.InvalidRequest, kerr.UnsupportedVersion: // the request's content
		return true
	}
	return false
}
