package verify

import (
	"cmp"
	"slices"
	"sync/atomic"

	"lockstep/internal/logscan"
)

const (
	// A report lists up to findingsPerLane findings of a lane, and only the first once it has findingsPerRun.
	findingsPerLane = 100
	findingsPerRun  = 5000
)

// findings collects the differences of a lane, and joins consecutive ones of the same kind.
type findings struct {
	list   []finding
	counts Counts
	open   bool // the last of the list may grow
}

// finding is a Finding with the sums of its records' fingerprints, by which a record is recognised at another place.
type finding struct {
	Finding
	fields         logscan.Fields
	srcSum, dstSum uint64
}

// separate ends the current finding.
func (f *findings) separate() { f.open = false }

func (f *findings) missing(s entry, dst int64) {
	f.add(finding{Finding: Finding{Kind: Missing, Source: Range{s.offset, s.offset + 1}, Target: Range{dst, dst}}, srcSum: s.Fingerprint(true)})
}

func (f *findings) extra(d entry, src int64) {
	f.add(finding{Finding: Finding{Kind: Extra, Source: Range{src, src}, Target: Range{d.offset, d.offset + 1}}, dstSum: d.Fingerprint(true)})
}

func (f *findings) changed(s, d *entry, fields logscan.Fields) {
	f.add(finding{Finding{Kind: Changed, Source: Range{s.offset, s.offset + 1}, Target: Range{d.offset, d.offset + 1}}, fields, s.Fingerprint(true), d.Fingerprint(true)})
}

// add takes a finding about one record.
func (f *findings) add(n finding) {
	f.counts.add(n.Kind, 1)
	if i := len(f.list) - 1; f.open && f.list[i].Kind == n.Kind {
		last := &f.list[i]
		last.Records, last.fields, last.srcSum, last.dstSum = last.Records+1, last.fields|n.fields, last.srcSum+n.srcSum, last.dstSum+n.dstSum
		if n.Kind != Extra {
			last.Source.To = n.Source.To
		}
		if n.Kind != Missing {
			last.Target.To = n.Target.To
		}
		return
	}
	f.open = len(f.list) < findingsPerLane
	if f.open {
		n.Records = 1
		f.list = append(f.list, n)
	}
}

// finish returns the list and the counts. listed counts the findings of the whole run.
func (f *findings) finish(listed *atomic.Int64) (list []Finding, counts Counts) {
	f.joinReordered()
	for _, n := range f.list {
		if n.Kind == Changed {
			n.Fields = n.fields.Names()
			if n.fields&offsetField != 0 {
				n.Fields = append(n.Fields, "offset")
			}
		}
		list = append(list, n.Finding)
	}
	slices.SortStableFunc(list, func(a, b Finding) int { return cmp.Compare(a.Source.From, b.Source.From) })
	if listed.Add(int64(len(list))) > findingsPerRun && len(list) > 1 {
		list = []Finding{list[0]}
	}
	return list, f.counts
}

// joinReordered makes one finding of two that are about the same records: missing here and extra there, or swapped.
func (f *findings) joinReordered() {
	for i := 0; i < len(f.list); i++ {
		a := f.list[i]
		if a.Kind == Extra || a.Kind == Reordered || a.fields == offsetField {
			continue
		}
		j := slices.IndexFunc(f.list, func(b finding) bool {
			return b.Kind != Reordered && b.Records == a.Records && b.dstSum == a.srcSum && b.srcSum == a.dstSum
		})
		if j < 0 {
			continue
		}
		b := f.list[j]
		f.list[i].Kind, f.list[i].Target = Reordered, b.Target
		f.counts.add(a.Kind, -a.Records)
		f.counts.add(Reordered, a.Records)
		if j == i { // the same records in another order
			continue
		}
		f.counts.add(b.Kind, -b.Records)
		f.list = slices.Delete(f.list, j, j+1)
		if j < i {
			i--
		}
	}
}
