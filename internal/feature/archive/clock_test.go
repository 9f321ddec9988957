package archive

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"

	"github.com/twmb/franz-go/pkg/kfake"
)

func TestClock_OneWrongReadingDoesNoLastingHarm(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	for _, wrong := range []time.Duration{year, -50 * year} {
		r, held := newExpiringRig(t, kfake.SeedTopics(1, "orders")), make(map[time.Time][][]string)
		r.ahead = -100 * time.Hour
		live := func(hours int) {
			for i := range uint64(hours) {
				r.produce("orders", 0, 2, i)
				held[r.hours(1).Time] = r.held("orders")
			}
		}
		live(14)
		r.ahead += wrong
		for range 3 {
			r.step()
		}
		r.ahead -= wrong
		r.w = r.writer()
		for range 12 {
			live(1)
			now := time.Now().Add(r.ahead)
			if off := r.w.state.Time.Sub(now).Abs(); off > time.Minute {
				t.Fatalf("%s: a later commit is off by %s", wrong, off)
			}
			for at, want := range held {
				if now.Sub(at) < keepFor {
					r.want(r.at(at.Add(time.Second)), "orders", want)
				}
			}
		}
		if notes := r.w.Status().Notes; len(r.check(Share{}).Misdated) != 1 || wrong > 0 && !strings.Contains(fmt.Sprint(notes), "clock went back") {
			t.Errorf("%s: status has %q, check %+v", wrong, notes, r.check(Share{}))
		}
		if live(20); len(r.files("log")) > 2*8+2 || len(r.w.state.SetBack) > 0 {
			t.Errorf("%s: expiry has left %d commits, and %v", wrong, len(r.files("log")), r.w.state.SetBack)
		}
	}
}

func TestClock_Step(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		steps   []time.Duration
		counted time.Duration
	}{
		"a service":                     {[]time.Duration{time.Second, time.Minute}, time.Minute + time.Second},
		"a jump":                        {[]time.Duration{year, time.Second}, time.Minute + time.Second},
		"a daily job with some backlog": {[]time.Duration{day, time.Minute, day, day}, 2*day + 2*time.Minute},
		"a jump of a daily job":         {[]time.Duration{day, year}, day + time.Minute},
		"two jumps with a step back":    {[]time.Duration{year, -year, year}, 2 * time.Minute},
	} {
		var k clock
		began := time.Now()
		now := began
		for _, step := range c.steps {
			k.step(now, Head{Time: now.Add(step)})
			now = now.Add(step)
		}
		if got := now.Sub(began) - k.Doubted; got != c.counted {
			t.Errorf("%s counts %s, want %s", name, got, c.counted)
		}
	}
}

func TestAt_NamesBothCommitsOfATimeThatCameTwice(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	first := r.hours(1)
	r.hours(1)
	r.ahead -= time.Hour - time.Second
	second := r.step()
	if s := r.at(second.Time.Add(time.Second)); s.Number != first.Number || !s.Twin().Equal(second.Time) {
		t.Errorf("commit %d, and another of %s", s.Number, s.Twin())
	}
	if s := r.at(second.Time); s.Number != second.Number || !s.Twin().IsZero() {
		t.Errorf("its exact time gives commit %d", s.Number)
	}
}
