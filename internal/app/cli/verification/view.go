package verification

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/when"
	"lockstep/verify"
)

// The table output shows so many findings, and so many lines under each other heading. JSON has all that the report has.
const (
	shownFindings = 50
	shownItems    = 20
)

// writeReport prints a line for each topic, and then the findings, errors, ranges that were not compared, and notes.
func writeReport(w io.Writer, r verify.Report) error {
	if len(r.Lanes) == 0 {
		return nil
	}
	if err := topicTable(r).Write(w); err != nil {
		return err
	}
	if t, listed := findingTable(r); len(t.Rows) > 0 {
		fmt.Fprintln(w)
		if err := t.Write(w); err != nil {
			return err
		}
		if rest := r.Counts.Total() - listed; rest > 0 {
			ui.Printf(w, "and %s more; -o json lists up to 100 findings for each partition\n", phrase.GroupedCount(rest, "record"))
		}
	}
	var errs, skipped, notes items
	for _, l := range r.Lanes {
		if l.Error != "" {
			errs.add(l, l.Error, verify.NotCompared{})
		}
		for _, n := range l.NotCompared {
			skipped.add(l, n.Detail, n)
		}
		for _, n := range l.Notes {
			notes.add(l, n, verify.NotCompared{})
		}
	}
	errs.write(w, "Errors")
	skipped.write(w, "Not compared")
	notes.write(w, "Notes")
	fmt.Fprintln(w)
	return nil
}

func topicTable(r verify.Report) *ui.Table {
	t := &ui.Table{Head: []string{"TOPIC", "PARTITIONS", "EQUAL RECORDS", "RESULT"}}
	for lanes := r.Lanes; len(lanes) > 0; {
		n := slices.IndexFunc(lanes, func(l verify.Lane) bool { return l.Topic != lanes[0].Topic })
		if n < 0 {
			n = len(lanes)
		}
		var records int64
		var counts verify.Counts
		incomplete := false
		for _, l := range lanes[:n] {
			records, counts = records+l.Records, counts.Plus(l.Counts)
			incomplete = incomplete || l.Error != "" || slices.ContainsFunc(l.NotCompared, func(n verify.NotCompared) bool { return n.Reason == verify.ByteLimit })
		}
		result := "equal"
		switch {
		case counts.Total() > 0:
			result = countsText(counts)
		case incomplete:
			result = "incomplete"
		case records == 0:
			result = "nothing to compare"
		case lanes[0].ByKey:
			result = "equal (compacted)"
		}
		t.Add(lanes[0].Topic, strconv.Itoa(n), phrase.Grouped(records), result)
		lanes = lanes[n:]
	}
	return t
}

func countsText(c verify.Counts) string {
	var parts []string
	for i, n := range []int64{c.Missing, c.Extra, c.Changed, c.Reordered} {
		if n > 0 {
			parts = append(parts, phrase.Grouped(n)+" "+string([]verify.Kind{verify.Missing, verify.Extra, verify.Changed, verify.Reordered}[i]))
		}
	}
	return strings.Join(parts, ", ")
}

// findingTable also returns how many records its rows cover.
func findingTable(r verify.Report) (t *ui.Table, records int64) {
	t = &ui.Table{Head: []string{"PARTITION", "FINDING", "RECORDS", "SOURCE OFFSETS", "TARGET OFFSETS"}}
	for _, l := range r.Lanes {
		for _, f := range l.Findings[:min(len(l.Findings), shownFindings-len(t.Rows))] {
			kind := string(f.Kind)
			if len(f.Fields) > 0 {
				kind += " (" + strings.Join(f.Fields, ", ") + ")"
			}
			t.Add(fmt.Sprintf("%s/%d", l.Topic, l.Partition), kind, phrase.Grouped(f.Records), offsetsText(f.Source), offsetsText(f.Target))
			records += f.Records
		}
	}
	return t, records
}

// offsetsText prints a range with its last offset, as Kafka's tools take it.
func offsetsText(r verify.Range) string {
	switch r.Len() {
	case 0:
		return fmt.Sprintf("none (at %d)", r.From)
	case 1:
		return strconv.FormatInt(r.From, 10)
	}
	return fmt.Sprintf("%d-%d", r.From, r.To-1)
}

// items are the lines under one heading. The partitions of a topic that have the same text share a line.
type items struct {
	list  []*item
	index map[[2]string]*item
}

