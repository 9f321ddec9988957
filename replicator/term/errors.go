package term

import (
	"errors"
	"fmt"

	"lockstep/internal/base/grants"
)

var (
	// ErrDenied says that an ACL is missing. A *DeniedError wraps it, and has the command that grants the ACL.
	ErrDenied = errors.New("not authorized")
	// ErrSuperseded says that the partition's leader or the coordinator knows a newer term, so the sealer's own term is fenced.
	ErrSuperseded = errors.New("a newer term has sealed the partition")
	// ErrNoLeader says that a partition has no leader, so it cannot be sealed until one is elected.
	ErrNoLeader = errors.New("partition has no leader")
	// ErrUnknownPartition says that the partition does not exist on the target, or that its topic now has another id.
	ErrUnknownPartition = errors.New("target does not have the partition")
	// ErrBelowMinISR says that a seal by transaction skipped a partition below min.insync.replicas. The transaction would hang on
	// that partition, and block every later term of the link.
	ErrBelowMinISR = errors.New("too few replicas in sync")
	// ErrNoMarker says that the marker was not found in the partition's log before the deadline. It may still be written.
	ErrNoMarker = errors.New("marker not found in the partition's log")
	// ErrOldID says that a lane was written under a producer id that the coordinator no longer uses. Only a direct marker can
	// fence that id, and direct markers are denied.
	ErrOldID = errors.New("only a direct marker fences a term of a forgotten producer id")
	// ErrNoSeal says that the target offers no way to seal the partition. Seal has instead waited, for a limited time, until the
	// log stopped growing.
	ErrNoSeal = errors.New("the target does not offer WriteTxnMarkers, so there is no seal")
	// ErrNoTransactions says that the target does not offer transactions, or that they must not be used there: see
	// [kafka.Capabilities.Seals].
	ErrNoTransactions = errors.New("transactional ids are not used on this target")
)

// txnIDUnusable reports whether err says that the transactional id is denied by an ACL, or unsupported on the target.
func txnIDUnusable(err error) bool {
	return errors.Is(err, ErrDenied) || errors.Is(err, ErrNoTransactions)
}

// DeniedError describes a missing ACL. It wraps ErrDenied and the broker's error.
type DeniedError struct {
	Operation string // as kafka-acls.sh spells it, for example "Alter"
	Resource  string // the options of kafka-acls.sh that name the resource, for example "--cluster"
	Err       error
}

func deniedTopic(err error, operation, topic string) *DeniedError {
	return denied(err, operation, grants.Named(grants.Topic, grants.Name{Text: topic}))
}

func denied(err error, operation, resource string) *DeniedError {
	return &DeniedError{Operation: operation, Resource: resource, Err: err}
}

// deniedID returns the error for a missing ACL on a transactional id.
func deniedID(err error, txnID string) *DeniedError {
	return denied(err, "Write", grants.Named(grants.TransactionalID, grants.Name{Text: txnID}))
}

// Error implements error.
func (e *DeniedError) Error() string {
	return fmt.Sprintf("%s on %s is missing on the target (%v); grant it: %s", e.Operation, e.Resource, e.Err, e.Grant())
}

// Unwrap lets errors.Is find both ErrDenied and the broker's error.
func (e *DeniedError) Unwrap() []error { return []error{ErrDenied, e.Err} }

// Grant returns the kafka-acls.sh command that adds the ACL. The operator fills in the server and the principal, because a
// client does not know which principal the broker mapped it to.
func (e *DeniedError) Grant() string { return grants.Hint(e.Operation, e.Resource) }
