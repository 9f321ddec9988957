package verify

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

func foreignRec(i int) rec {
	r := numbered(-i)
	r.foreign = true
	return r
}

func swapped(i, j int) func([]rec) []rec {
	return func(rs []rec) []rec { rs[i], rs[j] = rs[j], rs[i]; return rs }
}

func dropped(from, to int) func([]rec) []rec {
	return func(rs []rec) []rec { return slices.Delete(rs, from, to) }
}

func doubled(i int) func([]rec) []rec {
	return func(rs []rec) []rec { return slices.Insert(rs, i, rs[i]) }
}

// rebuiltFrom makes the copy one that a rebuild began at an offset, below which the source has no records.
func (m *memLink) rebuiltFrom(offset int64) {
	m.src.start = offset
	m.st.Map.DropBefore(offset)
	m.st.Opening.Anew, m.st.Opening.Origin = true, model.Cursor{Src: offset, Dst: offset}
}

// Each case starts from an exact copy of 100 records.
//
//lockstep:race
func TestRun_Cases(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(m *memLink)
		result Result
		want   []string
		note   string
	}{
		"exact":  {func(*memLink) {}, Equal, nil, ""},
		"merged": {func(m *memLink) { m.dst.perBatch = 64 }, Equal, nil, ""},
		"every field changed": {func(m *memLink) {
			m.dst.recs[10].key, m.dst.recs[20].value, m.dst.recs[40].time = nil, []byte{}, 5
			m.dst.recs[30].headers = []kgo.RecordHeader{{Key: "h"}}
		}, Different, []string{"changed 1 {10 11} {10 11}[key]", "changed 1 {20 21} {20 21}[value]", "changed 1 {30 31} {30 31}[headers]", "changed 1 {40 41} {40 41}[timestamp]"}, ""},
		"null is not empty": {func(m *memLink) { m.src.recs[5].value, m.dst.recs[5].value = nil, []byte{} }, Different, []string{"changed 1 {5 6} {5 6}[value]"}, ""},
		"append time":       {func(m *memLink) { m.dst.logAppend = true }, Different, []string{"changed 100 {0 100} {0 100}[timestamp]"}, ""},
		"dropped":           {func(m *memLink) { m.rewriteTarget(dropped(50, 51)) }, Different, []string{"missing 1 {50 51} {50 50}[]"}, ""},
		"dropped many":      {func(m *memLink) { m.rewriteTarget(dropped(20, 60)) }, Different, []string{"missing 40 {20 60} {20 20}[]"}, ""},
		"dropped last":      {func(m *memLink) { m.rewriteTarget(dropped(99, 100)) }, Different, []string{"missing 1 {99 100} {99 99}[]"}, ""},
		"dropped, and the link continues": {func(m *memLink) {
			m.src.add(numbered(100))
			m.dst.add(numbered(100))
			m.rewriteTarget(dropped(99, 100))
		}, Different, []string{"missing 1 {99 100} {99 99}[]", "not_copied_yet {100 101} {0 0}"}, ""},
		"doubled":          {func(m *memLink) { m.rewriteTarget(doubled(98)) }, Different, []string{"extra 1 {99 99} {99 100}[]"}, ""},
		"neighbours swap":  {func(m *memLink) { m.rewriteTarget(swapped(50, 51)) }, Different, []string{"reordered 1 {50 51} {51 52}[]"}, ""},
		"far records swap": {func(m *memLink) { m.rewriteTarget(swapped(5, 95)) }, Different, []string{"reordered 1 {5 6} {95 96}[]"}, ""},
		"wrong map": {func(m *memLink) {
			m.copyNumbered(1)
			m.dst.recs[100].offset, m.dst.end = 101, 102
			_ = m.st.Map.SetEnd(101, 102)
		}, Different, []string{"changed 1 {100 101} {101 102}[offset]"}, ""},
		"never copied": {func(m *memLink) { m.src.add(numbered(100)); m.copyNumbered(5) }, Different, []string{"missing 1 {100 101} {100 100}[]"}, ""},
		"recorded gap": {func(m *memLink) {
			m.src.add(numbered(100))
			m.copyNumbered(5)
			m.st.Gaps = []model.Gap{{From: 100, To: 101}}
		}, Equal, []string{"gap {100 101} {0 0}"}, ""},
		"orphans of a truncation": {func(m *memLink) {
			m.dst.add(numbered(-1))
			m.copyNumbered(5)
			m.st.Gaps = []model.Gap{{From: 100, To: 101, DstFrom: 100, DstTo: 101}}
		}, Equal, []string{"gap {0 0} {100 101}"}, ""},
		"another replicator": {func(m *memLink) {
			for i := range 40 {
				r := numbered(100 + i)
				r.foreign = true
				m.dst.add(r)
			}
			m.copyNumbered(40)
		}, Different, []string{"extra 40 {100 100} {100 140}[]"}, ""},
		"another producer after the cursor": {func(m *memLink) { m.dst.add(foreignRec(1)) }, Different, []string{"extra 1 {100 100} {100 101}[]"}, ""},
		"lag": {func(m *memLink) {
			m.src.add(numbered(100))
			m.src.add(numbered(101))
			m.dst.add(numbered(100))
		}, Equal, []string{"not_copied_yet {100 102} {0 0}"}, ""},
		"failed over": {func(m *memLink) {
			m.src.add(numbered(100))
			m.dst.add(foreignRec(1))
			m.stops = []offsetsync.Stop{{Topics: []string{"t"}}}
		}, Equal, []string{"failed_over {100 101} {100 101}"}, ""},
		"failed back": {func(m *memLink) {
			m.dst.add(foreignRec(1))
			m.st.Turned = model.Cursor{Src: 100, Dst: 101}
			m.copyNumbered(5)
			m.dst.add(foreignRec(2))
			m.copyNumbered(5)
		}, Different, []string{"extra 1 {105 105} {106 107}[]", "failed_over {0 0} {100 101}"}, ""},
		"forwarded tail": {func(m *memLink) {
			m.dst.add(foreignRec(1))
			m.dst.add(foreignRec(2))
			m.copyNumbered(5)
			m.src.add(foreignRec(1))
			m.src.add(foreignRec(3))
			m.copyNumbered(5)
			m.st.Opening.Prior, _ = offsetsync.NewPrior(nil, 100, []model.Span{{Src: 105, Dst: 100, N: 2}})
		}, Different, []string{"changed 1 {106 107} {101 102}[key value timestamp]"}, ""},
		"adopted": {func(m *memLink) {
			m.dst.add(numbered(99))
			m.copyNumbered(5)
			m.dst.logAppend, m.st.AdoptedTo = true, m.dst.end
			m.dst.recs[7].value = nil
		}, Different, []string{"changed 1 {7 8} {7 8}[value]"}, "1 record below target offset 106"},
		"adopted, and compaction kept a duplicate": {func(m *memLink) {
			m.dst.add(numbered(99))
			m.st.AdoptedTo, m.source.cleanup.Compacted = m.dst.end, true
			m.copyNumbered(5)
			m.dst.compact(m.dst.end, 0)
		}, Equal, nil, "1 record below target offset 101"},
		"compacted, and a deleted key is still on the target": {func(m *memLink) {
			m.source.cleanup.Compacted, m.src.recs = true, slices.Delete(m.src.recs, 7, 8)
		}, Different, []string{"extra 1 {7 7} {7 8}[]"}, ""},
		"compacted, dropped and swapped": {func(m *memLink) {
			m.source.cleanup.Compacted = true
			m.rewriteTarget(swapped(20, 21))
			m.rewriteTarget(dropped(50, 51))
		}, Different, []string{"reordered 1 {20 21} {21 22}[]", "missing 1 {50 51} {50 50}[]"}, ""},
		"retention on the source":         {func(m *memLink) { m.src.start = 35 }, Equal, nil, ""},
		"trimmed":                         {func(m *memLink) { m.src.start, m.dst.start = 35, 35; m.st.Map.DropBefore(35) }, Equal, nil, ""},
		"retention by size on the target": {func(m *memLink) { m.dst.start, m.target.cleanup.SizeLimited = 35, true }, Equal, []string{"target_deleted {0 35} {0 35}"}, ""},
		"retention by time on the target": {func(m *memLink) {
			m.dst.start, m.target.cleanup = 35, kafka.Cleanup{TimeLimited: true, Retention: time.Hour}
		},
			Equal, []string{"target_deleted {0 35} {0 35}"}, ""},
		"deleted on the target before they expired": {func(m *memLink) {
			m.dst.start, m.target.cleanup = 35, kafka.Cleanup{TimeLimited: true, Retention: 200 * 365 * 24 * time.Hour}
		}, Different, []string{"missing 35 {0 35} {35 35}[]"}, ""},
		"deleted on the target": {func(m *memLink) { m.dst.start = 1 }, Different, []string{"missing 1 {0 1} {1 1}[]"}, ""},
		"deleted on the target, and trimmed from the map": {func(m *memLink) { m.dst.start = 35; m.st.Map.DropBefore(35) },
			Different, []string{"missing 35 {0 35} {35 35}[]"}, ""},
		"before the map": {func(m *memLink) { m.st.Map.DropBefore(35) }, Equal, []string{"no_map {0 35} {0 0}"}, ""},
		"rebuilt":        {func(m *memLink) { m.rebuiltFrom(35); m.dst.start = 35 }, Equal, nil, ""},
		"rebuilt, and the deleted records are back": {func(m *memLink) { m.rebuiltFrom(35); m.dst.start = 5 },
			Different, []string{"extra 30 {35 35} {5 35}[]"}, "below target offset 35"},
		"rebuilt and restarted, and the deleted records are back": {func(m *memLink) {
			m.rebuiltFrom(35)
			m.st.Opening.Anew, m.st.Opening.EmptiedBelow = false, 35
		}, Different, []string{"extra 35 {35 35} {0 35}[]"}, "below target offset 35"},
		"retention during the run": {func(m *memLink) {
			m.source.fetchSize = 1
			m.source.onFetch = func(offset int64) error {
				if offset >= 30 {
					m.src.start = 55
				}
				return nil
			}
			m.dst.recs[80].value = nil
		}, Different, []string{"changed 1 {80 81} {80 81}[value]", "source_deleted {30 55} {30 55}"}, ""},
		"all deleted on the target": {func(m *memLink) { m.dst.start, m.target.cleanup.SizeLimited = 100, true }, Incomplete, []string{"target_deleted {0 100} {0 100}"}, ""},
		"mirror deleted":            {func(m *memLink) { m.target.topicErr = kerr.UnknownTopicOrPartition }, Different, []string{"missing 100 {0 100} {0 0}[]"}, "does not exist"},
		"source recreated":          {func(m *memLink) { m.source.id[0]++ }, Incomplete, []string{"no_map {0 100} {0 0}"}, "recreated"},
		"source truncated":          {func(m *memLink) { m.src.recs, m.src.end = m.src.recs[:90], 90 }, Different, []string{"extra 10 {90 90} {90 100}[]"}, ""},
		"no ACL on the topic":       {func(m *memLink) { m.source.topicErr = kerr.TopicAuthorizationFailed }, Incomplete, nil, "TOPIC_AUTHORIZATION_FAILED"},
		"read fails": {func(m *memLink) {
			m.target.fetchSize = 1
			m.target.onFetch = func(offset int64) error { return map[bool]error{true: kerr.TopicAuthorizationFailed}[offset >= 30] }
		}, Incomplete, []string{"error {30 100} {30 100}"}, "TOPIC_AUTHORIZATION_FAILED"},
		"the same damage on both sides": {func(m *memLink) { m.src.damaged, m.dst.damaged = true, true }, Incomplete, []string{"error {0 100} {0 100}"}, "checksum"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMemLink(t)
			m.copyNumbered(100)
			c.change(m)
			r := m.verify(Options{})
			l := r.Lanes[0]
			if got := describeLane(l); r.Result != c.result || !slices.Equal(got, c.want) {
				t.Errorf("%s %q, error %q; want %s %q", r.Result, got, l.Error, c.result, c.want)
			}
			if text := strings.Join(l.Notes, "\n") + l.Error; !strings.Contains(text, c.note) || c.note == "" && text != "" {
				t.Errorf("notes and error are %q, want %q", text, c.note)
			}
		})
	}
}

