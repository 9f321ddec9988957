package archives_test

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"lockstep/config"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/archive"
	"lockstep/internal/model"
	"lockstep/internal/test/linktest"
	"lockstep/internal/test/storetest"
)

// historyWriter is one process. The history runs each of its intervals.
type historyWriter struct {
	*archive.Writer
	selection
	failed bool // its last attempt
}

func (h *history) startWriter(s selection) *historyWriter {
	h.tell("start a writer with include %v and exclude %v", s.include, s.exclude)
	w, err := archive.NewWriter(config.Archive{Name: "vault", URL: h.store.URL(), Encryption: config.EncryptionNone,
		Every: config.Duration(historyEvery), KeepFor: config.Duration(h.keepFor), Topics: config.ArchiveTopics{Include: s.include, Exclude: s.exclude}},
		linktest.Dial(h, "primary", h.src), slog.New(slog.DiscardHandler))
	h.must(err)
	return &historyWriter{Writer: w, selection: s}
}

// interval runs a writer until it would pause, and notes the commits that the store has gained.
func (h *history) interval(w *historyWriter) (err error) {
	for backlog, steps := true, 0; backlog && err == nil; steps++ {
		if steps == 20 {
			h.Fatalf("the writer does not pause: %+v", w.Status())
		}
		h.now = h.now.Add(time.Second)
		backlog, err = w.StepAt(h.Context(), h.now.Add(-time.Millisecond)) // a commit's time is rounded up
		for at := h.now; h.store.UsedBy(fmt.Sprintf("log/%012d", len(h.commits)+1)) > 0; at = at.Add(time.Millisecond) {
			h.noteCommit(w, at)
		}
		w.failed = err != nil
	}
	return err
}

func (h *history) noteCommit(w *historyWriter, at time.Time) {
	c := ledgerCommit{number: len(h.commits) + 1, time: at, selection: w.selection, source: maps.Clone(h.source)}
	if h.full || w.failed {
		h.mirror()
		c.onlyExpires = len(h.run([]int{0}, "archive", "list", "--at", c.at()).Problems) > 0
	}
	if c.onlyExpires {
		c.selection = h.newest().selection
		c.source = h.newest().source
		h.tell("  commit %d at %s only lets others expire", c.number, c.at())
	} else {
		h.tell("  commit %d at %s has %v", c.number, c.at(), c.topics())
	}
	h.commits = append(h.commits, c)
}

// advance lets time pass, and the writers run once. Only a full store may keep them from committing.
func (h *history) advance(by time.Duration) {
	h.now = h.now.Add(by)
	before := len(h.commits)
	err := h.interval(h.writer)
	switch st := h.writer.Status(); {
	case err != nil && h.full && st.State == model.ArchiveFailing && strings.Contains(st.Error, "the store is full"):
		h.tell("  the writer finds no room")
	case err != nil || len(h.commits) == before:
		h.Fatalf("no commit: %v; the status is %+v", err, st)
	}
	if len(h.commits) > before {
		h.runStandby()
	}
}

// runStandby lets the second writer read the new commits, before they expire.
func (h *history) runStandby() {
	if h.standby == nil {
		return
	}
	before := len(h.commits)
	if err := h.interval(h.standby); err != nil && !h.full || len(h.commits) > before {
		h.Fatalf("the second writer does not stand by: %v", err)
	}
}

// commit is an interval, after which the readers are checked.
func (h *history) commit() {
	h.advance(historyEvery)
	h.checkReaders()
	h.checkWriters()
}

func (h *history) drawSelection() selection {
	name := pick(h, historyTopics)
	others := slices.DeleteFunc(slices.Clone(historyTopics), func(other string) bool { return other == name })
	all := selection{include: []string{".*"}}
	return pick(h, []selection{all, all, all, {include: others}, {include: others}, {include: []string{name}},
		{include: []string{".*"}, exclude: []string{name}}, {include: []string{"odrers"}}})
}

func (h *history) editSelection() bool {
	s := h.drawSelection()
	if s.equal(h.writer.selection) {
		return false
	}
	h.writer = h.startWriter(s)
	return true
}

// startSecondWriter starts one that commits first, so the earlier one stands by.
func (h *history) startSecondWriter() bool {
	if h.standby != nil || h.full {
		return false
	}
	h.commit()
	h.tell("keep the writer running")
	h.standby = h.writer
	h.writer = h.startWriter(h.drawSelection())
	h.commit()
	return true
}

