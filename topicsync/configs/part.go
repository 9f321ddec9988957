package configs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/grants"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// Options are what a Part needs.
type Options struct {
	Source, Target *kafka.Cluster
	Journal        *Journal
	// CanTrim reports whether lockstep may delete on the target what the source has deleted: only then is retention opened.
	CanTrim func(dst string) bool
	// TrimForbidden returns the error by which the target forbids every user to trim a topic; nil if only an ACL is missing. Optional.
	TrimForbidden func(dst string) error
	// Copied reports whether the link has started to copy to a topic. Optional.
	Copied func(drift.Topic) bool
	// Adopted reports whether the link took a topic over from another program. Optional.
	Adopted func(drift.Topic) bool
	// Recreated compares source topics that have no id with their mirrors. It returns, by name, nil for those that were recreated and
	// the error for those that cannot be compared. Optional.
	Recreated func(context.Context, []drift.Topic) map[string]error
	Logger    *slog.Logger
}

// Part keeps topics' settings. It implements drift.Part.
type Part struct {
	o   Options
	log *slog.Logger

	refused  *refusals
	defaults *BrokerDefault

	turn      chan struct{} // holds an element while topics are compared; guards upstreams
	upstreams *upstreams
}

// chunk is how many topics are compared at a time, so that few topics' settings are in memory.
const chunk = 500

// New returns a Part. It does no I/O.
func New(o Options) *Part {
	return &Part{o: o, log: cmp.Or(o.Logger, slog.New(slog.DiscardHandler)), refused: newRefusals(), defaults: NewBrokerDefault(o.Target),
		turn: make(chan struct{}, 1), upstreams: &upstreams{c: o.Source}}
}

// Kind implements drift.Part.
func (p *Part) Kind() drift.Kind { return drift.Config }

// pass is one run of a Part.
type pass struct {
	*Part
	scope   drift.Scope
	exclude func(string) bool
	items   []drift.Item
	fault   error // the first that is not one topic's own
	remedy  model.Advice
	missed  map[string]error // source topics that could not be looked after
	minISR  int              // see Mirror
	closed  []string         // mirrors whose retention is not opened, since they may not be trimmed
	brokers brokers
	written map[string][]change // changes of effective configs that were made, by target topic

	untrimmable error // see Trimming
	limited     error // why a mirror has the source's retention, where no ACL would change that

	upstreamsRead bool
	occasion      occasion
}

// occasion is why topics are compared.
type occasion int

const (
	regular   occasion = iota
	preparing          // the topics have no lanes yet
	rejecting          // their mirrors reject a record
)

// Pass implements drift.Part. With configs.sync false it changes nothing before a promotion, but still stores the source's
// configs and reports what differs.
func (p *Part) Pass(ctx context.Context, s drift.Scope) drift.Outcome {
	p.refused.forgetOld(s.Now)
	if s.Order != nil && !s.Order.DryRun {
		p.refused.forget() // an operator may have mended it
	}
	if s.Order != nil && len(s.Order.Topics) > 0 {
		s.Topics = slices.DeleteFunc(slices.Clone(s.Topics), func(t drift.Topic) bool { return !s.Order.Covers(t.Src) })
	}
	r, err := p.run(ctx, s, regular)
	switch {
	case err != nil:
		return drift.Outcome{Condition: drift.Unreachable, Why: err.Error()}
	case r.off():
		return drift.Outcome{Condition: drift.Off, Items: r.items}
	}
	return r.outcome()
}

// run compares the topics of a scope.
func (p *Part) run(ctx context.Context, s drift.Scope, why occasion) (*pass, error) {
	follows, err := s.Link.Configs.Filter()
	if err != nil {
		return nil, err
	}
	r := &pass{Part: p, scope: s, occasion: why, exclude: func(key string) bool { return !follows(key) }, missed: make(map[string]error), written: make(map[string][]change)}
	if len(s.Topics) == 0 {
		return r, nil
	}
	var wg sync.WaitGroup
	wg.Go(func() { r.brokers = describeBrokers(ctx, p.o.Target) })
	wg.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, brokersTimeout)
		defer cancel()
		r.minISR = p.defaults.MinISR(ctx)
	})
	if !s.Promotes() {
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, brokersTimeout)
			defer cancel()
			r.untrimmable = Trimming(ctx, p.o.Target)
		})
	}
	wg.Wait()
	for topics := range slices.Chunk(s.Topics, chunk) {
		select {
		case p.turn <- struct{}{}:
			if again := r.compare(ctx, topics, true); len(again) > 0 {
				r.compare(ctx, again, false)
			}
			<-p.turn
		case <-ctx.Done():
			r.failed(context.Cause(ctx), nil, topics...)
		}
	}
	return r, nil
}

