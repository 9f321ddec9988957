package configs

import (
	"fmt"
	"maps"
	"strconv"

	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// subject is one topic to plan for.
type subject struct {
	drift.Topic
	record         Record
	source, theirs map[string]string // explicit settings of both sides
	mirror         Mirror
	overwrite      bool // what others wrote too
	// refused says why the target does not take a change, "" when it does as far as is known; nil when nothing is.
	refused func(key string, value *string) string
	// stale says that what is stored is of another topic than stands there now.
	stale    bool
	upstream Upstream
	// reverse says that the target is the former primary: its timestamp configs were chosen for a primary, not for a mirror.
	reverse bool
	// adopted says that another program kept the topic's configs in sync before: those that are in sync, or were at the last pass, become lockstep's.
	adopted bool
	limited string // see Record
	server  string // a broker of the target, for commands that are printed
	// rejecting says that a lane is about to stop for a record that the mirror rejects.
	rejecting bool
}

// change is one write to a topic of the target.
type change struct {
	key   string
	value *string // nil removes it
	item  int     // in the plan's items
}

// plan is what has to be done about one topic, and how it stands.
type plan struct {
	record  Record // as it has to be stored before the changes
	changes []change
	items   []drift.Item
}

// differs reports whether the record is another one than that which is stored.
func (p *plan) differs(s subject) bool {
	return s.stale || s.record.Source == nil || !maps.Equal(s.record.Source, s.source) ||
		!maps.Equal(s.record.Inherited, p.record.Inherited) || s.record.Upstream != s.upstream || s.record.Replicas != p.record.Replicas || s.record.Limited != s.limited ||
		!maps.EqualFunc(s.record.Written, p.record.Written, Base.equal) || !maps.Equal(s.record.Others, p.record.Others)
}

// plan compares a topic. It is pure.
func (s subject) plan() plan {
	want, left := s.mirror.Wanted(s.source)
	p := plan{record: s.record}
	p.record.Written, p.record.Source = maps.Clone(s.record.Written), s.source
	p.record.Inherited = s.mirror.inherited
	p.record.Replicas = s.mirror.srcReplicas
	p.record.Upstream = s.upstream
	p.record.Limited = s.limited
	for _, key := range keys(want, s.record.Written, left) {
		w, wanted := want[key]
		i := drift.Item{Kind: drift.Config, Topic: s.Src, DstTopic: s.Dst, Name: key, Source: valueOf(s.source, key), Target: valueOf(s.theirs, key)}
		switch {
		case wanted:
			i.Wanted, i.Why = drift.Text(w.Value), w.Why
			p.wanted(s, i, w)
		case s.mirror.Exclude(key): // also what lockstep wrote before it was excluded stays
			i.State, i.Why = drift.Excluded, "configs.exclude names it"
			p.items = append(p.items, i)
		case left[key].Why == whyNotShortened, left[key].Why == whyNotCompacted:
			i.State, i.Side, i.Why = drift.Excluded, drift.Target, left[key].Why
			i.Remedy, i.Advice = s.setCommand(key, left[key].Value).Fields()
			if i.Target != nil && !s.record.owns(key, s.theirs) {
				i.State = drift.Kept
			}
			p.items = append(p.items, i)
		case left[key].Why != "":
			i.State, i.Why = drift.Excluded, left[key].Why
			if i.Source != nil && i.Target != nil && *i.Source == *i.Target {
				i.State = drift.InSync
			} else if follows(key) {
				i.State = drift.Staged
			}
			p.unwanted(s, i)
		default:
			p.unwanted(s, i)
		}
	}
	p.noteReverts(s)
	p.record.Others = s.others(p)
	return p
}

// follows reports whether a setting is set right at promotion.
func follows(key string) bool {
	return key == KeyTimestampType || key == KeyBeforeMax || key == KeyAfterMax || key == keyDifferenceMax
}

// wanted plans a setting that the mirror is to have.
func (p *plan) wanted(s subject, i drift.Item, w Want) {
	base, ours := p.record.Written[i.Name]
	if !ours && s.adopted && i.Target != nil && (equivalent(i.Name, i.Target, i.Wanted) || same(i.Target, valueOf(s.record.Source, i.Name))) {
		base, ours = Base{Value: i.Target}, true
		p.note(i.Name, &base)
	}
	i.State = w.State
	overwrite := s.overwrite || s.overridesDeclared(i.Name)
	// An operator's unlimited retention is not trimmed, so it differs from Lockstep's although the value is the same.
	untrimmed := i.Name == KeyRetention && w.State == drift.Opened && equivalent(i.Name, i.Target, i.Wanted) && !(ours && base.is(i.Target))
	// Kafka reports a default for a config that was removed. Redpanda accepts some, such as min.insync.replicas, and never reports them.
	unreported := len(s.mirror.target) > 0 && !s.mirror.target.has(i.Name) && i.Target == nil
	switch {
	case untrimmed && overwrite:
		i.Does = "take over " + KeyRetention + ", and delete from the mirror what the source has deleted"
		p.write(i, i.Wanted)
		return
	case untrimmed:
		i = kept(i, s)
		i.Why = whyUntrimmed
		i.Remedy, i.Advice = model.AdviceOf(i.Remedy, i.Advice).Prefixed("to delete those records, ").And(acceptUntrimmed(i.Name)).Fields()
	case equivalent(i.Name, i.Target, i.Wanted):
		if w.State == drift.Pending {
			i.State = drift.InSync
		}
		if ours && base.Pending && same(base.Value, i.Target) {
			p.note(i.Name, &Base{Value: i.Target}) // it landed; what somebody set by hand stays theirs
		}
	case s.refusal(i.Name, i.Wanted) != "" && w.State == drift.Opened && i.Source == nil:
		i.State, i.Why = drift.Excluded, s.refusal(i.Name, i.Wanted) // nobody asked for it but lockstep
	case s.refusal(i.Name, i.Wanted) != "":
		i = refusedItem(i, s.refusal(i.Name, i.Wanted))
	case unreported && ours && !base.Pending && same(base.Value, i.Wanted) && !overwrite:
		i.State = drift.Excluded
		i.Side = drift.Target
		i.Why = "the target accepts it, but does not report it"
	case !overwrite && s.acceptsRevert(i.Name):
		i.State, i.Why = drift.Excluded, whyReverted
	case !overwrite && ours && !base.is(i.Target) && !unreported:
		i = kept(i, s)
	case !overwrite && !ours && i.Target != nil:
		i = kept(i, s)
	case i.Name == KeyMinISR && s.blocksWrites(w.Value):
		i.Why = whyISRTooSmall
	default:
		i.Does = fmt.Sprintf("set %s to %s", i.Name, w.Value)
		p.write(i, i.Wanted)
		return
	}
	p.items = append(p.items, i)
}

const (
	whyISRTooSmall = "a partition has too few in-sync replicas now, and would reject writes"
	whyUntrimmed   = "another client set it on the target, so the mirror keeps what the source deletes"
)

// blocksWrites reports whether a value would raise min.insync.replicas above a partition's ISR, as while new replicas catch up.
func (s subject) blocksWrites(minISR string) bool {
	return s.DstInSync > 0 && less(strconv.Itoa(s.DstInSync), minISR) && less(s.mirror.target[KeyMinISR], minISR)
}

// kept is an item that somebody else wrote, or took away.
func kept(i drift.Item, s subject) drift.Item {
	i.State, i.Side = drift.Kept, drift.Target
	i.Why = "another client set it on the target"
	if i.Target == nil {
		i.Why = "another client removed it on the target"
	}
	i.Remedy, i.Advice = model.CmdSyncTopic.On(model.Lane{Link: s.mirror.Link, Topic: s.Src}).In("", "").Fields()
	return i
}

// refusal says why the target does not take a change, "" when it is not known not to.
func (s subject) refusal(key string, value *string) string {
	if s.refused == nil {
		return ""
	}
	return s.refused(key, value)
}

// refusedItem is an item that the target does not take.
func refusedItem(i drift.Item, why string) drift.Item {
	i.State = drift.Refused
	i.Why = why
	i.Side = drift.Target
	i.Remedy = fmt.Sprintf("exclude it with configs.exclude: [%q]", i.Name)
	return i
}

// unwanted plans a setting that the mirror is not to have. It is removed if it is lockstep's, and only then: also an
// operator's order to overwrite removes nothing that somebody else wrote.
func (p *plan) unwanted(s subject, i drift.Item) {
	base, ours := p.record.Written[i.Name]
	switch {
	case ours && i.Target == nil:
		p.note(i.Name, nil)
		return
	case ours && base.is(i.Target) && s.refusal(i.Name, nil) != "":
		i = refusedItem(i, s.refusal(i.Name, nil))
	case ours && base.is(i.Target) && i.Name == KeyMinISR && s.blocksWrites(strconv.Itoa(s.mirror.MinISR)):
		i.State, i.Why = drift.Pending, whyISRTooSmall
	case ours && base.is(i.Target):
		i.State, i.Does = drift.Pending, "remove "+i.Name
		i.Why = "the source does not set it any more"
		if s.mirror.Promoted {
			i.Why = "the target's broker default applies"
		}
		p.write(i, nil)
		return
	case ours:
		p.note(i.Name, nil) // somebody else's by now
		i.State, i.Side = drift.Kept, drift.Target
		i.Why = "the source does not set it any more, and another client changed what lockstep had written"
		i.Remedy, i.Advice = s.alterCommand("--delete-config " + i.Name).Fields()
	}
	if i.State != "" {
		p.items = append(p.items, i)
	}
}

// write adds a change, and the record of it that is stored before. What somebody else wrote does not become lockstep's by
// an attempt to overwrite it that never took effect.
func (p *plan) write(i drift.Item, value *string) {
	p.changes = append(p.changes, change{key: i.Name, value: value, item: len(p.items)})
	p.items = append(p.items, i)
	b := Base{Value: value, Pending: true}
	if was, ours := p.record.Written[i.Name]; ours && was.is(i.Target) {
		b.Was = i.Target
	}
	p.note(i.Name, &b)
}

// note changes the record of a setting; nil forgets it.
func (p *plan) note(key string, b *Base) {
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
