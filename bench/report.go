package main

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// markdown returns the results as tables that are readable in a terminal and in the documentation.
func (r *result) markdown() string {
	speed := [][]string{{"case", "Lockstep, records/s", "MirrorMaker 2", "bare loop", "speed ratio", "aim"}}
	cost := [][]string{{"case", "Lockstep, µs CPU/record", "MirrorMaker 2", "CPU ratio", "Lockstep, peak MB", "MirrorMaker 2"}}
	for _, t := range r.Cases {
		speed = append(speed, []string{t.Title, measured(t.rate(lockstep)), measured(t.rate(mirrorMaker)), measured(t.rate(bareLoop)), measured(t.Speed), number(t.SpeedAim)})
		cost = append(cost, []string{t.Title, measured(t.cpuPerRecord(lockstep)), measured(t.cpuPerRecord(mirrorMaker)), measured(t.CPU), measured(t.peakMB(lockstep)), measured(t.peakMB(mirrorMaker))})
	}
	other := [][]string{{"check", "measured", "limit", "met"}}
	for _, c := range r.Checks {
		other = append(other, c.row())
	}
	text := markdownTable(speed) + markdownTable(cost) + r.brokerTable() + r.steadyTable() + markdownTable(other)
	for _, why := range r.Unmeasured {
		text += why + "\n\n"
	}
	return text + r.conditions() + "\n"
}

func (c check) row() []string {
	row := []string{c.Case + ": " + c.What, number(c.Value)}
	if c.Relation == "" {
		return append(row, "–", "–")
	}
	return append(row, c.Relation+" "+number(c.Limit), map[bool]string{true: "yes", false: "no"}[c.Met])
}

func (r *result) brokerTable() string {
	rows := [][]string{{"case", "source, µs CPU/record with Lockstep", "with MirrorMaker 2", "target, with Lockstep", "with MirrorMaker 2"}}
	for _, t := range r.Cases {
		ours, theirs := medianCost(t.Copiers[lockstep]), medianCost(t.Copiers[mirrorMaker])
		rows = append(rows, []string{t.Title, measured(ours.source), measured(theirs.source), measured(ours.target), measured(theirs.target)})
	}
	return markdownTable(rows)
}

func (r *result) steadyTable() string {
	if r.Steady == nil {
		return ""
	}
	rows := [][]string{{"steady traffic", "p50, ms", "p99", "copier, µs CPU/record", "source", "target", "peak MB"}}
	for _, who := range []copier{lockstep, mirrorMaker} {
		d, c := r.Steady.Copiers[who], medianCost(r.Steady.Rounds[who])
		rows = append(rows, []string{string(who), measured(d.P50), measured(d.P99), measured(c.copier), measured(c.source), measured(c.target), measured(d.RSS / 1e6)})
	}
	return markdownTable(rows)
}

// conditions names the hardware and the versions.
func (r *result) conditions() string {
	return fmt.Sprintf("Measured on %s with %d cores (%s) and %.0f GiB, shared by the brokers and the copier. Kafka and MirrorMaker 2 %s, %s. Rounds: %d. Far is a round trip of %d ms.",
		r.At.Format("2006-01-02"), r.CPUs, r.CPUModel, r.Memory/(1<<30), r.Kafka, r.Go, r.Rounds, farRoundTrip.Milliseconds())
}

// markdownTable aligns the first column left and the others right. A table with only its header is left out.
func markdownTable(rows [][]string) string {
	if len(rows) < 2 {
		return ""
	}
	widths, rule := make([]int, len(rows[0])), make([]string, len(rows[0]))
	for i := range widths {
		for _, row := range rows {
			widths[i] = max(widths[i], utf8.RuneCountInString(row[i]))
		}
		rule[i] = strings.Repeat("-", widths[i]-1) + ":"
	}
	rule[0] = strings.Repeat("-", widths[0])
	var b strings.Builder
	for _, row := range slices.Insert(slices.Clone(rows), 1, rule) {
		fmt.Fprintf(&b, "| %-*s |", widths[0], row[0])
		for i := 1; i < len(row); i++ {
			fmt.Fprintf(&b, " %*s |", widths[i], row[i])
		}
		b.WriteString("\n")
	}
	return b.String() + "\n"
}

// measured is number, with a dash for a copier that did not run.
func measured(v float64) string {
	if v == 0 {
		return "–"
	}
	return number(v)
}

// number formats a value below 100 with three significant digits, and a larger one whole, with thousands separators.
func number(v float64) string {
	if v < 100 {
		return strconv.FormatFloat(v, 'g', 3, 64)
	}
	s := strconv.FormatFloat(math.Round(v), 'f', 0, 64)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}
