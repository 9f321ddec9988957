package takeover

import (
	"slices"
	"testing"

	"lockstep/checkpoint"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
)

func TestJudge_OnlyACheckpointMovesBack(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		offset       targetOffset // of a group at source offset 50
		checkpointed bool
		note         string
		kept         bool
	}{
		"a checkpoint behind":         {targetOffset{target: 10, isCheckpoint: true}, true, "", false},
		"a checkpoint ahead":          {targetOffset{target: 90, isCheckpoint: true}, true, model.NoteRewind, false},
		"ahead, with members":         {targetOffset{target: 90, isCheckpoint: true, hadMembers: true}, true, model.NoteKept, false},
		"a job ahead":                 {targetOffset{target: 90}, true, model.NoteKept, true},
		"a job behind":                {targetOffset{target: 10}, true, model.NoteKept, true},
		"equal":                       {targetOffset{target: 50}, true, "", false},
		"ahead, without checkpoints":  {targetOffset{target: 90}, false, model.NoteKept, false},
		"behind, without checkpoints": {targetOffset{target: 10}, false, model.NoteForward, false},
	} {
		match := replicator.Match{Match: model.Match{TargetEnd: 100}, Map: offsetsync.NewMap(0, 0), Groups: new(offsetsync.AdoptedGroups)}
		if err := match.Map.Append(model.Span{N: 100}); err != nil {
			t.Fatal(err)
		}
		c.offset.group, c.offset.source = "app", 50
		targetOffsets{map[checkpoint.Key][]*targetOffset{{}: {&c.offset}}, map[string]bool{"": c.checkpointed}, true}.judge(checkpoint.Key{}, &match)
		note := ""
		for _, n := range match.Notes {
			note += n.Kind
		}
		if g := match.Groups; note != c.note || slices.Contains(g.Kept, "app") != c.kept || (g.Rewound["app"] == 90) != (note == model.NoteRewind) {
			t.Errorf("%s: notes %+v, groups %+v", name, match.Notes, g)
		}
	}
}
