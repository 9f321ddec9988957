package checkpoint

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"lockstep/internal/base/xslices"
)

// Rules are what a plan goes by. They come from the configuration and, Retention, from the target.
type Rules struct {
	Link string
	// Sync false: nothing is to be written; what would be is shown.
	Sync bool
	// MaxRewind is by how many offsets a position may move back on the source and be followed at once, RewindHold for how
	// long one that moved back further is not followed.
	MaxRewind  int64
	RewindHold time.Duration
	// Retention is for how long the target keeps offsets of groups without members; 0 when it is not known.
	Retention time.Duration
	// DstGroup gives the name on the target; nil: the same.
	DstGroup func(string) string
	// Staging leaves the committed offsets of a group alone once it has had members on the target.
	Staging bool
}

// Input is all that a plan depends on. Nothing of it is changed.
type Input struct {
	Now time.Time
	// Source and Target are what the two clusters showed, Target under the names and topics of the target.
	Source, Target Picture
	// Lanes are by the source's topic and partition, as they are after Source was read.
	Lanes map[Key]Lane
	// Bases are what was stored of the groups to be planned. Known is how many groups have bases in all, if that is more.
	Bases map[string]map[Key]Base
	Known int
	Rules Rules
	// Accept names groups of the source whose objections are settled: they are written over what others moved, a suspect
	// position is followed, what is known of one that vanished is forgotten.
	Accept map[string]bool
}

// Plan decides for every position of every group in the input what is to be written, and says why. Rows come by group,
// topic and partition. A group without any position in a lane's topic, or of a type that keeps none, has one row with an
// empty Key. It is pure: the same input gives the same rows.
func Plan(in Input) []Row {
	p := &planner{Input: in}
	names := p.names()
	p.rows = make([]Row, 0, p.estimateRows(names))
	for _, name := range names {
		p.planGroup(name)
	}
	p.holdMassSuspects()
	return p.rows
}

// planner is one plan in the making.
type planner struct {
	Input
	rows []Row
	// newSuspectRows are the rows that became suspect in this plan in a way that lasts, newSuspectGroups of how many groups.
	newSuspectRows   []int
	newSuspectGroups int
	keys             []Key         // of the present group; reused
	current          partitionPlan // the present position; reused
}

// names returns all groups of the source, and those that are known and not there.
func (p *planner) names() []string {
	return slices.Sorted(xslices.Union(maps.Keys(p.Source.Groups), maps.Keys(p.Source.Failed), maps.Keys(p.Bases)))
}

// estimateRows returns about how many rows there will be.
func (p *planner) estimateRows(names []string) int {
	n := 0
	for _, name := range names {
		n += max(1, len(p.Source.Groups[name].Offsets), len(p.Bases[name]))
	}
	return n
}

// groupInput is the group that is being planned.
type groupInput struct {
	name, dstName string
	src           Group // without positions if it is not there
	target        Group
	bases         map[Key]Base
	accept        bool
	// sourceErr says why the source's positions are not known; whoever is missing then has not vanished.
	sourceErr error
	// blocked is why nothing may be written into the group on the target, and what was seen.
	blocked       State
	blockedDetail string
}

// planGroup plans one group.
func (p *planner) planGroup(name string) {
	s := p.newGroupInput(name)
	if s.src.Name != "" && !s.src.Supported() {
		p.addGroupRow(s, StateUnsupportedType, "a "+string(s.src.Type)+" group")
		return
	}
	before := len(p.rows)
	for _, key := range p.keysOf(s) {
		p.planPartition(s, key)
	}
	if n := len(p.newSuspectRows); n > 0 && p.newSuspectRows[n-1] >= before {
		p.newSuspectGroups++
	}
	switch {
	case len(p.rows) > before:
	case s.sourceErr != nil:
		p.addGroupRow(s, StateSourceUnreadable, s.sourceErr.Error())
	case s.src.Name != "":
		p.addGroupRow(s, StateNoMirroredTopics, "")
	}
}

func (p *planner) newGroupInput(name string) *groupInput {
	s := &groupInput{name: name, dstName: name, bases: p.Bases[name], accept: p.Accept[name]}
	if p.Rules.DstGroup != nil {
		s.dstName = p.Rules.DstGroup(name)
	}
	src, onSource := p.Source.Groups[name]
	s.src = src
	if onSource {
		s.src.Name = name
	}
	s.sourceErr = p.Source.Failed[name]
	if s.sourceErr == nil && !onSource {
		s.sourceErr = p.Source.Partial
	}
	s.target, s.blocked, s.blockedDetail = p.targetGroup(s.dstName)
	return s
}

// addGroupRow adds the one row of a group that has no positions.
func (p *planner) addGroupRow(s *groupInput, state State, detail string) {
	p.rows = append(p.rows, Row{Group: s.name, DstGroup: s.dstName, Source: -1, Translated: -1, Target: -1, State: state, Detail: detail})
}

// keysOf returns, in order, where the group has or had positions in lanes.
func (p *planner) keysOf(s *groupInput) []Key {
	keys := p.keys[:0]
	for k := range s.src.Offsets {
		keys = append(keys, k)
	}
	for k := range s.src.Unstable {
		if _, inOffsets := s.src.Offsets[k]; !inOffsets {
			keys = append(keys, k)
		}
	}
	for k := range s.bases {
		_, inOffsets := s.src.Offsets[k]
		_, inUnstable := s.src.Unstable[k]
		if !inOffsets && !inUnstable {
			keys = append(keys, k)
		}
	}
	p.keys = keys
	keys = slices.DeleteFunc(keys, func(k Key) bool { _, ok := p.Lanes[k]; return !ok })
	slices.SortFunc(keys, Key.Compare)
	return keys
}

// planPartition plans one position of a group, in a topic that has a lane.
func (p *planner) planPartition(s *groupInput, key Key) {
	lane := p.Lanes[key]
	base, known := s.bases[key]
	p.rows = append(p.rows, Row{Group: s.name, DstGroup: s.dstName, Key: key, DstTopic: lane.DstTopic, Source: -1, Translated: -1, Target: -1, Base: base})
	r := &p.rows[len(p.rows)-1]
	if c, ok := s.src.Offsets[key]; ok {
		r.Source, r.Metadata = c.Offset, c.Metadata
	}
	p.current = partitionPlan{planner: p, group: s, row: r, lane: lane, base: base, hasBase: known,
		baseApplies: known && cmp.Or(base.DstGroup, s.name) == s.dstName}
	p.current.planTwoWay()
	if p.current.newlySuspect {
		p.newSuspectRows = append(p.newSuspectRows, len(p.rows)-1)
	}
}
