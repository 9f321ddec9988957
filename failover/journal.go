package failover

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// Keys of the journal. Everything stands in the partition of the link, in order:
//
//	run/hold/HOLD          who is at a run; written once
//	run/beat/HOLD          that it lives, or has let go
//	run/state/RUN/HOLD     the run as that one left it
//	run/kept/RUN/NAME/I    what a step keeps for later ones, in parts
//
// A hold names the one that it follows; in the order of the log the first successor is valid, all others are void. So of two
// machines that begin at once one wins, and what a replaced one writes late stands beside its successor's record and not over it.
const (
	kindRun = "run"

	keyHold  = "hold"
	keyBeat  = "beat"
	keyState = "state"
	keyKept  = "kept"
)

// recordVersion is the form of records that this version writes.
const recordVersion = 1

var unmarshal = statelog.Version(recordVersion).Unmarshal

// retainedRuns is how many runs the journal keeps.
const retainedRuns = 50

// View is what the journal needs of a link's followed state topic: [offsetsync.View] is one.
type View interface {
	Handle(kind string, fn func(statelog.Entry) error)
	Barrier(ctx context.Context) error
}

// Writer makes records of a link's state topic durable: [statelog.Log] is one.
type Writer interface {
	Put(ctx context.Context, entries ...statelog.Entry) error
}

// holdRecord says that somebody is at a run.
type holdRecord struct {
	V    int       `json:"v"`
	ID   string    `json:"id"`
	Prev string    `json:"prev"` // the hold that it follows, "" for the link's first
	Run  string    `json:"run"`
	Host string    `json:"host"`
	At   time.Time `json:"at"`
}

type beatRecord struct {
	V    int       `json:"v"`
	Seq  uint64    `json:"seq"`
	Over bool      `json:"over,omitempty"` // it has let go
	At   time.Time `json:"at"`
}

type stateRecord struct {
	V   int               `json:"v"`
	Run model.FailoverRun `json:"run"`
	// Lists is the name under which the run keeps its [runLists]; "" if Run has them.
	Lists string `json:"lists,omitempty"`
}

// Journal keeps the runs of one link. Its methods may be called from any goroutine.
type Journal struct {
	view View
	log  Writer
	now  func() time.Time

	mu    sync.Mutex // guards the fields below
	holds []holdRecord
	beats map[string]beatRecord
	runs  map[string]map[string]model.FailoverRun // by run and hold
	kept  map[string]map[int][]byte               // by run and name
}

// NewJournal returns the journal of the view's link. It has to be called before the view runs, and is complete after the
// view's first Barrier.
func NewJournal(view View, log Writer) *Journal {
	j := &Journal{view: view, log: log, now: time.Now, beats: map[string]beatRecord{}, runs: map[string]map[string]model.FailoverRun{},
		kept: map[string]map[int][]byte{}}
	view.Handle(kindRun, j.read)
	return j
}

