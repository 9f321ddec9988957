package service

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/app/service/apiview"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// newGroups sets up the link's group sync. It must be called before the view starts to read the state topic.
func (l *link) newGroups(cfg config.Link) error {
	cfg = l.Sinks.Apply(cfg)
	set, err := l.groupSettings(cfg.Groups)
	if err != nil {
		return err
	}
	l.setSelection(cfg)
	l.mirror = l.newMirror(cfg)
	l.alarms = checkpoint.NewAlarms()
	lanes := &groupLanes{l: l, opposites: checkpoint.NewOpposites(checkpoint.OppositeOptions{Source: l.src, Target: l.Dst, Selects: l.selects,
		Renames: standby.Renames(cfg), Topics: checkpoint.NewInverseTopics(l.View, l.StateLog)})}
	l.groups = checkpoint.New(checkpoint.Options{
		Link: cfg.Name, Staging: cfg.Allows().OtherClients, Settings: set, Sides: checkpoint.NewSides(l.src, l.Dst), RuleSet: l.manager.Rules, Lanes: lanes, Store: l.Bases, History: l.History,
		Barrier: l.View.Barrier, Hold: l.holdsGroups, SameSource: lanes.afterSourceRead, Selects: l.hasLanes, Moved: l.Moved, Listeners: l.listeners(), Logger: l.log,
	})
	return nil
}

func (l *link) groupSettings(g config.Groups) (checkpoint.Settings, error) {
	filter, err := g.Filter()
	return checkpoint.Settings{Filter: cutFilter{filter, l.cuts}, Interval: time.Duration(g.Interval), Sync: g.Sync, MaxRewind: int64(g.MaxRewind),
		RewindHold: time.Duration(g.RewindHold)}, err
}

// retuneGroups applies a changed configuration to group sync and to the topic selection.
func (l *link) retuneGroups(cfg config.Link) error {
	cfg = l.Sinks.Apply(cfg)
	set, err := l.groupSettings(cfg.Groups)
	if err != nil {
		return err
	}
	l.setSelection(cfg)
	l.groups.Tune(set)
	return nil
}

func (l *link) setSelection(cfg config.Link) { l.selection.Store(&cfg) }

// selects returns a topic's name on the target, and whether the link selects the topic.
func (l *link) selects(topic string) (dst string, ok bool) {
	cfg := l.selection.Load()
	ok, _ = cfg.Selects(topic)
	return cfg.TargetTopic(topic), ok
}

// atWork returns an error unless this instance owns the link and has started it, as operators' commands require.
func (l *link) atWork() error {
	if !l.owned() {
		return errors.New("this instance does not own the link, or not yet")
	}
	if !l.ready.Load() {
		return errors.New("the link has not started yet")
	}
	return nil
}

// acceptGroups executes lockstep groups accept: it syncs the groups to their current committed offsets on the source.
func (l *link) acceptGroups(ctx context.Context, o model.Order) ([]model.OrderStep, error) {
	if err := l.atWork(); err != nil {
		return nil, err
	}
	return l.groups.Accept(ctx, o.Groups, o.DryRun)
}

// syncGroupsOnce syncs the groups after run --once has copied the records. It retries, and fails if groups remain undone.
func (l *link) syncGroupsOnce(ctx context.Context) error {
	defer l.groups.CloseLanes()
	l.manager.Flush(ctx) // so that the offset map covers every copied record
	attempts := onceAttempts
	if l.cuts != nil { // offsets also wait for cuts
		attempts *= 4
	}
	for range attempts {
		if err := l.groups.Once(ctx); err != nil && ctx.Err() != nil {
			return err
		}
		if l.groups.Last().Err == nil && len(l.undone()) == 0 {
			return nil
		}
		if !pause.For(ctx, time.Second) {
			return ctx.Err()
		}
	}
	if err := l.groups.Last().Err; err != nil {
		return fmt.Errorf("groups: %w", err)
	}
	undone := l.undone()
	for _, s := range undone[:min(len(undone), 10)] {
		l.log.Error("group not in sync", "group", s.Group, "state", s.State, "detail", s.Detail, "remedy", checkpoint.Remedy(s.State, l.cfg.Name, s.Group))
	}
	return fmt.Errorf("the offsets of %s could not be synced: lockstep's log names them", phrase.GroupedCount(len(undone), "group"))
}

// onceAttempts is the most passes of group sync that run --once makes.
const onceAttempts = 5

