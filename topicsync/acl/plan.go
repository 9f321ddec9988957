package acl

import (
	"fmt"
	"maps"
	"slices"

	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// input holds everything that a plan depends on.
type input struct {
	link              string
	immediate, staged []Binding            // the ACLs that the target should have; see Translate
	source            []Binding            // the source's ACLs, under the target's names
	target            []Binding            // the target's current ACLs
	marks             map[Binding]mark     // from the journal; only marked ACLs can be removed
	unmatched         map[Binding]error    // the wanted ACLs that would have no effect on the target
	takeover          bool                 // recreate ACLs that another client removed on the target
	confirm           int                  // the number of removals that an operator accepts
	sourceEmpty       bool                 // the source returned no ACLs at all, so every removal needs confirmation
	topicOf           func(Binding) string // the source topic of a literal ACL on a mirror; "" for other ACLs
}

// plan holds the ACLs to create and remove, and an item for each ACL that differs.
type plan struct {
	create, remove []Binding
	target         []Binding         // the ACLs before the plan
	unmatched      map[Binding]error // see input
	rejected       map[Binding]error // those, and the changes that would lock Lockstep out; set by apply
	newMarks       map[Binding]mark  // to be stored before anything is created
	isStaged       map[Binding]bool
	broad          broadACLs // of the target
	items          map[Binding]*drift.Item
}

// maxUnconfirmedRemovals guards against an incomplete response from the source. Removals need an operator's confirmation if
// they exceed both this number and a tenth of the owned ACLs.
const maxUnconfirmedRemovals = 10

// plan compares the wanted ACLs with the target and the journal. It is pure. Once a plan has been applied, the next one
// changes nothing.
func (in input) plan() plan {
	p := plan{target: in.target, unmatched: in.unmatched, newMarks: make(map[Binding]mark), items: make(map[Binding]*drift.Item), broad: broadOf(in.target)}
	onTarget, wanted := xslices.SetOf(in.target), xslices.SetOf(in.immediate)
	for _, b := range in.immediate {
		p.addWanted(in, b, onTarget[b])
	}
	for _, b := range in.staged {
		if !wanted[b] {
			p.addStaged(in, b, onTarget[b])
		}
	}
	later := xslices.SetOf(in.staged)
	p.isStaged = later
	var gone []Binding
	for b, m := range in.marks {
		switch {
		case wanted[b]:
		case m == staged && !later[b], m == removedByOther && !later[b]:
			p.newMarks[b] = 0
		case m == staged, m == removedByOther, later[b] && (!onTarget[b] || m == inherited):
		case onTarget[b]:
			gone = append(gone, b)
		default:
			p.newMarks[b] = 0
		}
	}
	p.addRemovals(in, gone)
	sortForWrite(p.create, true)
	sortForWrite(p.remove, false)
	return p
}

// addWanted plans an ACL that the target should have now. If another client removed it, only a takeover recreates it.
func (p *plan) addWanted(in input, b Binding, onTarget bool) {
	m := in.marks[b]
	if m == inherited && !onTarget {
		if _, covered := p.broad.covering(b); covered { // if created, b would outlive the revocation of the broader ACL
			return
		}
	}
	i := in.item(b)
	i.Source, i.Wanted = drift.Text("set"), drift.Text("set")
	switch {
	case in.unmatched[b] != nil: // also if the target has stored it
		i.State, i.Side, i.Why = drift.Refused, drift.Target, in.unmatched[b].Error()
		p.create = append(p.create, b)
		p.newMarks[b] = pending
	case onTarget:
		if m == pending {
			p.newMarks[b] = created
		} else if m == staged || m == removedByOther {
			p.newMarks[b] = 0 // another client created the ACL, and owns it
		}
		return
	case (m == created || m == inherited || m == removedByOther) && !in.takeover:
		if m != removedByOther {
			p.newMarks[b] = removedByOther
		}
		i.State = drift.Kept
		i.Side = drift.Target
		i.Why = "another client removed it on the target"
		i.Remedy, i.Advice = model.CmdSync.With(in.link, string(drift.ACL)).In("", " recreates it").Fields()
	default:
		i.State, i.Does = drift.Pending, "create it"
		p.create = append(p.create, b)
		p.newMarks[b] = pending
	}
	p.items[b] = i
}

// markAfterRemoval keeps a removed ACL in the journal only if it is staged.
func (p plan) markAfterRemoval(b Binding) mark {
	if p.isStaged[b] {
		return staged
	}
	return 0
}

// addStaged plans an ACL that waits for the promotion. If Lockstep created it before it was staged, input.plan removes it.
func (p *plan) addStaged(in input, b Binding, onTarget bool) {
	if onTarget {
		return
	}
	if m := in.marks[b]; (m == inherited || m == removedByOther) && !in.takeover { // otherwise the promotion would recreate a revoked ACL
		p.addWanted(in, b, onTarget)
		return
	}
	if in.marks[b] != staged {
		p.newMarks[b] = staged
	}
	i := in.item(b)
	i.Source = drift.Text("set")
	i.State = drift.Staged
	i.Why = "it is created at promotion"
	p.items[b] = i
}

// addRemovals plans the removal of owned ACLs that are no longer wanted. If the source has lost too many at once, those are
// held; see maxUnconfirmedRemovals.
func (p *plan) addRemovals(in input, gone []Binding) {
	lost := 0
	// An ACL that a current one includes was not revoked, only translated differently. Its removal is never held.
	narrowed := make(map[Binding]bool)
	for _, b := range gone {
		includesIt := func(o Binding) bool { return o.includes(b) }
		narrowed[b] = b.closes() || slices.ContainsFunc(in.source, includesIt) || slices.ContainsFunc(in.immediate, includesIt)
		if !narrowed[b] {
			lost++
		}
	}
	owned := 0
	for _, m := range in.marks {
		if m == created || m == pending || m == inherited {
			owned++
		}
	}
	needsConfirmation := lost > max(maxUnconfirmedRemovals, owned/10) || in.sourceEmpty && lost > 0
	held := needsConfirmation && in.confirm < lost
	for _, b := range gone {
		i := in.item(b)
		i.Target = drift.Text("set")
		i.State = drift.Pending
		i.Does = "remove it"
		i.Why = "the source does not have it any more"
		if narrowed[b] {
			i.Why = "the source's ACL translates differently now"
		}
		if held && !narrowed[b] {
			i.State = drift.Held
			i.Does = ""
			i.Side = drift.Source
			i.Why = fmt.Sprintf("the source lost %d of %d ACLs at once", lost, owned)
			i.Remedy, i.Advice = model.RemovalAdvice(in.link, string(drift.ACL), lost).Fields()
		} else {
			p.remove = append(p.remove, b)
		}
		p.items[b] = i
	}
}

// includes reports whether b has the same principal, host, operation and permission type as o, and covers every name that o does.
func (b Binding) includes(o Binding) bool {
	return b.entry() == o.entry() && b.resource().includes(o.resource())
}

func (in input) item(b Binding) *drift.Item {
	return &drift.Item{Kind: drift.ACL, Topic: in.topicOf(b), Name: b.String()}
}

// sortForWrite sorts ACLs so that no principal has too much access midway: DENYs are created first and removed last.
func sortForWrite(bs []Binding, deniesFirst bool) {
	slices.SortFunc(bs, func(a, b Binding) int {
		if a.Deny != b.Deny {
			if a.Deny == deniesFirst {
				return -1
			}
			return 1
		}
		return a.compare(b)
	})
}

func (p plan) sortedItems() []drift.Item {
	var items []drift.Item
	for _, b := range slices.SortedFunc(maps.Keys(p.items), Binding.compare) {
		items = append(items, *p.items[b])
	}
	return items
}
