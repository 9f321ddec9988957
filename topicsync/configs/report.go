package configs

import (
	"maps"
	"slices"
	"strings"

	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// differences returns an item for every effective config of the source topic that the target topic will not have after the
// promotion plan p is applied.
func (s topicState) differences(p plan) (items []drift.Item) {
	source := merged(s.srcExplicit, s.mirror.inherited).withoutOldBound()
	target, unknown := s.effectiveAfter(p)
	for _, key := range slices.Sorted(maps.Keys(source)) {
		i := s.item(key)
		i.Source, i.Target = valueOf(source, key), valueOf(target, key)
		// A default that exists only in the source's Kafka version was not chosen by an operator, and cannot be set on the target.
		onlyInSourceVersion := i.Target == nil && !values(s.srcExplicit).has(key)
		if unknown[key] || onlyInSourceVersion || equivalent(key, i.Source, i.Target) {
			continue
		}
		i.Effect, i.Destroys = effect(key, source, target)
		items = append(items, s.explain(i, p))
	}
	return items
}

// effectiveAfter returns the target topic's effective configs once p is applied, and the keys whose value cannot be predicted.
func (s topicState) effectiveAfter(p plan) (target values, unknown map[string]bool) {
	target = merged(s.mirror.dstEffective, nil)
	unknown = make(map[string]bool)
	for _, ch := range p.changes {
		value := ch.value
		if value == nil {
			value = valueOf(s.mirror.fallback, ch.key)
		}
		switch state := p.items[ch.item].State; {
		case state == drift.Refused, state == drift.Unavailable:
		case value == nil:
			unknown[ch.key] = true
		default:
			target[ch.key] = *value
		}
	}
	return target.withoutOldBound(), unknown
}

// intended marks a difference that needs no remedy.
func intended(i drift.Item, why string) drift.Item {
	i.State, i.Why = drift.Excluded, why
	i.Side, i.Effect = "", ""
	i.Remedy, i.Advice = "", nil
	return i
}

// explain sets the state, reason and remedy of a difference that remains after plan p.
func (s topicState) explain(i drift.Item, p plan) drift.Item {
	planned := p.find(i.Name)
	if planned.State == "" && isBound(i.Name) {
		planned = p.find(keyDifferenceMax)
	}
	i.Side = drift.Target
	i.Remedy, i.Advice = s.setCommand(i.Name, *i.Source).Fields()
	switch whyNeverSynced := (Mirror{Promoted: true}).whyNotSynced(i.Name); {
	case planned.State == drift.Refused, planned.State == drift.Unavailable:
		i.State = planned.State
		i.Why = planned.Why
		i.Remedy = planned.Remedy
		i.Advice = planned.Advice
		i.Err = planned.Err
	case s.mirror.syncDisabled:
		i.State = drift.Excluded
		i.Side = drift.Configuration
		i.Why = "configs.sync is false"
		i.Remedy = "set configs.sync: true"
	case s.mirror.Exclude(i.Name):
		i.State = drift.Excluded
		i.Side = drift.Configuration
		i.Why = "configs.exclude names it"
		i.Remedy = "remove " + i.Name + " from configs.exclude"
	case whyNeverSynced != "":
		i.State = drift.Excluded
		i.Why = whyNeverSynced
		i.Remedy = "to accept it, set configs.exclude: [\"" + i.Name + "\"]"
	case i.Name == KeyMinISR && s.mirror.Replicas == 1 && s.reverse && !s.record.Made:
		i = intended(i, "the topic has one replica, as before the failover")
	case planned.Why == whyISRTooSmall:
		i.State, i.Why = drift.Excluded, planned.Why
	case i.Name == KeyMinISR && planned.Wanted != nil && planned.Why != "" && planned.State != drift.Kept:
		i.State, i.Why = drift.Excluded, planned.Why
		i.Remedy, i.Advice = model.CmdRepair.With(s.mirror.Link).In("with enough target brokers and no lower replication_factor, ", " adds replicas").Fields()
	case planned.State == drift.Kept, planned.State == drift.Excluded:
		i.State, i.Why = planned.State, planned.Why
	case planned.Why == whyNotShortened:
		i.State, i.Why = drift.Excluded, planned.Why
	case planned.Why == whyCannotCompact:
		i.State = drift.Excluded
		i.Why = planned.Why
		i.Remedy = ""
	case values(s.dstExplicit).has(i.Name):
		i.State, i.Why = drift.Kept, "only the target sets it"
	case s.mirror.drops(i.Name, *i.Source):
		i = intended(i, "the source topic has one replica, so the target's default applies")
	default:
		i.State, i.Why = drift.Default, "the brokers' defaults differ"
	}
	return i
}

// logAppendTimeItem returns an item if the target topic is a standby with LogAppendTime, which replaces the timestamps of
// copied records. That is a difference even if the source topic has LogAppendTime too. If Lockstep wrote the value, the topic
// is promoted and there is no item.
func (s topicState) logAppendTimeItem(p plan) (drift.Item, bool) {
	const key = KeyTimestampType
	base, ours := s.record.Written[key]
	if s.mirror.dstEffective[key] != logAppendTime || ours && base.matches(valueOf(s.dstExplicit, key)) {
		return drift.Item{}, false
	}
	i := s.item(key)
	i.Source, i.Target = drift.Text(createTime), drift.Text(logAppendTime)
	i = s.explain(i, p)
	i.Source = valueOf(merged(s.srcExplicit, s.mirror.inherited), key)
	i.Effect = "the target replaces the timestamps of copied records with its own time"
	return i, true
}

// unknownSourceItem returns an item if some of the source topic's effective configs are unknown.
func (s topicState) unknownSourceItem() (drift.Item, bool) {
	i := s.item("")
	i.State, i.Side = drift.Unavailable, drift.Source
	switch {
	case s.upstream.Unknown != "":
		i.Why = s.upstream.Unknown
		i.Remedy, i.Advice = model.StoredAdvice(s.upstream.Remedy).Fields()
		i.Effect = "the topic may be promoted with a standby's configs: unlimited retention, CreateTime and no timestamp bounds"
	case s.mirror.inherited == nil:
		i.Why = "the source topic's effective configs are not in the state topic"
		i.Effect = "the topic may have other configs than on the source; unlimited retention stays unlimited"
		i.Remedy, i.Advice = model.CmdRun.With().In("", " stores them when the source is reachable and allows DescribeConfigs on topic "+s.Src).Fields()
	default:
		return i, false
	}
	return i, true
}

// find returns the plan's item for a key, or the zero item.
func (p *plan) find(key string) drift.Item {
	if n := slices.IndexFunc(p.items, func(i drift.Item) bool { return i.Name == key }); n >= 0 {
		return p.items[n]
	}
	return drift.Item{}
}

// reportItems returns the items to report for a topic: the changes of this pass, and the differences that will remain after a
// promotion. For a standby it adds the differences that last until the promotion.
func (r *pass) reportItems(s topicState, p plan) []drift.Item {
	promoted, promotion := s, p
	if !r.scope.Promotes() {
		promoted.record.Written = s.writtenOrAdopted(p)
		promoted.mirror = r.mirror(s, true)
		promotion = promoted.plan()
		r.dropBlockedChanges(promoted, &promotion)
	}
	lasting := promoted.differences(promotion)
	// LogAppendTime is not reported if this pass sets CreateTime, or promotes the topic.
	stamp := p.find(KeyTimestampType)
	resolved := stamp.Does != "" && stamp.Err == nil
	if r.scope.Promotes() {
		resolved = !r.scope.DryRun()
	}
	if i, ok := s.logAppendTimeItem(p); ok && !resolved {
		lasting = append(slices.DeleteFunc(lasting, func(x drift.Item) bool { return x.Name == i.Name }), i)
	}
	if i, ok := s.unknownSourceItem(); ok {
		lasting = append(lasting, i)
	}
	var items []drift.Item
	for _, i := range p.items {
		if !r.shouldReport(s, i) {
			continue
		}
		n := slices.IndexFunc(lasting, func(x drift.Item) bool { return x.Name == i.Name })
		switch {
		case n < 0:
		case i.Does == "" && i.State == drift.Excluded, r.scope.Promotes() && (i.Does == "" || i.State != drift.Pending):
			continue
		default:
			i.Effect, i.Destroys = lasting[n].Effect, lasting[n].Destroys
			if r.scope.Promotes() { // the config still differs after the change
				i.State = lasting[n].State
				i.Side = lasting[n].Side
				i.Why = lasting[n].Why
				i.Remedy = lasting[n].Remedy
				i.Advice = lasting[n].Advice
			}
			lasting = slices.Delete(lasting, n, n+1)
		}
		items = append(items, s.withEffective(i))
	}
	items = append(items, lasting...)
	for n, i := range items {
		items[n] = s.withTrimRemedy(s.withToolRemedy(i))
	}
	slices.SortStableFunc(items, func(a, b drift.Item) int { return strings.Compare(a.Name, b.Name) })
	return items
}

// writtenOrAdopted returns the configs that Lockstep wrote, and those of which p takes ownership without a write.
func (s topicState) writtenOrAdopted(p plan) map[string]Base {
	if !s.adopted {
		return s.record.Written
	}
	written := make(map[string]Base)
	for key, b := range p.record.Written {
		if !b.Pending && p.record.owns(key, s.dstExplicit) {
			written[key] = b
		}
	}
	maps.Copy(written, s.record.Written)
	return written
}

// shouldReport reports whether an item of a plan is listed even if its config will not differ after a promotion.
func (r *pass) shouldReport(s topicState, i drift.Item) bool {
	switch {
	case i.State == drift.InSync, s.hasNoEffect(i):
		return false
	case r.scope.Promotes():
		return i.Does != "" && i.State != drift.Refused
	case i.Does != "":
		return true
	case i.Why == whyReverted:
		return r.scope.Full
	case i.State == drift.Excluded:
		return r.scope.Full && r.scope.Link.Configs.Sync && !equivalent(i.Name, i.Source, valueOf(s.mirror.dstEffective, i.Name))
	}
	return r.scope.Full || i.State != drift.Opened
}

// hasNoEffect reports whether an item is about a broker default of the source that is effective on the target topic with or
// without the change.
func (s topicState) hasNoEffect(i drift.Item) bool {
	if _, isRecordConfig := recordConfigs[i.Name]; !isRecordConfig || i.Source != nil || i.State == drift.Opened || i.Why == whyUntrimmed || isBound(i.Name) {
		return false
	}
	next := i.Wanted
	if next == nil && i.Does != "" {
		next = valueOf(s.mirror.fallback, i.Name)
	}
	return next != nil && equivalent(i.Name, next, valueOf(s.mirror.dstEffective, i.Name)) && (i.State != drift.Staged || i.Does != "")
}

// withEffective fills in broker defaults where a topic does not set an item's config.
func (s topicState) withEffective(i drift.Item) drift.Item {
	if i.Source == nil {
		i.Source = valueOf(s.mirror.inherited, i.Name)
	}
	if i.Target == nil {
		i.Target = valueOf(s.mirror.dstEffective, i.Name)
	}
	return i
}
