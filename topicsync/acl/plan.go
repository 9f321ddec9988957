package acl

import (
	"fmt"
	"maps"
	"slices"

	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// input is what a plan is made from.
type input struct {
	link              string
	immediate, staged []Binding        // what the target is to have, see Translate
	source            []Binding        // what the source has, under the target's names
	target            []Binding        // what it has
	marks             map[Binding]mark // what lockstep has to do with
	takeover          bool             // make what somebody removed on the target anew
	confirm           int              // removals that an operator agrees to
	sourceEmpty       bool             // the source has no permissions at all, which is believed only when an operator says so
	topicOf           func(Binding) string
}

// plan is what has to be done, and how permissions stand.
type plan struct {
	create, remove []Binding
	newMarks       map[Binding]mark // to be stored before anything is created
	isStaged       map[Binding]bool // what is staged
	broad          broadACLs        // of the target
	items          map[Binding]*drift.Item
}

// maxUnconfirmedRemovals removals are done without anybody's word: more than that, and more than one in ten, may be a source that answers
// with less than it has.
const maxUnconfirmedRemovals = 10

// plan compares. It is pure, and a plan made after all of it was done is empty.
func (in input) plan() plan {
	p := plan{newMarks: make(map[Binding]mark), items: make(map[Binding]*drift.Item), broad: broadOf(in.target)}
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

func (p *plan) addWanted(in input, b Binding, onTarget bool) {
	m := in.marks[b]
	if m == inherited && !onTarget {
		if _, covered := p.broad.covering(b); covered { // a copy would outlive the revocation of the broader one
			return
		}
	}
	i := in.item(b)
	i.Source, i.Wanted = drift.Text("set"), drift.Text("set")
	switch {
	case onTarget:
		if m == pending {
			p.newMarks[b] = created
		} else if m == staged || m == removedByOther {
			p.newMarks[b] = 0 // somebody else made it: it is theirs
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

// markAfterRemoval is what is noted of a permission that was removed.
func (p plan) markAfterRemoval(b Binding) mark {
	if p.isStaged[b] {
		return staged
	}
	return 0
}

// addStaged plans a permission that waits for the promotion. One that lockstep created before it had to wait is removed.
func (p *plan) addStaged(in input, b Binding, onTarget bool) {
	if onTarget {
		return
	}
	if m := in.marks[b]; (m == inherited || m == removedByOther) && !in.takeover { // or the promotion would grant what was revoked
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

// addRemovals plans what the source does not have any more, or holds it back.
func (p *plan) addRemovals(in input, gone []Binding) {
	lost, narrowed := 0, make(map[Binding]bool)
	for _, b := range gone {
		includesIt := func(o Binding) bool { return o.includes(b) }
		if narrowed[b] = slices.ContainsFunc(in.source, includesIt) || slices.ContainsFunc(in.immediate, includesIt); !narrowed[b] {
			lost++
		}
	}
	owned := 0
	for _, m := range in.marks {
		if m == created || m == pending || m == inherited {
			owned++
		}
	}
	held := (lost > max(maxUnconfirmedRemovals, owned/10) || in.sourceEmpty && lost > 0) && in.confirm < lost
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

// includes reports whether a permission covers everything that another one does.
func (b Binding) includes(o Binding) bool {
	if b.Type != o.Type || b.entry() != o.entry() {
		return false
	}
	if o.resource().wide() {
		return b.resource().wide() && (b.resource().prefix() == "" || o.resource().prefix() != "" && b.resource().covers(o.Name))
	}
	return b.resource().covers(o.Name)
}

func (in input) item(b Binding) *drift.Item {
	return &drift.Item{Kind: drift.ACL, Topic: in.topicOf(b), Name: b.String()}
}

// sortForWrite sorts permissions so that nobody is allowed too much while they are being written: denials first when they are
// created, last when they are removed.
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

// sortedItems returns the items in order.
func (p plan) sortedItems() []drift.Item {
	var items []drift.Item
	for _, b := range slices.SortedFunc(maps.Keys(p.items), Binding.compare) {
		items = append(items, *p.items[b])
	}
	return items
}
