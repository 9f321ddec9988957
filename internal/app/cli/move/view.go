package move

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/api"
	"lockstep/checkpoint/reset"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/when"
)

const (
	// MaxMoves is how many moves a plan prints as text, and fetches records for. JSON has all moves.
	MaxMoves = 100
	keyWidth = 14 // of a record's key, quotes included
	maxLines = 20 // of one kind of remark
)

// places returns the offsets whose records the plan shows.
func (m *Mover) places() []reset.Place {
	seen := make(map[reset.Place]bool)
	var out []reset.Place
	for _, v := range m.Plan.Moves[:min(len(m.Plan.Moves), MaxMoves)] {
		for _, off := range []int64{v.Old, v.New} {
			if p := (reset.Place{Key: v.Key, Offset: off}); off >= 0 && v.Refused == "" && !seen[p] {
				seen[p] = true
				out = append(out, p)
			}
		}
	}
	return out
}

// position formats a committed offset; "none" if there is none.
func position(off int64) string {
	if off < 0 {
		return "none"
	}
	return strconv.FormatInt(off, 10)
}

// ShowPlan implements ui.View.
func (m *Mover) ShowPlan(w io.Writer) error {
	ui.Printf(w, "%s, on cluster %s\n", m.Does, m.Cluster.Name())
	shown := m.Plan.Moves[:min(len(m.Plan.Moves), MaxMoves)]
	for len(shown) > 0 {
		n := 1
		for n < len(shown) && shown[n].Group == shown[0].Group {
			n++
		}
		if err := m.showGroup(w, shown[:n]); err != nil {
			return err
		}
		shown = shown[n:]
	}
	if more := len(m.Plan.Moves) - MaxMoves; more > 0 {
		ui.Printf(w, "\nand %s more: -o json shows all\n", phrase.GroupedCount(more, "offset"))
	}
	fmt.Fprintln(w)
	m.remarks(w)
	fmt.Fprintln(w, m.summary())
	return nil
}

// showGroup shows the moves of one group: two lines for each, the old offset and the new one.
func (m *Mover) showGroup(w io.Writer, moves []reset.Move) error {
	ui.Printf(w, "\ngroup %s\n", ui.Printable(moves[0].Group))
	t := &ui.Table{Head: []string{"PARTITION", "OFFSET", "DIFFERENCE", "NEXT KEY", "NEXT TIME"}}
	for _, v := range moves {
		key, at := m.record(v, v.Old)
		t.Add(v.Key.String(), position(v.Old), "", key, at)
		if v.Refused != "" {
			t.Add("", "refused", "", "", "")
			continue
		}
		key, at = m.record(v, v.New)
		t.Add("", "-> "+position(v.New), difference(v), key, at)
	}
	return t.Write(w)
}

// difference formats the signed distance from a move's old offset to its new one.
func difference(v reset.Move) string {
	if v.Old < 0 || v.New < 0 {
		return ""
	}
	d := phrase.Grouped(v.New - v.Old)
	if v.New > v.Old {
		d = "+" + d
	}
	return d
}

// record returns the key and timestamp of the record that a consumer at off reads next.
func (m *Mover) record(v reset.Move, off int64) (key, at string) {
	r, ok := m.records[reset.Place{Key: v.Key, Offset: off}]
	switch {
	case !ok:
		return "", ""
	case errors.Is(r.Err, kerr.OffsetOutOfRange):
		return "", "outside the log"
	case r.Err != nil:
		return "", "not read"
	case r.End:
		return "", "end"
	case r.Key == nil:
		return "null", timeText(r.Time)
	}
	return CutKey(string(r.Key)), timeText(r.Time)
}

func timeText(t time.Time) string {
	if t.UnixMilli() < 0 {
		return "no time"
	}
	return when.Text(t)
}

// CutKey quotes a key as Go does, so that every byte can be printed, and cuts it to the column's width.
func CutKey(key string) string { return ui.Clip(strconv.Quote(key), keyWidth) }

// remarks prints the warnings, refusals and notes below the tables.
func (m *Mover) remarks(w io.Writer) {
	for _, text := range FirstOf(m.Plan.Warnings) {
		ui.Printf(w, "warning: %s\n", text)
	}
	tell(w, "refused", m.Plan.Moves, func(v reset.Move) string { return v.Refused })
	tell(w, "note", m.Plan.Moves, func(v reset.Move) string { return v.Note })
}

// FirstOf returns the first lines of many, and a last one that counts the rest.
func FirstOf(lines []string) []string {
	if more := len(lines) - maxLines; more > 0 {
		return append(lines[:maxLines:maxLines], fmt.Sprintf("and %d more: -o json shows all", more))
	}
	return lines
}

