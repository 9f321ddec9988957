package soakcheck

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// idHeader holds a record's number in the ledger. It is a header because tombstones have no value.
const idHeader = "ledger-id"

// Record is what the checks need of a record in a log.
type Record struct {
	ID     int // 0 if it is not from the ledger
	Offset int64
	Key    string
	Sum    uint64 // of key, value, headers and timestamp

	// The record became readable between these two polls of its partition.
	Absent, Seen time.Time
}

// RecordOf summarises a record.
func RecordOf(r *kgo.Record) Record {
	out := Record{Offset: r.Offset, Key: string(r.Key)}
	h := fnv.New64a()
	fmt.Fprintf(h, "%d %t %q %t %d %s", r.Timestamp.UnixMilli(), r.Key == nil, r.Key, r.Value == nil, len(r.Value), r.Value)
	for _, header := range r.Headers {
		fmt.Fprintf(h, " %q %q", header.Key, header.Value)
		if header.Key == idHeader {
			out.ID, _ = strconv.Atoi(string(header.Value)) // anything else is not from the ledger
		}
	}
	out.Sum = h.Sum64()
	return out
}

func (r Record) in(lane Lane) string {
	return fmt.Sprintf("record %d at offset %d of %s", r.ID, r.Offset, lane)
}

// Outcome is what a producer knows of a record that it sent.
type Outcome int

// A record is in doubt until its producer, or the log it was sent to, shows otherwise.
const (
	InDoubt Outcome = iota
	Committed
	Aborted
	Truncated // acknowledged, and then lost in an unclean election of the source
)

// Entry is a record as its producer sent it.
type Entry struct {
	Record
	Lane    Lane
	Phase   int // how many failovers came before; Offset is that of the cluster which was active then
	Outcome Outcome
}

// Ledger lists every record that the producers sent. The zero value is ready to use, from any goroutine.
type Ledger struct {
	mu      sync.Mutex
	entries []Entry // by ID, from 1
}

// Add gives a record its id and timestamp, before it is produced.
func (l *Ledger) Add(phase int, r *kgo.Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r.Timestamp = time.Now()
	r.Headers = append(r.Headers, kgo.RecordHeader{Key: idHeader, Value: strconv.AppendInt(nil, int64(len(l.entries)+1), 10)})
	l.entries = append(l.entries, Entry{Record: RecordOf(r), Lane: Lane{r.Topic, r.Partition}, Phase: phase})
}

// Resolve stores the outcome of records, and the offsets that the broker gave them.
func (l *Ledger) Resolve(outcome Outcome, records ...*kgo.Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range records {
		e := l.entryLocked(RecordOf(r).ID)
		e.Outcome, e.Offset = outcome, r.Offset
	}
}

// AbortIn marks those of the records as aborted that were sent to a lane, as an operator's abort of a hanging transaction does.
func (l *Ledger) AbortIn(lane Lane, ids []int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range ids {
		if e := l.entryLocked(id); e.Lane == lane {
			e.Outcome = Aborted
		}
	}
}

// Confirm marks a phase's in-doubt records as committed if they are in log, the committed records of the cluster they were sent to.
func (l *Ledger) Confirm(phase int, log []Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range log {
		if e := l.entryLocked(r.ID); e != nil && e.Phase == phase && e.Outcome == InDoubt {
			e.Outcome, e.Offset = Committed, r.Offset
		}
	}
}

// Len returns the id of the last record.
func (l *Ledger) Len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.entries)
}

// Entry returns the record with an id, or the zero Entry.
func (l *Ledger) Entry(id int) Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e := l.entryLocked(id); e != nil {
		return *e
	}
	return Entry{}
}

func (l *Ledger) entryLocked(id int) *Entry {
	if id < 1 || id > len(l.entries) {
		return nil
	}
	return &l.entries[id-1]
}

// Committed returns the committed records of each lane, in the order of their phases and offsets.
func (l *Ledger) Committed() map[Lane][]Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	lanes := map[Lane][]Entry{}
	for _, e := range l.entries {
		if e.Outcome == Committed {
			lanes[e.Lane] = append(lanes[e.Lane], e)
		}
	}
	for es := range maps.Values(lanes) {
		slices.SortFunc(es, func(a, b Entry) int { return cmp.Or(cmp.Compare(a.Phase, b.Phase), cmp.Compare(a.Offset, b.Offset)) })
	}
	return lanes
}
