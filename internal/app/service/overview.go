package service

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
	"weak"

	"lockstep/api"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/shifts"
	"lockstep/internal/model"
	"lockstep/verify"
)

// What takes long for large links is reused for a time that grows with their size, the number of lanes and committed offsets. A
// small link is always shown as it is now.
const (
	// overviewAge is less than the interval of a console, so several consoles cost about as much as one.
	overviewAge, overviewAgeEach = 1800 * time.Millisecond, 200 * time.Microsecond
	// An assessment is made again sooner if the link's state changes.
	assessmentAge, assessmentAgeEach = 30 * time.Second, 3 * time.Millisecond
)

// overviews holds the latest overview, which is computed only on request, and the links' traffic.
type overviews struct {
	mu        sync.Mutex // guards the fields below, and running.traffic and running.assessed
	links     []api.LinkOverview
	at, until time.Time
	buffers   weak.Pointer[laneBuffers]
	histories map[string]*trafficHistory // by link, so that they outlast its restarts
}

// laneBuffers are reused from one overview to the next, until a garbage collection frees them. With many lanes, new lists for
// each poll would cause collections that cost more than the overview.
type laneBuffers struct {
	own   []model.LaneStatus
	shown []api.Lane
}

func (o *overviews) laneBuffers() *laneBuffers {
	b := o.buffers.Value()
	if b == nil {
		b = new(laneBuffers)
		o.buffers = weak.Make(b)
	}
	return b
}

var _ api.OverviewReader = (*nodeBackend)(nil)

// Overview implements api.OverviewReader.
func (b *nodeBackend) Overview(context.Context) ([]api.LinkOverview, time.Time, error) {
	o := &b.n.overviews
	o.mu.Lock()
	defer o.mu.Unlock()
	if now := time.Now(); !now.Before(o.until) {
		o.links = nil
		size := 0
		for _, r := range b.n.links.now() {
			link := r.overview(o.laneBuffers())
			o.links, size = append(o.links, link), size+r.size(link.Link)
		}
		o.at, o.until = now, now.Add(min(time.Duration(size)*overviewAgeEach, overviewAge))
	}
	return o.links, o.at, nil
}

func (r *running) overview(b *laneBuffers) api.LinkOverview {
	s, now := r.sample(b), time.Now()
	f := r.facts(s, b.shown)
	o := api.LinkOverview{Link: linkStatus(f), WorstLanes: r.withActions(api.WorstLanes(b.shown))}
	var current assessment
	if f.stop == nil { // after a failover, linkStatus has the verdict
		a := &r.assessed
		if state := r.stateText(o.Link); state != a.state || !now.Before(a.until) {
			a.state, a.until = state, now.Add(min(time.Duration(r.size(o.Link))*assessmentAgeEach, maxAssessmentAge(o.Link)))
			a.assessment = r.assess(s, o.Link)
		}
		current = a.assessment
		o.SafeToFailOver = a.safety
		o.Verification = a.verification
	}
	o.Causes = r.causes(o.Link, b.shown, current)
	o.Masks, o.RuleEntries = nil, nil
	o.Offsets = shifts.Counts(o.Offsets)
	o.Traffic = r.traffic.recent(now)
	return o
}

// maxAssessmentAge is shorter while lanes are not copying, since the verdict then changes as time passes.
func maxAssessmentAge(a api.Link) time.Duration {
	for _, state := range []model.State{model.StateWaiting, model.StateOpening, model.StateRetrying} {
		if a.Lanes.ByState[string(state)] > 0 {
			return assessmentAge / 6
		}
	}
	return assessmentAge
}

// size counts a link's lanes and committed offsets.
func (r *running) size(a api.Link) int {
	if r.link == nil {
		return 0
	}
	return a.Lanes.Total + len(r.link.groups.Last().Rows)
}

// cachedAssessment is the latest assessment for the overview.
type cachedAssessment struct {
	assessment
	state string // the link's stateText at that time
	until time.Time
}

// stateText changes with the inputs of the failover verdict that are cheap to read, but not with traffic. So an overview never
// shows a stopped lane or a mismatch beside a verdict from before it.
func (r *running) stateText(a api.Link) string {
	text := fmt.Sprintln(a.State, a.Reason, a.Lanes, slices.Sorted(maps.Keys(a.Groups.ByState)), a.GroupsUnread, a.Problems, a.Pauses, a.Kept, a.Alarms, shifts.Counts(a.Offsets))
	if s := a.Schemas; s != nil {
		text += fmt.Sprintln(s.Error, s.Missing, s.Refused, s.OtherIDs)
	}
	if l := r.link; l != nil {
		all := l.Verified.Mismatches()
		open := xslices.Count(all, func(m verify.Mismatch) bool { return m.Ack == nil })
		text += fmt.Sprintf("%p", l.selection.Load())
		text += fmt.Sprintln(l.ready.Load(), l.placement.Leads(), len(l.stateWatch.findings()), len(all), open)
		text += r.inputsText(time.Now())
	}
	return text
}

// withActions adds the orders that stopped and paused lanes would accept now.
func (r *running) withActions(lanes []api.Lane) []api.Lane {
	if r.link == nil || r.over() || r.failedOver.Load() != nil {
		return lanes
	}
	paused := xslices.Set(r.link.View.Pauses(), func(p model.Pause) string { return p.Topic })
	hasRules := r.link.selection.Load().HasRules()
	accepted := func(l *api.Lane, o model.Order) bool {
		ofLanes := o.Kind != model.OrderResume && len(o.Lanes)+len(o.Topics) > 0
		return !(ofLanes && (paused[""] || paused[l.Topic]) || o.Match && hasRules)
	}
	for i := range lanes {
		lanes[i].SetActions(accepted)
	}
	return lanes
}
