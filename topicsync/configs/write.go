package configs

import (
	"cmp"
	"context"
	"fmt"
	"maps"

	"lockstep/internal/base/grants"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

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
			alters = append(alters, &topicAlter{topic: states[i].Dst, changes: p.changes})
			planIndex = append(planIndex, i)
		}
	}
	return alters, planIndex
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
	var done, topics int
	var first string
	for _, a := range alters {
		n := xslices.Count(a.errs, func(err error) bool { return err == nil })
		done += n
		if n > 0 {
			topics++
			first = cmp.Or(first, a.topic)
		}
	}
	if done > 0 {
		r.log.Info("changed configs of target topics", "dst_topic", first, "topics", topics, "settings", done)
	}
}
