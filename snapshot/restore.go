package snapshot

import (
	"fmt"
	"maps"
	"slices"

	"lockstep/checkpoint"
	"lockstep/checkpoint/reset"
	"lockstep/internal/base/xslices"
)

// Before holds the values that a restore was about to overwrite. It is part of the snapshot taken before that restore.
type Before struct {
	Does      string        `json:"does"` // the restore, in words
	Positions []Overwritten `json:"positions"`
	Things    []Thing       `json:"things,omitempty"` // the previous topic configs, ACLs and quotas
}

// Overwritten is a committed offset before and after a restore; null where there was none.
type Overwritten struct {
	Group     string `json:"group"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Was       *int64 `json:"was"`
	Metadata  string `json:"metadata,omitempty"` // of Was
	Became    *int64 `json:"became"`
}

// NewBefore records the values that moves and changes will overwrite. Call it before applying them.
func NewBefore(does string, moves []reset.Move, changes []Change) *Before {
	b := &Before{Does: does, Positions: make([]Overwritten, len(moves))}
	for _, c := range changes {
		if c.open() {
			was := c.Thing
			was.Value = c.Now
			b.Things = append(b.Things, was)
		}
	}
	for i, m := range moves {
		b.Positions[i] = Overwritten{Group: m.Group, Topic: m.Topic, Partition: m.Partition, Was: known(m.Old), Metadata: m.OldMetadata, Became: known(m.New)}
	}
	return b
}

func known(offset int64) *int64 {
	if offset < 0 {
		return nil
	}
	return &offset
}

// Kept returns the overwritten offsets in the form from which checkpoint/reset restores them.
func (b *Before) Kept(cluster string) reset.Kept {
	k := reset.Kept{Does: b.Does, Cluster: cluster, Positions: make([]reset.KeptPosition, len(b.Positions)), Whole: true}
	for i, p := range b.Positions {
		k.Positions[i] = reset.KeptPosition{Group: p.Group, Key: checkpoint.Key{Topic: p.Topic, Partition: p.Partition}, Was: xslices.ValueOr(p.Was, -1), Metadata: p.Metadata, Became: xslices.ValueOr(p.Became, -1)}
	}
	return k
}

// Choice selects committed offsets by group and topic. The zero value selects all.
type Choice struct {
	Groups []string
	Topics []reset.Topic
}

// Chosen returns the committed offsets that c selects, sorted. It is an error if a named group or topic has none.
func (s *Snapshot) Chosen(c Choice) ([]Position, error) {
	groups, topics := make(map[string]bool), make(map[string]bool)
	var out []Position
	for _, p := range s.Positions {
		inGroup := len(c.Groups) == 0 || slices.Contains(c.Groups, p.Group)
		if inGroup && reset.Covers(c.Topics, checkpoint.Key{Topic: p.Topic, Partition: p.Partition}) {
			groups[p.Group], topics[p.Topic] = true, true
			out = append(out, p)
		}
	}
	for _, g := range c.Groups {
		if !groups[g] {
			return nil, fmt.Errorf("the snapshot has no matching committed offsets of group %q%s", g, s.because(Groups))
		}
	}
	for _, t := range c.Topics {
		if !topics[t.Name] {
			return nil, fmt.Errorf("the snapshot has no matching committed offsets in topic %s%s", t.Name, s.because(Groups))
		}
	}
	return out, nil
}

// because returns an error message's suffix that says why a part is incomplete, or "".
func (s *Snapshot) because(p Part) string {
	if why, lacks := s.Lacks(p); lacks {
		return "; the snapshot is incomplete: " + why
	}
	return ""
}

// Targets returns the reset targets that restore each committed offset exactly, with its metadata.
func Targets(ps []Position) []reset.Target {
	out := make([]reset.Target, len(ps))
	for i, p := range ps {
		out[i] = reset.Target{Group: p.Group, Key: checkpoint.Key{Topic: p.Topic, Partition: p.Partition}, Spec: reset.Spec{Kind: reset.Exactly, N: p.Offset}, Metadata: &p.Metadata}
	}
	return out
}

// Undo returns the reset targets that revert a restore. Committed offsets that the restore created are deleted.
func (b *Before) Undo() []reset.Target {
	out := b.Kept("").Targets()
	for i := range out {
		if out[i].Kind == reset.ToOffset {
			out[i].Kind = reset.Exactly
		}
	}
	return out
}

// Refuse marks targets in topics that were recreated since the snapshot: their offsets now mean other records. now has the
// cluster's current topic ids, by name.
func (s *Snapshot) Refuse(targets []reset.Target, now map[string]string) {
	was := make(map[string]string, len(s.Topics))
	for _, t := range s.Topics {
		was[t.Name] = t.ID
	}
	for i := range targets {
		t := &targets[i]
		if a, b := was[t.Topic], now[t.Topic]; t.Kind != reset.Delete && a != "" && b != "" && a != b {
			t.Refused = fmt.Sprintf("topic %s was deleted and recreated since the snapshot: offset %d means another record", t.Topic, t.N)
		}
	}
}

// Left returns a note for each topic in which a restored group has committed offsets but no target. A restore does not change
// those offsets.
func Left(targets []reset.Target, groups map[string]checkpoint.Group) []string {
	known := make(map[string]map[string]bool)
	for _, t := range targets {
		xslices.PutIn(known, t.Group, t.Topic, true)
	}
	var out []string
	for _, name := range slices.Sorted(maps.Keys(known)) {
		topics := make(map[string]bool)
		for k := range groups[name].Offsets {
			if !known[name][k.Topic] {
				topics[k.Topic] = true
			}
		}
		for _, topic := range slices.Sorted(maps.Keys(topics)) {
			out = append(out, fmt.Sprintf("group %s: its committed offsets in %s are not changed", name, topic))
		}
	}
	return out
}
