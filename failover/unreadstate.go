package failover

import (
	"context"
	"time"

	"lockstep/internal/base/finding"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// AwaitUnreadState waits until the state topic cannot be read to its end for lack of brokers, and returns a job without steps whose
// plan says no. It returns nil when ctx ends. It does not need View to run.
func (s *Standby) AwaitUnreadState(ctx context.Context, o model.FailoverOptions, findEnd func(context.Context) error) *Job {
	for pause.For(ctx, confirmEvery) {
		if findEnd(ctx) == nil {
			continue
		}
		if h := s.CheckTarget(ctx, nil); h.stateNeedsBrokers && ctx.Err() == nil {
			h.Faults = xslices.Filter(h.Faults, func(f PartitionFault) bool { return f.Role == RoleState })
			v := newVerdict(Picture{At: time.Now(), Link: s.Link, Target: h}, o)
			v.checkTarget()
			v.Put(finding.InputsOld.New("the state topic cannot be read to its end, so nothing else was checked", nil))
			plan := model.FailoverPlan{Link: s.Link.Name, Kind: model.KindFailover, Options: o, At: v.At.UTC(), Steps: Steps(nil), RPO: []model.TopicRisk{}}
			return &Job{Standby: s, Picture: &v.Picture, Plan: finding.VerdictOf(v.Findings()).In(plan)}
		}
	}
	return nil
}