func TestRun_EmptyTopicIsEqual(t *testing.T) {
	t.Parallel()
	if r := newMemLink(t).verify(Options{}); r.Result != Equal || len(r.Lanes) != 1 {
		t.Errorf("%+v", r)
	}
}

//lockstep:race
func TestRun_PartitionWithoutALaneIsIncomplete(t *testing.T) {
	t.Parallel()
	m := newMemLink(t)
	m.copyNumbered(10)
	m.addPartition()
	m.states = m.states[:1]
	if r := m.verify(Options{}); r.Result != Equal {
		t.Errorf("with an empty partition: %s", r.Result)
	}
	m.src.add(numbered(0))
	if r := m.verify(Options{}); r.Result != Incomplete || r.Lanes[1].Error == "" {
		t.Errorf("with a record in it: %+v", r)
	}
}

//lockstep:race
func TestRun_CapsTheListAndCountsTheRest(t *testing.T) {
	t.Parallel()
	m := newMemLink(t)
	m.copyNumbered(3000)
	for i := 0; i < 3000; i += 3 {
		m.dst.recs[i].value = nil
	}
	if l := m.verify(Options{}).Lanes[0]; len(l.Findings) != findingsPerLane || l.Counts != (Counts{Changed: 1000}) || l.Records != 2000 {
		t.Errorf("%d findings, %+v, %d equal", len(l.Findings), l.Counts, l.Records)
	}
}

