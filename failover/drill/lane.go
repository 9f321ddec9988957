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

// Lane holds the state needed to compare one source partition with its mirror.
type Lane struct {
	DstTopic string
	// Map is a private copy of the offset map, trimmed to the mirror's log start offset.
	Map *offsetsync.Map
	// Gaps are the lane's recorded gaps.
	Gaps []model.Gap
	// Turned is where the copy resumed after a failback. Below it, either side may hold records that were never copied.
	Turned model.Cursor
	// SrcStart is the source's log start offset; -1 if not known.
	SrcStart int64
	// Compacted says that either topic may be compacted. Observer.Lane sets it, and Observer.Lanes does not.
	Compacted bool
	// Fault is why offsets cannot be translated; nil if they can.
	Fault error
	// Rules are the link's present rules. Only Observer.Lane sets them.
	Rules *rules.Set
}

// Side is one of a link's clusters.
type Side int

// The clusters of a link.
const (
	Source Side = iota
	Target
)

// Window holds all records that a consumer gets at offsets [From, Next) of a partition.
type Window struct {
	From, Next int64
	Records    []*kgo.Record
	Bytes      int64 // bytes fetched

	incomparable map[int64]bool // offsets of records that asCopied removed
}

// around returns the source and target offsets at which the last n copied records before src start, and the translation of src.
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

// compareWindows compares source and mirror records through the offset map, which must have been read after dst. It returns
// the number of equal records and a text for each difference. The texts omit the records' contents, because reports are
// stored. Records that are not copied yet, are in a gap, or were removed by compaction or retention are not differences.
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

// compareRecord compares a mirror record with its original. It returns false and "" if there is nothing to compare it with.
func (l Lane) compareRecord(r *kgo.Record, src Window, srcByOffset map[int64]*kgo.Record) (same bool, wrong string) {
	_, first := l.Map.Start()
	_, end := l.Map.End()
	off, ok := l.Map.Original(r.Offset)
	switch why := l.excuses().OnTarget(r.Offset); {
	case r.Offset < first, why == logscan.InGap:
		return false, "" // the record is older than the offset map, or the source lost it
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

// excuses returns the known reasons why a record may be on one cluster only: gaps, an adoption or a failback.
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
