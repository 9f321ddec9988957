package service

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/checkpoint/mm2"
	"lockstep/config"
	"lockstep/internal/app/service/apiview"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/pending"
	"lockstep/internal/model"
	"lockstep/internal/outcome"
	"lockstep/offsetsync"
)

// groupSync syncs the offsets of a link's groups, and raises alarms about them.
type groupSync struct {
	*linkEnv
	*checkpoint.Syncer
	cuts   *pending.Keeper // nil without transactions: whole
	alarms *checkpoint.Alarms
}

// newGroupSync must be called before the view starts to read the state topic. mirrorMaker may be nil.
func newGroupSync(e *linkEnv, hasLanes func(topic string) (string, bool), cuts *pending.Keeper, mirrorMaker *mm2.Writer) (*groupSync, error) {
	g := &groupSync{linkEnv: e, cuts: cuts, alarms: checkpoint.NewAlarms()}
	set, err := g.configure(e.cfg)
	if err != nil {
		return nil, err
	}
	listeners := []checkpoint.Listener{g}
	if mirrorMaker != nil {
		listeners = append(listeners, mirrorMaker)
	}
	lanes := &groupLanes{linkEnv: e, hasLanes: hasLanes, opposites: checkpoint.NewOpposites(checkpoint.OppositeOptions{Source: e.src, Target: e.Dst, Selects: e.selects,
		Renames: standby.Renames(e.cfg), Topics: checkpoint.NewInverseTopics(e.View, e.StateLog)})}
	g.Syncer = checkpoint.New(checkpoint.Options{
		Link: e.cfg.Name, Staging: e.cfg.Allows().OtherClients, Settings: set, Sides: checkpoint.NewSides(e.src, e.Dst), RuleSet: e.manager.Rules, Lanes: lanes, Store: e.Bases, History: e.History,
		Barrier: e.View.Barrier, Hold: e.holdsGroups, SameSource: lanes.afterSourceRead, Selects: hasLanes, Moved: e.waveTopics, Listeners: listeners, Logger: e.log,
	})
	return g, nil
}

// configure makes cfg the link's selection if its group filter is valid, and returns its settings for the syncer.
func (g *groupSync) configure(cfg config.Link) (checkpoint.Settings, error) {
	cfg = g.Sinks.Apply(cfg)
	filter, err := cfg.Groups.Filter()
	if err != nil {
		return checkpoint.Settings{}, err
	}
	g.selection.Store(&cfg)
	return checkpoint.Settings{Filter: cutFilter{filter, g.cuts}, Interval: time.Duration(cfg.Groups.Interval), Sync: cfg.Groups.Sync,
		MaxRewind: int64(cfg.Groups.MaxRewind), RewindHold: time.Duration(cfg.Groups.RewindHold)}, nil
}

// Passed implements checkpoint.Listener. While groups.alarms is off the alarms get no groups, which also clears those that are raised.
func (g *groupSync) Passed(p checkpoint.Pass) {
	if !g.selection.Load().Groups.Alarms {
		p.Rows = nil
	}
	g.alarms.Passed(p)
}

// Age implements checkpoint.Ages.
func (g *groupSync) Age(k checkpoint.Key, src int64) (age time.Duration, atLeast bool) {
	return g.placement.Age(model.Lane{Link: g.cfg.Name, Topic: k.Topic, Partition: k.Partition}, src)
}

// accept executes lockstep groups accept: it syncs the groups to their current committed offsets on the source.
func (g *groupSync) accept(ctx context.Context, o model.Order, outcomes []outcome.Group) ([]model.OrderStep, error) {
	if err := g.waitUntilStarted(ctx); err != nil {
		return nil, err
	}
	return g.AcceptSkips(ctx, o.Groups, outcomes, o.DryRun)
}

