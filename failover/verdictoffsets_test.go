package failover

import (
	"io"
	"strings"
	"testing"

	"lockstep/internal/model"
)

//lockstep:race
func TestVerdict_Offsets(t *testing.T) {
	t.Parallel()
	const deletion = "delete its mirror"
	transactional := func(cause model.ShiftCause, by ...int64) func(*verdict, *model.TopicOffsets) {
		return func(v *verdict, t *model.TopicOffsets) {
			v.offsets.transactional = map[string]bool{t.Topic: true}
			t.Partitions = nil
			for i, shift := range by {
				t.Partitions = append(t.Partitions, model.PartitionShift{Partition: int32(i), Shift: shift, Cause: cause})
			}
		}
	}
	for name, c := range map[string]struct {
		change     func(v *verdict, t *model.TopicOffsets)
		level      model.Level
		has, lacks string
	}{
		"curable":        {func(*verdict, *model.TopicOffsets) {}, model.LevelUnsafe, deletion, "--force"},
		"holes":          {func(_ *verdict, t *model.TopicOffsets) { t.Partitions[0].Cause = model.ShiftHoles }, model.LevelUnsafe, "topics acknowledge dr:orders", deletion},
		"source down":    {func(v *verdict, _ *model.TopicOffsets) { v.Source = io.EOF }, model.LevelUnsafe, "--force", deletion},
		"restore":        {func(v *verdict, _ *model.TopicOffsets) { v.offsets.restore = true }, model.LevelWarning, "by -5", "lockstep"},
		"acknowledged":   {func(_ *verdict, t *model.TopicOffsets) { t.Acknowledged = &model.ShiftAck{} }, model.LevelNote, "by -5", "lockstep"},
		"outside a wave": {func(v *verdict, _ *model.TopicOffsets) { v.options.Topics = []string{"other"} }, "", "", "orders"},
		"equal from": {func(_ *verdict, t *model.TopicOffsets) {
			t.State, t.Partitions[0] = model.OffsetsEqualFrom, model.PartitionShift{EqualFrom: 17}
		}, model.LevelWarning, "from offset 17", deletion},
		"seal in a plain topic": {func(_ *verdict, t *model.TopicOffsets) {
			t.Partitions[0] = model.PartitionShift{Shift: 1, Cause: model.ShiftSeal}
		}, model.LevelUnsafe, deletion, "absorb"},
		"seal between transactions": {transactional(model.ShiftSeal, 0, 1), model.LevelWarning, "needs translation", deletion},
		"seal in a backlog":         {transactional(model.ShiftTakenAhead, 1001), model.LevelWarning, "needs translation", deletion},
		"large reserve":             {transactional(model.ShiftSeal, 1, 50_000), model.LevelUnsafe, "absorb", deletion},
		"one partition skips":       {transactional(model.ShiftHoles, 1, -1), model.LevelUnsafe, "ALTER", "needs translation"},
		"truncated transactions":    {transactional(model.ShiftTruncated, 1), model.LevelUnsafe, deletion, "needs translation"},
	} {
		topics := []model.TopicOffsets{{Topic: "orders", State: model.OffsetsShifted, Partitions: []model.PartitionShift{{Shift: -5, Cause: model.ShiftMapped}}}}
		v := &verdict{Picture: Picture{Running: true, offsets: offsetFacts{compared: &model.Offsets{Topics: topics}}}, link: "dr"}
		c.change(v, &topics[0])
		v.checkOffsets()
		got := append(v.Findings(), model.Finding{})[0]
		if got.Level != c.level || !strings.Contains(got.String(), c.has) || strings.Contains(got.String(), c.lacks) {
			t.Errorf("%s: %s: %s", name, got.Level, got)
		}
	}
}
