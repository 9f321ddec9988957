package service

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"lockstep/config"
	"lockstep/internal/app/service/apiview"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/topicsync"
	"lockstep/topicsync/configs"
	"lockstep/topicsync/drift"
	"lockstep/topicsync/trim"
)

// configSync decides which mirrors get the source's partition counts, topic configs, ACLs and quotas, and which are trimmed.
type configSync struct {
	*linkEnv
	lastPass func() (drift.Scope, bool) // over the topics
	keeper   *topicsync.Keeper
	part     *configs.Part // the keeper's part for topic configs
	trimmer  *trim.Trimmer
}

// newTopics sets up the trimmer and the sync of topics, topic configs, ACLs and quotas. It must be called before the view
// starts to read the state topic.
func (l *link) newTopics(all *config.Config, log *slog.Logger) {
	c := &configSync{linkEnv: &l.linkEnv}
	c.trimmer = trim.New(trim.Options{Link: l.cfg.Name, Source: l.src, Target: l.Dst, Maps: heldMaps{trim.Durable{View: l.View}, l.groups.Last}, Topics: c.trimmable,
		Made: l.Configs.Made, Opened: l.Configs.Opened, Logger: l.log})
	p := &topicPasses{retirement: &retirement{linkEnv: &l.linkEnv, groups: l.groups.Syncer, configSync: c, abandoned: make(map[string]bool)}}
	p.syncer = topicsync.New(topicsync.Options{Link: l.cfg, Links: all.Links, Src: l.src, Dst: l.Dst, Lanes: p, Logger: log, Known: l.Known,
		Stored: p.stored, Moved: l.waveTopics, Journal: l.Configs, Open: c.trimmer.CanNew,
		Assigned: func(match func(string) bool) []model.Lane { return l.placement.Assigned(match) }})
	p.syncer.UseClaims(l.Claims)
	c.lastPass = p.syncer.Scope
	var parts []drift.Part
	parts, c.part = l.Parts(l.src, all, l.cfg, c.trimmer.Can, c.trimmer.Forbidden, l.manager.Rules, l.log)
	c.keeper = topicsync.NewKeeper(topicsync.KeeperOptions{Parts: parts, Scope: c.scope, Held: l.holdsSettings, Logger: l.log})
	l.configSync, l.keeper = c, c.keeper
	l.topicPasses, l.syncer = p, p.syncer
}

// syncTopic syncs the configs of one source topic, as far as a pass would. It returns only retriable errors.
func (c *configSync) syncTopic(ctx context.Context, topic string) error {
	s, ok := c.scope()
	if !ok {
		return errors.New("the topics have not been checked yet")
	}
	if !s.Link.Configs.Sync || c.holdsSettings() != "" {
		return nil
	}
	s.Now, s.Topics = time.Now(), slices.DeleteFunc(s.Topics, func(t drift.Topic) bool { return t.Src != topic })
	if err := c.part.Sync(ctx, s)[topic]; err != nil && kafka.Retriable(err) {
		return err
	}
	return nil
}

// order executes lockstep topics sync.
func (c *configSync) order(ctx context.Context, o model.Order) ([]model.OrderStep, error) {
	if err := c.waitUntilStarted(ctx); err != nil {
		return nil, err
	}
	if r := c.state().Check(linkstate.SyncTopics, o.Topics...); r != nil {
		return nil, r
	}
	scope, _ := c.scope()
	if unknown := apiview.NotCopied(scope, o.Topics); len(unknown) > 0 {
		return nil, fmt.Errorf("topics %q are not copied by link %s; lockstep topics list --all shows why", unknown, c.cfg.Name)
	}
	order := drift.Order{Topics: o.Topics, DryRun: o.DryRun, Takeover: true, Confirm: o.Confirm}
	for _, k := range o.Kinds {
		order.Kinds = append(order.Kinds, drift.Kind(k))
	}
	c.part.Forget()
	if o.Trim {
		return c.syncAndTrim(ctx, scope, order, o.By)
	}
	r, err := c.keeper.Order(ctx, order)
	if err != nil {
		return nil, err
	}
	return syncSteps(c.cfg.Name, r), nil
}

