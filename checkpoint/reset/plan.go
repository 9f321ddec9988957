package reset

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/checkpoint"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
)

// Move is the planned change of one group's committed offset in one partition. If Refused gives a reason, it is not applied.
type Move struct {
	Group string
	checkpoint.Key
	Old, New    int64 // committed offsets; -1: none
	OldMetadata string
	Metadata    string
	Note        string // how New differs from the requested offset, and why
	Refused     string
	Line        int // in the input file; 0 without a file
	// Together means that this move is refused if any other move of its group is.
	Together bool

	Done  bool   // written, and read back as it was written
	Error string // why writing or reading back failed
}

// Plan lists the moves of a reset, sorted by group, topic and partition.
type Plan struct {
	Moves    []Move
	Warnings []string
	// Missing has an error for each line of the input file whose partition the cluster does not have.
	Missing []error
}

// Input holds the requested changes and the observed cluster state, for Make.
type Input struct {
	Cluster string                 // the cluster's name, for messages
	Groups  checkpoint.Picture     // the targets' groups; others may be present, and are not moved
	Logs    map[checkpoint.Key]Log // the targets' partitions; a missing entry means that the partition does not exist
	Targets []Target
	// Members names the members of active groups, as far as they are known.
	Members map[string][]string
	// Some means that the targets deliberately cover only some of a topic's partitions, so Make does not warn of the others.
	Some bool
}

// Make plans one move for each target. It does no I/O.
func Make(in Input) Plan {
	p := Plan{Moves: slices.Grow([]Move(nil), len(in.Targets))}
	wanted := make(map[string]map[checkpoint.Key]bool)
	for _, t := range in.Targets {
		xslices.PutIn(wanted, t.Group, t.Key, true)
		m := in.planMove(t)
		if _, ok := in.Logs[t.Key]; !ok && t.Line > 0 && t.Kind != Delete {
			p.Missing = append(p.Missing, lineErrorf(t.Line, "%s", m.Refused))
		}
		p.Moves = append(p.Moves, m)
	}
	slices.SortFunc(p.Moves, func(a, b Move) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), a.Key.Compare(b.Key))
	})
	for _, name := range slices.Sorted(maps.Keys(in.Groups.Groups)) {
		if g := in.Groups.Groups[name]; wanted[name] == nil && !g.Supported() {
			p.Warnings = append(p.Warnings, fmt.Sprintf("%s is a %s and is skipped", name, typeName(g.Type)))
		}
	}
	if text := in.newGroupsWarning(slices.Sorted(maps.Keys(wanted))); text != "" {
		p.Warnings = append(p.Warnings, text)
	}
	if in.Some {
		return p
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		p.Warnings = append(p.Warnings, partialTopicWarnings(in.Groups.Groups[name], name, wanted[name])...)
	}
	return p
}

func (in Input) planMove(t Target) Move {
	g := in.Groups.Groups[t.Group]
	m := Move{Group: t.Group, Key: t.Key, Old: -1, New: -1, Line: t.Line}
	if c, ok := g.Offsets[t.Key]; ok {
		m.Old, m.OldMetadata = c.Offset, c.Metadata
	}
	m.Refused = cmp.Or(in.refusal(t.Group), t.Refused)
	if m.Refused != "" {
		return m
	}
	if err := g.Unstable[t.Key]; err != nil {
		m.Refused = fmt.Sprintf("an open transaction is about to change the offset: %v", err)
		return m
	}
	l, ok := in.Logs[t.Key]
	switch {
	case t.Kind == Delete:
	case !ok:
		m.Refused = fmt.Sprintf("cluster %s has no partition %s", in.Cluster, t.Key)
		return m
	case errors.Is(l.Err, errTimeMissed):
		m.Refused = l.Err.Error()
		return m
	case l.Err != nil:
		m.Refused = fmt.Sprintf("the partition's start and end offsets cannot be read: %v", l.Err)
		return m
	}
	var err error
	m.New, m.Note, err = t.resolve(m.Old, l)
	if err != nil {
		m.New = -1
		m.Refused = err.Error()
		return m
	}
	m.Note = phrase.Clauses(t.Note, m.Note)
	switch {
	case t.Metadata != nil:
		m.Metadata = *t.Metadata
	case m.New == m.Old:
		m.Metadata = m.OldMetadata
	}
	return m
}

