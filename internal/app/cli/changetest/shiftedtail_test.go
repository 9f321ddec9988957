package changetest

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/feature/shifts"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

func TestShifts_AfterATailAreThoseOfTheRecords(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		choice            string
		markers, tail     int
		warnsOnTheWayHome bool
	}{
		"forwarded, with equal ends": {"forward", 0, 3, false},
		"forwarded behind a marker":  {"forward", 1, 3, true},
		"forwarded behind markers":   {"forward", 2, 1, true},
		"a short one is kept":        {"keep", 0, 5, false},
		"a long one is kept":         {"keep", 0, 6, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				w := withTrimmed(t)
				w.links = linksThatPreserve
				w.start().failOver()
				for range c.markers {
					w.needSeal(trimmed)
				}
				w.withoutMarkers()
				for range c.tail {
					w.appendOne()
				}
				w.says(w.failBackWith(c.choice), "offsets will differ")
				w.await(w.reportsTrueShift(w.appendOne()))
				w.failOver("--force")
				if out := w.failBackWith("keep"); strings.Contains(out, "offsets will differ") != c.warnsOnTheWayHome {
					t.Errorf("want a warning: %t\n%s", c.warnsOnTheWayHome, out)
				}
				w.await(w.reportsTrueShift(w.appendOne()))
				if got := w.must("topics", "list", w.link); strings.Contains(got, "shifted") != c.warnsOnTheWayHome {
					t.Errorf("the warning did not predict this:\n%s", got)
				}
			})
		})
	}
}

// appendOne writes a record to the source's trimmed topic, and returns its value.
func (w *world) appendOne() string {
	value := kafkatest.Nonce(8)
	kafkatest.Produce(w.t, w.src.Target, trimmed, 0, []*kgo.Record{kgo.StringRecord(value)})
	return value
}

func (w *world) failBackWith(tail string) (plan string) {
	plan = w.must("failback", "plan", w.link, "--tail", tail)
	w.must("failback", "run", w.link, "--tail", tail, "--quiet", "0.1", "--yes", "--export", filepath.Join(w.t.TempDir(), "tail"))
	w.src, w.dst = w.dst, w.src
	w.link, w.reverse = w.reverse, w.link
	return plan
}

// reportsTrueShift returns a check that the value last is copied, and that the plan says of the trimmed topic what its records show.
func (w *world) reportsTrueShift(last string) func() error {
	return func() error {
		copies := make(map[string]int64)
		for _, r := range kafkatest.Read(w.t, w.dst.Target, trimmed, 0, true) {
			copies[string(r.Value)] = r.Offset
		}
		if _, copied := copies[last]; !copied {
			return fmt.Errorf("%s is not copied", last)
		}
		var shift, equalFrom int64
		for _, r := range kafkatest.Read(w.t, w.src.Target, trimmed, 0, true) {
			at, shared := copies[string(r.Value)]
			shift = at - r.Offset
			if shared && shift != 0 {
				equalFrom = max(equalFrom, at+1, r.Offset+1)
			}
		}
		p, err := w.plan()
		if err != nil {
			return err
		}
		var got model.PartitionShift
		for _, topic := range p.Offsets.Topics {
			if topic.Topic == trimmed {
				got = shifts.Worst(topic)
			}
		}
		if got.Shift != shift || shift == 0 && got.EqualFrom != equalFrom {
			return fmt.Errorf("the plan has %+v, but the shift is %d, and records below %d are shifted", got, shift, equalFrom)
		}
		return nil
	}
}
