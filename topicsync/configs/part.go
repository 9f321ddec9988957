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

// Options are the dependencies of a Part.
type Options struct {
	Source, Target *kafka.Cluster
	Journal        *Journal
	// CanTrim reports whether Lockstep may delete records from a target topic. Only then does the topic get unlimited retention.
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

// Part is the part of topic sync that syncs topic configs. It implements drift.Part.
type Part struct {
	o   Options
	log *slog.Logger

	rejections *rejectionCache
	defaults   *BrokerDefault

	compareLock chan struct{} // a cancellable lock, held while topics are compared; guards upstreams
	upstreams   *upstreams
}

// topicsPerCompare limits how many topics' configs are in memory at a time.
const topicsPerCompare = 500

// New returns a Part. It does no I/O.
func New(o Options) *Part {
	return &Part{o: o, log: cmp.Or(o.Logger, slog.New(slog.DiscardHandler)), rejections: newRejectionCache(), defaults: NewBrokerDefault(o.Target),
		compareLock: make(chan struct{}, 1), upstreams: &upstreams{c: o.Source}}
}

// Kind implements drift.Part.
func (p *Part) Kind() drift.Kind { return drift.Config }

// pass is one comparison of the topics in a scope. It collects their items and errors.
type pass struct {
	*Part
	scope        drift.Scope
	exclude      func(string) bool
	items        []drift.Item
	err          error // the failure that the outcome reports; see recordFailure
	remedy       model.Advice
	topicErrs    map[string]error // by source topic
	minISR       int              // see Mirror.MinISR
	deleteDenied []string         // mirrors that keep the source's retention for lack of the Delete ACL
	brokers      targetBrokers
	written      map[string][]change // successful changes of effective configs, by target topic

	trimUnsupported  error // see Trimming
	retentionLimited error // why a mirror has the source's retention, where no ACL would change that

	upstreamsRead bool
	trigger       trigger
}

// trigger is the reason for a pass.
type trigger int

const (
	regularPass         trigger = iota
	beforeFirstRecord           // Prepare: the topics have no lanes yet
	afterRejectedRecord         // Sync: a mirror has rejected a record
)

// Pass implements drift.Part. With configs.sync false it changes nothing before a promotion, but still stores the source's
// configs and reports differences.
func (p *Part) Pass(ctx context.Context, s drift.Scope) drift.Outcome {
	p.rejections.expire(s.Now)
	if s.Order != nil && !s.Order.DryRun {
		p.rejections.reset() // the operator may have fixed the cause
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

// run reads the target's broker defaults, then compares the scope's topics in chunks. It fails only if the link's config
// filter is invalid; other errors are in the returned pass.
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

// ownsRetention reports whether Lockstep may set a mirror's retention freely. A restore writes only into topics that were
// empty, so it has no other records to protect.
func (r *pass) ownsRetention(rec Record) bool { return rec.Made || r.o.Source.IsArchive() }

// observesOnly reports whether the pass changes no config, because configs.sync is false.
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

// Trimming returns an error if a cluster lacks the APIs that trimming needs, so that no ACL would allow it.
func Trimming(ctx context.Context, dst *kafka.Cluster) error {
	return dst.Require(ctx, kmsg.DeleteRecords, kmsg.DescribeConfigs)
}

// canTrim reports whether a mirror that Lockstep created may be trimmed. If not, it records the reason for the outcome.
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

// recordFailure records that topics could not be synced. The outcome reports the first error.
func (r *pass) recordFailure(err error, remedy model.Advice, topics ...drift.Topic) {
	for _, t := range topics {
		r.topicErrs[t.Src] = err
	}
	if r.err == nil || drift.Unsupported(r.err) && !drift.Unsupported(err) { // but prefer an error that can be fixed
		r.err, r.remedy = err, remedy
	}
}

// compare reads the topics' configs, plans changes, journals and sends them, and adds the topics' items to the pass.
// With mayRepeat it returns, instead of reporting them, the topics that must be planned again at once because the target has
// rejected their cleanup policy or unlimited retention.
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

// dropBlockedChanges fails all changes of a plan if the rejection cache blocks its topic. It removes them from the plan and
// returns them.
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

// validate sends the changes of a promotion as validate-only requests, and records the failures.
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

// altersOf returns a topicAlter for each plan that has changes, and the index of that plan.
func altersOf(states []topicState, plans []plan) (alters []*topicAlter, planIndex []int) {
	for i, p := range plans {
		if len(p.changes) > 0 {
			alters, planIndex = append(alters, &topicAlter{topic: states[i].Dst, changes: p.changes}), append(planIndex, i)
		}
	}
	return alters, planIndex
}

// read describes the topics' configs on source and target, and returns the topics that can be planned. A promotion takes the
// source's configs from the journal.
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
		if state.source == nil { // a promotion without stored source configs: nothing to change, and a retry cannot help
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

// newTopicState combines a topic's described configs with its journal record and the options of the pass.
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

// whyRetentionLimited returns why the target's policy prevents unlimited retention on a mirror, or "". A promotion tries
// neither that config nor DeleteRecords, so it uses the reason that the running link stored.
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

// mirror returns the Mirror of a topic, as a standby or as a promoted topic.
func (r *pass) mirror(s topicState, promoted bool) Mirror {
	m := Mirror{Link: r.scope.Link.Name, Exclude: r.exclude, Replicas: s.DstReplicas, MinISR: r.minISR, Promoted: promoted, existing: s.mirror.existing}
	m.Open = !promoted && !m.syncDisabled && r.ownsRetention(s.record) && r.scope.Link.Configs.Retention == "open" && r.canTrim(s.Topic)
	if promoted && m.syncDisabled { // only Lockstep's own standby values are replaced
		m.Exclude = func(key string) bool { return key != KeyMinISR && !(isStandbyKey(key) && s.record.owns(key, s.target)) }
	}
	return m
}

// write sends the changes of plans and journals the results. The plans' records must already be in the journal.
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
		p.record.Written = maps.Clone(p.record.Written) // the journal shares the original map
		for k, ch := range a.changes {
			r.recordResult(s, p, ch, a.errs[k])
		}
		records[s.Src] = p.record
	}
	if err := r.o.Journal.put(ctx, records); err != nil { // the next pass resolves the pending writes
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

// recordResult applies the result of one change to the plan's item and record, and caches a rejection.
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
		return // the change may have been applied, so it stays pending
	}
	p.revertWritten(s, ch.key)
}

// failedItem returns the item of a failed change, with the state and remedy for err.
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

// recordAlterFailure records a failed change as a failure of the pass, unless a retry cannot help or the change would have had
// no effect.
func (r *pass) recordAlterFailure(s topicState, i drift.Item, err error) {
	if i.State != drift.Refused && !s.hasNoEffect(i) {
		r.recordFailure(fmt.Errorf("change the configs of topic %q on cluster %s: %w", s.Dst, r.o.Target.Name(), err), model.AdviceOf(i.Remedy, i.Advice), s.Topic)
	}
}

// revertWritten restores a key's entry in Record.Written after a change that certainly was not applied.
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

// Forget clears the cached rejections, so that the next pass retries those changes. It is called when Lockstep's configuration
// changes.
func (p *Part) Forget() { p.rejections.reset() }
