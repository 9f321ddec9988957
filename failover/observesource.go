package failover

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator"
)

// This file has the parts of Look that read the source's logs.

// errOtherSource says that the cluster at the source's address has another cluster id than the one that was copied.
var errOtherSource = errors.New("the cluster at that address is not the one that was copied")

// sourceParts are the lanes' partitions on the source.
func sourceParts(lanes []Lane) []kafka.Part {
	return xslices.Map(lanes, func(l Lane) kafka.Part { return kafka.Part{Topic: l.Topic, Partition: l.Partition} })
}

// listSourceEnds lists the source's end offsets at the link's isolation level. It sets p.Source, and touches no other field of p.
func (s *Standby) listSourceEnds(ctx context.Context, p *Picture, parts []kafka.Part) map[kafka.Part]kafka.Offset {
	limit := sourceLimit(ctx, sourceTimeout)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("no response within %s", limit.Round(time.Second)))
	defer cancel()
	p.Source = s.Src.Reachable(ctx)
	if p.Source != nil {
		return nil
	}
	id, err := s.Src.ID(ctx)
	if claim, ok := s.View.Claim(); err == nil && ok && claim.SourceCluster != id {
		err = errOtherSource
	}
	p.Source = err
	if err != nil {
		return nil
	}
	return s.Src.ListOffsets(ctx, parts, kafka.AtEnd, s.Link.Isolation != "read_uncommitted")
}

// applySourceEnds copies the end offsets into p's lanes, and computes each lane's Lag, for which it may fetch from the source.
func (s *Standby) applySourceEnds(ctx context.Context, p *Picture, ends map[kafka.Part]kafka.Offset) {
	ctx, cancel := context.WithTimeout(ctx, sourceLimit(ctx, sourceTimeout))
	defer cancel()
	var g errgroup.Group
	g.SetLimit(16)
	for i := range p.Lanes {
		l := &p.Lanes[i]
		part := kafka.Part{Topic: l.Topic, Partition: l.Partition}
		end, ok := ends[part]
		if !ok || end.Err != nil {
			continue
		}
		l.Readable, l.AsOf = end.Offset, p.At
		l.Lag = 0
		if l.Missing() <= 0 {
			continue
		}
		g.Go(func() error {
			l.Lag = l.Seen.waited(l.State.Cursor.Src, p.At, func() time.Time { return s.timestampAt(ctx, part, l.State.Cursor.Src, end.Offset) })
			return nil
		})
	}
	_ = g.Wait() // no call fails
}

// timestampAt returns the first timestamp of the source's batch at offset from, the zero time if there is none.
func (s *Standby) timestampAt(ctx context.Context, part kafka.Part, from, end int64) time.Time {
	for h, err := range replicator.Headers(ctx, s.Src, part, from, end) {
		if err == nil && h.MaxTimestamp > 0 {
			return time.UnixMilli(h.BaseTimestamp)
		}
		break
	}
	return time.Time{}
}

// markRecreatedSources stops the lanes whose source topic was recreated, if the source responds.
func (s *Standby) markRecreatedSources(ctx context.Context, p *Picture) {
	if p.Source != nil {
		return
	}
	for _, l := range s.recreatedSources(ctx, p.Lanes) {
		l.markStopped(model.ReasonRecreated)
	}
}
