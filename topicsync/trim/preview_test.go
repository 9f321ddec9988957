package trim

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

func TestLoss_CountsTheRecordsBeforeTheMap(t *testing.T) {
	t.Parallel()
	topic := drift.Topic{Dst: "a"}
	l := Lane{Identity: model.Identity{DstTopic: "a"}, Start: 100, Cursor: 150, Translate: func(src int64) int64 { return src - 50 }}
	for srcStart, want := range map[int64]Loss{0: {Unmapped: 40}, 100: {Unmapped: 40}, 101: {Due: 41}, 200: {Due: 139}} {
		var got Loss
		if err := got.add(topic, l, kafka.Offset{Offset: srcStart}, kafka.Offset{Offset: 10}); err != nil || got != want {
			t.Errorf("the source starts at %d: %+v, %v, want %+v", srcStart, got, err, want)
		}
	}
	if new(Loss).add(topic, Lane{}, kafka.Offset{}, kafka.Offset{}) == nil || new(Loss).add(topic, l, kafka.Offset{Err: kerr.LeaderNotAvailable}, kafka.Offset{}) == nil {
		t.Error("a loss that is not known was counted")
	}
}