// undone returns the groups whose offsets could not be committed, for a reason other than a consumer's or an operator's action.
func (l *link) undone() (out []checkpoint.Summary) {
	for _, s := range l.groups.Last().Summaries(nil) {
		switch s.State {
		case checkpoint.StatePending, checkpoint.StateUnstable, checkpoint.StateTargetUnreadable, checkpoint.StateSourceUnreadable, checkpoint.StateNotAuthorized:
			out = append(out, s)
		default:
		}
	}
	return out
}

// sameSource checks that the source is reachable and has the cluster id that the link has copied from.
func (l *link) sameSource(ctx context.Context) error {
	id, err := l.src.ID(ctx)
	if err != nil {
		return err
	}
	if claim, ok := l.View.Claim(); ok && claim.SourceCluster != "" && claim.SourceCluster != id {
		return fmt.Errorf("cluster %s has id %s, but %w with id %s", l.src.Name(), id, errOtherSource, claim.SourceCluster)
	}
	return nil
}

var errOtherSource = errors.New("the link copied from another cluster")

// holdsGroups returns why group sync is suspended, if it is: the source was replaced, or the link is paused or superseded.
func (l *link) holdsGroups() (h checkpoint.Hold) {
	if r, _ := l.manager.Replaced(); r != nil {
		h.Source = r.Detail
	}
	for _, p := range l.View.Pauses() {
		if p.Topic == "" {
			h.Writes = fmt.Sprintf("the link is paused by %s since %s", p.By, p.At.UTC().Format(time.RFC3339))
		}
	}
	if err := l.manager.Superseded(); err != nil {
		h.Writes = err.Error()
	}
	return h
}

// groupLanes gives group sync the link's lanes: their stored offset maps, and the offsets of both logs from their status. A
// lane gets its map only once it has been opened, since the opening checks that its topics were not recreated.
type groupLanes struct {
	l         *link
	opposites *checkpoint.Opposites

	// The inputs of the last call of Lanes, for Unchanged. The syncer calls from one goroutine at a time.
	selection *config.Link // nil if the result included lanes of opposite links
	version   uint64
	inputs    []laneInput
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
	if g.selection != g.l.selection.Load() || g.version != g.l.View.LanesVersion() || !g.opposites.None() {
		return false
	}
	_, status := g.l.placement.Lanes()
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
	if err := g.l.sameSource(ctx); err != nil || g.l.cfg.ReverseOf != "" {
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
	g.selection, g.version, g.inputs = g.l.selection.Load(), g.l.View.LanesVersion(), g.inputs[:0]
	// Read the status before the maps: a lane that opens in between is in the map already, and counts from the next pass.
	n, status := g.l.placement.Lanes()
	out := make(map[checkpoint.Key]checkpoint.Lane, n)
	topic, selected := "", false
	for s := range status { // sorted, so hasLanes is called once per topic
		g.inputs = append(g.inputs, inputOf(&s))
		if s.Topic != topic {
			topic = s.Topic
			_, selected = g.l.hasLanes(topic)
		}
		if selected {
			out[checkpoint.Key{Topic: s.Topic, Partition: s.Partition}] = groupLane(&s, g.l.View.Mapped(s.Lane))
		}
	}
	if !g.opposites.None() {
		g.selection = nil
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

// alarmListener forwards passes to the alarms. While groups.alarms is off it removes all groups, which also clears raised alarms.
type alarmListener struct{ l *link }

// Passed implements checkpoint.Listener.
func (a alarmListener) Passed(p checkpoint.Pass) {
	if !a.l.selection.Load().Groups.Alarms {
		p.Rows = nil
	}
	a.l.alarms.Passed(p)
}

// listeners returns the receivers of each pass of group sync.
func (l *link) listeners() []checkpoint.Listener {
	out := []checkpoint.Listener{alarmListener{l}}
	if l.mirror != nil {
		out = append(out, l.mirror)
	}
	return out
}

// groupView returns the link's groups for the API.
func (l *link) groupView() apiview.Groups {
	hold, pass := l.holdsGroups(), l.groups.Last()
	if _, ok := l.FailedOver(); ok {
		pass = pass.FailedOver()
	}
	return apiview.Groups{Link: l.cfg.Name, Pass: l.withLateCommits(pass), Ages: l, Alarms: l.alarms, Paused: hold.Writes != "", Now: time.Now()}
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

// Age implements checkpoint.Ages.
func (l *link) Age(k checkpoint.Key, src int64) (age time.Duration, atLeast bool) {
	return l.placement.Age(model.Lane{Link: l.cfg.Name, Topic: k.Topic, Partition: k.Partition}, src)
}
