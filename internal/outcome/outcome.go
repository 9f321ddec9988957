// Package outcome says what a consumer group will read on the target: which records it would never read, and which it would read
// twice. It is the only place that counts them. It is pure, and needs nothing of the source but what is stored.
package outcome

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// Partition is what is known of a partition's two logs.
type Partition struct {
	Map         *offsetsync.Map
	TargetStart int64 // the mirror's log start offset; at most 0 if it is not known
	// Differences are the records that only one cluster has. Those that a failover loses through lag are ignored.
	Differences []model.Difference
}

// Offsets is where a group is in a partition.
type Offsets struct {
	Source int64 // committed on the source
	// Translated is the target offset at which the group has read what it has on the source. Target is its offset there, -1 for none.
	Translated, Target int64
	// ByMember says that a member of the group has committed Target, after reading up to it.
	ByMember bool
	Past     Past
}

// At returns the offsets of a group of which nothing else is known.
func (p Partition) At(source, target int64) Offsets {
	return Offsets{Source: source, Translated: max(p.Map.Translate(source).Offset, p.TargetStart), Target: target}
}

// Outcome is what a group would skip and repeat in a partition, by cause.
type Outcome struct {
	// Ahead counts the copies that it skips because its offset on the target is beyond the translation.
	Ahead int64
	// Unset counts the copies that it skips if it starts at the latest offset, because it has no offset on the target.
	Unset int64
	// Jumped counts the copies that it has jumped over on the source, and skips on the target too. It may have read the last of them.
	Jumped int64
	// Tested counts the copies that members have read on the target, after which the group has stayed on the source. It skips them
	// unless those members were the application.
	Tested int64
	// OnTarget are unread records below its offset that only the target has. OnSource are unread ones that only the source has.
	OnTarget, OnSource []model.Difference

	// Behind counts the copies that it reads again because its offset on the target is below the translation.
	Behind int64
	// Reordered counts the copies that it reads again because a failback has put a forwarded tail in another order.
	Reordered int64

	// ReadAhead counts the copies that its members have read on the target only. They are neither skipped nor repeated.
	ReadAhead int64
	// Best is the highest target offset at which it skips nothing that the target has.
	Best int64
}

// Of returns the outcome of a group's offsets.
func (p Partition) Of(g Offsets) Outcome {
	m, start := p.Map, max(p.TargetStart, 0)
	out := Outcome{Best: g.Translated}
	switch _, end := m.End(); {
	case g.Target < 0:
		out.Unset = p.passed(g, end)
	case g.Target > g.Translated && g.ByMember && g.Past.Visit.Tested > g.Translated:
		out.Tested = p.copiesExceptLate(g.Translated, min(g.Past.Visit.Tested, g.Target))
	case g.Target > g.Translated && g.ByMember:
		out.ReadAhead = p.copiesExceptLate(g.Translated, g.Target)
		out.Best = g.Target
	case g.Target > g.Translated:
		out.Ahead = p.passed(g, g.Target)
	case g.Target < g.Translated:
		out.Behind = p.copiesExceptLate(g.Target, g.Translated)
	}
	if m.Reorders(g.Source) && g.Target >= 0 {
		out.Reordered = m.Records(max(g.Translated, g.Target), m.SpanFrom(g.Source).Dst)
	}
	p.addLate(&out, g)
	if jump := g.Past.Jump; jump.From < jump.To {
		p.addJump(&out, g, max(m.Translate(jump.From).Offset, start), min(m.Translate(jump.To).Offset, g.Translated))
	}
	for _, d := range p.Differences {
		switch {
		case !MayBeSkipped(d), d.Side == model.SideTarget && precedesCopies(d) && !g.Past.knowsTarget():
		case d.Side == model.SideSource:
			out.OnSource = append(out.OnSource, p.parts(d, g.Source, d.To)...)
		default:
			p.addOnTarget(&out, g, d)
		}
	}
	return out
}

// copiesExceptLate counts the copies at the target offsets [from, to), other than those that addLate counts.
func (p Partition) copiesExceptLate(from, to int64) int64 {
	return p.Map.Records(from, to) + p.Map.PriorRecords(from, to)
}

// passed counts the copies that a group skips if it resumes at a target offset. It may have read a forwarded tail before the failover.
func (p Partition) passed(g Offsets, to int64) int64 {
	first := g.Translated
	if p.Map.Reorders(g.Source) && first == p.Map.Translate(g.Source).Offset { // records that it has read follow the tail
		first = p.Map.SpanFrom(g.Source).Dst
	}
	n := p.Map.Records(first, to)
	for _, unread := range g.Past.unread(g.Translated, to) {
		n += p.Map.PriorRecords(unread.From, unread.To)
	}
	return n
}