// syncSteps converts the report of a topic sync to steps: the action taken on each difference, or the reason for none.
func syncSteps(link string, r topicsync.Report) []model.OrderStep {
	var steps []model.OrderStep
	for _, i := range r.Items() {
		s := model.OrderStep{Subject: subjectOf(link, i), State: string(i.State), Does: i.Does, Done: i.Done, CanUndo: true}
		switch {
		case i.Err != nil:
			s.Error = i.Err.Error()
		case i.Does == "":
			if i.State == drift.Opened || i.State == drift.Excluded || i.State == drift.Staged || i.State == drift.Default {
				continue
			}
			s.Refused = i.Why
			if i.Remedy != "" {
				s.Refused += "; " + i.Remedy
			}
		}
		steps = append(steps, s)
	}
	for _, kind := range slices.Sorted(maps.Keys(r.Outcomes)) {
		if o := r.Outcomes[kind]; o.Condition == drift.Unreachable || o.Condition == drift.Partly {
			steps = append(steps, model.OrderStep{Subject: link + " " + string(kind), State: string(o.Condition), Refused: o.Why})
		}
	}
	return steps
}

// subjectOf names an item, as "dr:orders retention.ms".
func subjectOf(link string, i drift.Item) string {
	s := link
	if i.Topic != "" {
		s += ":" + i.Topic
	}
	if i.Name != "" {
		return s + " " + i.Name
	}
	return s + " " + string(i.Kind)
}

// scope returns the topics of the last pass whose configs and ACLs are synced. These mirrors are listed as orphans, and left
// unchanged:
//   - those that were failed over, which belong to the target now;
//   - those whose source topic is gone, which must not count as foreign topics;
//   - those whose topic was or may have been recreated, until an operator accepts the new one or a lane rules that out;
//   - those that are being refreshed.
func (c *configSync) scope() (drift.Scope, bool) {
	s, ok := c.lastPass()
	s.Link = c.Sinks.Apply(s.Link)
	s.Foreign, s.Topics = slices.Clone(s.Foreign), slices.Clone(s.Topics)
	moved := c.waveTopics()
	s.Moved = c.Applications(moved.Topics())
	for src, dst := range c.Configs.Copies() {
		selected, _ := s.Link.Selects(src)
		if i, found := slices.BinarySearch(s.Foreign, dst); found && (selected || moved[src]) {
			s.Foreign, s.Orphans = slices.Delete(s.Foreign, i, i+1), append(s.Orphans, dst)
		} else if found || selected {
			s.Copied = append(s.Copied, drift.Topic{Src: src, Dst: dst})
		}
	}
	final, doubted, refreshing := c.state().Stopped(), c.namedTopics(s.Topics, c.mayBeRecreated), c.Slices.Configs()
	s.Topics = slices.DeleteFunc(s.Topics, func(t drift.Topic) bool {
		ended := final[t.Src] || c.madeAgain(t) || doubted[t.Src] || refreshing[t.Src].Mirror != ""
		if ended {
			s.Orphans = append(s.Orphans, t.Dst)
		}
		return ended
	})
	return s, ok
}

// madeAgain reports whether a source topic was recreated: its topic id differs from the one that was copied.
func (c *configSync) madeAgain(t drift.Topic) bool {
	st, copied := c.View.Lane(model.Lane{Link: c.cfg.Name, Topic: t.Src})
	was := st.Opening.Identity.Src
	return copied && was.Differs(t.SrcID)
}

// namedTopics returns the topics that were copied without a topic id on source or target, and have a lane that matches.
func (c *configSync) namedTopics(topics []drift.Topic, match func(*model.LaneStatus) bool) map[string]bool {
	named, out := make(map[string]bool), make(map[string]bool)
	for _, t := range topics {
		if m := c.View.Mapped(model.Lane{Link: c.cfg.Name, Topic: t.Src}); m.Map != nil && (m.Identity.Src.IsZero() || m.Identity.Dst.IsZero()) {
			named[t.Src] = true
		}
	}
	if len(named) == 0 {
		return nil
	}
	_, lanes := c.placement.Lanes()
	for lane := range lanes {
		if named[lane.Topic] && match(&lane) {
			out[lane.Topic] = true
		}
	}
	return out
}

// mayBeRecreated reports whether a lane has found a topic recreated, or has not compared its records yet since the start.
func (c *configSync) mayBeRecreated(s *model.LaneStatus) bool {
	if s.State == model.StateStopped {
		return s.Reason == model.ReasonRecreated || s.Reason == model.ReasonTargetLost
	}
	return s.Opening == 0 && c.View.Mapped(s.Lane).Map != nil
}
