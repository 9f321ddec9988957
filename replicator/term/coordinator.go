package term

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
)

// maxEndTxn is the highest EndTxn version that is used. From version 5 (Kafka 4), ending a transaction raises the epoch, so a
// seal of several chunks would use several epochs, and its markers would be newer than the term.
// maxAddPartitions is the last AddPartitionsToTxn version for clients; later ones are for brokers.
const (
	maxEndTxn        = 4
	maxAddPartitions = 3
)

// attemptTimeout bounds one request to one broker.
const attemptTimeout = 5 * time.Second

// coordinator sends requests to the transaction coordinator of a link's transactional id, and retries them.
type coordinator struct {
	cl    *kgo.Client
	txnID string
	node  int32 // broker id; -1 until it is looked up
}

func newCoordinator(dst *kafka.Cluster, link string) *coordinator {
	return &coordinator{cl: dst.Admin(), txnID: TransactionalID(link), node: -1}
}

// checkUsable returns ErrNoTransactions if the target offers no seal method. Apart from ordering terms, the transactional id
// is only needed for seals.
func (c *coordinator) checkUsable(ctx context.Context, dst *kafka.Cluster) error {
	return c.retry(ctx, func(ctx context.Context) error {
		caps, err := dst.Capabilities(ctx)
		if err == nil && !caps.Seals().Any() {
			return kafka.NameRequest(kmsg.WriteTxnMarkers, kerr.UnsupportedVersion)
		}
		return err
	})
}

// initProducerID requests the transactional id's next epoch.
func (c *coordinator) initProducerID(ctx context.Context) (producer, error) {
	var p producer
	err := c.retry(ctx, func(ctx context.Context) error {
		req := kmsg.NewPtrInitProducerIDRequest()
		req.TransactionalID = kmsg.StringPtr(c.txnID)
		req.TransactionTimeoutMillis = int32(txnTimeout.Milliseconds())
		req.ProducerID, req.ProducerEpoch = -1, -1
		resp, err := requestCoordinator[*kmsg.InitProducerIDResponse](ctx, c, req)
		if err != nil {
			return err
		}
		p = producer{resp.ProducerID, resp.ProducerEpoch}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	return p, err
}

// addPartitions adds partitions to the transaction of p, and returns each partition's error. Either all are nil or none is: if
// the coordinator rejects one partition, the others get OPERATION_NOT_ATTEMPTED.
func (c *coordinator) addPartitions(ctx context.Context, p producer, parts []partition) (map[partition]error, error) {
	var errs map[partition]error
	err := c.retry(ctx, func(ctx context.Context) error {
		resp, err := requestCoordinator[*kmsg.AddPartitionsToTxnResponse](ctx, c, c.addRequest(p, parts))
		if err != nil {
			return err
		}
		var retriable error
		errs, retriable = addErrors(resp)
		return retriable
	})
	return errs, err
}

// addRequest must be called for each attempt, because the client fills in version-dependent fields of the request.
func (c *coordinator) addRequest(p producer, parts []partition) kmsg.Request {
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.TransactionalID = c.txnID
	req.ProducerID = p.id
	req.ProducerEpoch = p.epoch
	for topic, ps := range byTopic(parts) {
		t := kmsg.NewAddPartitionsToTxnRequestTopic()
		t.Topic, t.Partitions = topic, ps
		req.Topics = append(req.Topics, t)
	}
	return kafka.Pinned{Request: req, Max: maxAddPartitions}
}

// addErrors returns each partition's error. If one is a retriable error of the coordinator or the whole transaction, it
// returns only that, as its second result.
func addErrors(resp *kmsg.AddPartitionsToTxnResponse) (map[partition]error, error) {
	errs := make(map[partition]error)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err := kerr.ErrorForCode(p.ErrorCode)
			if retriableAtCoordinator(err) {
				return nil, err
			}
			errs[partition{t.Topic, p.Partition}] = err
		}
	}
	return errs, nil
}

