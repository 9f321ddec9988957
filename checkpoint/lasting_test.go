package checkpoint

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

// movingTarget is a target whose group coordinator can be made to reject offset fetches.
type movingTarget struct {
	Sides
	moving *bool
}

func (m movingTarget) Target(ctx context.Context, names []string) Picture {
	if !*m.moving {
		return m.Sides.Target(ctx, names)
	}
	p := Picture{Failed: make(map[string]error)}
	for _, name := range names {
		p.Failed[name] = kerr.NotCoordinator
	}
	return p
}

func TestSyncer_ReportsAReadFailureOnlyWhenItLasts(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		fail    func(r *rig, moving *bool)
		state   State
		warning string
	}{
		"the target's coordinator": {func(_ *rig, moving *bool) { *moving = true }, StateTargetUnreadable, "groups are not in sync"},
		"the whole target":         {func(r *rig, _ *bool) { r.sides.dstErr = errAway }, StateTargetUnreadable, "groups cannot be kept in step"},
		"the whole source":         {func(r *rig, _ *bool) { r.sides.srcErr = errAway }, StateSourceUnreadable, "groups cannot be kept in step"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, moving := newRig(t), false
			r.opt.Sides = movingTarget{r.opt.Sides, &moving}
			r.sides.put("src", "billing", 500)
			r.pass()
			r.sides.put("src", "billing", 600)
			c.fail(r, &moving)
			r.pass()
			p := r.pass()
			if row := p.Rows[0]; row.State != c.state || row.TargetUnknown != moving || row.Again != 0 {
				t.Errorf("the row is %+v", row)
			}
			if lasting := p.Lasting(); lasting.Err != nil || lasting.Rows[0].State != StateSynced || lasting.Rows[0].Target != 490 {
				t.Errorf("during the grace period the lasting pass is %+v", lasting)
			}
			r.logged("level=WARN", 0)
			if row := r.passes().Lasting().Rows[0]; row.State != c.state {
				t.Errorf("after the grace period the lasting row is %+v", row)
			}
			r.logged("level=WARN", 1)
			r.logged(c.warning, 1)
		})
	}
}

func TestOrLast_NamesAnUnreadGroupThatWasNeverStored(t *testing.T) {
	t.Parallel()
	now := Picture{Groups: map[string]Group{}, Failed: map[string]error{"billing": kerr.NotCoordinator}}
	if _, unread := OrLast(now, nil, Picture{}); !IsMoving(unread) {
		t.Errorf("unread is %v", unread)
	}
}