func TestRun_RangesLongerThanTheWindow(t *testing.T) {
	t.Parallel()
	const long = largestWindow + 1000
	m := newMemLink(t)
	m.copyNumbered(10)
	for i := range long {
		m.dst.add(foreignRec(1 + i))
	}
	m.copyNumbered(10)
	for i := range long {
		m.src.add(numbered(20 + i))
	}
	m.copyNumbered(10)
	if l := m.verify(Options{}).Lanes[0]; len(l.Findings) != 2 || l.Counts != (Counts{Missing: long, Extra: long}) || l.Records != 30 {
		t.Errorf("%q, %d equal", describeLane(l), l.Records)
	}
}

//lockstep:race
func TestRun_SinceSampleAndTopics(t *testing.T) {
	t.Parallel()
	m := newMemLink(t)
	m.copyNumbered(1000)
	var last Progress
	if r := m.verify(Options{Sample: 0.1, Progress: func(p Progress) { last = p }}); r.Result != Equal || r.Records != 100 || r.Lanes[0].Complete || r.Lanes[0].Next != nil {
		t.Errorf("sample: %+v", r)
	}
	if last.Done != 100 || last.Total != 100 || last.Bytes == 0 {
		t.Errorf("the last progress is %+v", last)
	}
	m.dst.recs[10].value = nil
	if r := m.verify(Options{Since: time.UnixMilli(1500), Topics: []string{"t|u"}}); r.Result != Equal || r.Records != 500 || r.Lanes[0].Complete {
		t.Errorf("since: %+v", r)
	}
	if r := m.verify(Options{Since: time.UnixMilli(9000)}); r.Result != Incomplete {
		t.Errorf("since a time after all records: %+v", r)
	}
	for _, topic := range []string{"u", "("} {
		if _, err := Run(t.Context(), m.link(), Options{Topics: []string{topic}}); !errors.Is(err, ErrTopics) {
			t.Errorf("topic %q: %v", topic, err)
		}
	}
}

