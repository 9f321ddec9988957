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

	rejections *rejectionCache
	defaults   *BrokerDefault

	compareLock chan struct{} // holds an element while topics are compared; guards upstreams
	upstreams   *upstreams
}

// topicsPerCompare is how many topics are compared at a time, so that few topics' settings are in memory.
const topicsPerCompare = 500

// New returns a Part. It does no I/O.
func New(o Options) *Part {
	return &Part{o: o, log: cmp.Or(o.Logger, slog.New(slog.DiscardHandler)), rejections: newRejectionCache(), defaults: NewBrokerDefault(o.Target),
		compareLock: make(chan struct{}, 1), upstreams: &upstreams{c: o.Source}}
}

// Kind implements drift.Part.
func (p *Part) Kind() drift.Kind { return drift.Config }

// pass is one run of a Part.
type pass struct {
	*Part
	scope        drift.Scope
	exclude      func(string) bool
	items        []drift.Item
	err          error // the first that is not one topic's own
	remedy       model.Advice
	topicErrs    map[string]error // source topics that could not be looked after
	minISR       int              // see Mirror
	deleteDenied []string         // mirrors whose retention is not opened, since they may not be trimmed
	brokers      targetBrokers
	written      map[string][]change // changes of effective configs that were made, by target topic

	trimUnsupported  error // see Trimming
	retentionLimited error // why a mirror has the source's retention, where no ACL would change that

	upstreamsRead bool
	trigger       trigger
}

// trigger is why topics are compared.
type trigger int

const (
	regularPass         trigger = iota
	beforeFirstRecord           // the topics have no lanes yet
	afterRejectedRecord         // their mirrors reject a record
)

// Pass implements drift.Part. With configs.sync false it changes nothing before a promotion, but still stores the source's
// configs and reports what differs.
func (p *Part) Pass(ctx context.Context, s drift.Scope) drift.Outcome {
	p.rejections.expire(s.Now)
	if s.Order != nil && !s.Order.DryRun {
		p.rejections.reset() // an operator may have mended it
	}
	if s.Order != nil && len(s.Order.Topics) > 0 {
		s.Topics = slices.DeleteFunc(slices.Clone(s.Topics), func(t drift.Topic) bool { return !s.Order.Covers(t.Src) })
	}
	r, err := p.run(ctx, s, regularPass)
	switch {
	case err != nil:
		return drift.Outcome{Condition: drift.Unreachable, Why: err.Error()}
	case r.observesOnly():
		return drift.Outcome{Condition: drift.Off, Items: r.items}
	}
	return r.outcome()
}

// run compares the topics of a scope.
func (p *Part) run(ctx context.Context, s drift.Scope, why trigger) (*pass, error) {
	syncs, err := s.Link.Configs.Filter()
	if err != nil {
		return nil, err
	}
	r := &pass{Part: p, scope: s, trigger: why, exclude: func(key string) bool { return !syncs(key) }, topicErrs: make(map[string]error), written: make(map[string][]change)}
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
			r.trimUnsupported = Trimming(ctx, p.o.Target)
		})
	}
	wg.Wait()
	for topics := range slices.Chunk(s.Topics, topicsPerCompare) {
		select {
		case p.compareLock <- struct{}{}:
			if again := r.compare(ctx, topics, true); len(again) > 0 {
				r.compare(ctx, again, false)
			}
			<-p.compareLock
		case <-ctx.Done():
			r.recordFailure(context.Cause(ctx), nil, topics...)
		}
	}
	return r, nil
}

// ownsRetention reports whether a mirror's retention is Lockstep's to set. A restore writes only into topics that were empty, so it has
// no other records to protect.
func (r *pass) ownsRetention(rec Record) bool { return rec.Made || r.o.Source.IsArchive() }

// observesOnly reports whether the pass only observes.
func (r *pass) observesOnly() bool { return !r.scope.Link.Configs.Sync && !r.scope.Promotes() }

// isStandbyKey reports whether a config of a mirror may differ on purpose until promotion.
func isStandbyKey(key string) bool {
	return isTimestampKey(key) || key == KeyRetention || key == KeyRetentionBytes
}

