package configs

import (
	"fmt"
	"maps"
	"strconv"

	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// topicState is the input for planning one topic: its configs on both clusters, its journal record and the link's options.
type topicState struct {
	drift.Topic
	record                   Record
	srcExplicit, dstExplicit map[string]string
	mirror                   Mirror
	overwrite                bool // also overwrite other clients' values
	// lookupRejection returns the target's reason for rejecting a change, or "" if none is cached. It may be nil.
	lookupRejection func(key string, value *string) string
	// recordStale says that the journal's record is missing or out of date, and must be stored even if no config changes.
	recordStale bool
	upstream    Upstream
	// reverse says that the target is the former primary: its timestamp configs were chosen for a primary, not for a mirror.
	reverse bool
	// adopted says that the topic was taken over from another replicator, or handed over by an operator. Lockstep takes ownership
	// of the configs that are in sync, or were at the last pass.
	adopted          bool
	retentionLimited string // see Record.Limited
	bootstrapServer  string // a broker of the target, for commands in remedies
	// recordRejected says that a lane is about to stop because the mirror rejects a record.
	recordRejected bool
}

// change sets or deletes one config of a target topic.
type change struct {
	key   string
	value *string // nil deletes the config
	item  int     // index in plan.items
}

// plan holds the config changes for one topic, and the items that describe its configs.
type plan struct {
	record  Record // must be in the journal before the changes are sent
	changes []change
	items   []drift.Item
}

// recordChanged reports whether the plan's record differs from the journal's.
func (p *plan) recordChanged(s topicState) bool {
	sourceChanged := s.record.Source == nil || !maps.Equal(s.record.Source, s.srcExplicit) || !maps.Equal(s.record.Inherited, p.record.Inherited) ||
		s.record.Upstream != s.upstream || s.record.Replicas != p.record.Replicas
	ownershipChanged := !maps.EqualFunc(s.record.Written, p.record.Written, Base.equal) || !maps.Equal(s.record.Others, p.record.Others)
	return s.recordStale || sourceChanged || ownershipChanged || s.record.Limited != s.retentionLimited
}

// plan compares three values of each config: the wanted one, the target's, and the one that Lockstep last wrote. It does no I/O.
func (s topicState) plan() plan {
	want, left := s.mirror.Wanted(s.srcExplicit)
	p := plan{record: s.record}
	p.record.Written = maps.Clone(s.record.Written)
	p.record.Source = s.srcExplicit
	p.record.Inherited = s.mirror.inherited
	p.record.Replicas = s.mirror.srcReplicas
	p.record.Upstream = s.upstream
	p.record.Limited = s.retentionLimited
	for _, key := range sortedKeys(want, s.record.Written, left) {
		w, wanted := want[key]
		i := drift.Item{Kind: drift.Config, Topic: s.Src, DstTopic: s.Dst, Name: key, Source: valueOf(s.srcExplicit, key), Target: valueOf(s.dstExplicit, key)}
		switch {
		case wanted:
			i.Wanted, i.Why = drift.Text(w.Value), w.Why
			p.addWanted(s, i, w)
		case s.mirror.Exclude(key): // a value that Lockstep wrote before the exclusion stays too
			i.State, i.Why = drift.Excluded, "configs.exclude names it"
			p.items = append(p.items, i)
		case left[key].Why == whyNotShortened, left[key].Why == whyNotCompacted:
			i.State = drift.Excluded
			i.Side = drift.Target
			i.Why = left[key].Why
			i.Remedy, i.Advice = s.setCommand(key, left[key].Value).Fields()
			if i.Target != nil && !s.record.owns(key, s.dstExplicit) {
				i.State = drift.Kept
			}
			p.items = append(p.items, i)
		case left[key].Why != "":
			i.State, i.Why = drift.Excluded, left[key].Why
			if i.Source != nil && i.Target != nil && *i.Source == *i.Target {
				i.State = drift.InSync
			} else if isTimestampKey(key) {
				i.State = drift.Staged
			}
			p.addUnwanted(s, i)
		default:
			p.addUnwanted(s, i)
		}
	}
	p.recordReverts(s)
	p.record.Others = s.otherClientsConfigs(p)
	return p
}

// isTimestampKey reports whether key is the timestamp type or a timestamp bound. These get the source's values only at promotion.
func isTimestampKey(key string) bool {
	return key == KeyTimestampType || key == KeyBeforeMax || key == KeyAfterMax || key == keyDifferenceMax
}

// addWanted plans a config that the mirror should have.
func (p *plan) addWanted(s topicState, i drift.Item, w Want) {
	base, ours := p.record.Written[i.Name]
	if !ours && s.adopted && i.Target != nil && (equivalent(i.Name, i.Target, i.Wanted) || same(i.Target, valueOf(s.record.Source, i.Name))) {
		base, ours = Base{Value: i.Target}, true
		p.setWritten(i.Name, &base)
	}
	i.State = w.State
	overwrite := s.overwrite || s.overridesDeclared(i.Name)
	// An operator's unlimited retention is not trimmed, so it differs from Lockstep's although the value is the same.
	untrimmed := i.Name == KeyRetention && w.State == drift.Opened && equivalent(i.Name, i.Target, i.Wanted) && !(ours && base.matches(i.Target))
	// Kafka reports a default for a config that was removed. Redpanda accepts some, such as min.insync.replicas, and never reports them.
	unreported := len(s.mirror.dstEffective) > 0 && !s.mirror.dstEffective.has(i.Name) && i.Target == nil
	switch {
	case untrimmed && overwrite:
		i.Does = "take over " + KeyRetention + ", and delete from the mirror what the source has deleted"
		p.addChange(i, i.Wanted)
		return
	case untrimmed:
		i = keptItem(i, s)
		i.Why = whyUntrimmed
		i.Remedy, i.Advice = model.AdviceOf(i.Remedy, i.Advice).Prefixed("to delete those records, ").And(acceptUntrimmed(i.Name)).Fields()
	case equivalent(i.Name, i.Target, i.Wanted):
		if w.State == drift.Pending {
			i.State = drift.InSync
		}
		if ours && base.Pending && same(base.Value, i.Target) {
			p.setWritten(i.Name, &Base{Value: i.Target}) // the pending write was applied; an equal value from another client is not claimed
		}
	case s.rejection(i.Name, i.Wanted) != "" && w.State == drift.Opened && i.Source == nil:
		i.State, i.Why = drift.Excluded, s.rejection(i.Name, i.Wanted) // only Lockstep wanted the value
	case s.rejection(i.Name, i.Wanted) != "":
		i = refusedItem(i, s.rejection(i.Name, i.Wanted))
	case unreported && ours && !base.Pending && same(base.Value, i.Wanted) && !overwrite:
		i.State = drift.Excluded
		i.Side = drift.Target
		i.Why = "the target accepts it, but does not report it"
	case !overwrite && s.acceptsRevert(i.Name):
		i.State, i.Why = drift.Excluded, whyReverted
	case !overwrite && ours && !base.matches(i.Target) && !unreported:
		i = keptItem(i, s)
	case !overwrite && !ours && i.Target != nil:
		i = keptItem(i, s)
	case i.Name == KeyMinISR && s.blocksWrites(w.Value):
		i.Why = whyISRTooSmall
	default:
		i.Does = fmt.Sprintf("set %s to %s", i.Name, w.Value)
		p.addChange(i, i.Wanted)
		return
	}
	p.items = append(p.items, i)
}

const (
	whyISRTooSmall = "a partition has too few in-sync replicas now, and would reject writes"
	whyUntrimmed   = "another client set it on the target, so the mirror keeps what the source deletes"
)

// blocksWrites reports whether a value would raise min.insync.replicas above a partition's ISR, as while new replicas catch up.
func (s topicState) blocksWrites(minISR string) bool {
	return s.DstInSync > 0 && lowerLimit(strconv.Itoa(s.DstInSync), minISR) && lowerLimit(s.mirror.dstEffective[KeyMinISR], minISR)
}

// keptItem marks an item as set or deleted by another client, and so not overwritten.
func keptItem(i drift.Item, s topicState) drift.Item {
	i.State, i.Side = drift.Kept, drift.Target
	i.Why = "another client set it on the target"
	if i.Target == nil {
		i.Why = "another client removed it on the target"
	}
	i.Remedy, i.Advice = model.CmdSyncTopic.On(model.Lane{Link: s.mirror.Link, Topic: s.Src}).In("", "").Fields()
	return i
}

// rejection returns the target's reason for rejecting a change, or "" if none is cached.
func (s topicState) rejection(key string, value *string) string {
	if s.lookupRejection == nil {
		return ""
	}
	return s.lookupRejection(key, value)
}

// refusedItem marks an item as rejected by the target.
func refusedItem(i drift.Item, why string) drift.Item {
	i.State = drift.Refused
	i.Why = why
	i.Side = drift.Target
	i.Remedy = fmt.Sprintf("exclude it with configs.exclude: [%q]", i.Name)
	return i
}

// addUnwanted plans a config that the mirror should not have. The config is deleted only if Lockstep owns it, even with overwrite.
func (p *plan) addUnwanted(s topicState, i drift.Item) {
	base, ours := p.record.Written[i.Name]
	switch {
	case ours && i.Target == nil:
		p.setWritten(i.Name, nil)
		return
	case ours && base.matches(i.Target) && s.rejection(i.Name, nil) != "":
		i = refusedItem(i, s.rejection(i.Name, nil))
	case ours && base.matches(i.Target) && i.Name == KeyMinISR && s.blocksWrites(strconv.Itoa(s.mirror.MinISR)):
		i.State, i.Why = drift.Pending, whyISRTooSmall
	case ours && base.matches(i.Target):
		i.State, i.Does = drift.Pending, "remove "+i.Name
		i.Why = "the source does not set it any more"
		if s.mirror.Promoted {
			i.Why = "the target's broker default applies"
		}
		p.addChange(i, nil)
		return
	case ours:
		p.setWritten(i.Name, nil) // another client owns the config now
		i.State, i.Side = drift.Kept, drift.Target
		i.Why = "the source does not set it any more, and another client changed what lockstep had written"
		i.Remedy, i.Advice = s.alterCommand("--delete-config " + i.Name).Fields()
	}
	if i.State != "" {
		p.items = append(p.items, i)
	}
}

// addChange adds a change and its item, and records the write as pending. Was is set only if Lockstep owns the current value,
// so that a failed overwrite does not make another client's value Lockstep's.
func (p *plan) addChange(i drift.Item, value *string) {
	p.changes = append(p.changes, change{key: i.Name, value: value, item: len(p.items)})
	p.items = append(p.items, i)
	b := Base{Value: value, Pending: true}
	if was, ours := p.record.Written[i.Name]; ours && was.matches(i.Target) {
		b.Was = i.Target
	}
	p.setWritten(i.Name, &b)
}

// setWritten sets a key's entry in Record.Written; nil deletes the entry.
func (p *plan) setWritten(key string, b *Base) {
	if b == nil {
		delete(p.record.Written, key)
		return
	}
	if p.record.Written == nil {
		p.record.Written = make(map[string]Base)
	}
	p.record.Written[key] = *b
}

func valueOf(settings map[string]string, key string) *string {
	v, ok := settings[key]
	if !ok {
		return nil
	}
	return &v
}
