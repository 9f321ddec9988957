package kafka

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka/login"
	"lockstep/internal/model"
)

// Action is what a loop does about an error.
type Action int

// The actions, from the lightest to the heaviest.
const (
	None    Action = iota // there is no error
	Retry                 // repeat the request after a short pause
	Refresh               // refresh the metadata, then repeat the request
	Reopen                // the offset, sequence or producer epoch is no longer valid: inspect both logs again
	Wait                  // needs a change outside Lockstep; retry every few seconds
	Stop                  // would fail for ever: an operator has to act
)

// ErrRecreated means that a topic has another id than expected: either it was deleted and recreated, or the responding
// broker's metadata is stale. Only a lasting mismatch proves the former. It is wrapped together with UNKNOWN_TOPIC_ID.
var ErrRecreated = errors.New("the topic has another id")

// ErrNotOffered says that a cluster does not offer a request. Test for it with Unsupported, which also knows the errors of
// the client library and of brokers.
var ErrNotOffered = errors.New("not offered by the cluster")

// Unsupported reports whether an error means that the cluster does not offer a request, or not in a version that can be used.
func Unsupported(err error) bool {
	if err == nil {
		return false
	}
	if errors.Is(err, ErrNotOffered) || errors.Is(err, kerr.UnsupportedVersion) {
		return true
	}
	// The client library does not send a request that ApiVersions lacks, and does not export its errors for that.
	text := err.Error()
	return strings.Contains(text, "broker is too old") || strings.Contains(text, "request key is unknown")
}

// NameRequest replaces an error that is Unsupported by one that names the request. Other errors stay as they are.
func NameRequest(key kmsg.Key, err error) error {
	if !Unsupported(err) || errors.Is(err, ErrNotOffered) {
		return err
	}
	return fmt.Errorf("%s is %w", key.Name(), ErrNotOffered)
}

// Classify returns the action for any error of this package, a broker or a connection, and the reason to show. It is the only
// place where the program decides that. A cancelled context is Retry: the caller that cancelled it knows to stop.
func Classify(err error) (Action, model.Reason) {
	if err == nil {
		return None, model.ReasonNone
	}
	if errors.Is(err, ErrRecreated) {
		// One stale broker must not stop a lane; topicsync stops the lane if the ids keep differing.
		return Refresh, model.ReasonRecreated
	}
	if errors.Is(err, ErrBrokersDown) {
		return Wait, model.ReasonLeaderUnavailable
	}
	if produce, ok := errors.AsType[*RefusedError](err); ok && produce.Err == kerr.PolicyViolation {
		// Apache Kafka has no policy for produce requests. Event Hubs responds so when it throttles one beyond its timeout.
		return Wait, model.ReasonThrottled
	}
	if ke, ok := errors.AsType[*kerr.Error](err); ok {
		return classifyBroker(ke)
	}
	return classifyClient(err)
}

// classifyBroker classifies a broker's error code.
func classifyBroker(e *kerr.Error) (Action, model.Reason) {
	for _, judge := range []func(*kerr.Error) (Action, model.Reason){classifyLeader, classifyPosition, classifyAccess, classifyContent, classifyTransient} {
		if action, reason := judge(e); action != None {
			return action, reason
		}
	}
	if e.Retriable {
		return Refresh, model.ReasonLeaderUnavailable // a refresh before the retry never harms
	}
	return Stop, model.ReasonRefused // a retry would get the same response
}

// classifyLeader classifies errors about leadership and the availability of replicas.
func classifyLeader(e *kerr.Error) (Action, model.Reason) {
	switch e {
	case kerr.NotLeaderForPartition, kerr.LeaderNotAvailable, kerr.FencedLeaderEpoch, kerr.ReplicaNotAvailable,
		kerr.NotController, kerr.NotCoordinator, kerr.BrokerNotAvailable, kerr.ListenerNotFound, kerr.BrokerIDNotRegistered,
		kerr.StaleBrokerEpoch, kerr.RebootstrapRequired, kerr.InconsistentClusterID:
		return Refresh, model.ReasonLeaderUnavailable // an election has happened or is in progress
	case kerr.UnknownTopicOrPartition, kerr.UnknownTopicID, kerr.InconsistentTopicID:
		// A new topic's leader returns these for 200 ms, a broker with stale metadata for longer. The code that watches topics decides
		// whether the topic was really deleted or recreated.
		return Refresh, model.ReasonLeaderUnavailable
	case kerr.KafkaStorageError:
		return Refresh, model.ReasonLeaderUnavailable // that broker's disk failed: another one takes over
	case kerr.UnknownLeaderEpoch, kerr.OffsetNotAvailable:
		return Retry, model.ReasonLeaderUnavailable // the right broker, which has not caught up with its own election
	case kerr.PreferredLeaderNotAvailable, kerr.EligibleLeadersNotAvailable:
		return Wait, model.ReasonLeaderUnavailable // no replica that could lead is alive
	case kerr.NotEnoughReplicas, kerr.NotEnoughReplicasAfterAppend:
		return Wait, model.ReasonMinISR // too few replicas are alive for acks=all
	}
	return None, model.ReasonNone
}

