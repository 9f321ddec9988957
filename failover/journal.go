package failover

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// Keys of the journal. All are in the link's partition, so their records have one order:
//
//	run/hold/HOLD          a claim to the lease; written once
//	run/beat/HOLD          the holder's last heartbeat, or its release
//	run/state/RUN/HOLD     the run as that holder stored it
//	run/kept/RUN/NAME/I    part I of the data that a step stores for later ones; releases up to 0.5.0 know only this copy
//	run/kept/RUN/NAME@HOLD-N/I  the holder's Nth version: the parts from 1, then part 0, which completes it
//
// Each hold names its predecessor, and only the first successor in the log is valid. So one of two concurrent claims wins. A run's
// state is keyed by hold, so a late write of a replaced holder cannot overwrite its successor's. A version of kept data counts only
// if it is complete before the next hold. Its keys are written once, so compaction preserves that order.
const (
	kindRun = "run"

	keyHold  = "hold"
	keyBeat  = "beat"
	keyState = "state"
	keyKept  = "kept"
)

// recordVersion is the version of the record format that this release writes.
const recordVersion = 1

var unmarshal = statelog.Version(recordVersion).Unmarshal

// retainedRuns is how many runs the journal retains, besides those that can be resumed.
const retainedRuns = 50

// View is the part of [offsetsync.View] that delivers the records of a link's state topic.
type View interface {
	Handle(kind string, fn func(statelog.Entry) error)
	Barrier(ctx context.Context) error
}

// Writer is the part of [statelog.Log] that writes records durably to a link's state topic.
type Writer interface {
	Put(ctx context.Context, entries ...statelog.Entry) error
}

// holdRecord is a process's claim to the lease.
type holdRecord struct {
	V    int       `json:"v"`
	ID   string    `json:"id"`
	Prev string    `json:"prev"` // the id of the previous hold, "" for the link's first
	Run  string    `json:"run"`
	Host string    `json:"host"`
	At   time.Time `json:"at"`
	// Versions says that the holder stores versions of kept data. Otherwise its copies count.
	Versions bool `json:"versions,omitempty"`
}

type beatRecord struct {
	V    int       `json:"v"`
	Seq  uint64    `json:"seq"`
	Over bool      `json:"over,omitempty"` // the lease was released
	At   time.Time `json:"at"`
}

type stateRecord struct {
	V   int               `json:"v"`
	Run model.FailoverRun `json:"run"`
	// Lists is the name under which the [runLists] are stored; "" if Run has them.
	Lists string `json:"lists,omitempty"`
}

// Journal stores the runs of one link, and the lease on them, in the state topic. Its methods may be called from any goroutine.
type Journal struct {
	view View
	log  Writer
	now  func() time.Time

	mu    sync.Mutex                              // guards the fields below
	holds []holdRecord                            // the valid claims, the oldest first
	beats map[string]beatRecord                   // by hold
	runs  map[string]map[string]model.FailoverRun // by run and hold
	kept  map[string]map[int][]byte               // by run and name
	// versions has, by run and name, the name of the version that counts.
	versions map[string]string
}

// NewJournal returns the journal of the view's link. It has to be called before the view runs, and is complete after the
// view's first Barrier.
func NewJournal(view View, log Writer) *Journal {
	j := &Journal{view: view, log: log, now: time.Now, beats: map[string]beatRecord{}, runs: map[string]map[string]model.FailoverRun{},
		kept: map[string]map[int][]byte{}, versions: map[string]string{}}
	view.Handle(kindRun, j.read)
	return j
}