// AtLatest returns the outcome of a group that has read the source up to an offset, has none on the target, and starts at the latest there.
func (p Partition) AtLatest(source int64) Outcome {
	out := p.Of(p.At(source, math.MaxInt64))
	out.Unset, out.Ahead, out.OnSource = out.Ahead, 0, nil
	return out
}

// Spared bounds the records that a repaired group skips if it moves from its offset on the target to the translation. It needs no Differences.
func (p Partition) Spared(source, target int64, past Past) model.Tally {
	g := p.At(source, target)
	var n int64
	for _, unread := range past.unread(max(target, p.TargetStart), g.Translated) {
		n += unread.To - unread.From - p.Map.Copies(unread.From, unread.To)
	}
	g.Target, g.Past = g.Translated, past
	return AtMost(n + p.Of(g).Jumped)
}

// addLate accounts for a forwarded tail after the next failback, which the map's spans lack.
func (p Partition) addLate(out *Outcome, g Offsets) {
	late := p.Map.Late()
	if late == nil {
		return
	}
	unread := late.SpanFrom(g.Source).Dst
	passed := func(to int64) int64 { return late.Records(max(unread, g.Translated), to) }
	switch {
	case g.Target < 0:
		out.Unset += passed(math.MaxInt64)
		return
	case !g.ByMember:
		out.Ahead += passed(g.Target)
	case g.Past.Visit.Tested > g.Translated:
		out.Tested += passed(min(g.Past.Visit.Tested, g.Target))
	default:
		out.ReadAhead += passed(g.Target)
	}
	out.Reordered += late.Records(max(g.Target, p.TargetStart), unread)
}

// addJump accounts for the copies at the target offsets [from, to), which the group has not read.
func (p Partition) addJump(out *Outcome, g Offsets, from, to int64) {
	// A forwarded tail puts records that the group has read among them.
	unreadIn := func(m *offsetsync.Map, from, to int64) int64 {
		if m == nil {
			return 0
		}
		return m.Records(max(from, m.SpanFrom(g.Past.Jump.From).Dst), to)
	}
	copies := func(from, to int64) int64 { return unreadIn(p.Map, from, to) + p.Map.PriorRecords(from, to) }
	jumped := func(from, to int64) int64 { return copies(from, to) + unreadIn(p.Map.Late(), from, to) }
	for _, unread := range g.Past.unread(from, to) {
		if jumped(unread.From, unread.To) == 0 {
			continue
		}
		out.Best = min(out.Best, unread.From)
		if g.Target >= 0 {
			resumes := max(unread.From, g.Target)
			out.Jumped += jumped(unread.From, min(unread.To, g.Target))
			out.Behind -= copies(resumes, unread.To)
			out.Reordered -= unreadIn(p.Map.Late(), resumes, unread.To)
		}
	}
}

// addOnTarget accounts for records that only the target has.
func (p Partition) addOnTarget(out *Outcome, g Offsets, d model.Difference) {
	for _, unread := range g.Past.unread(max(d.From, p.TargetStart), d.To) {
		for _, part := range p.parts(d, unread.From, unread.To) {
			out.Best = min(out.Best, part.From)
			if part.From < g.Past.Visit.Tested { // the test may have been the application
				part.Count = model.CountAtMost
			}
			out.OnTarget = append(out.OnTarget, p.parts(part, part.From, g.Target)...)
		}
	}
}

// parts returns the part of d within the offsets [from, to), unless that has no record.
func (p Partition) parts(d model.Difference, from, to int64) []model.Difference {
	part := d.Within(from, to)
	if part.Count != model.CountExact && part.Reason != model.DiffersByDeletion {
		from, to = part.From, part.To
		if d.Side == model.SideSource {
			from, to = p.Map.SpanFrom(from).Dst, p.Map.SpanFrom(to).Dst
		}
		part.Records = min(part.Records, part.To-part.From-p.Map.Records(from, to))
	}
	if part.Records <= 0 {
		return nil
	}
	return []model.Difference{part}
}