// owns reports whether a mirror's retention is Lockstep's to set. A restore writes only into topics that were empty, so it has
// no other records to protect.
func (r *pass) owns(rec Record) bool { return rec.Made || r.o.Source.IsArchive() }

// off reports whether the pass only observes.
func (r *pass) off() bool { return !r.scope.Link.Configs.Sync && !r.scope.Promotes() }

// standbyKey reports whether a config of a mirror may differ on purpose until promotion.
func standbyKey(key string) bool {
	return follows(key) || key == KeyRetention || key == KeyRetentionBytes
}

func (r *pass) outcome() drift.Outcome {
	o := drift.Outcome{Condition: drift.OK, Items: r.items}
	switch {
	case r.fault == nil && len(r.closed) > 0:
		o.Condition = drift.Partly
		o.Remedy, o.Advice = grants.Advice("Delete", "--topic "+r.closed[0]).Fields()
		o.Why = fmt.Sprintf("%d mirrors have the source's retention, since lockstep may not delete from them the records that the source deleted", len(r.closed))
		return o
	case r.fault == nil && r.limited != nil:
		o.Condition = drift.Partly
		o.Lasting = true
		o.Remedy = "to accept it, set configs.retention: source"
		o.Why = fmt.Sprintf("%s: %v", model.WhyNotOpened, r.limited)
	case r.fault == nil:
		return o
	case drift.Unsupported(r.fault):
		o.Condition = drift.Unreachable
		o.Lasting = true
		o.Remedy = "set the mirrors' configs with the cluster's own tools"
		o.Why = fmt.Sprintf("mirrors keep the configs that they were created with, unlimited retention included: %v", r.fault)
	case len(r.missed) >= len(r.scope.Topics):
		o.Condition, o.Why = drift.Unreachable, r.fault.Error()
		o.Remedy, o.Advice = r.remedy.Fields()
	default:
		o.Condition, o.Why = drift.Partly, fmt.Sprintf("%d topics could not be synced: %v", len(r.missed), r.fault)
		o.Remedy, o.Advice = r.remedy.Fields()
	}
	return o
}

// Trimming returns why no mirror on a cluster can be trimmed, whatever its ACLs are.
func Trimming(ctx context.Context, dst *kafka.Cluster) error {
	return dst.Require(ctx, kmsg.DeleteRecords, kmsg.DescribeConfigs)
}

// canTrim reports whether a mirror that lockstep made may be trimmed, and notes why not.
func (r *pass) canTrim(t drift.Topic) bool {
	if r.o.CanTrim == nil {
		return false
	}
	err := r.untrimmable
	if err == nil && r.o.CanTrim(t.Dst) {
		return true
	}
	if err == nil && r.o.TrimForbidden != nil {
		err = r.o.TrimForbidden(t.Dst)
	}
	if err == nil {
		r.closed = append(r.closed, t.Dst)
	}
	r.limited = cmp.Or(r.limited, err)
	return false
}

// failed notes topics that could not be looked after.
func (r *pass) failed(err error, remedy model.Advice, topics ...drift.Topic) {
	for _, t := range topics {
		r.missed[t.Src] = err
	}
	if r.fault == nil || drift.Unsupported(r.fault) && !drift.Unsupported(err) { // one that can be fixed comes first
		r.fault, r.remedy = err, remedy
	}
}

