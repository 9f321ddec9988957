package checkpoint

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// Rules are the settings for Plan. Retention comes from the target, the rest from the configuration.
type Rules struct {
	Link string
	// Sync enables commits. Without it, rows only show the translation.
	Sync bool
	// MaxRewind is the largest rewind on the source, in offsets, that is synced at once. RewindHold is how long a larger one waits.
	MaxRewind  int64
	RewindHold time.Duration
	// Retention is the target's offsets.retention.minutes; 0 if unknown.
	Retention time.Duration
	// DstGroup returns a group's name on the target; nil keeps the names.
	DstGroup func(string) string
	// Staging leaves the committed offsets of a group alone once it has had members on the target.
	Staging bool
}

// Input is everything that Plan depends on. Plan does not change it.
type Input struct {
	Now time.Time
	// Source and Target are the groups of the two clusters. Target uses the target's group and topic names.
	Source, Target Picture
	// Lanes are by source partition, and must be read after Source.
	Lanes map[Key]Lane
	// Bases are those of the groups to plan. Known is the link's total number of groups with bases, if Bases has only some.
	Bases map[string]map[Key]Base
	Known int
	Rules Rules
	// Accept names the source groups that an operator has accepted: other clients' commits on the target are overwritten, suspect
	// offsets are synced, and the bases of vanished offsets are removed.
	Accept map[string]bool

	acceptedSkips map[groupKey]model.Tally // the partitions in which an operator lets a group skip the records before its translation
}

// Plan decides, for each group and partition in the input, which offset to commit on the target, and why. Rows are sorted by
// group, topic and partition. A group of an unsupported type, or without offsets in any lane, has one row with an empty Key.
// Plan is pure: the same input gives the same rows.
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

// planner is the working state of one call of Plan.
type planner struct {
	Input
	rows []Row
	// newSuspectRows indexes the rows that got a new Base.Suspect in this plan. newSuspectGroups counts their groups.
	newSuspectRows   []int
	newSuspectGroups int
	keys             []Key         // buffer for keysOf
	current          partitionPlan // reused for each partition
}

// names returns, sorted, the source's groups, including unreadable ones, and the groups that only have bases.
func (p *planner) names() []string {
	return slices.Sorted(xslices.Union(maps.Keys(p.Source.Groups), maps.Keys(p.Source.Failed), maps.Keys(p.Bases)))
}

func (p *planner) estimateRows(names []string) int {
	n := 0
	for _, name := range names {
		n += max(1, len(p.Source.Groups[name].Offsets), len(p.Bases[name]))
	}
	return n
}

// groupInput is the part of the Input that concerns one group.
type groupInput struct {
	name, dstName string
	src           Group // zero if the group was not read from the source
	target        Group
	bases         map[Key]Base
	accept        bool
	moved         bool // see hasMoved
	// sourceErr is why the source's offsets are unknown. A missing offset then does not count as vanished.
	sourceErr error
	// blocked is the state that forbids all commits to the target group; "" if none does.
	blocked       State
	blockedDetail string
}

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
	s.moved = p.hasMoved(s)
	return s
}

// addGroupRow adds the single row of a group that has no partitions to plan.
func (p *planner) addGroupRow(s *groupInput, state State, detail string) {
	p.rows = append(p.rows, Row{Group: s.name, DstGroup: s.dstName, Source: -1, Translated: -1, Target: -1, State: state, Detail: detail})
}

// keysOf returns, sorted, the partitions with a lane in which the group has an offset or a base. The next call overwrites the result.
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

// planPartition adds the group's row for one partition that has a lane.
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
