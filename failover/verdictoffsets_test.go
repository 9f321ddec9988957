package failover

import (
	"io"
	"strings"
	"testing"

	"lockstep/internal/model"
)

func TestVerdict_Offsets(t *testing.T) {
	t.Parallel()
	const deletion = "delete its mirror"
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
	} {
		topics := []model.TopicOffsets{{Topic: "orders", State: model.OffsetsShifted, Partitions: []model.PartitionShift{{Shift: -5, Cause: model.ShiftMapped}}}}
		v := &verdict{Picture: Picture{Running: true, offsets: offsetFacts{compared: &model.Offsets{Topics: topics}}}, link: "dr", index: map[string]int{}}
		c.change(v, &topics[0])
		v.checkOffsets()
		got := append(v.findings(), model.Finding{})[0]
		if got.Level != c.level || !strings.Contains(got.String(), c.has) || strings.Contains(got.String(), c.lacks) {
			t.Errorf("%s: %s: %s", name, got.Level, got)
		}
	}
}
