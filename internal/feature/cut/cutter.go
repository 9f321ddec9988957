// Package cut selects, from the batch headers of many partitions, a set of whole transactions: a cut. It has no I/O and no clock.
// DESIGN.md has the rules and their reasons; read cutter.go first, then rules.go.
//
// A partition's end is the offset up to which it has been read, and its limit is its first left-out record, or else its end.
package cut

import (
	"maps"
	"math"
	"slices"
	"strconv"
)

// Partition names a partition of the source, which may be one of [OffsetsTopic].
type Partition struct {
	Topic  string
	Number int32
}

func (p Partition) String() string { return p.Topic + "/" + strconv.Itoa(int(p.Number)) }

// Offsets has an offset of each partition.
type Offsets map[Partition]int64

// Reach reports whether no partition has a lower offset than in marks.
func (o Offsets) Reach(marks Offsets) bool {
	for p, mark := range marks {
		if o[p] < mark {
			return false
		}
	}
	return true
}

// Observation has the last stable offsets of all partitions, and their high watermarks. The caller lists the former, then
// refreshes the metadata, and then lists the latter.
type Observation struct {
	Stable, High Offsets
	earlier      Offsets // high watermarks from before it began
	restarts     int
}

// Range is the offsets [From, To) of a partition, and the number of committed records in them.
type Range struct {
	From    int64 `json:"from"`
	To      int64 `json:"to"`
	Records int64 `json:"records"`
}

// Cut is everything up to the partitions' ends, except for some transactions.
type Cut struct {
	Limits  Offsets
	Reached Offsets               // the limits, raised over passed records; see [Cutter.Pass]
	LeftOut map[Partition][]Range // in order
	// Commits has the newest commit in the cut of each key that a transaction has committed. See [Cutter.Forget].
	Commits map[Key]Commit
}

const (
	// maxBytes bounds the memory of the kept headers. Slices and the garbage collector can double it.
	maxBytes = 32 << 20
	// maxPending bounds the observations that wait for their high watermarks.
	maxPending = 4
	// maxRanges bounds the size of a cut.
	maxRanges = 50_000
)

const causeTooMany = "too many transactions waited for a cut"

// Cutter makes cuts, each of which includes the one before. It is not safe for concurrent use.
type Cutter struct {
	covers   func(group string) bool
	rules    []rule
	maxBytes int

	logs         map[Partition]*log
	transactions map[identity]*transaction
	unmarked     map[writer]int16 // the epoch of the records that await their marker
	undecided    map[Partition][]undecided
	passed       Offsets
	commits      map[Key]storedCommit
	seeded       bool
	seedCopied   bool // a cut has had all that the source had at the seed
	bytes        int

	restarts int
	cause    string        // of the last restart
	floor    *Observation  // the first since then; no cut ends below its high watermarks
	pending  []Observation // oldest first
	high     Offsets       // of the newest
}

// New returns a Cutter for a caller that uses the offsets of some groups. [OffsetsTopic] must be read from last stable offsets, and other
// partitions may be read from any offset.
func New(covers func(group string) bool) *Cutter {
	return &Cutter{covers: covers, rules: []rule{(*Cutter).followInput, (*Cutter).followEpochs, (*Cutter).followMarkers, (*Cutter).followUndecided},
		maxBytes: maxBytes, logs: make(map[Partition]*log), transactions: make(map[identity]*transaction), unmarked: make(map[writer]int16),
		undecided: make(map[Partition][]undecided), passed: make(Offsets), commits: make(map[Key]storedCommit)}
}

// Restart forgets all headers and observations. Call it when the source has removed records before they were read, and when
// the set of partitions changes. The next cut then includes everything that the source had by now.
func (c *Cutter) Restart(cause string) {
	for p, l := range c.logs {
		c.trim(p, l, math.MaxInt64)
	}
	clear(c.logs)
	clear(c.passed)
	c.transactions = make(map[identity]*transaction)
	if len(c.unmarked) > maxUnmarked {
		clear(c.unmarked)
	}
	c.bytes = 0
	c.restarts++
	c.cause = cause
	c.floor = nil
	c.pending = nil
	c.high = nil
}

// Cause says why the Cutter last restarted. It is empty if it never has.
func (c *Cutter) Cause() string { return c.cause }

// Begin returns an empty observation. Call it before the first request.
func (c *Cutter) Begin() Observation {
	return Observation{Stable: make(Offsets), High: make(Offsets), earlier: c.high, restarts: c.restarts}
}

// Observe takes a finished observation. It ignores one that began before the last restart.
func (c *Cutter) Observe(o Observation) {
	if o.restarts != c.restarts {
		return
	}
	if c.floor == nil {
		c.floor = &o
	}
	c.high = o.High
	c.pending = append(c.pending[:min(len(c.pending), maxPending-1)], o)
}

// Awaited returns the high watermarks that the ends must reach before a cut can include more transactions, or nil.
func (c *Cutter) Awaited() Offsets {
	if len(c.pending) == 0 {
		return nil
	}
	return c.pending[0].High
}

// Cut returns the cut of what was added, given the ends of all partitions. There is none for a while after a restart, and the previous
// one then stays valid with its own ends.
func (c *Cutter) Cut(ends Offsets) (_ Cut, ok bool) {
	if c.floor == nil {
		return Cut{}, false
	}
	for read := c.withPassed(ends); len(c.pending) > 0 && read.Reach(c.pending[0].High); {
		c.markKnown(c.pending[0])
		c.dropUnmarked(c.pending[0].Stable)
		c.pending = slices.Delete(c.pending, 0, 1)
	}
	c.leaveOut(ends)
	limits := maps.Clone(ends)
	maps.Copy(limits, c.firstLeftOut())
	out := Cut{Limits: limits, Reached: c.withPassed(limits), LeftOut: make(map[Partition][]Range)}
	c.seedCopied = c.seedCopied || limits.Reach(c.floor.High)
	if !out.Reached.Reach(c.floor.High) || c.lacksForgotten(ends) {
		return Cut{}, false
	}
	ranges := 0
	for p, l := range c.logs {
		c.trim(p, l, limits[p])
		if len(l.entries) == 0 {
			delete(c.logs, p)
		} else {
			out.LeftOut[p] = l.leftOut()
			ranges += len(out.LeftOut[p])
		}
	}
	if ranges > maxRanges {
		c.Restart(causeTooMany)
		return Cut{}, false
	}
	if len(c.needPassed(ends)) > 0 { // after the trimming, which applies the commits that replace seeded ones
		return Cut{}, false
	}
	if !c.seedCopied { // their output may be among the passed records
		maps.DeleteFunc(c.commits, func(_ Key, stored storedCommit) bool { return stored.seed == seedPlain })
	}
	out.Commits = c.includedCommits()
	return out, true
}
