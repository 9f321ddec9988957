package cut

import (
	"slices"

	"lockstep/replicator/batch"
)

// identity names one transaction of version 2, whose end raises the epoch (KIP-890).
type identity struct {
	producer int64
	epoch    int16
}

type transaction struct {
	identity
	entries  int32
	known    bool // all its records have been read
	version1 bool // its identity is that of many transactions, so its batches count as plain
	leftOut  bool
}

// writer is a producer in one partition.
type writer struct {
	partition Partition
	producer  int64
}

// maxUnmarked bounds the writers whose markers were lost.
const maxUnmarked = 10_000

// log has the headers of a partition from its first transaction that a cut may leave out.
type log struct {
	entries   []entry
	plainLast bool
}

// entry is a marker, adjacent batches of a transaction, or a plain batch of commits.
type entry struct {
	Range
	of         *transaction // nil if it is plain
	commits    []Commit
	writtenAt  int64 // the offset of a transaction's commits; Range is that of their marker
	marker     bool
	afterPlain bool // plain records are between it and the entry before
}

func (e *entry) leftOut() bool { return e.of != nil && e.of.leftOut }

func (e *entry) transactional() bool { return e.of != nil && !e.of.version1 }

// About the memory that each takes.
const (
	entryBytes       = 88
	transactionBytes = 80
	commitBytes      = 100
)

func (e *entry) bytes() int {
	n := entryBytes
	for _, c := range e.commits {
		n += commitBytes + len(c.Group) + len(c.Topic) + len(c.Metadata)
	}
	return n
}

// Add takes a partition's next marker, or its next batch that is not aborted. It is not for [OffsetsTopic]. uncovered says that the
// marker's producer uses transaction version 1, so that cuts may split its transactions.
func (c *Cutter) Add(p Partition, h batch.Header) (uncovered bool) {
	return c.add(p, h, entry{Range: rangeOf(h)})
}

func rangeOf(h batch.Header) Range { return Range{h.BaseOffset, h.Next(), int64(h.Count)} }

func (c *Cutter) add(p Partition, h batch.Header, e entry) (uncovered bool) {
	switch l := c.logs[p]; {
	case h.Control():
		uncovered = c.addMarker(p, h, e)
	case h.Transactional():
		c.addRecords(p, h, e)
	case l == nil:
		c.store(p, &e)
	case len(e.commits) > 0:
		c.append(p, e)
	default:
		l.plainLast = true
	}
	if c.bytes > c.maxBytes {
		c.Restart(causeTooMany)
	}
	return uncovered
}

func (c *Cutter) addRecords(p Partition, h batch.Header, e entry) {
	c.unmarked[writer{p, h.PID}] = h.Epoch
	id := identity{h.PID, h.Epoch}
	if c.logs[p] == nil && c.floor != nil && e.From < c.floor.Stable[p] { // every later cut includes it
		e.of = &transaction{identity: id}
		c.store(p, &e)
		return
	}
	if c.transactions[id] == nil {
		c.transactions[id] = &transaction{identity: id}
		c.bytes += transactionBytes
	}
	e.of = c.transactions[id]
	c.append(p, e)
}

func (c *Cutter) addMarker(p Partition, h batch.Header, e entry) (version1 bool) {
	epoch, committed := c.unmarked[writer{p, h.PID}]
	if !committed {
		return false
	}
	delete(c.unmarked, writer{p, h.PID})
	version1 = h.Epoch == epoch
	e.of = c.transactions[identity{h.PID, epoch}]
	e.marker = true
	switch {
	case e.of == nil:
	case version1:
		e.of.version1 = true
	case c.logs[p] != nil:
		c.append(p, e)
	}
	return version1
}

func (c *Cutter) append(p Partition, e entry) {
	l := c.logs[p]
	if l == nil {
		l = new(log)
		c.logs[p] = l
	}
	if n := len(l.entries); n > 0 && !e.marker && len(e.commits) == 0 {
		if last := &l.entries[n-1]; last.of == e.of && last.To == e.From && !last.marker {
			last.To = e.To
			last.Records += e.Records
			return
		}
	}
	e.afterPlain = l.plainLast
	l.plainLast = false
	l.entries = append(l.entries, e)
	c.bytes += e.bytes()
	if e.of != nil {
		e.of.entries++
	}
}

// trim drops the entries below an offset, which every later cut includes.
func (c *Cutter) trim(p Partition, l *log, below int64) {
	n := 0
	for ; n < len(l.entries) && l.entries[n].From < below; n++ {
		e := &l.entries[n]
		c.store(p, e)
		c.bytes -= e.bytes()
		if e.of == nil {
			continue
		}
		e.of.entries--
		if e.of.entries == 0 {
			delete(c.transactions, e.of.identity)
			c.bytes -= transactionBytes
		}
	}
	if n > 0 {
		l.entries = slices.Clone(l.entries[n:])
	}
}

// leftOut returns as few ranges as possible: they reach across markers and aborted records.
func (l *log) leftOut() (ranges []Range) {
	adjacent := false
	for _, e := range l.entries {
		adjacent = adjacent && !e.afterPlain
		switch {
		case e.marker:
		case !e.leftOut():
			adjacent = false
		case adjacent:
			last := &ranges[len(ranges)-1]
			last.To = e.To
			last.Records += e.Records
		default:
			ranges = append(ranges, e.Range)
			adjacent = true
		}
	}
	return ranges
}
