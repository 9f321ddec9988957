package failover

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/internal/base/pause"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

//lockstep:race
func TestHold_SecondMachineIsRefusedWhileTheFirstLives(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &topic{}
		_, h := hold(t, l.machine(t), "one", false)
		defer h.Close(t.Context())
		_, _, err := l.machine(t).Hold(t.Context(), "one", false)
		busy, ok := errors.AsType[*BusyError](err)
		if !ok || busy.Run != "one" || busy.Host != Host() || !strings.Contains(err.Error(), "--take-over") {
			t.Errorf("a second machine is told %v", err)
		}
	})
}

//lockstep:race
func TestHold_PassesOn(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		end      func(t *testing.T, l *topic, h *Hold)
		takeOver bool
		most     time.Duration // the longest that the next holder may wait
	}{
		"let go":     {end: func(t *testing.T, _ *topic, h *Hold) { h.Close(t.Context()) }, most: time.Second},
		"died":       {end: func(_ *testing.T, _ *topic, h *Hold) { h.stop(); <-h.done }, most: heartbeatTimeout + time.Second},
		"taken over": {end: func(*testing.T, *topic, *Hold) {}, takeOver: true, most: time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				l := &topic{}
				first, h := hold(t, l.machine(t), "one", false)
				defer h.Close(t.Context())
				c.end(t, l, h)
				began := time.Now()
				_, next := hold(t, l.machine(t), "one", c.takeOver)
				defer next.Close(t.Context())
				if took := time.Since(began); took > c.most {
					t.Errorf("the next one had to wait for %s", took)
				}
				if err := next.Save(t.Context(), model.FailoverRun{ID: "one", State: model.RunRunning, Host: "second"}); err != nil {
					t.Error(err)
				}
				pause.For(t.Context(), 2*heartbeatInterval) // of the bubble's clock
				if err := h.Save(t.Context(), model.FailoverRun{ID: "one", State: model.RunDone, Host: "first"}); !errors.Is(err, ErrTaken) {
					t.Errorf("the first one stores a run that is not its any more: %v", err)
				}
				if c.takeOver && !errors.Is(context.Cause(first), ErrTaken) {
					t.Errorf("the work of the first one goes on: %v", context.Cause(first))
				}
			})
		})
	}
}

// Two machines that start at once both see no holder: the order of the log decides.
//
//lockstep:race
func TestHold_OfTwoAtOnceOneWins(t *testing.T) {
	t.Parallel()
	l := &topic{}
	a, b := NewJournal(l.reader(), l), l.machine(t)
	a.log = &secondWriter{topic: l, first: func() {
		_, h, err := b.Hold(t.Context(), "b", false)
		if err != nil {
			t.Error(err)
			return
		}
		t.Cleanup(func() { h.Close(context.WithoutCancel(t.Context())) })
	}}
	_, _, err := a.Hold(t.Context(), "a", false)
	if busy, ok := errors.AsType[*BusyError](err); !ok || busy.Run != "b" {
		t.Errorf("the one that came second is told %v", err)
	}
}

// secondWriter lets another process write before its own first record.
type secondWriter struct {
	topic *topic
	first func()
}

func (v *secondWriter) Put(ctx context.Context, entries ...statelog.Entry) error {
	if first := v.first; first != nil {
		v.first = nil
		first()
	}
	return v.topic.Put(ctx, entries...)
}

// A replaced holder's late record does not overwrite its successor's, and is ignored.
func TestJournal_TheLastValidHolderIsBelieved(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &topic{}
		_, old := hold(t, l.machine(t), "one", false)
		defer old.Close(t.Context())
		mustSave(t, old, model.RunRunning)
		_, now := hold(t, l.machine(t), "one", true)
		defer now.Close(t.Context())
		mustSave(t, now, model.RunPartly)
		// As if the write had been in flight for a long time.
		if err := old.journal.put(t.Context(), "run/state/one/"+old.id, stateRecord{V: recordVersion, Run: model.FailoverRun{ID: "one", State: model.RunDone}}); err != nil {
			t.Fatal(err)
		}
		run, ok := l.machine(t).Run("one")
		if !ok || run.State != model.RunPartly {
			t.Errorf("the run is %v, %s", ok, run.State)
		}
	})
}