// compare looks at some topics, writes what is to be written, and adds how they stand. With mayRepeat it leaves out, and
// returns, the topics whose retention has to be planned again at once because the target has rejected what it depends on.
func (r *pass) compare(ctx context.Context, topics []drift.Topic, mayRepeat bool) (again []drift.Topic) {
	subjects := r.withoutReplacedMirrors(ctx, r.withoutRecreated(ctx, r.read(ctx, topics)))
	r.markOccupied(ctx, subjects)
	plans := make([]plan, len(subjects))
	records := make(map[string]Record)
	for i, s := range subjects {
		plans[i] = s.plan()
		if !r.scope.DryRun() {
			for _, ch := range r.spare(s, &plans[i]) {
				r.settle(s, &plans[i], ch, r.refused.isBarred(s.Dst))
			}
		}
		if plans[i].differs(s) {
			records[s.Src] = plans[i].record
		}
	}
	if !r.scope.DryRun() && len(records) > 0 {
		if err := r.o.Journal.put(ctx, records); err != nil {
			r.failed(err, nil, topics...)
			return nil
		}
		r.write(ctx, subjects, plans)
	}
	if r.scope.DryRun() && r.scope.Promotes() {
		r.validate(ctx, subjects, plans)
	}
	for i, s := range subjects {
		if mayRepeat && !r.scope.Promotes() && slices.ContainsFunc(plans[i].items, s.needsFallback) {
			again = append(again, s.Topic)
			continue
		}
		r.items = append(r.items, r.shown(s, plans[i])...)
	}
	return again
}

// needsFallback reports whether an item is a change that was rejected just now, and for which Mirror has a fallback.
func (s subject) needsFallback(i drift.Item) bool {
	if !kafka.Rejects(i.Err) || i.Wanted == nil || s.idle(i) {
		return false
	}
	return i.Name == KeyCleanup || s.mirror.Open && *i.Wanted == Forever
}

// spare takes the changes of a topic that may not be changed out of its plan, and returns them.
func (r *pass) spare(s subject, p *plan) []change {
	err := r.refused.isBarred(s.Dst)
	if err == nil {
		return nil
	}
	changes := p.changes
	for _, ch := range changes {
		p.items[ch.item] = r.rejected(s, p.items[ch.item], err)
	}
	p.changes = nil
	return changes
}

// validate asks the target whether it would accept the changes of a promotion.
func (r *pass) validate(ctx context.Context, subjects []subject, plans []plan) {
	as, of := alterings(subjects, plans)
	apply(ctx, alterer{c: r.o.Target, validateOnly: true}, as)
	for n, a := range as {
		s, p := subjects[of[n]], &plans[of[n]]
		for k, ch := range a.changes {
			if err := a.errs[k]; err != nil {
				p.items[ch.item] = r.rejected(s, p.items[ch.item], err)
				r.blame(s, p.items[ch.item], err)
			}
		}
	}
}

// alterings returns the changes of plans, and the index of the plan that each topic has.
func alterings(subjects []subject, plans []plan) (as []*altering, of []int) {
	for i, p := range plans {
		if len(p.changes) > 0 {
			as, of = append(as, &altering{topic: subjects[i].Dst, changes: p.changes}), append(of, i)
		}
	}
	return as, of
}

// read returns the topics that could be read on both sides; a promotion does not ask the source.
func (r *pass) read(ctx context.Context, topics []drift.Topic) []subject {
	src, dst := make([]string, len(topics)), make([]string, len(topics))
	for i, t := range topics {
		src[i], dst[i] = t.Src, t.Dst
	}
	var source, target map[string]Settings
	var wg sync.WaitGroup
	if !r.scope.Promotes() {
		wg.Go(func() { source = Read(ctx, r.o.Source, src, nil, true) })
	}
	wg.Go(func() { target = Read(ctx, r.o.Target, dst, nil, true) })
	wg.Wait()
	var out []subject
	for _, t := range topics {
		if !r.scope.Promotes() {
			if err := source[t.Src].Err; err != nil {
				r.failedTopic(t, drift.Source, t.Src, r.o.Source.Name(), err)
				continue
			}
		}
		if err := target[t.Dst].Err; err != nil {
			r.failedTopic(t, drift.Target, t.Dst, r.o.Target.Name(), err)
			continue
		}
		sub := r.subject(ctx, t, source[t.Src], target[t.Dst])
		if sub.source == nil { // no pass has seen the source, and none ever may: nothing is changed, and nothing is left to retry
			i, _ := sub.unseen()
			r.items = append(r.items, i)
			continue
		}
		out = append(out, sub)
	}
	return out
}

