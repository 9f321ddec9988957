package takeover

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"lockstep/checkpoint"
	"lockstep/checkpoint/mm2"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
	"lockstep/replicator/batch"
)

// Kafka does not record who committed an offset. MirrorMaker 2 commits only what it has written as a checkpoint, so any other
// offset on the target is a consumer's own, also in a group that never had members.

// targetOffsets has the groups that have a committed offset on both clusters, by source partition and in the order of their names.
type targetOffsets struct {
	of map[checkpoint.Key][]*targetOffset
	// checkpointed has the mirrors whose latest checkpoint is MirrorMaker 2's. Lockstep does not write one for each of its commits.
	checkpointed map[string]bool
	sync         bool
}

type targetOffset struct {
	group, mirror  string // on the target
	source, target int64
	hadMembers     bool
	isCheckpoint   bool
}

// joinTarget joins the groups of both clusters with the checkpoints on the target.
func (m *Matcher) joinTarget(ctx context.Context, src, dst checkpoint.Picture, rename func(string) string) (targetOffsets, error) {
	link := m.link()
	t := targetOffsets{of: make(map[checkpoint.Key][]*targetOffset), checkpointed: make(map[string]bool), sync: link.Groups.Sync}
	wanted := make(map[mm2.Checkpoint]*targetOffset)
	for _, name := range slices.Sorted(maps.Keys(src.Groups)) {
		theirs := dst.Groups[rename(name)]
		for k, ours := range src.Groups[name].Offsets {
			mirror := checkpoint.Key{Topic: link.TargetTopic(k.Topic), Partition: k.Partition}
			if c, ok := theirs.Offsets[mirror]; ok && c.Offset >= 0 && ours.Offset >= 0 {
				o := &targetOffset{group: theirs.Name, mirror: mirror.Topic, source: ours.Offset, target: c.Offset, hadMembers: theirs.Protocol != ""}
				t.of[k], wanted[mm2.Checkpoint{Group: o.group, Key: mirror, Downstream: c.Offset}] = append(t.of[k], o), o
			}
		}
	}
	if len(wanted) == 0 {
		return t, nil
	}
	names := mm2.NamesOf(link)
	for _, names.Source = range m.aliases() {
		err := m.readTopic(ctx, names.Checkpoints(), func(r batch.Record) {
			c, err := mm2.DecodeCheckpoint(r.Key, r.Value)
			if err != nil {
				return
			}
			t.checkpointed[c.Topic] = len(r.Headers) == 0
			if o := wanted[mm2.Checkpoint{Group: c.Group, Key: c.Key, Downstream: c.Downstream}]; o != nil {
				o.isCheckpoint = true
			}
		})
		if mayPass(err) {
			return t, fmt.Errorf("read MirrorMaker 2's checkpoints from topic %s: %w", names.Checkpoints(), err)
		}
	}
	return t, nil
}

// judge adds to a partition's match which groups move back, and which stay. All others move forward.
func (t targetOffsets) judge(k checkpoint.Key, match *replicator.Match) {
	groups := offsetsync.AdoptedGroups{Rewound: make(map[string]int64)}
	var rewinds, kept []model.MatchNote
	var unchecked []string
	for _, o := range t.of[k] {
		ours := match.Map.Translate(o.source).Offset
		note := model.MatchNote{Kind: model.NoteKept, Target: [2]int64{min(ours, o.target), max(ours, o.target)}}
		note.Records = match.Map.Records(note.Target[0], note.Target[1])
		why := "it is not one of MirrorMaker 2's checkpoints"
		switch ahead := o.target > ours; {
		case t.checkpointed[o.mirror] && !o.isCheckpoint && o.target != ours:
			groups.Kept = append(groups.Kept, o.group)
		case o.target < ours && !o.isCheckpoint:
			unchecked = append(unchecked, strconv.Quote(o.group))
			continue
		case !ahead || !t.sync:
			continue
		case o.target > match.TargetEnd:
			why = "it is after the target's end offset"
		case o.hadMembers:
			why = "the group has had members there"
		case !o.isCheckpoint:
			why = noCheckpoints
		default:
			groups.Rewound[o.group] = o.target
			note.Kind, note.Text = model.NoteRewind, fmt.Sprintf("group %q moves back from MirrorMaker 2's checkpoint %d to target offset %d, where it is on the source", o.group, o.target, ours)
			rewinds = append(rewinds, note)
			continue
		}
		note.Text = fmt.Sprintf("group %q stays at target offset %d instead of %d: %s", o.group, o.target, ours, why)
		kept = append(kept, note)
	}
	if len(groups.Rewound)+len(groups.Kept) > 0 {
		match.Groups = &groups
	}
	if !t.sync {
		return
	}
	match.Notes = append(match.Notes, slices.Concat(rewinds, kept)...)
	if len(unchecked) > 0 {
		match.Notes = append(match.Notes, model.MatchNote{Kind: model.NoteForward, Text: fmt.Sprintf("the offsets of %s (%s) are moved forward to the source's; %s",
			phrase.GroupedCount(len(unchecked), "group"), phrase.ListUpTo(5, unchecked), noCheckpoints)})
	}
}

const noCheckpoints = "no checkpoint of MirrorMaker 2 was found that shows who committed on the target"