type item struct {
	topic, text string
	partitions  []int32
	ranges      []verify.NotCompared
}

func (s *items) add(l verify.Lane, text string, offsets verify.NotCompared) {
	key := [2]string{l.Topic, text}
	if s.index == nil {
		s.index = make(map[[2]string]*item)
	}
	if s.index[key] == nil {
		s.index[key] = &item{topic: l.Topic, text: text}
		s.list = append(s.list, s.index[key])
	}
	it := s.index[key]
	it.partitions, it.ranges = slices.Compact(append(it.partitions, l.Partition)), append(it.ranges, offsets)
}

func (s *items) write(w io.Writer, heading string) {
	if len(s.list) > 0 {
		ui.Printf(w, "\n%s:\n", heading)
	}
	for _, it := range s.list[:min(len(s.list), shownItems)] {
		ui.WriteItem(w, it.String())
	}
	if rest := len(s.list) - shownItems; rest > 0 {
		ui.WriteItem(w, fmt.Sprintf("and %s more; -o json lists all", phrase.Grouped(int64(rest))))
	}
}

func (it *item) String() string {
	where := []string{fmt.Sprintf("%s/%d", it.topic, it.partitions[0])}
	if len(it.partitions) > 1 {
		where = []string{it.topic, phrase.GroupedCount(len(it.partitions), "partition")}
	}
	var src, dst int64
	for _, n := range it.ranges {
		src, dst = src+n.Source.Len(), dst+n.Target.Len()
	}
	for _, side := range []struct {
		name  string
		total int64
		first verify.Range
	}{{"source", src, it.ranges[0].Source}, {"target", dst, it.ranges[0].Target}} {
		switch {
		case side.total == 0:
		case len(it.ranges) > 1:
			where = append(where, phrase.GroupedCount(side.total, side.name+" offset"))
		case side.total == 1:
			where = append(where, side.name+" offset "+offsetsText(side.first))
		default:
			where = append(where, side.name+" offsets "+offsetsText(side.first))
		}
	}
	return strings.Join(where, ", ") + ": " + it.text
}

// conclusion is the last line of a run.
func conclusion(r verify.Report) string {
	read := fmt.Sprintf("%s equal in %s (%s read in %s)", phrase.GroupedCount(r.Records, "record"), phrase.GroupedCount(len(r.Lanes), "partition"),
		ui.HumanBytes(float64(r.Bytes)), ui.Seconds(new(r.Ended.Sub(r.Began).Seconds())))
	var skipped int64
	for _, l := range r.Lanes {
		for _, n := range l.NotCompared {
			skipped += n.Source.Len()
		}
	}
	if skipped > 0 {
		read += ", " + phrase.GroupedCount(skipped, "source offset") + " not compared"
	}
	scope := "link " + r.Link
	if r.Sample > 0 {
		scope += ", sample of " + strconv.FormatFloat(r.Sample*100, 'g', 6, 64) + "%"
	}
	if !r.Since.IsZero() {
		scope += ", since " + when.Text(r.Since)
	}
	var gaps []string
	if failed := len(slices.DeleteFunc(slices.Clone(r.Lanes), func(l verify.Lane) bool { return l.Error == "" })); failed > 0 {
		gaps = append(gaps, phrase.GroupedCount(failed, "partition")+" could not be compared")
	}
	if r.Limited {
		gaps = append(gaps, "--max-bytes was reached")
	}
	switch r.Result {
	case verify.Equal:
		return fmt.Sprintf("%s: no difference; %s", scope, read)
	case verify.Different:
		return fmt.Sprintf("%s: the target differs: %s; %s", scope, strings.Join(append([]string{countsText(r.Counts)}, gaps...), "; "), read)
	}
	return fmt.Sprintf("%s: incomplete: %s; %s", scope, cmp.Or(strings.Join(gaps, ", and "), "there was no record to compare"), read)
}

// afterIncomplete says how to get a complete comparison.
func afterIncomplete(r verify.Report) string {
	switch {
	case slices.ContainsFunc(r.Lanes, func(l verify.Lane) bool { return l.Error != "" }):
		return "fix the errors above, then verify again"
	case r.Limited:
		return "raise --max-bytes, or compare less with --sample or --since"
	}
	return "verify again when records of this range are copied"
}