// abort aborts the transaction of p. The coordinator responds before the markers are written, so success does not prove a seal.
func (c *coordinator) abort(ctx context.Context, p producer) error {
	return c.retry(ctx, func(ctx context.Context) error {
		req := kmsg.NewPtrEndTxnRequest()
		req.TransactionalID = c.txnID
		req.ProducerID = p.id
		req.ProducerEpoch = p.epoch
		resp, err := requestCoordinator[*kmsg.EndTxnResponse](ctx, c, kafka.Pinned{Request: req, Max: maxEndTxn})
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
}

// requestCoordinator sends one request to the coordinator, after looking it up if necessary.
func requestCoordinator[R kmsg.Response](ctx context.Context, c *coordinator, req kmsg.Request) (R, error) {
	var none R
	if c.node < 0 {
		node, err := c.find(ctx)
		if err != nil {
			return none, err
		}
		c.node = node
	}
	resp, err := kafka.BrokerOf(ctx, c.cl, c.node).Request(ctx, req)
	if err != nil {
		return none, fmt.Errorf("request to broker %d: %w", c.node, err)
	}
	return resp.(R), nil
}

// find returns the coordinator's broker id, from a FindCoordinator request to any broker.
func (c *coordinator) find(ctx context.Context) (int32, error) {
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorType = 1 // transaction, not group
	req.CoordinatorKey, req.CoordinatorKeys = c.txnID, []string{c.txnID}
	resp, err := req.RequestWith(ctx, c.cl)
	if err != nil {
		return -1, fmt.Errorf("find coordinator of %q: %w", c.txnID, kafka.NameRequest(kmsg.FindCoordinator, err))
	}
	node, code := resp.NodeID, resp.ErrorCode
	if len(resp.Coordinators) > 0 {
		node, code = resp.Coordinators[0].NodeID, resp.Coordinators[0].ErrorCode
	}
	if err := kerr.ErrorForCode(code); err != nil {
		return -1, fmt.Errorf("find coordinator of %q: %w", c.txnID, err)
	}
	return node, nil
}

// retry calls fn until it succeeds, fails with an error that is not retriable, or ctx ends. In the last case the error wraps
// both ctx's cause and fn's last error. The coordinator is looked up again for each retry.
func (c *coordinator) retry(ctx context.Context, fn func(context.Context) error) error {
	backoff := newBackoff()
	for {
		err := attempt(ctx, fn)
		switch {
		case err == nil:
			return nil
		case errors.Is(err, kerr.TransactionalIDAuthorizationFailed):
			return deniedID(err, c.txnID)
		case kafka.Unsupported(err), errors.Is(err, kerr.UnsupportedForMessageFormat), errors.Is(err, kerr.InvalidRequest):
			return fmt.Errorf("%w: %w", ErrNoTransactions, err) // the responses of brokers with transactions disabled
		case !retriableAtCoordinator(err):
			return err
		}
		c.node = -1
		if !backoff.Wait(ctx) {
			return fmt.Errorf("%w (last response: %w)", context.Cause(ctx), err)
		}
	}
}

// attempt calls fn with attemptTimeout, so that a broker that hangs does not use up the caller's deadline.
func attempt(ctx context.Context, fn func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	return fn(ctx)
}

// retriableAtCoordinator reports whether a request to the coordinator may succeed if it is sent again.
func retriableAtCoordinator(err error) bool {
	switch {
	case err == nil:
		return false
	case errors.Is(err, kerr.ConcurrentTransactions), // the previous transaction's markers are not all written yet
		errors.Is(err, kerr.CoordinatorLoadInProgress),
		errors.Is(err, kerr.CoordinatorNotAvailable),
		errors.Is(err, kerr.NotCoordinator),
		errors.Is(err, kerr.RequestTimedOut):
		return true
	}
	// Any other Kafka error code is final. The remaining errors are broken connections, timeouts and unknown brokers, and it is
	// safe to repeat InitProducerId, AddPartitionsToTxn and an abort.
	var brokerErr *kerr.Error
	return !errors.As(err, &brokerErr) && !errors.Is(err, kgo.ErrClientClosed)
}

// newBackoff waits 5 to 10 ms before the first retry, and at most 250 to 500 ms.
func newBackoff() pause.Backoff {
	return pause.Backoff{First: 7500 * time.Microsecond, Max: 375 * time.Millisecond, Jitter: 1.0 / 3}
}