// Limited runs that resume compare every record once, and a run with nothing new fetches nothing.
func TestRun_ResumesAfterTheByteLimit(t *testing.T) {
	t.Parallel()
	m := newMemLink(t)
	for p := range 3 {
		if p > 0 {
			m.addPartition()
		}
		m.copyNumbered(200)
		m.src.end++
		m.copyNumbered(200)
	}
	m.dst.recs[333].value, m.dst.perBatch = nil, 64
	resume, records, changed := make(map[model.Lane]Position), int64(0), int64(0)
	for runs, limited := 0, true; limited; runs++ {
		if runs > 200 {
			t.Fatalf("no end after %d runs: %v", runs, resume)
		}
		r := m.verify(Options{Resume: resume, MaxBytes: 1})
		limited, records, changed = r.Limited, records+r.Records, changed+r.Counts.Total()
		if limited && r.Result == Equal || runs == 0 && !limited {
			t.Fatalf("run %d is %s, limited: %v", runs, r.Result, limited)
		}
		for i, l := range r.Lanes {
			if l.Next != nil {
				resume[m.Lanes()[i]] = *l.Next
			}
		}
	}
	if records != 1199 || changed != 1 {
		t.Errorf("%d equal records and %d findings, want 1199 and 1", records, changed)
	}
	m.source.fetches, m.target.fetches = 0, 0
	if r := m.verify(Options{Resume: resume}); r.Result != Equal || m.source.fetches+m.target.fetches > 0 {
		t.Errorf("idle: %s after %d and %d fetches", r.Result, m.source.fetches, m.target.fetches)
	}
	m.st.Opening.Identity.Dst[0]++
	if r := m.verify(Options{Resume: resume}); r.Records != 399 {
		t.Errorf("the position of another topic was used: %d records", r.Records)
	}
}

func TestRun_SmallPartitionsShareFetches(t *testing.T) {
	t.Parallel()
	m := newMemLink(t)
	for range 2000 {
		m.copyNumbered(5)
		m.dst.add(numbered(5)) // not in the map yet
		m.addPartition()
	}
	if r := m.verify(Options{}); r.Result != Equal || r.Records != 10_000 || max(m.source.fetches, m.target.fetches) > 20 {
		t.Errorf("%s, %d records, %d and %d fetches", r.Result, r.Records, m.source.fetches, m.target.fetches)
	}
}

func TestRun_RetriesWhileALeaderMoves(t *testing.T) {
	t.Parallel()
	m := newMemLink(t)
	m.copyNumbered(10)
	m.source.onFetch = func(int64) error {
		m.source.onFetch = nil
		return kerr.NotLeaderForPartition
	}
	if r := m.verify(Options{}); r.Result != Equal {
		t.Errorf("%+v", r)
	}
}
