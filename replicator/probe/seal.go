package probe

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/base/grants"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator/term"
)

// checkDirectSeal seals like a link that has not chosen its seal method yet, which tries WriteTxnMarkers first.
func (p *prober) checkDirectSeal(ctx context.Context) (string, error) {
	if caps, err := p.dst.Capabilities(ctx); err != nil || !caps.Seals().Direct {
		return "", cmp.Or(err, errors.New("the cluster does not offer WriteTxnMarkers"))
	}
	old, oldSeq := p.term, p.nextSeq
	if err := p.nextTerm(ctx); err != nil {
		return "", err
	}
	detail, way, err := p.seal(ctx, p.link(), term.WayUnknown, old, oldSeq)
	if way != term.WayTransaction && way != term.WayNone {
		return detail, err
	}
	return "", errors.New("direct markers are not allowed (CLUSTER_AUTHORIZATION_FAILED); grant them (before Kafka 3.8 with ClusterAction instead of Alter): " +
		grants.Hint("Alter", grants.Named(grants.Cluster, grants.Name{})))
}

// checkTransactionSeal seals by an aborted transaction. It uses a second transactional id, because one producer id must not
// mix the two seal methods.
func (p *prober) checkTransactionSeal(ctx context.Context) (string, error) {
	link := p.link() + ".txn"
	if err := p.takeTerm(ctx, link, model.Term{}); err != nil {
		return "", err
	}
	if err := p.appendRecords(ctx, 2); err != nil {
		return "", err
	}
	old, oldSeq := p.term, p.nextSeq
	if err := p.takeTerm(ctx, link, old); err != nil {
		return "", err
	}
	detail, _, err := p.seal(ctx, link, term.WayTransaction, old, oldSeq)
	return detail, err
}

// takeTerm takes the term after last with link's transactional id, and makes it the current term.
func (p *prober) takeTerm(ctx context.Context, link string, last model.Term) error {
	t, err := term.Take(ctx, p.dst, link, last, "probe")
	if errors.Is(err, term.ErrDenied) {
		return errors.New("transactional ids are not allowed; a link uses lockstep.LINK. Grant them: " +
			grants.Hint("Write", grants.Named(grants.TransactionalID, grants.Name{Text: "lockstep.", Prefixed: true})))
	}
	if errors.Is(err, term.ErrNoTransactions) {
		return fmt.Errorf("%w; without WriteTxnMarkers only clusters.%s.seal_by_transaction allows them, which may crash a Redpanda broker", err, p.dst.Name())
	}
	if err != nil {
		return err
	}
	p.term, p.nextSeq = t, 0
	return nil
}

// seal writes a marker of the current term and checks its effect: the broker rejects the old term, and the current term must
// start at sequence 0. It returns the report's detail and the seal method that was used.
func (p *prober) seal(ctx context.Context, link string, way term.Way, old model.Term, oldSeq int32) (string, term.Way, error) {
	sealer := term.NewSealer(p.dst, link, term.Options{Logger: p.opt.Logger, Way: way})
	out, used := sealer.Seal(ctx, p.term, []term.Target{{Part: p.part, From: p.endOffset, Ends: old}})
	o := out[p.part]
	if !o.Sealed() {
		return "", used, errors.Join(errors.New("the log holds no marker"), o.Err)
	}
	h, _, err := p.batchAt(ctx, o.Marker)
	switch {
	case err != nil:
		return "", used, fmt.Errorf("read the marker: %w", err)
	case !h.Control() || h.PID != p.term.PID || h.Epoch < p.term.Epoch:
		return "", used, fmt.Errorf("offset %d holds no marker of epoch %d", o.Marker, p.term.Epoch)
	case o.Marker != p.endOffset:
		return "", used, fmt.Errorf("the marker is at offset %d, expected %d", o.Marker, p.endOffset)
	}
	p.endOffset = o.Marker + 1
	if _, err := p.expectFenced(ctx, old, oldSeq); err != nil {
		return "", used, err
	}
	if err := p.expectRejected(ctx, "new epoch at sequence 7", p.stamped(p.term, 7, 1), kerr.OutOfOrderSequenceNumber); err != nil {
		return "", used, err
	}
	if err := p.appendRecords(ctx, 1); err != nil {
		return "", used, err
	}
	return fmt.Sprintf("marker at offset %d, read back; the old epoch is rejected", o.Marker), used, nil
}

// checkMarkersHidden checks that consumers of both isolation levels see exactly as many records as were written.
func (p *prober) checkMarkersHidden(ctx context.Context) (string, error) {
	for _, level := range []kgo.IsolationLevel{kgo.ReadCommitted(), kgo.ReadUncommitted()} {
		n, err := p.countRecords(ctx, level)
		if err != nil {
			return "", err
		}
		if n != p.records {
			return "", fmt.Errorf("a consumer sees %d records, %d were written", n, p.records)
		}
	}
	markers := p.endOffset - int64(p.records)
	if markers == 0 {
		return "no marker could be written, so there is none to hide", nil
	}
	return fmt.Sprintf("consumers see %d records up to offset %d, with %d markers between them", p.records, p.endOffset, markers), nil
}

// countRecords consumes the scratch partition up to its last record. It fails if the last stable offset is not the end offset.
func (p *prober) countRecords(ctx context.Context, level kgo.IsolationLevel) (n int, err error) {
	from := map[string]map[int32]kgo.Offset{p.part.Topic: {0: kgo.NewOffset().AtStart()}}
	cl, err := p.dst.NewClient("probe", kgo.ConsumePartitions(from), kgo.FetchIsolationLevel(level))
	if err != nil {
		return 0, err
	}
	defer cl.Close()
	stable := p.dst.ListOffsets(ctx, []kafka.Part{p.part}, kafka.AtEnd, true)[p.part]
	if stable.Err != nil {
		return 0, stable.Err
	}
	if stable.Offset != p.endOffset {
		return 0, fmt.Errorf("the last stable offset is %d, the end offset %d: a marker holds it back", stable.Offset, p.endOffset)
	}
	for last := int64(-1); last < p.lastRecordOffset; {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err0(); err != nil {
			return n, err
		}
		if err := firstErr(fetches); err != nil {
			return n, err
		}
		fetches.EachRecord(func(r *kgo.Record) {
			n++
			last = r.Offset
		})
	}
	return n, nil
}

func firstErr(fetches kgo.Fetches) error {
	for _, e := range fetches.Errors() {
		return e.Err
	}
	return nil
}
