package preview

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"lockstep/internal/app/cli/preview/fields"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/rules"
)

// How a topic is copied.
const (
	byRule    = "by_rule"
	unmasked  = "unmasked"
	notCopied = "no"
)

// stopsLane is the outcome of an unreadable record under on_error: stop. The others are those of package rules.
const stopsLane = "stops_lane"

// report is the output of rules test. Of the source's records it holds only what would arrive.
type report struct {
	Schema   int           `json:"schema"`
	Link     string        `json:"link"`
	Listing  int           `json:"listing"`
	Topics   []topicReport `json:"topics"`
	Warnings []string      `json:"warnings"`
}

type topicReport struct {
	Topic       string `json:"topic"`
	TargetTopic string `json:"target_topic,omitempty"`
	Copied      string `json:"copied"`         // byRule, unmasked or notCopied
	Why         string `json:"why,omitempty"`  // of notCopied
	Rule        *int   `json:"rule,omitempty"` // position in the link's rules

	Read       int                `json:"read"`
	Outcomes   map[string]int     `json:"outcomes,omitempty"`
	Records    []arrivingRecord   `json:"records,omitempty"`
	Unreadable []unreadableRecord `json:"unreadable,omitempty"` // the first few
	Warnings   []string           `json:"warnings,omitempty"`
	Error      string             `json:"error,omitempty"` // the topic cannot be read, or its rule cannot be applied to it

	Masks        []maskReport    `json:"masks,omitempty"`
	ClearFields  []clearField    `json:"clear_fields,omitempty"`
	ChangedForms []fields.Change `json:"changed_forms,omitempty"` // Warnings has them too

	droppable       bool     // on_error: drop would pass over a record that stops the lane
	versionWarnings []string // those of Warnings that are about the registry's versions
}

type maskReport struct {
	Mask          string `json:"mask"`
	Matched       int    `json:"matched"` // copied records that have its field, or whose schema has
	MayMiss       bool   `json:"may_miss,omitempty"`
	Missed        bool   `json:"missed,omitempty"`         // it was tested, and matched nothing
	NeedsOptional bool   `json:"needs_optional,omitempty"` // a record's schema lacks its field
}

// failure returns why the mask fails the test, or "".
func (m maskReport) failure() string {
	switch {
	case m.NeedsOptional:
		return "mask " + m.Mask + " would stop the lane, because a record's schema lacks its field"
	case m.Missed && !m.MayMiss:
		return "mask " + m.Mask + " matched nothing"
	}
	return ""
}

type arrivingRecord struct {
	Partition    int32           `json:"partition"`
	SourceOffset int64           `json:"source_offset"`
	Timestamp    int64           `json:"timestamp"`
	Key          json.RawMessage `json:"key"`
	Value        json.RawMessage `json:"value"`
	Tombstone    bool            `json:"tombstone,omitempty"`
	Headers      []header        `json:"headers,omitempty"`
}

type header struct {
	Name  string          `json:"name"`
	Value json.RawMessage `json:"value"`
}

type unreadableRecord struct {
	Partition    int32  `json:"partition"`
	SourceOffset int64  `json:"source_offset"`
	Why          string `json:"why"`
}

// failure returns an error if a lane would stop, a mask missed or a topic was not tested.
func (r report) failure() error {
	var stopping, failed []string
	var errs []error
	for _, t := range r.Topics {
		for _, m := range t.Masks {
			if why := m.failure(); why != "" {
				errs = append(errs, fmt.Errorf("%s: %s: %s", t.Topic, why, optionalRemedy))
			}
		}
		if t.droppable {
			stopping = append(stopping, t.Topic)
		}
		if t.Error != "" {
			failed = append(failed, t.Topic)
		}
	}
	if len(stopping) > 0 {
		errs = append(errs, fmt.Errorf("unreadable records would stop lanes of %s: correct the rule, or set on_error: drop", phrase.List(stopping)))
	}
	if len(failed) > 0 {
		errs = append(errs, fmt.Errorf("the test failed for %s", phrase.List(failed)))
	}
	return errors.Join(errs...)
}