// read takes a record of the state topic.
func (j *Journal) read(e statelog.Entry) error {
	parts, ok := statelog.SplitKey(e.Key)
	if !ok || len(parts) < 3 {
		return nil // of a release that stores something else under this name
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	switch {
	case parts[1] == keyHold && len(parts) == 3:
		return decode(e, func(h holdRecord) { j.appendHoldLocked(h) }, func() {})
	case parts[1] == keyBeat && len(parts) == 3:
		return decode(e, func(b beatRecord) { j.beats[parts[2]] = b }, func() {})
	case parts[1] == keyState && len(parts) == 4:
		return decode(e, func(s stateRecord) {
			if j.runs[parts[2]] == nil {
				j.runs[parts[2]] = map[string]model.FailoverRun{}
			}
			j.runs[parts[2]][parts[3]] = j.withListsLocked(s)
		}, func() { delete(j.runs[parts[2]], parts[3]) })
	case parts[1] == keyKept && len(parts) == 5:
		j.setPartLocked(keptName(parts[2], parts[3]), parts[4], e.Value)
	}
	return nil
}

// decode reads a record's value and gives it to set; gone is called for a tombstone.
func decode[T any](e statelog.Entry, set func(T), gone func()) error {
	if e.Value == nil {
		gone()
		return nil
	}
	var v T
	if err := unmarshal(e.Key, e.Value, &v); err != nil {
		return err
	}
	set(v)
	return nil
}

// appendHoldLocked adds a hold to the chain if it follows the newest one.
func (j *Journal) appendHoldLocked(h holdRecord) {
	prev := ""
	if n := len(j.holds); n > 0 {
		prev = j.holds[n-1].ID
	}
	if h.Prev == prev && h.ID != prev {
		j.holds = append(j.holds, h)
	}
}

func keptName(run, name string) string { return statelog.Key(run, name) }

func (j *Journal) setPartLocked(name, part string, value []byte) {
	i, err := strconv.Atoi(part)
	switch {
	case err != nil:
	case value == nil:
		delete(j.kept[name], i)
	default:
		if j.kept[name] == nil {
			j.kept[name] = map[int][]byte{}
		}
		j.kept[name][i] = value
	}
}

// Runs returns the link's runs, the oldest first.
func (j *Journal) Runs() []model.FailoverRun {
	j.mu.Lock()
	defer j.mu.Unlock()
	var out []model.FailoverRun
	for id := range j.runs {
		if r, ok := j.runLocked(id); ok {
			out = append(out, r)
		}
	}
	slices.SortFunc(out, func(a, b model.FailoverRun) int { return cmp.Or(a.Began.Compare(b.Began), cmp.Compare(a.ID, b.ID)) })
	return out
}

// Run returns a run by its id.
func (j *Journal) Run(id string) (model.FailoverRun, bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.runLocked(id)
}

// runLocked returns a run as the last one left it that was validly at it.
func (j *Journal) runLocked(id string) (model.FailoverRun, bool) {
	for _, h := range slices.Backward(j.holds) {
		if r, ok := j.runs[id][h.ID]; ok && h.Run == id {
			return r, true
		}
	}
	return model.FailoverRun{}, false
}

// Kept returns what a step of a run has kept under a name, in parts, nil when there is nothing.
func (j *Journal) Kept(run, name string) [][]byte {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.keptLocked(run, name)
}

func (j *Journal) keptLocked(run, name string) [][]byte {
	parts := j.kept[keptName(run, name)]
	var out [][]byte
	for i := range len(parts) {
		part, ok := parts[i]
		if !ok {
			return nil // a part is missing: it was not all written
		}
		out = append(out, part)
	}
	return out
}

// currentHold returns the hold that is in force, and its last sign of life.
func (j *Journal) currentHold() (holdRecord, beatRecord, bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(j.holds) == 0 {
		return holdRecord{}, beatRecord{}, false
	}
	h := j.holds[len(j.holds)-1]
	return h, j.beats[h.ID], true
}

// expiredTombstones returns tombstones for all that is kept of runs which are neither open nor among the newest. Holds stay: their successors name them.
func (j *Journal) expiredTombstones() (entries []statelog.Entry) {
	open := j.unfinished()
	runs := slices.DeleteFunc(j.Runs(), func(r model.FailoverRun) bool {
		return slices.ContainsFunc(open, func(o model.FailoverRun) bool { return o.ID == r.ID })
	})
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, r := range runs[:max(0, len(runs)-retainedRuns)] {
		for hold := range j.runs[r.ID] {
			entries = append(entries, statelog.Entry{Partition: statelog.LinkPartition, Key: statelog.Key(kindRun, keyState, r.ID, hold)})
		}
		for name, parts := range j.kept {
			if key, ok := statelog.SplitKey(name); !ok || len(key) != 2 || key[0] != r.ID {
				continue
			} else {
				for i := range parts {
					entries = append(entries, statelog.Entry{Partition: statelog.LinkPartition, Key: statelog.Key(kindRun, keyKept, r.ID, key[1], strconv.Itoa(i))})
				}
			}
		}
	}
	return entries
}