func (r *pass) outcome() drift.Outcome {
	o := drift.Outcome{Condition: drift.OK, Items: r.items}
	switch {
	case r.err == nil && len(r.deleteDenied) > 0:
		o.Condition = drift.Partly
		o.Remedy, o.Advice = grants.Advice("Delete", "--topic "+r.deleteDenied[0]).Fields()
		o.Why = fmt.Sprintf("%d mirrors have the source's retention, since lockstep may not delete from them the records that the source deleted", len(r.deleteDenied))
		return o
	case r.err == nil && r.retentionLimited != nil:
		o.Condition = drift.Partly
		o.Lasting = true
		o.Remedy = "to accept it, set configs.retention: source"
		o.Why = fmt.Sprintf("%s: %v", model.WhyNotOpened, r.retentionLimited)
	case r.err == nil:
		return o
	case drift.Unsupported(r.err):
		o.Condition = drift.Unreachable
		o.Lasting = true
		o.Remedy = "set the mirrors' configs with the cluster's own tools"
		o.Why = fmt.Sprintf("mirrors keep the configs that they were created with, unlimited retention included: %v", r.err)
	case len(r.topicErrs) >= len(r.scope.Topics):
		o.Condition, o.Why = drift.Unreachable, r.err.Error()
		o.Remedy, o.Advice = r.remedy.Fields()
	default:
		o.Condition, o.Why = drift.Partly, fmt.Sprintf("%d topics could not be synced: %v", len(r.topicErrs), r.err)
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
	err := r.trimUnsupported
	if err == nil && r.o.CanTrim(t.Dst) {
		return true
	}
	if err == nil && r.o.TrimForbidden != nil {
		err = r.o.TrimForbidden(t.Dst)
	}
	if err == nil {
		r.deleteDenied = append(r.deleteDenied, t.Dst)
	}
	r.retentionLimited = cmp.Or(r.retentionLimited, err)
	return false
}

// recordFailure notes topics that could not be looked after.
func (r *pass) recordFailure(err error, remedy model.Advice, topics ...drift.Topic) {
	for _, t := range topics {
		r.topicErrs[t.Src] = err
	}
	if r.err == nil || drift.Unsupported(r.err) && !drift.Unsupported(err) { // one that can be fixed comes first
		r.err, r.remedy = err, remedy
	}
}

// compare looks at some topics, writes what is to be written, and adds how they stand. With mayRepeat it leaves out, and
// returns, the topics whose retention has to be planned again at once because the target has rejected what it depends on.
func (r *pass) compare(ctx context.Context, topics []drift.Topic, mayRepeat bool) (replan []drift.Topic) {
	states := r.withoutReplacedMirrors(ctx, r.withoutRecreated(ctx, r.read(ctx, topics)))
	r.markForeignRecords(ctx, states)
	plans := make([]plan, len(states))
	records := make(map[string]Record)
	for i, s := range states {
		plans[i] = s.plan()
		if !r.scope.DryRun() {
			for _, ch := range r.dropBlockedChanges(s, &plans[i]) {
				r.recordResult(s, &plans[i], ch, r.rejections.whyBlocked(s.Dst))
			}
		}
		if plans[i].recordChanged(s) {
			records[s.Src] = plans[i].record
		}
	}
	if !r.scope.DryRun() && len(records) > 0 {
		if err := r.o.Journal.put(ctx, records); err != nil {
			r.recordFailure(err, nil, topics...)
			return nil
		}
		r.write(ctx, states, plans)
	}
	if r.scope.DryRun() && r.scope.Promotes() {
		r.validate(ctx, states, plans)
	}
	for i, s := range states {
		if mayRepeat && !r.scope.Promotes() && slices.ContainsFunc(plans[i].items, s.needsFallback) {
			replan = append(replan, s.Topic)
			continue
		}
		r.items = append(r.items, r.reportItems(s, plans[i])...)
	}
	return replan
}

// needsFallback reports whether an item is a change that was rejected just now, and for which Mirror has a fallback.
func (s topicState) needsFallback(i drift.Item) bool {
	if !kafka.Rejects(i.Err) || i.Wanted == nil || s.hasNoEffect(i) {
		return false
	}
	return i.Name == KeyCleanup || s.mirror.Open && *i.Wanted == Forever
}

// dropBlockedChanges takes the changes of a topic that may not be changed out of its plan, and returns them.
func (r *pass) dropBlockedChanges(s topicState, p *plan) []change {
	err := r.rejections.whyBlocked(s.Dst)
	if err == nil {
		return nil
	}
	changes := p.changes
	for _, ch := range changes {
		p.items[ch.item] = r.failedItem(s, p.items[ch.item], err)
	}
	p.changes = nil
	return changes
}

// validate asks the target whether it would accept the changes of a promotion.
func (r *pass) validate(ctx context.Context, states []topicState, plans []plan) {
	alters, planIndex := altersOf(states, plans)
	apply(ctx, alterer{cluster: r.o.Target, validateOnly: true}, alters)
	for n, a := range alters {
		s, p := states[planIndex[n]], &plans[planIndex[n]]
		for k, ch := range a.changes {
			if err := a.errs[k]; err != nil {
				p.items[ch.item] = r.failedItem(s, p.items[ch.item], err)
				r.recordAlterFailure(s, p.items[ch.item], err)
			}
		}
	}
}

// altersOf returns the changes of plans, and the index of the plan that each topic has.
func altersOf(states []topicState, plans []plan) (alters []*topicAlter, planIndex []int) {
	for i, p := range plans {
		if len(p.changes) > 0 {
			alters, planIndex = append(alters, &topicAlter{topic: states[i].Dst, changes: p.changes}), append(planIndex, i)
		}
	}
	return alters, planIndex
}

// read returns the topics that could be read on both sides; a promotion does not ask the source.
func (r *pass) read(ctx context.Context, topics []drift.Topic) []topicState {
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
	var out []topicState
	for _, t := range topics {
		if !r.scope.Promotes() {
			if err := source[t.Src].Err; err != nil {
				r.recordReadFailure(t, drift.Source, t.Src, r.o.Source.Name(), err)
				continue
			}
		}
		if err := target[t.Dst].Err; err != nil {
			r.recordReadFailure(t, drift.Target, t.Dst, r.o.Target.Name(), err)
			continue
		}
		state := r.newTopicState(ctx, t, source[t.Src], target[t.Dst])
		if state.source == nil { // no pass has seen the source, and none ever may: nothing is changed, and nothing is left to retry
			i, _ := state.unknownSourceItem()
			r.items = append(r.items, i)
			continue
		}
		out = append(out, state)
	}
	return out
}

func (r *pass) recordReadFailure(t drift.Topic, side drift.Side, name, cluster string, err error) {
	var remedy model.Advice
	if drift.Denied(err) {
		remedy = grants.Advice("DescribeConfigs", "--topic "+name)
	}
	r.recordFailure(fmt.Errorf("read the configs of topic %q on cluster %s: %w", name, cluster, err), remedy, t)
	if !r.observesOnly() && !drift.Unsupported(err) && (r.scope.Order != nil || drift.Denied(err)) {
		r.items = append(r.items, drift.Item{Kind: drift.Config, Topic: t.Src, DstTopic: t.Dst, State: drift.Unavailable, Side: side,
			Why: fmt.Sprintf("read topic configs on cluster %s: %v", cluster, err), Remedy: remedy.String(), Advice: &remedy, Effect: "the topic may have other configs than on the source"})
	}
}

func (r *pass) newTopicState(ctx context.Context, t drift.Topic, source, target Settings) topicState {
	rec := r.o.Journal.recordOf(t.Src, t.Dst, t.DstID, target.Explicit)
	handedOver := !rec.Made && r.scope.Order != nil && slices.Contains(r.scope.Order.Trim, t.Src)
	rec.Made = rec.Made || handedOver
	seen := rec.sourceConfigs()
	if !r.scope.Promotes() {
		seen = r.resolveSource(ctx, t, source, rec)
	}
	stored, ok := r.o.Journal.Of(t.Src)
	s := topicState{Topic: t, record: rec, source: seen.explicit, upstream: seen.upstream, target: target.Explicit, bootstrapServer: r.brokers.address}
	s.recordStale = !ok || stored.DstID != rec.DstID || stored.Intent != nil || handedOver
	s.overwrite = r.scope.Link.Configs.Force || r.scope.Order != nil && r.scope.Order.Takeover && r.scope.Order.Covers(t.Src)
	s.reverse = r.scope.Link.ReverseOf != ""
	s.adopted = handedOver || r.scope.Link.Configs.Sync && r.o.Adopted != nil && r.o.Adopted(t)
	s.recordRejected = r.trigger == afterRejectedRecord
	s.lookupRejection = func(key string, value *string) string { return r.rejections.reason(t.Dst, key, value) }
	s.mirror.existing = existing{inherited: seen.inherited, target: target.Effective, fallback: make(values), foreign: !r.ownsRetention(rec) && !rec.Returned, syncDisabled: !r.scope.Link.Configs.Sync,
		rejections: r.rejections, topic: t.Dst, srcReplicas: cmp.Or(t.Replicas, rec.Replicas), setsMinISR: values(target.Explicit).has(KeyMinISR)}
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
	s.retentionLimited = r.whyRetentionLimited(s)
	if s.retentionLimited != "" && r.retentionLimited == nil && (!r.scope.Promotes() || r.scope.DryRun()) {
		r.retentionLimited = errors.New(s.retentionLimited)
	}
	return s
}

// whyRetentionLimited says why the target's policy keeps a mirror from having unlimited retention, "" if it does not. A promotion tries
// neither that nor DeleteRecords, and so goes by what a running link has stored.
func (r *pass) whyRetentionLimited(s topicState) string {
	switch link := r.scope.Link.Configs; {
	case !link.Sync || link.Retention != "open" || !r.ownsRetention(s.record):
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
func (r *pass) mirror(s topicState, promoted bool) Mirror {
	m := Mirror{Link: r.scope.Link.Name, Exclude: r.exclude, Replicas: s.DstReplicas, MinISR: r.minISR, Promoted: promoted, existing: s.mirror.existing}
	m.Open = !promoted && !m.syncDisabled && r.ownsRetention(s.record) && r.scope.Link.Configs.Retention == "open" && r.canTrim(s.Topic)
	if promoted && m.syncDisabled { // only Lockstep's own standby values are taken back
		m.Exclude = func(key string) bool { return key != KeyMinISR && !(isStandbyKey(key) && s.record.owns(key, s.target)) }
	}
	return m
}

// write carries out plans whose records are stored, and notes what became of them.
func (r *pass) write(ctx context.Context, states []topicState, plans []plan) {
	alters, planIndex := altersOf(states, plans)
	if len(alters) == 0 {
		return
	}
	for key, err := range apply(ctx, alterer{cluster: r.o.Target}, alters) {
		r.rejections.add(rejectedChange{key: key}, err.Error(), r.scope.Now)
	}
	records := make(map[string]Record)
	for n, a := range alters {
		s, p := states[planIndex[n]], &plans[planIndex[n]]
		p.record.Written = maps.Clone(p.record.Written) // the journal shows the former
		for k, ch := range a.changes {
			r.recordResult(s, p, ch, a.errs[k])
		}
		records[s.Src] = p.record
	}
	if err := r.o.Journal.put(ctx, records); err != nil { // they are settled in the next pass
		r.log.Debug("cannot record that topic configs were written", "error", err)
	}
	var toLog []*topicAlter
	for n, a := range alters {
		if r.trigger == beforeFirstRecord && plans[planIndex[n]].record.Made {
			continue // these complete the topic's creation, which was logged
		}
		toLog = append(toLog, a)
	}
	r.logChanges(toLog)
}

// recordResult notes what became of one change.
func (r *pass) recordResult(s topicState, p *plan, ch change, err error) {
	item := &p.items[ch.item]
	if err == nil {
		item.Done = true
		if !s.hasNoEffect(*item) {
			r.written[s.Dst] = append(r.written[s.Dst], ch)
		}
		if ch.value == nil {
			p.setWritten(ch.key, nil)
		} else {
			p.setWritten(ch.key, &Base{Value: ch.value})
		}
		return
	}
	*item = r.failedItem(s, *item, err)
	r.recordAlterFailure(s, *item, err)
	switch {
	case kafka.Rejects(err):
		r.rejections.add(newRejectedChange(s.Dst, ch.key, ch.value), err.Error(), r.scope.Now)
	case drift.Denied(err):
		r.rejections.block(s.Dst, err, r.scope.Now)
	case drift.Unsupported(err):
		r.rejections.block("", err, r.scope.Now)
	default:
		return // it may have been done
	}
	p.revertWritten(s, ch.key)
}

// failedItem returns the item of a change that failed.
func (r *pass) failedItem(s topicState, i drift.Item, err error) drift.Item {
	i.Err = err
	switch {
	case kafka.Rejects(err), drift.Unsupported(err) && r.scope.Promotes():
		return refusedItem(i, err.Error())
	case drift.Denied(err):
		i.State = drift.Unavailable
		i.Why = err.Error()
		i.Side = drift.Target
		i.Remedy, i.Advice = grants.Advice("AlterConfigs", "--topic "+s.Dst).Fields()
		if s.mirror.syncDisabled { // such a link does not need the ACL
			i.State = drift.Refused
		}
	case drift.Unsupported(err):
		i.State, i.Why = drift.Unavailable, "the target offers neither IncrementalAlterConfigs nor AlterConfigs"
	}
	return i
}

// recordAlterFailure makes a failed change a fault of the pass, unless a retry cannot help or the change would have had no effect.
func (r *pass) recordAlterFailure(s topicState, i drift.Item, err error) {
	if i.State != drift.Refused && !s.hasNoEffect(i) {
		r.recordFailure(fmt.Errorf("change the configs of topic %q on cluster %s: %w", s.Dst, r.o.Target.Name(), err), model.AdviceOf(i.Remedy, i.Advice), s.Topic)
	}
}

// revertWritten takes back the note of a write that certainly was not done.
func (p *plan) revertWritten(s topicState, key string) {
	if b, ok := s.record.Written[key]; ok {
		p.setWritten(key, &b)
		return
	}
	p.setWritten(key, nil)
}

func (r *pass) logChanges(alters []*topicAlter) {
	done, topics, first := 0, 0, ""
	for _, a := range alters {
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
func (p *Part) Forget() { p.rejections.reset() }
