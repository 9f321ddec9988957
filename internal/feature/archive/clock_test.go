package archive

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/config"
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

//lockstep:race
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

// job is a writer that is started again for each commit, as by run --once.
type job struct {
	*rig
	commits []time.Time // by the right clock
	wrong   time.Duration
}

// newJob keeps its commits for eight hours.
func newJob(t *testing.T) *job {
	t.Helper()
	j := &job{rig: newRig(t)}
	j.cfg.KeepFor, j.cfg.Encryption = config.Duration(keepFor), config.EncryptionNone
	j.w = j.writer()
	return j
}

// runAfter runs the job after each pause. It fails if a commit within keep_for has expired, and returns the age of the oldest.
func (j *job) runAfter(pauses ...time.Duration) (oldest time.Duration) {
	j.Helper()
	for _, pause := range pauses {
		j.ahead += pause
		j.w.close()
		j.must(j.w.Once(j.Context()))
		j.must(j.w.open(j.Context()))
		now := time.Now().Add(j.ahead - j.wrong)
		for int64(len(j.commits)) < j.w.state.Number {
			j.commits = append(j.commits, now)
		}
		after := j.w.state.Kept.After
		if oldest = now.Sub(j.commits[max(after-1, 0)]); after > 0 && oldest < keepFor {
			j.Fatalf("commit %d has expired after %s", after, oldest)
		}
	}
	return oldest
}

func (j *job) setClock(wrong time.Duration) {
	j.ahead += wrong - j.wrong
	j.wrong = wrong
}

// storeAsRelease stores a state of the last commit as 0.5.0 does, whose clock has no other fields.
func (j *job) storeAsRelease() {
	j.Helper()
	s, name := j.w.state, objectName(stateFolder, j.w.state.Number)
	raw, err := json.Marshal(s)
	j.must(err)
	var fields map[string]json.RawMessage
	j.must(json.Unmarshal(raw, &fields))
	delete(fields, "doubts")
	raw, err = json.Marshal(fields)
	j.must(err)
	var old State
	j.must(json.Unmarshal(raw, &old))
	j.must(j.w.archive.bucket.Delete(j.Context(), name))
	j.must(j.w.archive.storeState(j.Context(), &old))
}

// week has the pauses of a job that runs on five of seven days. Its day is half an hour, so that keep_for is 16 days.
var week = []time.Duration{shortDay, shortDay, shortDay, shortDay, 3 * shortDay}

const shortDay = 30 * time.Minute

func TestExpiry_CountsAPauseOnceLaterCommitsConfirmIt(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	for name, c := range map[string]struct {
		pauses []time.Duration
		oldest time.Duration
	}{
		"weekends":           {slices.Concat(week, week, week, week, week[:3]), keepFor + 3*shortDay},
		"twice a day":        {slices.Repeat([]time.Duration{5 * time.Minute, 2 * time.Hour}, 8), keepFor + 3*time.Hour},
		"nearly of keep_for": {slices.Repeat([]time.Duration{130 * time.Minute, 460 * time.Minute}, 2), 1050*time.Minute + time.Minute},
		"one outage":         {slices.Concat([]time.Duration{0, 3 * time.Hour}, slices.Repeat(week[:1], 14), []time.Duration{0}), keepFor + 2*time.Hour + time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j := newJob(t)
			j.runAfter(0)
			if oldest := j.runAfter(c.pauses...); oldest > c.oldest || j.w.state.Kept.After == 0 {
				t.Errorf("the oldest commit is %s old, and %d have expired", oldest, j.w.state.Kept.After)
			}
			j.wantIntact()
		})
	}
}

func TestExpiry_LaterCommitsDoNotConfirmAWrongClock(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	for _, wrong := range []time.Duration{year, keepFor * 3 / 4, -keepFor / 2} {
		for _, upgraded := range []bool{false, true} {
			t.Run(fmt.Sprint(wrong, upgraded), func(t *testing.T) {
				t.Parallel()
				j := newJob(t)
				j.runAfter(slices.Repeat(week[:1], 18)...)
				j.setClock(wrong)
				if j.runAfter(shortDay); upgraded {
					j.storeAsRelease()
				}
				j.runAfter(0, 0, shortDay, shortDay, shortDay, shortDay)
				j.setClock(0)
				j.runAfter(slices.Repeat(week[:1], 18)...)
			})
		}
	}
}

func TestExpiry_CountsThePausesThatTheReleaseLeftOut(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	j := newJob(t)
	for _, pause := range slices.Repeat(week, 5) {
		j.runAfter(pause)
		j.storeAsRelease()
	}
	j.wantIntact()
	if oldest := j.runAfter(slices.Concat(week, week[:3])...); oldest > keepFor+3*shortDay {
		t.Errorf("the oldest commit is %s old", oldest)
	}
	j.wantIntact()
}