// read applies a record of the state topic.
func (j *Journal) read(e statelog.Entry) error {
	parts, ok := statelog.SplitKey(e.Key)
	if !ok || len(parts) < 3 {
		return nil // another release's key
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	switch {
	case parts[1] == keyHold && len(parts) == 3:
		return decode(e, j.appendHoldLocked, func() {})
	case parts[1] == keyBeat && len(parts) == 3:
		return decode(e, func(b beatRecord) { j.beats[parts[2]] = b }, func() {})
	case parts[1] == keyState && len(parts) == 4:
		return decode(e, func(s stateRecord) {
			xslices.PutIn(j.runs, parts[2], parts[3], j.withListsLocked(s))
		}, func() { delete(j.runs[parts[2]], parts[3]) })
	case parts[1] == keyKept && len(parts) == 5:
		j.setPartLocked(keptName(parts[2], parts[3]), parts[4], e.Value)
		j.chooseVersionLocked(parts[2], parts[3], parts[4] == "0" && e.Value != nil)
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
	if prev := j.newestHoldLocked().ID; h.Prev == prev && h.ID != prev {
		j.holds = append(j.holds, h)
	}
}

// newestHoldLocked returns the zero value if the lease was never taken.
func (j *Journal) newestHoldLocked() holdRecord {
	if len(j.holds) == 0 {
		return holdRecord{}
	}
	return j.holds[len(j.holds)-1]
}

// chooseVersionLocked decides what counts for a name, after a part of its copy or of a version was read.
func (j *Journal) chooseVersionLocked(run, stored string, completes bool) {
	name, version, isVersion := strings.Cut(stored, "@")
	switch holder := j.newestHoldLocked(); {
	case !isVersion && !holder.Versions:
		delete(j.versions, keptName(run, name))
	case completes && strings.HasPrefix(version, holder.ID+"-"):
		j.versions[keptName(run, name)] = stored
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
		xslices.PutIn(j.kept, name, i, value)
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

// runLocked returns a run as its newest valid holder stored it.
func (j *Journal) runLocked(id string) (model.FailoverRun, bool) {
	for _, h := range slices.Backward(j.holds) {
		if r, ok := j.runs[id][h.ID]; ok && h.Run == id {
			return r, true
		}
	}
	return model.FailoverRun{}, false
}

// Kept returns the parts that [Hold.Keep] stored under a name, or nil if there are none.
func (j *Journal) Kept(run, name string) [][]byte {
	j.mu.Lock()
	defer j.mu.Unlock()
	version, ok := j.versions[keptName(run, name)]
	if !ok {
		return j.keptLocked(run, name)
	}
	if parts := j.keptLocked(run, version); len(parts) > 1 {
		return parts[1:]
	}
	return nil
}

// replacement returns the records that replace all parts of a stored name, part 0 last.
func (j *Journal) replacement(run, stored string, parts [][]byte) (entries []statelog.Entry) {
	j.mu.Lock()
	defer j.mu.Unlock()
	n := len(parts)
	for i := range j.kept[keptName(run, stored)] {
		n = max(n, i+1)
	}
	for i := n - 1; i >= 0; i-- {
		e := statelog.Entry{Partition: statelog.LinkPartition, Key: statelog.Key(kindRun, keyKept, run, stored, strconv.Itoa(i))}
		if i < len(parts) {
			e.Value = parts[i]
		}
		entries = append(entries, e)
	}
	return entries
}

// version returns the name of the version that counts; "" if there is none.
func (j *Journal) version(run, name string) string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.versions[keptName(run, name)]
}

func (j *Journal) keptLocked(run, name string) [][]byte {
	parts := j.kept[keptName(run, name)]
	var out [][]byte
	for i := range len(parts) {
		part, ok := parts[i]
		if !ok {
			return nil // not all parts were written
		}
		out = append(out, part)
	}
	return out
}

// currentHold returns the newest valid hold, or false if the lease was never taken.
func (j *Journal) currentHold() (holdRecord, bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.newestHoldLocked(), len(j.holds) > 0
}

// expiredTombstones returns tombstones for the state and data of runs that are neither open nor among the newest. Hold records
// stay, because their successors refer to them.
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
			key, ok := statelog.SplitKey(name)
			if !ok || len(key) != 2 || key[0] != r.ID {
				continue
			}
			for i := range parts {
				entries = append(entries, statelog.Entry{Partition: statelog.LinkPartition, Key: statelog.Key(kindRun, keyKept, r.ID, key[1], strconv.Itoa(i))})
			}
		}
	}
	return entries
}
