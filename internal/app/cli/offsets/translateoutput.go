package offsets

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/checkpoint/reset"
	"lockstep/internal/app/cli/move"
	"lockstep/internal/app/ui"
)

// translation is a query and its result, ready to be printed.
type translation struct {
	query   translateQuery
	offsets []api.Offset
}

// places returns the translated offsets, with the group and topic names of the cluster that they were translated to.
func (t translation) places() (out []reset.Position) {
	for _, o := range t.offsets {
		p := reset.Position{Group: o.TargetGroup, Key: checkpoint.Key{Topic: o.TargetTopic, Partition: o.Partition}}
		answer := o.TargetOffset
		if t.query.reverse {
			p.Group, p.Topic, answer = o.Group, o.Topic, o.SourceOffset
		}
		if answer != nil && answered(o) {
			p.Offset = *answer
			out = append(out, p)
		}
	}
	return out
}

func answered(o api.Offset) bool {
	return o.State != api.OffsetUnknown && o.State != api.OffsetNotCopied
}

// asked returns the offset that was to be translated.
func (t translation) asked(o api.Offset) *int64 {
	if t.query.reverse {
		return o.TargetOffset
	}
	return o.SourceOffset
}

// unanswered returns an error, for the exit code, if an offset or a named group has no translation.
func (t translation) unanswered() error {
	lost, all := 0, 0
	for _, o := range t.offsets {
		switch {
		case o.State == api.OffsetUnknown:
			lost++
			all++
		case answered(o):
			all++
		}
	}
	lonely := len(t.lonely())
	lost += lonely
	all += lonely
	switch {
	case lost == 0:
		return nil
	case lost == all && t.query.ofGroups():
		return errors.New("no translation: these groups have no committed offset in what the link copied")
	case lost == all:
		return errors.New("no translation: the link has no state for these partitions")
	}
	return ui.WithExitCode(ui.ExitPartial, fmt.Errorf("%d of %d offsets have no translation", lost, all))
}

// printTranslated writes the result to standard output, and notes to standard error.
func (a *app) printTranslated(t translation) error {
	if isJobFormat(a.Output) {
		return a.printJob(t)
	}
	if t.query.ofGroups() {
		notes := t.ages()
		if t.query.all && len(t.offsets) == 0 {
			notes = append(notes, "warning: no group has a committed offset in a topic that the link copies")
		}
		if a.Output == "csv" {
			notes = append(notes, t.notes()...)
		}
		a.note(append(notes, t.lonely()...))
		if a.Output == "csv" {
			return move.WriteCSV(&a.Terminal, t.places(), len(t.query.groups) == 1)
		}
	}
	return a.Print(api.Offsets{Schema: api.Schema, Offsets: t.offsets}, offsetTable(t.offsets, t.query.ofGroups()))
}

func (a *app) note(lines []string) {
	for _, l := range lines {
		fmt.Fprintln(a.Stderr, l)
	}
}

func offsetTable(os []api.Offset, groups bool) *ui.Table {
	if groups {
		return groupOffsetTable(os)
	}
	t := &ui.Table{Head: []string{"LINK", "TOPIC", "PARTITION", "SOURCE OFFSET", "TARGET TOPIC", "TARGET OFFSET", "STATE"}}
	for _, o := range os {
		t.Add(o.Link, o.Topic, strconv.Itoa(int(o.Partition)), ui.Offset(o.SourceOffset), o.TargetTopic, ui.Offset(o.TargetOffset), o.State)
	}
	return t
}

// groupOffsetTable is not for programs, so it shows names on the target only where they differ.
func groupOffsetTable(os []api.Offset) *ui.Table {
	t := &ui.Table{Head: []string{"GROUP", "TOPIC", "PARTITION", "SOURCE", "TARGET", "STATE"}}
	for _, o := range os {
		t.Add(names(o.Group, o.TargetGroup), names(o.Topic, o.TargetTopic), strconv.Itoa(int(o.Partition)),
			ui.Offset(o.SourceOffset), ui.Offset(o.TargetOffset), o.State)
	}
	return t
}

// names is a name on the source and, if it differs, on the target.
func names(src, dst string) string {
	if dst == src || dst == "" {
		return ui.Printable(src)
	}
	return ui.Printable(src) + " -> " + ui.Printable(dst)
}

// byTopic sorts offsets by topic and partition. A repeated partition is an error, since a job has one starting offset for each.
func byTopic(places []reset.Position) ([]reset.Position, error) {
	out := slices.Clone(places)
	slices.SortStableFunc(out, func(a, b reset.Position) int { return a.Key.Compare(b.Key) })
	for i := range out[:max(len(out)-1, 0)] {
		if out[i].Key == out[i+1].Key {
			return nil, ui.Usage(fmt.Errorf("%s is given twice, but a job has one starting offset for each partition", out[i].Key))
		}
	}
	return out, nil
}