func mustSave(t *testing.T, h *Hold, s model.RunState) {
	t.Helper()
	if err := h.Save(t.Context(), model.FailoverRun{ID: h.run, State: s}); err != nil {
		t.Fatal(err)
	}
}

// The clock of one machine is ahead: the newest run is the one that began last in the log.
func TestJournal_OpenGoesByTheLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &topic{}
		for _, r := range []model.FailoverRun{{ID: "a", State: model.RunAborted, Began: t0.Add(time.Hour)}, {ID: "b", State: model.RunFailed, Began: t0}} {
			_, h := hold(t, l.machine(t), r.ID, false)
			if err := h.Save(t.Context(), r); err != nil {
				t.Fatal(err)
			}
			h.Close(t.Context())
		}
		if r, ok := l.machine(t).Open(); !ok || r.ID != "b" {
			t.Errorf("open is %q, %v", r.ID, ok)
		}
	})
}

func TestJournal_KeepsThePartsOfAStep(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &topic{}
		_, h := hold(t, l.machine(t), "one", false)
		defer h.Close(t.Context())
		for _, parts := range [][][]byte{{[]byte("a"), []byte("b"), []byte("c")}, {[]byte("d")}} {
			if err := h.Keep(t.Context(), keptFrozen, parts); err != nil {
				t.Fatal(err)
			}
			got := l.machine(t).Kept("one", keptFrozen)
			if len(got) != len(parts) || string(got[0]) != string(parts[0]) {
				t.Errorf("kept %q, read %q", parts, got)
			}
			if own := h.journal.Kept("one", keptFrozen); !slices.EqualFunc(own, parts, bytes.Equal) {
				t.Errorf("kept %q, and the holder itself reads %q", parts, own)
			}
		}
	})
}

// Steps store what they are about to change. A holder that has not read the takeover yet must not change it.
//
//lockstep:race
func TestKeep_FailsAfterAnUnreadTakeover(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &topic{}
		_, first := hold(t, l.machine(t), "one", false)
		defer first.Close(t.Context())
		_, second := hold(t, l.machine(t), "one", true)
		defer second.Close(t.Context())
		if err := second.Keep(t.Context(), keptFrozen, [][]byte{[]byte("second")}); err != nil {
			t.Fatal(err)
		}
		if err := first.Keep(t.Context(), keptFrozen, [][]byte{[]byte("first")}); !errors.Is(err, ErrTaken) {
			t.Errorf("the former holder gets %v, want %v", err, ErrTaken)
		}
		if got := bytes.Join(l.machine(t).Kept("one", keptFrozen), nil); string(got) != "second" {
			t.Errorf("the journal has %q, want the new holder's data", got)
		}
	})
}

// interrupted lets another process act once, after left more writes of kept data.
type interrupted struct {
	*topic
	left int
	act  func()
}

func (w *interrupted) Put(ctx context.Context, entries ...statelog.Entry) error {
	if len(entries) > 0 && strings.HasPrefix(entries[0].Key, "run/kept/") {
		w.left--
		if w.left == -1 {
			w.act()
		}
	}
	return w.topic.Put(ctx, entries...)
}

// compacted returns a topic with the newest record of each key.
func (l *topic) compacted() *topic {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := &topic{}
	for i, e := range l.entries {
		if e.Value != nil && !slices.ContainsFunc(l.entries[i+1:], func(o statelog.Entry) bool { return o.Key == e.Key }) {
			out.entries = append(out.entries, e)
		}
	}
	return out
}

