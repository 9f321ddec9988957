package term

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

const (
	// partitionsPerTxn bounds one transaction: 1,000 partitions are complete after 0.3 to 5 s.
	partitionsPerTxn = 1000
	// abortTimeout bounds the abort of a transaction after the caller's context has ended. If it stayed open, the coordinator
	// would abort it at its timeout with a higher epoch, which fences the link's current owner.
	abortTimeout = 5 * time.Second
	// prepareRounds bounds the retries of retryPrepare.
	prepareRounds = 3
)

// sealByTransaction adds the jobs' partitions to empty transactions of t and aborts them, so that the coordinator writes the
// markers. Partitions with the fewest replicas out of sync go first. Afterwards every job is either written or has an error.
// The returned error is one that stopped all remaining jobs.
func (s *Sealer) sealByTransaction(ctx context.Context, t model.Term, jobs []*job, offered kafka.Seals) error {
	pending := withoutError(jobs)
	if len(pending) == 0 {
		return nil
	}
	if !offered.Transaction { // without EndTxn, for example, the transaction would stay open
		fail(pending, ErrNoTransactions)
		return ErrNoTransactions
	}
	for _, j := range pending {
		j.way = WayTransaction
	}
	s.failUnwritable(ctx, pending)
	pending = withoutError(pending)
	slices.SortStableFunc(pending, func(a, b *job) int { return cmp.Compare(a.replicas-a.isr, b.replicas-b.isr) })
	c := newCoordinator(s.dst, s.link)
	for chunk := range slices.Chunk(pending, s.perTxn) {
		if err := s.withTxnSlot(ctx, func() error { return sealChunk(ctx, c, producer{t.PID, t.Epoch}, chunk) }); err != nil {
			fail(slices.DeleteFunc(pending, func(j *job) bool { return j.written }), err)
			return err
		}
	}
	return nil
}

// withTxnSlot runs fn while no other transaction of this Sealer is open.
func (s *Sealer) withTxnSlot(ctx context.Context, fn func() error) error {
	select {
	case s.txnSlot <- struct{}{}:
		defer func() { <-s.txnSlot }()
		return fn()
	case <-ctx.Done():
		return fmt.Errorf("wait for another seal of the link: %w", context.Cause(ctx))
	}
}

// retryPrepare repeats prepare for the jobs with a retriable error, such as a leader election in progress.
func (s *Sealer) retryPrepare(ctx context.Context, jobs []*job) {
	backoff := newBackoff()
	for range prepareRounds {
		jobs = slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool { return !retriableAtLeader(j.err) })
		if len(jobs) == 0 || !backoff.Wait(ctx) {
			return
		}
		s.prepare(ctx, jobs)
	}
}

// sealChunk runs one transaction. If the coordinator rejects a partition (it is gone, or an ACL is missing), it adds none, so
// the request is repeated without the rejected ones.
func sealChunk(ctx context.Context, c *coordinator, p producer, jobs []*job) error {
	for len(jobs) > 0 {
		errs, err := c.addPartitions(ctx, p, partitions(jobs))
		if err != nil {
			// The partitions may have been added. An abort ends the transaction if so, and is harmless otherwise.
			_ = abortTransaction(ctx, c, p)
			return wrapIfFenced(fmt.Errorf("add partitions to the seal's transaction: %w", err))
		}
		rest, err := failRejected(c.txnID, jobs, errs)
		if err != nil {
			return err
		}
		if len(rest) == len(jobs) {
			break
		}
		jobs = rest
	}
	if len(jobs) == 0 {
		return nil
	}
	if err := abortTransaction(ctx, c, p); err != nil {
		return wrapIfFenced(fmt.Errorf("end the seal's transaction: %w", err))
	}
	for _, j := range jobs {
		j.written = true
	}
	return nil
}

// failRejected sets the error of each job whose partition the coordinator rejected, and returns the other jobs. It returns an
// error if the response rejects the whole transaction.
func failRejected(txnID string, jobs []*job, errs map[partition]error) ([]*job, error) {
	var rest []*job
	rejected := 0
	for _, j := range jobs {
		err, ok := errs[j.part()]
		switch {
		case !ok:
			err = kerr.UnknownServerError
		case err == nil, errors.Is(err, kerr.OperationNotAttempted):
			rest = append(rest, j)
			continue
		case errors.Is(err, kerr.TransactionalIDAuthorizationFailed):
			return nil, deniedID(err, txnID)
		case isFenced(err):
			return nil, wrapIfFenced(err)
		case errors.Is(err, kerr.TopicAuthorizationFailed):
			err = deniedTopic(err, "Write", j.Topic)
		case errors.Is(err, kerr.UnknownTopicOrPartition):
			err = ErrUnknownPartition
		}
		j.err = err
		rejected++
	}
	if rejected == 0 && slices.ContainsFunc(rest, func(j *job) bool { return errs[j.part()] != nil }) {
		return nil, fmt.Errorf("add partitions to the seal's transaction: %w", kerr.OperationNotAttempted)
	}
	return rest, nil
}

// abortTransaction aborts the transaction, even if ctx has ended.
func abortTransaction(ctx context.Context, c *coordinator, p producer) error {
	if ctx.Err() == nil {
		if err := c.abort(ctx, p); err == nil || ctx.Err() == nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
	defer cancel()
	return c.abort(ctx, p)
}

// isFenced reports whether a coordinator's error says that the producer id or epoch is no longer current.
func isFenced(err error) bool {
	return errors.Is(err, kerr.InvalidProducerEpoch) || errors.Is(err, kerr.ProducerFenced) ||
		errors.Is(err, kerr.InvalidProducerIDMapping)
}

// wrapIfFenced wraps a fencing error in ErrSuperseded, and returns any other unchanged.
func wrapIfFenced(err error) error {
	if isFenced(err) {
		return fmt.Errorf("%w: %w", ErrSuperseded, err)
	}
	return err
}

// failUnwritable fails the jobs whose leader did not report its end offset, and those below min.insync.replicas. One such
// partition keeps a transaction in PrepareAbort. Until it recovers, every later transaction and InitProducerId of the link
// gets CONCURRENT_TRANSACTIONS.
func (s *Sealer) failUnwritable(ctx context.Context, jobs []*job) {
	mins := s.minISR(ctx, topics(jobs))
	for _, j := range jobs {
		if j.endOffsetErr != nil {
			j.err = j.endOffsetErr
			continue
		}
		required, ok := mins[j.Topic]
		if !ok {
			required = j.replicas/2 + 1 // the topic config cannot be read: assume the usual majority
		}
		if j.isr < required {
			j.err = fmt.Errorf("%w: %d of %d replicas, %d needed", ErrBelowMinISR, j.isr, j.replicas, required)
		}
	}
}

// minISR returns the topics' effective min.insync.replicas. Topics whose configs cannot be read are omitted.
func (s *Sealer) minISR(ctx context.Context, names []string) map[string]int {
	const key = "min.insync.replicas"
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	described, _ := s.dst.DescribeTopics(ctx, kafka.AnyBroker, names, key)
	mins := make(map[string]int)
	for _, d := range described {
		value, _ := d.Value(key)
		if n, err := strconv.Atoi(value); err == nil {
			mins[d.Name] = n
		}
	}
	return mins
}
