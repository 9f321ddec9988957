package oracle

import (
	"fmt"
	"slices"
	"strings"
)

// Account is the output of lockstep gaps.
type Account struct {
	Gaps        []Range
	Differences []Difference
	Incomplete  []string `json:"differences_incomplete"`
}

// Difference is records that only one cluster is said to have.
type Difference struct {
	Range
	Cluster, Reason, Count, Saved string
	Records                       int64
	Earlier                       bool
}

func (d Difference) has(r *record, c Cluster) bool {
	return d.Cluster == c.String() && covered([]Range{d.Range}, r, c)
}

// Reported returns the source's ranges that a plan need not count: the gaps, and the earlier differences if it names them.
func (a Account) Reported(p Plan, source Cluster) []Range {
	ranges := slices.Clone(a.Gaps)
	for _, d := range a.Differences {
		if d.Earlier && d.Cluster == source.String() && slices.Contains(p.aboutLane(Lane{Topic: d.Topic, Partition: d.Partition}), "records_left") {
			ranges = append(ranges, d.Range)
		}
	}
	return ranges
}

// Accounted judges the differences of the active link, which were listed between the last two moments. The copy may have advanced meanwhile.
func (o *Oracle) Accounted(a Account) {
	o.Checks[DifferencesAreListed]++
	known := o.knownWithoutSource()
	for _, c := range []Cluster{A, B} {
		var unlisted, twice []*record
		for _, r := range o.acknowledged(func(r *record) bool { return alone(r.was, c) && alone(r.present, c) }) {
			t := o.now.Topics[r.lane.Topic]
			switch n := len(slices.DeleteFunc(slices.Clone(a.Differences), func(d Difference) bool { return !d.has(r, c) })); {
			case n > 1:
				twice = append(twice, r)
			case n == 0 && t.Selected && !t.Joining && !o.isStranded(r) && (len(a.Incomplete) == 0 || c != o.now.Source && known[r.lane.Topic]):
				unlisted = append(unlisted, r)
			}
		}
		o.Report(byOrigin(DifferencesAreListed, "no difference has", "only on "+c.String(), unlisted)...)
		o.Report(byOrigin(DifferencesAreListed, "two differences have", "only on "+c.String(), twice)...)
		for _, d := range a.Differences {
			if d.Cluster == c.String() {
				o.checkCount(d, c)
			}
		}
	}
}

// knownWithoutSource returns the topics that a link has copied or failed over. Only the source can tell that another topic is the link's.
func (o *Oracle) knownWithoutSource() map[string]bool {
	known := make(map[string]bool)
	for _, r := range o.records {
		copied := r.offset[A] >= 0 && r.offset[B] >= 0
		known[r.lane.Topic] = known[r.lane.Topic] || copied || o.now.Topics[r.lane.Topic].Home != o.now.Source
	}
	return known
}

// Stranded notes the records that a failback's plan has said to have no partition on the new source. A stored plan has only sentences.
func (o *Oracle) Stranded(p Plan) {
	warnings := slices.DeleteFunc(slices.Clone(p.Notes), func(text string) bool { return !strings.Contains(text, " never got ") })
	for _, r := range o.records {
		r.stranded = mention(warnings, r.lane.String())
	}
}

// isStranded reports whether a failback has warned of a record, and the source still lacks its partition.
func (o *Oracle) isStranded(r *record) bool {
	_, exists := o.now.Logs[o.now.Source][r.lane]
	return r.stranded && !exists
}

func alone(present [2]bool, c Cluster) bool { return present[c] && !present[c.Other()] }

// checkCount wants an exact count to be exact, a bound to hold, and a file to have the records that it is said to have.
func (o *Oracle) checkCount(d Difference, c Cluster) {
	var least, most, unsaved int64
	for _, r := range o.records {
		if r.acked.IsZero() || !d.has(r, c) {
			continue
		}
		if alone(r.was, c) || alone(r.present, c) {
			most++
		}
		if alone(r.was, c) && alone(r.present, c) && !r.expired {
			least++
			if d.Saved != "" && !r.exported {
				unsaved++
			}
		}
	}
	detail := fmt.Sprintf("%s/%d on %s from %d: %d, and the logs give %d to %d", d.Topic, d.Partition, c, d.From, d.Records, least, most)
	switch {
	case d.Records < least:
		o.Report(Violation{DifferencesAreListed, "a difference counts too few, with the reason " + d.Reason, detail})
	case d.Records > most && d.Count == "exact" && !(o.now.SourceDown && c == o.now.Source): // retention may have run unseen
		o.Report(Violation{DifferencesAreListed, "an exact difference counts too many, with the reason " + d.Reason, detail})
	case unsaved > 0:
		o.Report(Violation{DifferencesAreListed, "an export lacks records of its difference, with the reason " + d.Reason, detail})
	}
}