func (r *pass) failedTopic(t drift.Topic, side drift.Side, name, cluster string, err error) {
	var remedy model.Advice
	if drift.Denied(err) {
		remedy = grants.Advice("DescribeConfigs", "--topic "+name)
	}
	r.failed(fmt.Errorf("read the configs of topic %q on cluster %s: %w", name, cluster, err), remedy, t)
	if !r.off() && !drift.Unsupported(err) && (r.scope.Order != nil || drift.Denied(err)) {
		r.items = append(r.items, drift.Item{Kind: drift.Config, Topic: t.Src, DstTopic: t.Dst, State: drift.Unavailable, Side: side,
			Why: fmt.Sprintf("read topic configs on cluster %s: %v", cluster, err), Remedy: remedy.String(), Advice: &remedy, Effect: "the topic may have other configs than on the source"})
	}
}

func (r *pass) subject(ctx context.Context, t drift.Topic, source, target Settings) subject {
	rec := r.o.Journal.recordOf(t.Src, t.Dst, t.DstID, target.Explicit)
	handed := !rec.Made && r.scope.Order != nil && slices.Contains(r.scope.Order.Trim, t.Src)
	rec.Made = rec.Made || handed
	seen := rec.observed()
	if !r.scope.Promotes() {
		seen = r.observe(ctx, t, source, rec)
	}
	stored, ok := r.o.Journal.Of(t.Src)
	s := subject{Topic: t, record: rec, source: seen.explicit, upstream: seen.upstream, theirs: target.Explicit, server: r.brokers.address}
	s.stale = !ok || stored.DstID != rec.DstID || stored.Intent != nil || handed
	s.overwrite = r.scope.Link.Configs.Force || r.scope.Order != nil && r.scope.Order.Takeover && r.scope.Order.Covers(t.Src)
	s.reverse = r.scope.Link.ReverseOf != ""
	s.adopted = handed || r.scope.Link.Configs.Sync && r.o.Adopted != nil && r.o.Adopted(t)
	s.rejecting = r.occasion == rejecting
	s.refused = func(key string, value *string) string { return r.refused.of(t.Dst, key, value) }
	s.mirror.existing = existing{inherited: seen.inherited, target: target.Effective, fallback: make(values), foreign: !r.owns(rec) && !rec.Returned, unsynced: !r.scope.Link.Configs.Sync,
		refusals: r.refused, topic: t.Dst, srcReplicas: cmp.Or(t.Replicas, rec.Replicas), setsMinISR: values(target.Explicit).has(KeyMinISR)}
	for key := range recordConfigs {
		from := values(target.Effective)
		if values(target.Explicit).has(key) {
			if from = r.brokers.defaults; !rec.owns(key, target.Explicit) {
				continue
			}
		}
		if value, ok := from[key]; ok {
			s.mirror.fallback[key] = value
		}
	}
	s.mirror = r.mirror(s, r.scope.Promotes())
	s.limited = r.forbidsOpening(s)
	if s.limited != "" && r.limited == nil && (!r.scope.Promotes() || r.scope.DryRun()) {
		r.limited = errors.New(s.limited)
	}
	return s
}

// forbidsOpening says why the target's policy keeps a mirror from having unlimited retention, "" if it does not. A promotion tries
// neither that nor DeleteRecords, and so goes by what a running link has stored.
func (r *pass) forbidsOpening(s subject) string {
	switch link := r.scope.Link.Configs; {
	case !link.Sync || link.Retention != "open" || !r.owns(s.record):
		return ""
	case r.scope.Promotes():
		return s.record.Limited
	}
	if r.o.TrimForbidden != nil {
		if err := r.o.TrimForbidden(s.Dst); err != nil {
			return err.Error()
		}
	}
	for _, key := range []string{KeyRetention, KeyRetentionBytes} {
		if why := s.mirror.rejection(key, Forever); why != "" && s.mirror.Open {
			return fmt.Sprintf("cluster %s rejects %s=%s for topic %s: %s", r.o.Target.Name(), key, Forever, s.Dst, why)
		}
	}
	return ""
}

// mirror returns what the configs of a subject depend on, as a standby or once it is promoted.
func (r *pass) mirror(s subject, promoted bool) Mirror {
	m := Mirror{Link: r.scope.Link.Name, Exclude: r.exclude, Replicas: s.DstReplicas, MinISR: r.minISR, Promoted: promoted, existing: s.mirror.existing}
	m.Open = !promoted && !m.unsynced && r.owns(s.record) && r.scope.Link.Configs.Retention == "open" && r.canTrim(s.Topic)
	if promoted && m.unsynced { // only Lockstep's own standby values are taken back
		m.Exclude = func(key string) bool { return key != KeyMinISR && !(standbyKey(key) && s.record.owns(key, s.theirs)) }
	}
	return m
}