// wantKept fails unless a reader finds a list, before and after compaction.
func (l *topic) wantKept(t *testing.T, want string) {
	t.Helper()
	for name, log := range map[string]*topic{"the whole log": l, "the compacted log": l.compacted()} {
		if got := bytes.Join(log.machine(t).Kept("one", keptFrozen), []byte(" ")); string(got) != want {
			t.Errorf("%s has %q, want %q", name, got, want)
		}
	}
}

func mustKeep(t *testing.T, h *Hold, words string) {
	t.Helper()
	if err := h.Keep(t.Context(), keptFrozen, bytes.Fields([]byte(words))); err != nil {
		t.Fatal(err)
	}
}

func TestKeep_ALateWriteDoesNotCount(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		writes          int // of the frozen holder's Keep that precede the takeover
		successor, want string
	}{
		"the successor stores a list": {successor: "new", want: "new"},
		"the successor only reads":    {want: "early list"},
		"it freezes before the copy":  {writes: 1, successor: "new", want: "new"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				l := &topic{}
				w := &interrupted{topic: l, left: -1, act: func() {
					_, second := hold(t, l.machine(t), "one", true)
					defer second.Close(t.Context())
					if c.successor != "" {
						mustKeep(t, second, c.successor)
					}
				}}
				_, first := hold(t, NewJournal(l.reader(), w), "one", false)
				defer first.Close(t.Context())
				mustKeep(t, first, "early list")
				w.left = c.writes
				if err := first.Keep(t.Context(), keptFrozen, bytes.Fields([]byte("a late list"))); !errors.Is(err, ErrTaken) {
					t.Errorf("the former holder gets %v, want %v", err, ErrTaken)
				}
				l.wantKept(t, c.want)
			})
		})
	}
}

// Release 0.5.0 reads and writes only the keys that all holders share.
func TestKeep_SharesARunWithAnOlderRelease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &topic{}
		_, first := hold(t, l.machine(t), "one", false)
		mustKeep(t, first, "a b c")
		mustKeep(t, first, "d")
		first.Close(t.Context())
		kept := slices.DeleteFunc(l.compacted().entries, func(e statelog.Entry) bool { return !strings.HasPrefix(e.Key, "run/kept/") })
		if n := len(kept); n != 3 || kept[n-1].Key != "run/kept/one/frozen/0" || string(kept[n-1].Value) != "d" {
			t.Errorf("want one version and its copy, got %+v", kept)
		}

		if err := l.Put(t.Context(),
			statelog.Entry{Key: "run/hold/old", Value: []byte(`{"v":1,"id":"old","prev":"` + first.id + `","run":"one"}`)},
			statelog.Entry{Key: "run/kept/one/frozen/0", Value: []byte("older")}); err != nil {
			t.Fatal(err)
		}
		_, third := hold(t, l.machine(t), "one", true)
		defer third.Close(t.Context())
		l.wantKept(t, "older")
		mustKeep(t, third, "")
		l.wantKept(t, "")
	})
}

//lockstep:race
func TestJournal_ForgetsOldRuns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &topic{}
		j := l.machine(t)
		for i := range retainedRuns + 5 {
			id := string(rune('a'+i/26)) + string(rune('a'+i%26))
			_, h := hold(t, j, id, false)
			if err := h.Keep(t.Context(), keptFrozen, [][]byte{[]byte(id)}); err != nil {
				t.Fatal(err)
			}
			if err := h.Save(t.Context(), model.FailoverRun{ID: id, State: model.RunDone, Began: t0.Add(time.Duration(i) * time.Hour)}); err != nil {
				t.Fatal(err)
			}
			pause.For(t.Context(), time.Second) // of the bubble's clock
			h.Close(t.Context())
		}
		j = l.machine(t)
		if runs := j.Runs(); len(runs) != retainedRuns || runs[0].ID != "af" {
			t.Errorf("%d runs are kept, the oldest is %s", len(runs), runs[0].ID)
		}
		if j.Kept("aa", keptFrozen) != nil || j.Kept("cc", keptFrozen) == nil {
			t.Error("what a forgotten run kept is there, or what a kept one kept is not")
		}
	})
}