// tell prints one kind of remark about moves. Each distinct text appears once per group, with its partitions.
func tell(w io.Writer, kind string, moves []reset.Move, of func(reset.Move) string) {
	type about struct{ group, text string }
	var order []about
	where := make(map[about][]string)
	for _, v := range moves {
		if text := of(v); text != "" {
			a := about{v.Group, text}
			if where[a] == nil {
				order = append(order, a)
			}
			where[a] = append(where[a], v.Key.String())
		}
	}
	var lines []string
	for _, a := range order {
		lines = append(lines, fmt.Sprintf("%s: group %s, %s: %s", kind, ui.Printable(a.group), phrase.List(where[a]), ui.Harmless(a.text)))
	}
	for _, l := range FirstOf(lines) {
		ui.Printf(w, "%s\n", l)
	}
}

// summary counts the moves.
func (m *Mover) summary() string {
	moving, same, denied := 0, m.settled, 0
	for _, v := range m.Plan.Moves {
		switch {
		case v.Refused != "":
			denied++
		case v.Old == v.New:
			same++
		default:
			moving++
		}
	}
	out := phrase.GroupedCount(moving, "offset") + " to change"
	if same > 0 {
		out += fmt.Sprintf(", %d unchanged", same)
	}
	if denied > 0 {
		out += fmt.Sprintf(", %d refused", denied)
	}
	return out
}

// ShowResult implements ui.View.
func (m *Mover) ShowResult(w io.Writer) error {
	tell(w, "refused", m.Plan.Moves, func(v reset.Move) string { return v.Refused })
	tell(w, "failed", m.Plan.Moves, func(v reset.Move) string { return v.Error })
	ui.Printf(w, "written %d, verified %d\n", m.Counts.Written, m.Counts.Verified)
	if m.ID != "" {
		ui.Printf(w, "to undo: %s %s\n", m.Again, m.ID)
	}
	return nil
}

// Response is a plan, or how it ended, as JSON.
type Response struct {
	Schema   int        `json:"schema"`
	Cluster  string     `json:"cluster"`
	Does     string     `json:"does"`
	Warnings []string   `json:"warnings"`
	Moves    []moveJSON `json:"moves"`
	Settled  int        `json:"settled"` // offsets skipped because they are correct already
	Written  int        `json:"written"`
	Verified int        `json:"verified"`
	Undo     string     `json:"undo,omitempty"` // the id under which the old offsets are stored
}

type moveJSON struct {
	Group     string      `json:"group"`
	Topic     string      `json:"topic"`
	Partition int32       `json:"partition"`
	Old       *int64      `json:"old"` // null: no committed offset
	New       *int64      `json:"new"`
	OldRecord *recordJSON `json:"old_record,omitempty"` // only of the first moves
	NewRecord *recordJSON `json:"new_record,omitempty"`
	Note      string      `json:"note,omitempty"`
	Refused   string      `json:"refused,omitempty"`
	Done      bool        `json:"done"`
	Error     string      `json:"error,omitempty"`
}

// recordJSON is the record that a consumer at an offset reads next.
type recordJSON struct {
	Offset *int64  `json:"offset,omitempty"`
	Key    *string `json:"key,omitempty"` // quoted as Go does; left out when the record has none
	Time   string  `json:"time,omitempty"`
	End    bool    `json:"end,omitempty"` // there is no record
	Error  string  `json:"error,omitempty"`
}

// Answer implements ui.View.
func (m *Mover) Answer() any { return m.Moves() }

// Moves returns the plan and its result for JSON.
func (m *Mover) Moves() Response {
	out := Response{Schema: api.Schema, Cluster: m.Cluster.Name(), Does: m.Does, Warnings: append([]string{}, m.Plan.Warnings...),
		Moves: make([]moveJSON, len(m.Plan.Moves)), Settled: m.settled, Written: m.Counts.Written, Verified: m.Counts.Verified, Undo: m.ID}
	for i, v := range m.Plan.Moves {
		out.Moves[i] = moveJSON{Group: v.Group, Topic: v.Topic, Partition: v.Partition, Old: api.Known(v.Old), New: api.Known(v.New), Note: v.Note,
			OldRecord: m.recordJSON(v, v.Old), NewRecord: m.recordJSON(v, v.New), Refused: v.Refused, Done: v.Done, Error: v.Error}
	}
	return out
}

func (m *Mover) recordJSON(v reset.Move, off int64) *recordJSON {
	r, ok := m.records[reset.Place{Key: v.Key, Offset: off}]
	switch {
	case !ok:
		return nil
	case r.Err != nil:
		return &recordJSON{Error: r.Err.Error()}
	case r.End:
		return &recordJSON{End: true}
	}
	out := &recordJSON{Offset: &r.Offset, Time: timeText(r.Time)}
	if r.Key != nil {
		out.Key = new(strconv.Quote(string(r.Key)))
	}
	return out
}

// WriteCSV prints offsets in Kafka's format, which cannot protect a group's name from a spreadsheet.
func WriteCSV(tty *ui.Terminal, ps []reset.Position, alone bool) error {
	if i := slices.IndexFunc(ps, func(p reset.Position) bool { return ui.IsFormula(p.Group) }); i >= 0 && !alone {
		ui.Printf(tty.Stderr, "warning: do not open this in a spreadsheet, which would run group %q as a formula; Kafka's format cannot escape it\n", ps[i].Group)
	}
	return reset.WriteCSV(tty.Stdout, ps, alone)
}
