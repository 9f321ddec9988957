package discard

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/failover"
	"lockstep/internal/base/ownership"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/topicsync"
	"lockstep/topicsync/configs"
	"lockstep/topicsync/drift"
)

// demote creates the mirrors that clients have deleted, and gives all a standby's configs. The link would do that too, but only
// after its lanes had resumed, with the target's timestamps on their copies.
func (j *job) demote(ctx context.Context, _ *model.FailoverRun) (failover.Result, error) {
	if err := j.unchanged(ctx); err != nil {
		return failover.Result{}, err
	}
	if err := j.createMissing(ctx); err != nil {
		return failover.Result{}, err
	}
	return j.syncConfigs(ctx, (*configs.Part).Demote)
}

// promote undoes demote.
func (j *job) promote(ctx context.Context, _ *model.FailoverRun) error {
	_, err := j.syncConfigs(ctx, func(p *configs.Part, ctx context.Context, s drift.Scope) drift.Outcome {
		s.Order = &drift.Order{Promote: true}
		return p.Pass(ctx, s)
	})
	return err
}

func (j *job) syncConfigs(ctx context.Context, pass func(*configs.Part, context.Context, drift.Scope) drift.Outcome) (failover.Result, error) {
	part, _ := partOf[*configs.Part](j.Parts)
	meta, err := j.Dst.Metadata(ctx)
	if err != nil {
		return failover.Result{}, fmt.Errorf("describe the topics of cluster %s: %w", j.Dst.Name(), err)
	}
	scope := drift.Scope{Link: j.Link, Now: time.Now()}
	for _, p := range j.parts {
		if mirror, ok := meta.Topics[p.Mirror]; ok && p.Partition == 0 && p.SrcStart >= 0 {
			t := drift.Topic{Src: p.Topic, Dst: p.Mirror, SrcID: j.View.Mapped(j.lane(p)).Identity.Src, DstID: mirror.ID, DstPartitions: len(mirror.Parts)}
			t.DstReplicas, t.DstInSync = mirror.Replicas()
			scope.Topics = append(scope.Topics, t)
		}
	}
	out := pass(part, ctx, scope)
	if out.Blocks() && out.Remedy == "" { // one with a remedy lasts, and the link reports it
		return failover.Result{}, errors.New(out.Why)
	}
	changed := xslices.Count(out.Items, func(i drift.Item) bool { return i.Done })
	return failover.Result{Detail: phrase.Clauses(phrase.Count(changed, "topic config"), out.Why)}, ctx.Err()
}

// createMissing creates the partitions that the link had copied to and the target no longer has.
func (j *job) createMissing(ctx context.Context) error {
	missing := xslices.Filter(j.parts, func(p partition) bool { return p.Missing && p.Empty })
	if len(missing) == 0 {
		return nil
	}
	meta, err := j.Src.Metadata(ctx)
	if err != nil {
		return fmt.Errorf("describe the topics of cluster %s: %w", j.Src.Name(), err)
	}
	others, made := ownership.Moved(xslices.SetOf(slices.Collect(maps.Keys(meta.Topics)))), make(topicsync.Offered)
	for _, p := range missing {
		delete(others, p.Topic)
	}
	s := topicsync.New(topicsync.Options{Link: j.Link, Src: j.Src, Dst: j.Dst, Lanes: made, Journal: j.o.Configs, Logger: j.Log,
		Moved: func() ownership.Moved { return others }})
	if err := s.Once(ctx); err != nil {
		return err
	}
	for _, p := range missing {
		if _, ok := made[j.lane(p)]; !ok {
			return fmt.Errorf("%s could not be created on cluster %s: lockstep validate shows why", p.dst(), j.Dst.Name())
		}
	}
	return nil
}