// syncOnce syncs the groups after run --once has copied the records. It retries, and fails if groups remain undone.
func (g *groupSync) syncOnce(ctx context.Context) error {
	defer g.CloseLanes()
	g.manager.Flush(ctx) // so that the offset map covers every copied record
	attempts := onceAttempts
	if g.cuts != nil { // offsets also wait for cuts
		attempts *= 4
	}
	for range attempts {
		if err := g.Once(ctx); err != nil && ctx.Err() != nil {
			return err
		}
		if g.Last().Err == nil && len(g.undone()) == 0 {
			return nil
		}
		if !pause.For(ctx, time.Second) {
			return ctx.Err()
		}
	}
	if err := g.Last().Err; err != nil {
		return fmt.Errorf("groups: %w", err)
	}
	undone := g.undone()
	for _, s := range undone[:min(len(undone), 10)] {
		g.log.Error("group not in sync", "group", s.Group, "state", s.State, "detail", s.Detail, "remedy", checkpoint.Remedy(s.State, g.cfg.Name, s.Group))
	}
	return fmt.Errorf("the offsets of %s could not be synced: lockstep's log names them", phrase.GroupedCount(len(undone), "group"))
}

// onceAttempts is the most passes of group sync that run --once makes.
const onceAttempts = 5

// undone returns the groups whose offsets could not be committed, for a reason other than a consumer's or an operator's action.
func (g *groupSync) undone() []checkpoint.Summary {
	failed := []checkpoint.State{checkpoint.StatePending, checkpoint.StateUnstable, checkpoint.StateTargetUnreadable, checkpoint.StateSourceUnreadable, checkpoint.StateNotAuthorized}
	return xslices.Filter(g.Last().Summaries(nil), func(s checkpoint.Summary) bool { return slices.Contains(failed, s.State) })
}

// groupLanes gives group sync the link's lanes: their stored offset maps, and the offsets of both logs from their status. A
// lane gets its map only once it has been opened, since the opening checks that its topics were not recreated.
type groupLanes struct {
	*linkEnv
	hasLanes  func(topic string) (dst string, ok bool)
	opposites *checkpoint.Opposites

	// The inputs of the last call of Lanes, for Unchanged. The syncer calls from one goroutine at a time.
	lastSelection *config.Link // nil if the result included lanes of opposite links
	version       uint64
	inputs        []laneInput
}

// laneInput holds the fields of a lane's status that groupLane reads.
type laneInput struct {
	lane                               model.Lane
	dstTopic                           string
	state                              model.State
	reason                             model.Reason
	opening                            uint64
	srcStart, srcEnd, dstEnd, readable int64
}

func inputOf(s *model.LaneStatus) laneInput {
	return laneInput{s.Lane, s.DstTopic, s.State, s.Reason, s.Opening, s.SrcStart, s.SrcEnd, s.DstEnd, s.Readable}
}

// Unchanged reports whether Lanes would return the same as the last time.
func (g *groupLanes) Unchanged() bool {
	if g.lastSelection != g.selection.Load() || g.version != g.View.LanesVersion() || !g.opposites.None() {
		return false
	}
	_, status := g.placement.Lanes()
	i := 0
	for s := range status {
		if i == len(g.inputs) || g.inputs[i] != inputOf(&s) {
			return false
		}
		i++
	}
	return i == len(g.inputs)
}

// afterSourceRead checks the source's identity and reads what opposite links have stored on it.
func (g *groupLanes) afterSourceRead(ctx context.Context) error {
	if err := g.sameSource(ctx); err != nil || g.cfg.ReverseOf != "" {
		return err
	}
	if err := g.opposites.Refresh(ctx); err != nil {
		return err
	}
	return g.opposites.Store(ctx)
}

// Close stops following the opposite links.
func (g *groupLanes) Close() { g.opposites.Close() }

// Lanes implements checkpoint.Lanes.
func (g *groupLanes) Lanes() map[checkpoint.Key]checkpoint.Lane {
	g.lastSelection, g.version, g.inputs = g.selection.Load(), g.View.LanesVersion(), g.inputs[:0]
	// Read the status before the maps: a lane that opens in between is in the map already, and counts from the next pass.
	n, status := g.placement.Lanes()
	out := make(map[checkpoint.Key]checkpoint.Lane, n)
	topic, selected := "", false
	for s := range status { // sorted, so hasLanes is called once per topic
		g.inputs = append(g.inputs, inputOf(&s))
		if s.Topic != topic {
			topic = s.Topic
			_, selected = g.hasLanes(topic)
		}
		if selected {
			out[checkpoint.Key{Topic: s.Topic, Partition: s.Partition}] = groupLane(&s, g.View.Mapped(s.Lane))
		}
	}
	if !g.opposites.None() {
		g.lastSelection = nil
		g.opposites.AddTo(out)
	}
	return out
}

