package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
)

// On another connection, the small ListOffsets request would overtake the markers.
func TestWriteMarkers_ShareARequestAndReportTheEndBehindThem(t *testing.T) {
	t.Parallel()
	c := dialFake(t, newFake(t, kfake.NumBrokers(1), kfake.SeedTopics(2, "t")), Options{})
	ctx := testContext(t)
	if c.RefusesMarkers(ctx) {
		t.Error("markers count as refused")
	}
	for round := int64(1); round <= 10; round++ {
		few, many := &Marking{Part: Part{Topic: "t"}, Wanted: 3}, &Marking{Part: Part{Topic: "t", Partition: 1}, Wanted: 5000}
		unknown := &Marking{Part: Part{Topic: "none"}, Wanted: 1}
		c.WriteMarkers(ctx, 0, []*Marking{few, many, unknown})
		for m, want := range map[*Marking]int64{few: 3, many: 996} {
			if m.Err != nil || m.Sent != want || m.End != round*want {
				t.Fatalf("round %d: %d markers end at %d, want %d and %d: %v", round, m.Sent, m.End, want, round*want, m.Err)
			}
		}
		if unknown.Err == nil || MarkersRefused(unknown.Err) {
			t.Fatalf("an unknown topic gives %v", unknown.Err)
		}
	}
}