// write carries out plans whose records are stored, and notes what became of them.
func (r *pass) write(ctx context.Context, subjects []subject, plans []plan) {
	as, of := alterings(subjects, plans)
	if len(as) == 0 {
		return
	}
	for key, err := range apply(ctx, alterer{c: r.o.Target}, as) {
		r.refused.add(refusal{key: key}, err.Error(), r.scope.Now)
	}
	landed := make(map[string]Record)
	for n, a := range as {
		s, p := subjects[of[n]], &plans[of[n]]
		p.record.Written = maps.Clone(p.record.Written) // the journal shows the former
		for k, ch := range a.changes {
			r.settle(s, p, ch, a.errs[k])
		}
		landed[s.Src] = p.record
	}
	if err := r.o.Journal.put(ctx, landed); err != nil { // they are settled in the next pass
		r.log.Debug("cannot record that topic configs were written", "error", err)
	}
	var news []*altering
	for n, a := range as {
		if r.occasion == preparing && plans[of[n]].record.Made {
			continue // these complete the topic's creation, which was logged
		}
		news = append(news, a)
	}
	r.tell(news)
}

// settle notes what became of one change.
func (r *pass) settle(s subject, p *plan, ch change, err error) {
	item := &p.items[ch.item]
	if err == nil {
		item.Done = true
		if !s.idle(*item) {
			r.written[s.Dst] = append(r.written[s.Dst], ch)
		}
		if ch.value == nil {
			p.note(ch.key, nil)
		} else {
			p.note(ch.key, &Base{Value: ch.value})
		}
		return
	}
	*item = r.rejected(s, *item, err)
	r.blame(s, *item, err)
	switch {
	case kafka.Rejects(err):
		r.refused.add(refusalOf(s.Dst, ch.key, ch.value), err.Error(), r.scope.Now)
	case drift.Denied(err):
		r.refused.bars(s.Dst, err, r.scope.Now)
	case drift.Unsupported(err):
		r.refused.bars("", err, r.scope.Now)
	default:
		return // it may have been done
	}
	p.undo(s, ch.key)
}

// rejected returns the item of a change that failed.
func (r *pass) rejected(s subject, i drift.Item, err error) drift.Item {
	i.Err = err
	switch {
	case kafka.Rejects(err), drift.Unsupported(err) && r.scope.Promotes():
		return refusedItem(i, err.Error())
	case drift.Denied(err):
		i.State = drift.Unavailable
		i.Why = err.Error()
		i.Side = drift.Target
		i.Remedy, i.Advice = grants.Advice("AlterConfigs", "--topic "+s.Dst).Fields()
		if s.mirror.unsynced { // such a link does not need the ACL
			i.State = drift.Refused
		}
	case drift.Unsupported(err):
		i.State, i.Why = drift.Unavailable, "the target offers neither IncrementalAlterConfigs nor AlterConfigs"
	}
	return i
}

// blame makes a failed change a fault of the pass, unless a retry cannot help or the change would have had no effect.
func (r *pass) blame(s subject, i drift.Item, err error) {
	if i.State != drift.Refused && !s.idle(i) {
		r.failed(fmt.Errorf("change the configs of topic %q on cluster %s: %w", s.Dst, r.o.Target.Name(), err), model.AdviceOf(i.Remedy, i.Advice), s.Topic)
	}
}

// undo takes back the note of a write that certainly was not done.
func (p *plan) undo(s subject, key string) {
	if b, ok := s.record.Written[key]; ok {
		p.note(key, &b)
		return
	}
	p.note(key, nil)
}

func (r *pass) tell(as []*altering) {
	done, topics, first := 0, 0, ""
	for _, a := range as {
		n := xslices.Count(a.errs, func(err error) bool { return err == nil })
		if done += n; n > 0 {
			topics, first = topics+1, cmp.Or(first, a.topic)
		}
	}
	if done > 0 {
		r.log.Info("changed configs of target topics", "dst_topic", first, "topics", topics, "settings", done)
	}
}

// Forget has everything that the target refused asked for again: the configuration changed.
func (p *Part) Forget() { p.refused.forget() }
