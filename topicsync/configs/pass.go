package configs

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"lockstep/internal/base/finding"
	"lockstep/internal/base/grants"
	"lockstep/internal/base/phrase"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// topicsPerCompare limits how many topics' configs are in memory at a time.
const topicsPerCompare = 500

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

	upstreamsRead bool // this pass has refreshed Part.upstreams
	trigger       trigger
}

// trigger is the reason for a pass.
type trigger int

const (
	regularPass         trigger = iota
	beforeFirstRecord           // Prepare: the topics have no lanes yet
	afterRejectedRecord         // Sync: a mirror has rejected a record
)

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
			if replan := r.compare(ctx, topics, true); len(replan) > 0 {
				r.compare(ctx, replan, false)
			}
			<-p.compareLock
		case <-ctx.Done():
			r.recordFailure(context.Cause(ctx), nil, topics...)
		}
	}
	return r, nil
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
	// Without new records, any change is one that an earlier pass left pending. Lanes do not wait for it again: a target
	// without a controller accepts records, but no config change.
	if !r.scope.DryRun() && (len(records) > 0 || r.trigger != beforeFirstRecord) {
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

// observesOnly reports whether the pass changes no config, because configs.sync is false.
func (r *pass) observesOnly() bool { return !r.scope.Link.Configs.Sync && !r.scope.Promotes() }

// recordFailure records that topics could not be synced. The outcome reports the first error.
func (r *pass) recordFailure(err error, remedy model.Advice, topics ...drift.Topic) {
	for _, t := range topics {
		r.topicErrs[t.Src] = err
	}
	if r.err == nil || drift.Unsupported(r.err) && !drift.Unsupported(err) { // but prefer an error that can be fixed
		r.err, r.remedy = err, remedy
	}
}

func (r *pass) outcome() drift.Outcome {
	o := drift.Outcome{Condition: drift.OK, Items: r.items}
	switch {
	case r.err == nil && len(r.deleteDenied) > 0:
		o.Condition = drift.Partly
		o.Remedy, o.Advice = grants.Advice("Delete", "--topic "+r.deleteDenied[0]).Fields()
		o.Why = fmt.Sprintf("the source's retention applies to %s, since lockstep may not delete the records that the source deleted", phrase.Count(len(r.deleteDenied), "mirror"))
		o.Reason = finding.NotTrimmed
		return o
	case r.err == nil && r.retentionLimited != nil:
		o.Condition = drift.Partly
		o.Lasting = true
		o.Remedy = "to accept it, set configs.retention: source"
		o.Why = fmt.Sprintf("mirrors delete records by the source's retention configs, instead of keeping them until the source has deleted them: %v", r.retentionLimited)
		o.Reason = finding.RetentionLimited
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