func (h *history) stopOneWriter() bool {
	if h.standby == nil {
		return false
	}
	if h.chance(1, 2) {
		h.tell("stop the writer that stands by")
	} else {
		h.tell("stop both writers")
		h.writer = h.startWriter(h.standby.selection)
	}
	h.standby = nil
	return true
}

// killWriter runs the writer until one of its next writes or deletions, and lets none reach the store from there on. That is all
// that a killed process leaves.
func (h *history) killWriter() bool {
	method, nth := http.MethodPut, 1+h.random.Int64N(5)
	if h.keepFor > 0 && h.chance(1, 2) {
		method = http.MethodDelete
	}
	h.tell("kill the writer before its %s number %d", method, nth)
	var seen atomic.Int64
	h.store.Deny(func(m, _ string) bool {
		if m == method {
			seen.Add(1)
		}
		return seen.Load() >= nth
	})
	for i := 0; i < 8 && seen.Load() < nth; i++ {
		h.now = h.now.Add(max(historyEvery, h.keepFor/8))
		if err := h.interval(h.writer); err != nil && !h.full && seen.Load() < nth {
			h.Fatal(err)
		}
		h.runStandby()
	}
	h.store.Deny(nil)
	h.checkReaders()
	h.writer = h.startWriter(h.writer.selection)
	return true
}

// letTimePass commits for some hours. After twice keep_for, all earlier commits must have expired.
func (h *history) letTimePass() bool {
	unit := cmp.Or(h.keepFor, 2*shortKeepFor)
	began, length := h.now, pick(h, []time.Duration{unit / 2, unit / 2, unit, 2 * unit})
	if h.chance(1, 3) {
		h.trimAll()
	}
	h.tell("let %s pass", length)
	for h.now.Sub(began) < length {
		h.advance(unit / 4)
	}
	h.checkReaders()
	if length == 2*h.keepFor && !h.full && h.keptFrom.Before(began) {
		h.Fatalf("%s has not expired", h.keptFrom)
	}
	return true
}

// fillStore leaves room for about one commit, or none. The operator may then lower keep_for.
func (h *history) fillStore() bool {
	if h.full {
		return false
	}
	room := h.random.Int64N(2000)
	h.tell("fill the store, but for %d bytes", room)
	h.store.SetLimit(h.store.Used() + room)
	h.full = true
	if h.keepFor != shortKeepFor && h.standby == nil && h.chance(2, 3) {
		h.lowerKeepFor()
	}
	return true
}

// lowerKeepFor is the remedy for a writer that finds no room. It must free the commits that no recent time needs.
func (h *history) lowerKeepFor() {
	for i := 0; i < 10 && !h.writer.failed; i++ {
		h.advance(historyEvery)
	}
	h.checkReaders()
	const few = 4 // they may take less room than the record of their expiry
	expired, frees := h.expired, h.writer.failed && h.unneeded(3*shortKeepFor) > few
	h.keepFor = shortKeepFor
	h.tell("set keep_for to %s", h.keepFor)
	h.writer = h.startWriter(h.writer.selection)
	h.commit()
	if frees && h.expired == expired {
		h.Fatalf("no commit has expired: %s", h.writer.Status().Error)
	}
}

func (h *history) makeRoom() bool {
	if !h.full {
		return false
	}
	h.tell("make room in the store")
	h.store.SetLimit(storetest.Unlimited)
	h.full = false
	return true
}

func (h *history) checkWriters() {
	c, st := h.newest(), h.writer.Status()
	if st.State == model.ArchiveFailing && h.full {
		return
	}
	if st.Commit != int64(c.number) || !st.CompleteAt.Equal(c.time) || st.Topics != len(c.topics()) {
		h.Fatalf("the writer's status is %+v", st)
	}
	state := model.ArchiveWriting
	if len(c.topics()) == 0 {
		state = model.ArchiveNoTopics
	}
	wantEqual(h, "the writer's state", st.State, state)
	wantEqual(h, "the writer's unselected topics", st.Unselected, h.unselected(h.writer.selection))
	if h.standby == nil {
		return
	}
	if st = h.standby.Status(); st.State != model.ArchiveStandingBy || st.Commit != int64(c.number) {
		h.Fatalf("the second writer's status is %+v", st)
	}
	lacks := slices.DeleteFunc(slices.Sorted(maps.Keys(c.source)), func(name string) bool { return !h.standby.selects(name) || c.selection.selects(name) })
	wantEqual(h, "what the second writer misses in the archive", xslices.ValueOr(st.OtherWriter, model.OtherWriter{}).Lacks, lacks)
}