// classifyPosition classifies errors about an unexpected offset, sequence or producer epoch.
func classifyPosition(e *kerr.Error) (Action, model.Reason) {
	switch e {
	case kerr.OffsetOutOfRange:
		return Reopen, model.ReasonGap // below the log start or beyond the log end: the caller has to list both offsets
	case kerr.OffsetMovedToTieredStorage:
		return Retry, model.ReasonLeaderUnavailable
	case kerr.OutOfOrderSequenceNumber, kerr.DuplicateSequenceNumber, kerr.UnknownProducerID:
		// Never recover by resetting the sequence: the target's batch headers show which records were written.
		return Reopen, model.ReasonDiverged
	case kerr.InvalidProducerEpoch, kerr.ProducerFenced, kerr.InvalidProducerIDMapping, kerr.InvalidTxnState,
		kerr.TransactionCoordinatorFenced, kerr.TransactionAbortable:
		return Reopen, model.ReasonSuperseded // a newer term has fenced the producer; the state topic names its owner
	}
	return None, model.ReasonNone
}

// classifyAccess classifies authentication and authorisation errors. All are Wait: the next try picks up a new ACL or a
// renewed secret or certificate, and a starting broker also rejects requests for a moment.
func classifyAccess(e *kerr.Error) (Action, model.Reason) {
	switch e {
	case kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed,
		kerr.TransactionalIDAuthorizationFailed, kerr.DelegationTokenAuthorizationFailed,
		kerr.SaslAuthenticationFailed, kerr.UnsupportedSaslMechanism, kerr.IllegalSaslState, kerr.SecurityDisabled:
		return Wait, model.ReasonNotAuthorized
	}
	return None, model.ReasonNone
}

// classifyContent classifies errors about the records themselves: the same bytes would be rejected again.
func classifyContent(e *kerr.Error) (Action, model.Reason) {
	switch e {
	case kerr.MessageTooLarge, kerr.RecordListTooLarge:
		return Stop, model.ReasonTooLarge
	case kerr.InvalidTimestamp:
		return Stop, model.ReasonTimestampRefused
	case kerr.CorruptMessage:
		return Stop, model.ReasonCorrupt // Kafka calls it retriable, but a retry would send the same batch
	case kerr.InvalidRecord, kerr.UnsupportedCompressionType, kerr.UnsupportedForMessageFormat, kerr.PolicyViolation,
		kerr.InvalidTopicException, kerr.InvalidRequiredAcks, kerr.InvalidRequest, kerr.UnsupportedVersion:
		return Stop, model.ReasonRefused
	}
	return None, model.ReasonNone
}

// classifyTransient classifies errors that clear without intervention.
func classifyTransient(e *kerr.Error) (Action, model.Reason) {
	switch e {
	case kerr.RequestTimedOut, kerr.NetworkException:
		return Refresh, model.ReasonNetwork // the broker is cut off from the others: perhaps it does not lead any more
	case kerr.FetchSessionIDNotFound, kerr.InvalidFetchSessionEpoch, kerr.FetchSessionTopicIDError:
		return Retry, model.ReasonNetwork // Session's next request repairs it
	case kerr.CoordinatorLoadInProgress, kerr.CoordinatorNotAvailable, kerr.ConcurrentTransactions,
		kerr.UnstableOffsetCommit, kerr.RebalanceInProgress, kerr.ReassignmentInProgress, kerr.OperationNotAttempted:
		return Retry, model.ReasonLeaderUnavailable
	case kerr.ThrottlingQuotaExceeded:
		return Wait, model.ReasonThrottled
	case kerr.UnknownServerError:
		return Wait, model.ReasonRefused // an internal broker error: it may clear, but rapid retries do not help
	}
	return None, model.ReasonNone
}

// classifyClient classifies errors that carry no broker error code.
func classifyClient(err error) (Action, model.Reason) {
	if isSecurityErr(err) {
		return Wait, model.ReasonNotAuthorized // files and secrets are read again for the next connection
	}
	if Unsupported(err) {
		return Stop, model.ReasonRefused // the client library will never send this request
	}
	if errors.Is(err, ErrEmpty) {
		return Retry, model.ReasonLeaderUnavailable
	}
	if errors.Is(err, errNoAnswer) {
		return Refresh, model.ReasonNetwork // checked first, because it is wrapped together with the context's error
	}
	if errors.Is(err, context.Canceled) || errors.Is(err, ErrNotSent) || errors.Is(err, kgo.ErrClientClosed) {
		return Retry, model.ReasonNetwork // a loop, pipeline or client was closed; its successor resumes
	}
	// The rest are refused or timed-out dials, cut connections, brokers unknown to the client, unreadable responses and omitted
	// partitions. The library exports few of these errors, so most cannot be distinguished. A metadata refresh is cheap and safe
	// for all of them.
	return Refresh, model.ReasonNetwork
}

// isSecurityErr reports whether err is a failure to authenticate Lockstep or the broker.
func isSecurityErr(err error) bool {
	if _, ok := errors.AsType[*login.Error](err); ok {
		return true
	}
	if _, ok := errors.AsType[*certError](err); ok {
		return true
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return true
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" {
		return true // a TLS alert: the broker rejected our certificate or TLS version
	}
	var (
		authority x509.UnknownAuthorityError
		host      x509.HostnameError
		invalid   x509.CertificateInvalidError
	)
	return errors.As(err, &authority) || errors.As(err, &host) || errors.As(err, &invalid)
}