// MayBeSkipped reports whether a group that does not read a difference skips it. That does not hold for lag, which is the loss of
// a failover, nor for what the source has withdrawn, nor for what a mirror held before its link began.
func MayBeSkipped(d model.Difference) bool {
	switch d.Reason {
	case model.DiffersByProducer:
		return d.Side == model.SideTarget || d.Earlier
	case model.DiffersByMismatch: // only its offsets without a copy count
		return d.Side == model.SideTarget
	case model.DiffersBySkip, model.DiffersByHole, model.DiffersBeforeStart, model.DiffersByDeletion:
		return d.Side == model.SideSource || d.Earlier
	case model.DiffersByTail, model.DiffersByCut, model.DiffersSeveral:
		return d.Earlier
	default:
		return false
	}
}

// precedesCopies reports whether a difference is the start of a log. Only a group that has read that log was meant to read it.
func precedesCopies(d model.Difference) bool {
	return d.Reason == model.DiffersBeforeStart || d.Reason == model.DiffersByDeletion
}

// Avoidable counts the skipped records that the target has below the group's offset.
func (o Outcome) Avoidable() model.Tally {
	return Sum(o.OnTarget).Plus(model.Tally{Records: o.Ahead}).Plus(AtMost(o.Jumped + o.Tested))
}

// AtMost is the tally of records that may not be skipped after all.
func AtMost(records int64) model.Tally {
	if records == 0 {
		return Sum(nil)
	}
	return model.Tally{Records: records, Count: model.CountAtMost}
}

// Skips counts the records that the group would never read.
func (o Outcome) Skips() model.Tally {
	return o.Avoidable().Plus(Sum(o.OnSource)).Plus(model.Tally{Records: o.Unset})
}

// Repeats counts the records that the group would read twice.
func (o Outcome) Repeats() int64 { return o.Behind + o.Reordered }

// Sum counts the records of differences.
func Sum(list []model.Difference) model.Tally {
	sum := model.Tally{Count: model.CountExact}
	for _, d := range list {
		sum = sum.Plus(model.Tally{Records: d.Records, Count: d.Count})
	}
	return sum
}

// Group is the outcomes of one group, in the order of topic and partition.
type Group struct {
	Name       string // on the source
	Partitions []InPartition
	// Repairable says that another offset on the target would spare the group a skip or a repeat.
	Repairable bool
}

// InPartition is an outcome, with its partition on the source.
type InPartition struct {
	Topic     string
	Partition int32
	Outcome
}

// Compare orders outcomes by topic and partition.
func (p InPartition) Compare(o InPartition) int {
	return cmp.Or(cmp.Compare(p.Topic, o.Topic), cmp.Compare(p.Partition, o.Partition))
}

// Skips counts the records that the group would never read.
func (g Group) Skips() model.Tally {
	sum := Sum(nil)
	for i := range g.Partitions {
		sum = sum.Plus(g.Partitions[i].Skips())
	}
	return sum
}

// Repeats counts the records that the group would read twice.
func (g Group) Repeats() (n int64) {
	for i := range g.Partitions {
		n += g.Partitions[i].Repeats()
	}
	return n
}

// Cause explains the first partition with a skip, or else the first with a repeat; "" if there is none.
func (g Group) Cause() string {
	if len(g.Partitions) == 0 {
		return ""
	}
	p := g.Partitions[max(0, slices.IndexFunc(g.Partitions, func(p InPartition) bool { return p.Skips().Records > 0 }))]
	return fmt.Sprintf("in %s/%d, %s", p.Topic, p.Partition, p.Cause())
}

// Cause says in a clause why records are skipped, or else why they are repeated; "" if neither are.
func (o Outcome) Cause() string {
	switch {
	case o.Ahead > 0:
		return "its offset on the target is ahead of the source's"
	case o.Unset > 0:
		return "it has no offset on the target, and may start at the latest"
	case o.Tested > 0:
		return "members have read ahead on the target, and it has stayed on the source"
	case o.Jumped > 0:
		return "it passed records while its offset was lost"
	case len(o.OnTarget) > 0:
		return "it is past records that only the target has"
	case len(o.OnSource) > 0:
		return "it has not read records that only the source has"
	case o.Behind > 0:
		return "its offset on the target is behind the source's"
	case o.Reordered > 0:
		return "the target has a forwarded tail in another order"
	}
	return ""
}

// Find returns a group's outcomes from groups in the order of their names. A group that is not among them skips and repeats nothing.
func Find(groups []Group, name string) Group {
	if i, found := slices.BinarySearchFunc(groups, name, func(g Group, name string) int { return cmp.Compare(g.Name, name) }); found {
		return groups[i]
	}
	return Group{Name: name}
}