// Whole refuses all moves of a group if one is refused, now or at Apply's check. Otherwise the group's partitions would resume
// from different points in time.
func (p *Plan) Whole() {
	for i := range p.Moves {
		p.Moves[i].Together = true
	}
	refuseWholeGroups(p.Moves)
}

// refuseWholeGroups refuses each move marked Together whose group has a refused move.
func refuseWholeGroups(moves []Move) {
	refused := make(map[string]bool)
	for _, m := range moves {
		refused[m.Group] = refused[m.Group] || m.Refused != ""
	}
	for i := range moves {
		if m := &moves[i]; m.Together && refused[m.Group] && m.Refused == "" {
			m.New = -1
			m.Refused = "another offset of the group is refused"
		}
	}
}

// Settled removes the moves that would change nothing, and returns their number.
func (p *Plan) Settled() int {
	all := len(p.Moves)
	p.Moves = slices.DeleteFunc(p.Moves, func(m Move) bool { return m.Refused == "" && m.New == m.Old && m.Metadata == m.OldMetadata })
	return all - len(p.Moves)
}

// refusal returns why a group's offsets must not be changed now, or "". The group must be known to have no members: members
// would continue from their offsets in memory, and overwrite the new ones.
func (in Input) refusal(group string) string {
	if err := in.Groups.Failed[group]; err != nil {
		return fmt.Sprintf("the group cannot be read: %v", err)
	}
	g, ok := in.Groups.Groups[group]
	switch {
	case !ok && in.Groups.Partial != nil:
		return fmt.Sprintf("it is not known whether the group has members: %v", in.Groups.Partial)
	case !ok:
		return "" // a new group
	case !g.Supported():
		return fmt.Sprintf("it is a %s on cluster %s; only classic, consumer and streams groups can be moved", typeName(g.Type), in.Cluster)
	case g.State == "":
		return "it is not known whether the group has members; that counts as active"
	case !g.Idle():
		return fmt.Sprintf("the group is active (%s): stop its members first%s", activity(g), memberList(in.Members[group]))
	}
	return ""
}

func memberList(members []string) string {
	const most = 5
	switch more := len(members) - most; {
	case len(members) == 0:
		return ""
	case more > 0:
		members = append(members[:most:most], fmt.Sprintf("and %d more", more))
	}
	return ": " + strings.Join(members, ", ")
}

func activity(g checkpoint.Group) string {
	out := "state " + g.State + ", " + string(g.Type) + " protocol"
	if g.Protocol != "" && g.Protocol != "consumer" {
		out += " of type " + g.Protocol
	}
	return out
}

// newGroupsWarning warns of groups that do not exist yet, because a name may be misspelt. It returns "" if there are none.
func (in Input) newGroupsWarning(names []string) string {
	const most = 5
	names = slices.DeleteFunc(names, func(name string) bool {
		_, exists := in.Groups.Groups[name]
		return exists || in.refusal(name) != ""
	})
	if len(names) == 0 {
		return ""
	}
	more := ""
	if n := len(names) - most; n > 0 {
		names = names[:most]
		more = fmt.Sprintf(" and %d more", n)
	}
	return fmt.Sprintf("this creates groups that cluster %s does not have: %q%s", in.Cluster, names, more)
}

// partialTopicWarnings warns of topics in which only some of the group's offsets change: usually a partition was forgotten.
func partialTopicWarnings(g checkpoint.Group, name string, moving map[checkpoint.Key]bool) []string {
	stay := make(map[string][]int32)
	for k := range g.Offsets {
		if !moving[k] {
			stay[k.Topic] = append(stay[k.Topic], k.Partition)
		}
	}
	topics := make(map[string]bool)
	for k := range moving {
		topics[k.Topic] = true
	}
	var out []string
	for _, t := range slices.Sorted(maps.Keys(topics)) {
		if ps := stay[t]; len(ps) > 0 {
			slices.Sort(ps)
			out = append(out, fmt.Sprintf("only some partitions of %s change: group %s keeps its offsets in %s", t, name, phrase.ListUpTo(10, ps)))
		}
	}
	return out
}

func typeName(t checkpoint.GroupType) string {
	if t == "" {
		return "group of unknown type"
	}
	return string(t) + " group"
}