func groupLane(s *model.LaneStatus, m offsetsync.Mapped) checkpoint.Lane {
	lane := checkpoint.Lane{DstTopic: s.DstTopic, SrcStart: s.SrcStart, SrcEnd: s.SrcEnd, DstStart: -1, DstEnd: s.DstEnd, Readable: s.Readable}
	if s.Reason != model.ReasonNone {
		lane.Waits = fmt.Sprintf("its lane is %s: %s", s.State, s.Reason)
	}
	if s.Opening == 0 || m.Map == nil || s.Opening > m.Opening { // last case: the view briefly has the previous opening's map
		return lane
	}
	lane.Map, lane.Opening, lane.SrcID, lane.Held = m.Map, m.Opening, m.Identity.Src, heldFor(s)
	lane.ByName = m.Identity.Src.IsZero()
	if m.Fault != nil && lane.Held == model.ReasonNone {
		lane.Held = model.ReasonPlanLost
	}
	return lane
}

// heldFor returns the lane's reason if it makes the offset map unfit for translation, else ReasonNone.
func heldFor(s *model.LaneStatus) model.Reason {
	switch s.Reason {
	case model.ReasonRecreated, model.ReasonSourceDeleted, model.ReasonSourceReplaced, model.ReasonSourceTruncated, model.ReasonDiverged, model.ReasonPlanLost, model.ReasonTargetLost,
		model.ReasonFailedOver:
		return s.Reason
	}
	return model.ReasonNone
}

// shownPass returns the last pass of group sync, with the source's outage if that pass does not know of it yet.
func (r *running) shownPass() checkpoint.Pass {
	pass := r.link.groups.Last()
	if down := r.sourceOutage(); down != nil && pass.Err == nil {
		return pass.WithoutSource(down.Err)
	}
	return pass
}

// groupView returns the link's groups for the API.
func (r *running) groupView() apiview.Groups {
	l := r.link
	hold, pass := l.holdsGroups(), r.shownPass()
	if l.state().Stop != nil {
		if pass.At.IsZero() { // the node has started since
			pass = l.storedPass()
		}
		pass = pass.FailedOver()
	}
	return apiview.Groups{Link: l.cfg.Name, Pass: l.lossWatch.withLateCommits(pass), Ages: l.groups, Alarms: l.groups.alarms, Paused: hold.Writes != "", Now: time.Now()}
}

// storedPass returns the offsets that were synced last, without those that the target has now.
func (l *link) storedPass() (pass checkpoint.Pass) {
	bases := l.Bases.All()
	pass.Groups = checkpoint.LastSource(bases, nil).Groups
	for _, group := range slices.Sorted(maps.Keys(bases)) {
		for _, key := range slices.SortedFunc(maps.Keys(bases[group]), checkpoint.Key.Compare) {
			b := bases[group][key]
			pass.Rows = append(pass.Rows, checkpoint.Row{Group: group, DstGroup: cmp.Or(b.DstGroup, group), Key: key, DstTopic: l.cfg.TargetTopic(key.Topic),
				Source: b.Source, Translated: b.Next, Target: -1, TargetUnknown: true, Base: b})
			if b.At.After(pass.At) {
				pass.At = b.At
			}
		}
	}
	return pass
}

// groupOffsets returns the committed offsets to translate: the source's as of the last pass or, in reverse, the target's
// current ones. Before the first pass, the source's offsets come from the state topic.
func (l *link) groupOffsets(ctx context.Context, req api.TranslateRequest) ([]apiview.GroupOffset, error) {
	cfg := l.selection.Load()
	filter, err := cfg.Groups.Filter()
	if err != nil {
		return nil, err
	}
	pass, bases := l.groups.Last(), l.Bases.All()
	if req.Reverse {
		known := xslices.Set(pass.Rows, func(r checkpoint.Row) string { return r.Group })
		for name := range bases {
			known[name] = true
		}
		return standby.OffsetsNow(ctx, l.cfg.Name, l.Dst, req, slices.Collect(maps.Keys(known)), filter.Target, l.View)
	}
	if pass.At.IsZero() && len(bases) > 0 {
		return apiview.OffsetsOfBases(l.cfg.Name, bases, req, filter.Target)
	}
	return apiview.OffsetsOfPass(l.cfg.Name, pass, req)
}
