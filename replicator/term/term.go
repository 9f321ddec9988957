package term

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

const (
	// rotateAt is the epoch from which Take repeats InitProducerId until the coordinator assigns a new producer id. The remaining
	// epochs, up to 32767, are reserved for later seals under the old id.
	rotateAt = 30_000
	// txnTimeout is the timeout of a seal's transaction. If a sealer dies with one open, the coordinator aborts it after this time
	// and raises the epoch. That fences the current owner, which then takes a new term. The value is long enough for a slow chunk,
	// and short enough not to delay the next Take for long.
	txnTimeout = 30 * time.Second
)

// TransactionalID returns the transactional id that all terms of a link are taken with.
func TransactionalID(link string) string { return "lockstep." + link }

// OtherID reports whether t has another producer id than last. The lanes of last must then be sealed under the old id, which
// Seal does for every target whose Ends has that id.
func OtherID(last, t model.Term) bool { return last.N > 0 && last.PID != t.PID }

// Take requests the term after last from the target's transaction coordinator, for owner. last is the zero Term for a link's
// first term. The caller then has the coordinator's newest epoch, but older terms can write until their partitions are sealed.
//
// Until ctx ends, Take retries after coordinator changes, broken connections and CONCURRENT_TRANSACTIONS, which the
// coordinator returns while a seal's transaction hangs on a partition below min.insync.replicas. The term may have another
// producer id than last (see OtherID); from epoch 30000, Take forces that. The error wraps ErrDenied if the ACL on the
// transactional id is missing, and ErrNoTransactions on a target where no transactional id is used.
func Take(ctx context.Context, dst *kafka.Cluster, link string, last model.Term, owner string) (model.Term, error) {
	c := newCoordinator(dst, link)
	if err := c.checkUsable(ctx, dst); err != nil {
		return model.Term{}, fmt.Errorf("start term %d: %w", last.N+1, err)
	}
	return take(ctx, c.initProducerID, last, owner)
}

// Next takes the term after last by Take or, where the transactional id cannot be used, by TakePlain. o.Way is how the link
// has sealed so far.
func Next(ctx context.Context, dst *kafka.Cluster, link string, last model.Term, owner string, o Options) (model.Term, error) {
	t, err := Take(ctx, dst, link, last, owner)
	switch {
	case !txnIDUnusable(err):
		return t, err
	case errors.Is(err, ErrDenied) && o.Logger != nil:
		o.Logger.Warn("the target does not allow the transactional id; starting a term without one", "error", err)
	case errors.Is(err, ErrNoTransactions) && o.Way == WayTransaction && !dst.MarkersOff():
		last.Epoch = rotateAt // seal_by_transaction was switched off: make TakePlain replace the id that had transactions
	}
	return TakePlain(ctx, dst, last, owner)
}

// producer is the result of InitProducerId.
type producer struct {
	id    int64
	epoch int16
}

// take calls initProducerID until the result is usable as the term after last.
func take(ctx context.Context, initProducerID func(context.Context) (producer, error), last model.Term, owner string) (model.Term, error) {
	var first producer
	for i := 0; ; i++ {
		p, err := initProducerID(ctx)
		if err != nil {
			return model.Term{}, fmt.Errorf("start term %d: %w", last.N+1, err)
		}
		if i == 0 {
			first = p
		}
		if usableAsTerm(p, first, last) {
			return model.Term{N: last.N + 1, PID: p.id, Epoch: p.epoch, Owner: owner}, nil
		}
	}
}

// usableAsTerm reports whether p can be the term after last. first is the first result in this Take. An epoch from rotateAt on
// is unusable, unless the producer id has already changed in this Take. So is an epoch of last's id that is not above last's:
// it comes from a coordinator that lost its log, and partitions would reject its markers and batches.
func usableAsTerm(p, first producer, last model.Term) bool {
	if p.epoch >= rotateAt {
		return p.id != first.id
	}
	return last.N == 0 || p.id != last.PID || p.epoch > last.Epoch
}

// TakePlain takes a term without a transactional id, for a target where none can be used. Such a target is sealed directly or
// not at all. The term keeps last's producer id and raises the epoch by one: a broker accepts any higher epoch of an
// idempotent producer, and the first such batch fences the older term on its partition. For the first term, or when the epochs
// run out, TakePlain requests a new producer id. Concurrent callers are ordered only by their claims in the state topic.
func TakePlain(ctx context.Context, dst *kafka.Cluster, last model.Term, owner string) (model.Term, error) {
	t := model.Term{N: last.N + 1, PID: last.PID, Epoch: last.Epoch + 1, Owner: owner}
	if last.N > 0 && last.Epoch < rotateAt {
		return t, nil
	}
	req := kmsg.NewPtrInitProducerIDRequest()
	req.ProducerID, req.ProducerEpoch = -1, -1
	resp, err := req.RequestWith(ctx, dst.Admin())
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return model.Term{}, denied(err, "IdempotentWrite", "--cluster")
	}
	if err != nil {
		return model.Term{}, fmt.Errorf("start term %d without a transactional id: %w", t.N, err)
	}
	t.PID, t.Epoch = resp.ProducerID, resp.ProducerEpoch
	return t, nil
}
