package topicsync

import (
	"context"
	"maps"
	"slices"
	"time"

	"lockstep/topicsync/configs"
)

// change plans and applies what the target needs, and looks at the changed topics again.
func (s *Syncer) change(ctx context.Context, l *look) {
	now := time.Now()
	s.noteBrokers(len(l.dst.Brokers))
	in := Input{
		Link: l.link, Brokers: len(l.dst.Brokers), Refused: s.refused(), Mirror: s.mirror(ctx, l),
		Lost: make(map[string]bool),
	}
	missing := s.missing(l, now)
	for name, err := range in.readSource(ctx, s.o.Src, missing) {
		l.fail(name, err)
	}
	for _, w := range l.staying() {
		if !s.due(w.Src.Name, now) {
			continue
		}
		in.Wanted = append(in.Wanted, w)
		in.Lost[w.Dst.Name] = l.errs[w.Src.Name] != nil
	}
	if err := in.countBrokers(ctx, s.o.Src, s.o.Dst); err != nil {
		for _, name := range missing {
			l.fail(name, err)
		}
		clear(in.Explicit) // so that nothing is created
	}
	actions := Plan(in)
	if len(actions) == 0 {
		return
	}
	if err := s.intend(ctx, in, actions); err != nil {
		for _, a := range actions {
			l.fail(a.Topic, err)
		}
		return
	}
	var changed []string
	results := creator{dst: s.o.Dst, batch: &s.batch, intend: func(changed []Action) error { return s.intend(ctx, in, changed) }}.apply(ctx, actions)
	for _, r := range results {
		s.applied(l, r, now)
		changed = append(changed, r.DstTopic)
	}
	s.lookAgain(ctx, l, changed)
	s.created(ctx, l, in, results)
}

// mirror says what settings of new topics depend on.
func (s *Syncer) mirror(ctx context.Context, l *look) configs.Mirror {
	if !slices.ContainsFunc(l.wanted, func(w Wanted) bool { return !w.Exists && !l.moved[w.Src.Name] }) {
		return configs.Mirror{}
	}
	return newMirror(ctx, l.link, s.o.Dst, s.defaults, s.o.Open != nil && s.o.Open())
}

// intend notes what is about to be created. Without that nothing is: whose a topic is would not be known afterwards.
func (s *Syncer) intend(ctx context.Context, in Input, actions []Action) error {
	if s.o.Journal == nil {
		return nil
	}
	var cs []configs.Creation
	for _, a := range actions {
		if a.Kind == Create {
			cs = append(cs, configs.Creation{Topic: a.Topic, Dst: a.DstTopic, Settings: mapOf(a.Settings), Source: in.Explicit[a.Topic]})
		}
	}
	if len(cs) == 0 {
		return nil
	}
	return s.o.Journal.Intend(ctx, cs)
}

// created notes what was created. When that fails, the intent tells as long as nobody changed the topic's settings.
func (s *Syncer) created(ctx context.Context, l *look, in Input, results []Result) {
	if s.o.Journal == nil {
		return
	}
	var cs []configs.Creation
	for _, r := range results {
		id := r.ID
		if id.IsZero() {
			id = l.dst.Topics[r.DstTopic].ID
		}
		if r.Kind == Create && r.Err == nil && !r.Existed {
			cs = append(cs, configs.Creation{Topic: r.Topic, Dst: r.DstTopic, Settings: mapOf(r.Settings), Source: in.Explicit[r.Topic], ID: id})
		}
	}
	if len(cs) == 0 {
		return
	}
	if err := s.o.Journal.Created(ctx, cs); err != nil {
		s.log.Warn("cannot record that topics were created", "error", err)
	}
}

// noteBrokers makes refused topics due when the target's number of brokers changed: it may be what they waited for.
func (s *Syncer) noteBrokers(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.nodes == n {
		return
	}
	s.nodes = n
	for _, t := range s.topics {
		t.retry = retry{}
	}
}

// missing returns the source topics whose mirrors are to be created now.
func (s *Syncer) missing(l *look, now time.Time) (names []string) {
	for _, w := range l.staying() {
		if !w.Exists && l.errs[w.Src.Name] == nil && s.due(w.Src.Name, now) {
			names = append(names, w.Src.Name)
		}
	}
	return names
}

// due reports whether the target may be asked again about a topic that it refused before.
func (s *Syncer) due(name string, now time.Time) (due bool) {
	s.with(name, func(t *topic) { due = t.retry.due(now) })
	return due
}

// applied notes what became of an action.
func (s *Syncer) applied(l *look, r Result, now time.Time) {
	s.with(r.Topic, func(t *topic) {
		if r.Err != nil {
			t.retry.failed(now, s.o.Interval)
			return
		}
		t.retry = retry{}
		if r.Kind == Create && !r.Existed {
			t.left = r.Left
		}
	})
	s.learn(r.Unknown)
	if r.Err != nil {
		l.fail(r.Topic, r.Err)
		return
	}
	if !r.Existed {
		s.log.Info("changed target topic", "action", r.Kind, "topic", r.Topic, "dst_topic", r.DstTopic,
			"partitions", r.Partitions, "replication", r.Replication, "left_out", len(r.Left), "reason", r.Reason)
	}
}

// lookAgain takes the changed topics' new metadata into the pass. When that fails, the next pass sees them.
func (s *Syncer) lookAgain(ctx context.Context, l *look, names []string) {
	meta, err := s.o.Dst.Metadata(ctx, names...)
	if err != nil {
		return
	}
	maps.Copy(l.dst.Topics, meta.Topics)
	s.choose(l)
	for _, w := range l.wanted {
		if w.Exists && w.Dst.Err != nil {
			l.fail(w.Src.Name, topicError("describe", w.Dst.Name, s.o.Dst.Name(), "Describe", w.Dst.Err))
		}
	}
}

// refused returns a copy of the setting names that the target does not know.
func (s *Syncer) refused() map[string]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.refuse)
}

func (s *Syncer) learn(unknown map[string]string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.Copy(s.refuse, unknown)
}
