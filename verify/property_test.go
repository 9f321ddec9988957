package verify

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
)

const propertyRuns = 400

// randomCopy returns an exact copy with markers on both sides, batches of different sizes, and a tail that is not in the map.
func randomCopy(t *testing.T, r *rand.Rand, record func(i int) rec) (m *memLink, mapped int) {
	m = newMemLink(t)
	m.src.perBatch, m.source.fetchSize, m.target.fetchSize = 1+r.Int64N(20), r.Int32N(2000), r.Int32N(2000)
	m.dst.perBatch = m.src.perBatch * (1 + r.Int64N(2)*r.Int64N(5))
	markers, mapped := 1+r.IntN(200), 10+r.IntN(300)
	for i := range mapped {
		for _, l := range []*memLog{m.src, m.dst} {
			if r.IntN(markers) == 0 {
				l.end += 1 + r.Int64N(3)
			}
		}
		m.copy(record(i))
	}
	copied := r.IntN(20)
	for i := range r.IntN(2) * r.IntN(30) {
		next := record(mapped + i)
		if m.src.add(next); i < copied {
			m.dst.add(next)
		}
	}
	return m, mapped
}

// One fault is one finding of its kind at its offset, and an exact copy has none.
func TestProperty_OneFaultIsOneFinding(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	for seed := range uint64(propertyRuns) {
		r := rand.New(rand.NewPCG(seed, 1))
		m, n := randomCopy(t, r, numbered)
		if got := m.verify(Options{}); got.Result != Equal || got.Records != int64(n) {
			t.Fatalf("seed %d: an exact copy of %d records gives %+v", seed, n, got)
		}
		i := r.IntN(n - 1)
		want, at := []Kind{Changed, Missing, Extra, Reordered}[seed%4], m.src.recs[i].offset
		switch want {
		case Changed:
			m.dst.recs[i].value = []byte("other")
		case Missing:
			m.rewriteTarget(dropped(i, i+1))
		case Extra:
			m.rewriteTarget(doubled(i))
			at++
		case Reordered:
			m.rewriteTarget(swapped(i, i+1+r.IntN(2)*r.IntN(n-1-i)))
		}
		l := m.verify(Options{}).Lanes[0]
		if len(l.Findings) != 1 || l.Counts.Total() != 1 || l.Findings[0].Kind != want || l.Findings[0].Source.From != at {
			t.Errorf("seed %d: %q, want one %s at %d of %d", seed, describeLane(l), want, at, n)
		}
	}
}

// compact removes what a cleaner would that has come up to an offset. Tombstones below expired go too.
func (l *memLog) compact(upTo, expired int64) {
	latest := make(map[string]int64)
	for _, r := range l.recs {
		if r.offset < upTo {
			latest[string(r.key)] = r.offset
		}
	}
	l.recs = slices.DeleteFunc(l.recs, func(r rec) bool {
		return r.offset < upTo && (r.offset < latest[string(r.key)] || r.value == nil && r.offset < expired)
	})
}

func (l *memLog) latestValues() map[string]string {
	values := make(map[string]string)
	for _, r := range l.recs {
		if values[string(r.key)] = string(r.value); r.value == nil {
			delete(values, string(r.key))
		}
	}
	return values
}

// Each side compacts at its own time. A record that the target then loses is found if and only if a key's latest value differs,
// also when memory allows for few keys at a time.
func TestProperty_CompactedByLatestValue(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	differences := 0
	for seed := range uint64(propertyRuns) {
		r := rand.New(rand.NewPCG(seed, 2))
		keys := 1 + r.IntN(60)
		m, _ := randomCopy(t, r, func(i int) rec {
			out := numbered(i)
			out.key = fmt.Append(nil, r.IntN(keys))
			if r.IntN(5) == 0 {
				out.value = nil
			}
			return out
		})
		m.source.cleanup, m.maxSuspects = kafka.Cleanup{Compacted: true}, r.IntN(2)*(2+r.IntN(10))
		srcEnd, dstEnd := m.st.Map.End()
		superseded := make(map[string]bool)
		for _, s := range m.src.recs {
			superseded[string(s.key)] = s.offset >= srcEnd
		}
		m.src.compact(r.Int64N(m.src.end+1), r.Int64N(srcEnd))
		m.dst.compact(r.Int64N(m.dst.end+1), r.Int64N(dstEnd))
		if got := m.verify(Options{}); got.Counts.Total() > 0 || got.Lanes[0].Error != "" {
			t.Fatalf("seed %d: an exact copy gives %+v", seed, got)
		}
		if len(m.dst.recs) == 0 {
			continue
		}
		i := max(0, len(m.dst.recs)-1-r.IntN(keys))
		key := m.dst.recs[i].key
		m.dst.recs = slices.Delete(m.dst.recs, i, i+1)
		want := int64(0)
		if !superseded[string(key)] && m.src.latestValues()[string(key)] != m.dst.latestValues()[string(key)] {
			want = 1
			differences++
		}
		if l := m.verify(Options{}).Lanes[0]; l.Counts.Total() != want {
			t.Errorf("seed %d: %q, want %d findings", seed, describeLane(l), want)
		}
	}
	if differences < propertyRuns/10 {
		t.Errorf("only %d runs had a difference to find", differences)
	}
}
