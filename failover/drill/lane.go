package drill

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
)

// Lane is what a drill knows of one source partition and its copy.
type Lane struct {
	DstTopic string
	// Map is a picture of its own, without what the target's log no longer holds.
	Map *offsetsync.Map
	// Gaps are the lane's part of the ledger.
	Gaps []model.Gap
	// Turned is where the copy resumed after a failback. Below it, either side may hold records that were never copied.
	Turned model.Cursor
	// SrcStart is where the source's log begins, -1 when it is not known.
	SrcStart int64
	// Compacted says that records may be gone from either side. It is known of a single lane only.
	Compacted bool
	// Fault is why offsets cannot be translated; nil: they can.
	Fault error
	// Rules are the link's present rules. They are known of a single lane only.
	Rules *rules.Set
}

// Side is one of a link's clusters.
type Side int

// The sides.
const (
	Source Side = iota
	Target
)

// Window is a stretch of a log: all records that a consumer gets from offset From up to Next.
type Window struct {
	From, Next int64
	Records    []*kgo.Record
	Bytes      int64 // that were read for it

	incomparable map[int64]bool // offsets of records that asCopied removed
}

// around returns where the copies begin of the last n records before a source offset, on both sides, and where a group goes
// on that stands there.
func (l Lane) around(src int64, n int) (srcFrom, dstFrom, dst int64) {
	dst = l.Map.Translate(src).Offset
	srcFrom, dstFrom = src, dst
	for range n {
		s, ok := l.Map.Newest(srcFrom - 1)
		if !ok {
			break
		}
		srcFrom, dstFrom = s.Src, min(dstFrom, s.Dst)
	}
	return srcFrom, dstFrom, dst
}

// compareWindows compares a stretch of the source with one of its copy through the map, which has to be newer than the copy's. It
// returns how many records are equal, and every difference in words, without the records: a report is kept for long. What was
// not copied yet, what the ledger tells about and what compaction or retention took from one side is none.
func (l Lane) compareWindows(src, dst Window) (equal int, differences []string) {
	end, _ := l.Map.End()
	srcByOffset := make(map[int64]*kgo.Record, len(src.Records))
	for _, r := range src.Records {
		srcByOffset[r.Offset] = r
	}
	onTarget := make(map[int64]bool, len(dst.Records))
	for _, r := range dst.Records {
		onTarget[r.Offset] = true
		same, wrong := l.compareRecord(r, src, srcByOffset)
		if same {
			equal++
		}
		if wrong != "" {
			differences = append(differences, wrong)
		}
	}
	for _, r := range src.Records {
		to, copied := l.Map.Copy(r.Offset)
		switch {
		case r.Offset >= end, l.Map.Translate(r.Offset).Kind == offsetsync.BeforeStart:
		case !copied && l.excuses().OnSource(r.Offset) == logscan.Unexcused:
			differences = append(differences, fmt.Sprintf("the record at source offset %d was not copied", r.Offset))
		case copied && dst.covers(to) && !onTarget[to] && !l.Compacted:
			differences = append(differences, fmt.Sprintf("the record at source offset %d is not at target offset %d", r.Offset, to))
		}
	}
	return equal, differences
}

// compareRecord compares a record of the target with the one of the source that it is the copy of.
func (l Lane) compareRecord(r *kgo.Record, src Window, srcByOffset map[int64]*kgo.Record) (same bool, wrong string) {
	_, first := l.Map.Start()
	_, end := l.Map.End()
	off, ok := l.Map.Original(r.Offset)
	switch why := l.excuses().OnTarget(r.Offset); {
	case r.Offset < first, why == logscan.InGap:
		return false, "" // the target had it before, or the source lost it
	case !ok && (why != logscan.Unexcused || logscan.IsNoop(recordOf(r))):
		return false, ""
	case !ok || r.Offset >= end:
		return false, fmt.Sprintf("the record at target offset %d is no copy: another producer wrote it", r.Offset)
	case !src.covers(off), src.incomparable[off]:
		return false, ""
	}
	s := srcByOffset[off]
	if s == nil {
		if l.Compacted || off < l.SrcStart {
			return false, ""
		}
		return false, fmt.Sprintf("target offset %d is mapped to source offset %d, where the source has no record", r.Offset, off)
	}
	if what := difference(s, r); what != "" {
		return false, fmt.Sprintf("source offset %d and target offset %d differ in their %s", s.Offset, r.Offset, what)
	}
	return true, ""
}

func (w Window) covers(off int64) bool { return w.From <= off && off < w.Next }

func (l Lane) excuses() logscan.Excuses {
	adopted, _ := l.Map.AdoptedTo()
	return logscan.Excuses{Gaps: l.Gaps, AdoptedTo: adopted, Turned: l.Turned}
}

// difference names the first field in which two records differ, "" for none.
func difference(a, b *kgo.Record) string {
	set := logscan.DigestOf(recordOf(a)).Differences(logscan.DigestOf(recordOf(b)), logscan.All)
	switch set {
	case 0:
		return ""
	case logscan.Timestamp:
		return "time"
	}
	return set.Names()[0]
}

func recordOf(r *kgo.Record) batch.Record {
	out := batch.Record{Offset: r.Offset, Timestamp: r.Timestamp.UnixMilli(), Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, batch.RecordHeader{Key: []byte(h.Key), Value: h.Value})
	}
	return out
}