func (r report) write(w io.Writer) error {
	for _, t := range r.Topics {
		if t.Copied == byRule {
			if err := t.write(w); err != nil {
				return err
			}
		}
	}
	for _, t := range r.Topics {
		switch t.Copied {
		case unmasked:
			ui.Printf(w, "%s → %s: copied unmasked, so every field stays in clear\n", t.Topic, t.TargetTopic)
		case notCopied:
			ui.Printf(w, "%s: not copied: %s\n", t.Topic, t.Why)
		}
	}
	for _, warning := range r.Warnings {
		ui.Printf(w, "warning: %s\n", warning)
	}
	return nil
}

// writeProblems prints the warnings and errors without the records.
func (r report) writeProblems(w io.Writer) {
	for _, t := range r.Topics {
		t.writeProblems(w, t.Topic+": ")
	}
	for _, warning := range r.Warnings {
		ui.Printf(w, "warning: %s\n", warning)
	}
}

func (t topicReport) write(w io.Writer) error {
	ui.Printf(w, "%s → %s: rules[%d], %s\n", t.Topic, t.TargetTopic, *t.Rule, t.counts())
	for _, r := range t.Records {
		fmt.Fprintf(w, "  partition %d, source offset %d\n", r.Partition, r.SourceOffset)
		// Records are not wrapped, so that they can be searched.
		line := func(name string, content []byte) {
			fmt.Fprintf(w, "    %s %s\n", name, ui.Harmless(string(abbreviated(content))))
		}
		line("key   ", r.Key)
		line("value ", r.Value)
		for _, h := range r.Headers {
			line("header "+ui.Printable(h.Name)+":", h.Value)
		}
	}
	masks, inClear := &ui.Table{Head: []string{"MASK", "MATCHED"}}, &ui.Table{Head: []string{"IN CLEAR", "TYPE", "LOOKS PERSONAL"}}
	for _, m := range t.Masks {
		masks.Add(m.Mask, phrase.GroupedCount(m.Matched, "record"))
	}
	for _, f := range t.ClearFields {
		inClear.Add(f.cells()...)
	}
	err := errors.Join(writeIndented(w, "  ", masks), writeIndented(w, "  ", inClear))
	t.writeProblems(w, "  ")
	fmt.Fprintln(w)
	return err
}

func (t topicReport) writeProblems(w io.Writer, prefix string) {
	for _, u := range t.Unreadable {
		ui.Printf(w, "%spartition %d, source offset %d: %s\n", prefix, u.Partition, u.SourceOffset, u.Why)
	}
	for _, warning := range t.Warnings {
		ui.Printf(w, "%swarning: %s\n", prefix, warning)
	}
	if t.Error != "" {
		ui.Printf(w, "%serror: %s\n", prefix, t.Error)
	}
}

// writeIndented prints a table that has rows, with a prefix on each line. Lines are not wrapped.
func writeIndented(w io.Writer, prefix string, t *ui.Table) error {
	if len(t.Rows) == 0 {
		return nil
	}
	var b strings.Builder
	err := t.Write(&b)
	for line := range strings.Lines(b.String()) {
		fmt.Fprintf(w, "%s%s", prefix, line)
	}
	return err
}

// counts returns such as "200 records read: 12 kept, 188 not sampled".
func (t topicReport) counts() string {
	var parts []string
	for _, o := range []rules.Outcome{rules.Kept, rules.Tombstoned, rules.Filtered, rules.NotSampled, rules.Dropped} {
		if n := t.Outcomes[o.String()]; n > 0 {
			parts = append(parts, phrase.Grouped(int64(n))+" "+strings.ReplaceAll(o.String(), "_", " "))
		}
	}
	if n := t.Outcomes[stopsLane]; n > 0 {
		parts = append(parts, phrase.Grouped(int64(n))+" would stop the lane")
	}
	return strings.TrimSuffix(phrase.GroupedCount(t.Read, "record")+" read: "+strings.Join(parts, ", "), ": ")
}
