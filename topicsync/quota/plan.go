package quota

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"lockstep/internal/base/ownership"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// input holds everything that a plan depends on.
type input struct {
	link           string
	source, target map[limit]float64
	written        map[limit]lastWrite // from the journal: the limits that Lockstep owns
	ownClients     []string            // see Options.Own
	takeover       bool                // overwrite other clients' values
	full           bool                // also report limits that only the target has
	confirm        int                 // the number of removals that an operator accepts
	moved          ownership.Applications
	adopted        bool // another program synced before, so Lockstep takes ownership of equal limits
}

// write is one change of the target; a nil value removes the limit.
type write struct {
	limit
	value *float64
}

// plan holds the writes to make, and an item for each limit that differs.
type plan struct {
	writes  []write
	updates map[limit]*lastWrite // journal changes to store before the writes; nil deletes
	items   map[limit]*drift.Item
}

// maxUnconfirmedRemovals guards against an incomplete response from the source. Removals need an operator's confirmation if
// they exceed both this number and a tenth of the owned limits.
const maxUnconfirmedRemovals = 10

// plan compares source, target and journal. It is pure. Once a plan has been applied, the next one has no writes.
func (in input) plan() plan {
	p := plan{updates: make(map[limit]*lastWrite), items: make(map[limit]*drift.Item)}
	var gone []limit
	for _, l := range in.limits() {
		i := &drift.Item{Kind: drift.Quota, Name: l.String(), Source: text(value(in.source, l)), Target: text(value(in.target, l)), State: drift.InSync}
		p.items[l] = i
		if in.planLimit(l, i, &p) {
			gone = append(gone, l)
		}
	}
	p.addRemovals(in, gone)
	maps.DeleteFunc(p.items, func(_ limit, i *drift.Item) bool { return i.State == drift.InSync })
	return p
}

// limits returns every limit on either cluster or in the journal, sorted.
func (in input) limits() []limit {
	return slices.SortedFunc(xslices.Union(maps.Keys(in.source), maps.Keys(in.target), maps.Keys(in.written)), limit.compare)
}

// planLimit fills in one limit's item and plans its write. A removal is only reported, for addRemovals to decide.
func (in input) planLimit(l limit, i *drift.Item, p *plan) (remove bool) {
	wanted, current := value(in.source, l), value(in.target, l)
	last, owned := in.written[l]
	switch {
	case l.entity.matchesClient(in.ownClients):
		if in.full && !same(wanted, current) {
			i.State, i.Why = drift.Excluded, "the client is lockstep's own"
		}
	case same(wanted, current) && current != nil && (!owned && in.adopted || last.Held):
		p.updates[l] = &lastWrite{Value: current, Found: last.Found}
	case same(wanted, current):
		p.reconcileJournal(l, last, owned, current)
	case wanted == nil && !owned:
		if in.full {
			i.State = drift.Kept
			i.Side = drift.Target
			i.Why = "lockstep did not set it"
		}
	case in.mustHold(l, wanted, current):
		p.hold(l, i, last, owned)
	case wanted == nil && last.matches(current) && !last.Found:
		return true
	case wanted == nil:
		i.State = drift.Kept
		i.Side = drift.Target
		i.Why = "the source does not have it any more, but another client set it on the target"
	case !owned && current == nil, owned && last.matches(current), in.takeover:
		i.Wanted = text(wanted)
		overwritesOther := current != nil && !(owned && last.matches(current))
		p.addWrite(l, wanted, current, last.Found || overwritesOther)
	default:
		i.Wanted = text(wanted)
		i.State = drift.Kept
		i.Side = drift.Target
		i.Why = keptReason(owned, current)
		i.Remedy, i.Advice = model.CmdSync.With(in.link, string(drift.Quota)).In("", " overwrites it").Fields()
	}
	return false
}

// mustHold reports whether a write is withheld to protect an application that a wave has moved to the target. Every write to
// the quota of its user is held (ownership.Target). If the application only might depend on the quota (ownership.Both), a
// removal is held, since the default can be lower.
func (in input) mustHold(l limit, wanted, current *float64) bool {
	last, owned := in.written[l]
	writes := owned && last.matches(current) || !owned && current == nil || in.takeover && wanted != nil
	owner := l.entity.owner(in.moved)
	riskyRemoval := wanted == nil && !last.Found && (owner == ownership.Both || last.Held)
	return writes && (owner == ownership.Target || riskyRemoval)
}

// hold reports a limit's write as withheld. A withheld removal is also journalled; see lastWrite.Held.
func (p *plan) hold(l limit, i *drift.Item, b lastWrite, owned bool) {
	i.State = drift.Held
	i.Side = drift.Target
	i.Warning = true
	i.Why, i.Remedy = "the change could slow an application that has moved", "if it is meant for the target too, make it there"
	if owned && i.Source == nil && !b.Held {
		b.Held = true
		p.updates[l] = &b
	}
}

func keptReason(owned bool, current *float64) string {
	switch {
	case !owned:
		return "another client set it on the target"
	case current == nil:
		return "another client removed it on the target"
	}
	return "another client changed it on the target"
}

// reconcileJournal updates the journal entry of a limit on which source and target agree.
func (p *plan) reconcileJournal(l limit, b lastWrite, owned bool, current *float64) {
	switch {
	case !owned:
	case current == nil:
		p.updates[l] = nil // any later value on the target belongs to another client
	case b.Pending && same(b.Value, current):
		p.updates[l] = b.confirmed()
	}
}

func (b lastWrite) confirmed() *lastWrite { return &lastWrite{Value: b.Value, Found: b.Found} }

// addWrite plans a write and its pending journal entry. A nil wanted removes the limit; found becomes lastWrite.Found.
func (p *plan) addWrite(l limit, wanted, current *float64, found bool) {
	i := p.items[l]
	i.State, i.Does = drift.Pending, "remove "+l.String()
	if wanted != nil {
		i.Does = "set " + l.String() + " to " + *text(wanted)
	}
	p.updates[l] = &lastWrite{Value: wanted, Was: current, Pending: true, Found: found}
	p.writes = append(p.writes, write{l, wanted})
}

// addRemovals plans all removals, or holds all of them; see maxUnconfirmedRemovals.
func (p *plan) addRemovals(in input, gone []limit) {
	if len(gone) > max(maxUnconfirmedRemovals, len(in.written)/10) && in.confirm < len(gone) {
		for _, l := range gone {
			i := p.items[l]
			i.State, i.Why = drift.Held, fmt.Sprintf("the source has %d fewer quotas than before", len(gone))
			i.Remedy, i.Advice = model.RemovalAdvice(in.link, string(drift.Quota), len(gone)).Fields()
		}
		return
	}
	for _, l := range gone {
		p.addWrite(l, nil, value(in.target, l), false)
	}
}

// entryAfter returns the journal entry after a successful write; nil after a removal.
func (p plan) entryAfter(w write) *lastWrite {
	if w.value == nil {
		return nil
	}
	return p.updates[w.limit].confirmed()
}

func (p plan) sortedItems() []drift.Item {
	return xslices.Map(slices.SortedFunc(maps.Keys(p.items), limit.compare), func(l limit) drift.Item { return *p.items[l] })
}

func value(of map[limit]float64, l limit) *float64 {
	if v, ok := of[l]; ok {
		return &v
	}
	return nil
}

func text(v *float64) *string {
	if v == nil {
		return nil
	}
	return new(strconv.FormatFloat(*v, 'f', -1, 64))
}
