package archives

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/archive"
	"lockstep/internal/model"
)

type listing struct {
	Schema         int                 `json:"schema"`
	ClusterID      string              `json:"cluster_id"`
	Commit         int64               `json:"commit"`
	CommittedAt    time.Time           `json:"committed_at"`
	CompleteAt     time.Time           `json:"complete_at,omitzero"`
	RestorableFrom time.Time           `json:"restorable_from,omitzero"`
	KeepForSeconds float64             `json:"keep_for_seconds"` // 0 is forever
	Problems       []string            `json:"problems"`         // of the newest commit
	Bytes          int64               `json:"bytes"`
	Groups         int                 `json:"groups"`
	Topics         []listedTopic       `json:"topics"`
	Gaps           []archive.Gap       `json:"gaps"`
	Notes          []string            `json:"notes"`
	KeyPeriods     []archive.KeyPeriod `json:"key_periods"`
	Access         *archive.Access     `json:"access,omitempty"`       // absent if the key opens the oldest commit
	Transactions   *model.ArchiveCut   `json:"transactions,omitempty"` // of the newest commit
}

type listedTopic struct {
	Name string `json:"name"`
	archive.Period
}

func (a app) listCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list ARCHIVE",
		Short: "Show the topics, the times that can be restored, and gaps",
		Long: `Show the topics, the times that can be restored, and gaps. A topic's row ends when it is deleted,
truncated or no longer selected; it can still be restored to a time from FROM to UNTIL.`,
		Example: `  lockstep archive list vault
  lockstep archive list s3://bucket/kafka --key vault.key`,
	}
	atFlag := cmd.Flags().String("at", "", "show the archive as it was at this `time`, such as -2h (default: the newest commit)")
	return a.reading(cmd, func(cmd *cobra.Command, from *archive.Archive) error {
		at, err := parseAt(*atFlag)
		if err := cmp.Or(rejectEmpty(cmd, map[string]string{"at": *atFlag}), err); err != nil {
			return err
		}
		s, err := from.Salvage(cmd.Context(), at)
		if err != nil {
			return err
		}
		l := listingOf(s)
		l.Access, err = from.Access(cmd.Context(), s)
		if err != nil {
			return err
		}
		if err := a.Print(l, l.table(a.Output == "csv", at.IsZero())); err != nil || a.Output != "table" {
			return err
		}
		fmt.Fprintln(a.Stdout)
		gaps := xslices.Map(l.Gaps, func(g archive.Gap) string { return fmt.Sprintf("%s (found at %s)", g, archive.TimeText(g.At)) })
		writeLines(a.Stdout, "gap", gaps)
		writeLines(a.Stdout, "history", l.historyLines())
		writeLines(a.Stdout, "keys", l.keyLines())
		writeLines(a.Stdout, "transactions", archive.CutLines(l.Transactions))
		writeLines(a.Stdout, "note", l.Notes)
		writeLines(a.Stdout, "incomplete", l.Problems)
		complete := "no commit is complete"
		if !l.CompleteAt.IsZero() {
			complete = "the newest complete commit is of " + timeAndAge(l.CompleteAt)
		}
		if !at.IsZero() {
			complete = "up to that time, " + complete
		}
		ui.WriteResult(a.Stdout, fmt.Sprintf("%s in %s, %s, %s; %s", ui.HumanBytes(float64(l.Bytes)), phrase.GroupedCount(l.Commit-s.Kept.After, "commit"),
			phrase.GroupedCount(l.Groups, "group"), phrase.GroupedCount(len(l.Gaps), "gap"), complete))
		return nil
	})
}

func timeAndAge(t time.Time) string {
	return fmt.Sprintf("%s (%s)", archive.TimeText(t), ui.Ago(t))
}

// historyLines says why rows have ended, and what began the next row of their topic. The newest come first.
func (l listing) historyLines() (lines []string) {
	var ended []listedTopic
	next := make(map[listedTopic]archive.Reason)
	for i, t := range l.Topics {
		if t.EndedBy == "" {
			continue
		}
		ended = append(ended, t)
		if i+1 < len(l.Topics) && l.Topics[i+1].Name == t.Name && t.EndedBy != archive.ReasonTruncated {
			next[t] = l.Topics[i+1].BeganBy
		}
	}
	slices.SortStableFunc(ended, func(a, b listedTopic) int { return b.EndedAt.Compare(a.EndedAt) })
	for _, t := range ended {
		line := fmt.Sprintf("%s was %s at %s", t.Name, t.EndedBy.Text(), archive.TimeText(t.EndedAt))
		if t.HalfRestored {
			line += ", before a restore into it had finished"
		}
		if next[t] != "" {
			line += ", and then " + next[t].Text()
		}
		lines = append(lines, line)
	}
	return lines
}

// keyLines says which keys open which times, unless they have never changed.
func (l listing) keyLines() (lines []string) {
	if len(l.KeyPeriods) > 1 {
		for _, p := range l.KeyPeriods {
			keys := "keys that were not recorded"
			if len(p.Keys) > 0 {
				keys = "the public keys that end in " + phrase.List(p.Keys)
			}
			lines = append(lines, fmt.Sprintf("from %s: %s", archive.TimeText(p.From), keys))
		}
	}
	const rekey = "lockstep archive repair --rekey archives again what still needs older keys"
	switch a := l.Access; {
	case a != nil && a.Whole.IsZero():
		lines = append(lines, fmt.Sprintf("this key opens the commits from %s on, which is not enough for every topic; %s", archive.TimeText(a.From), rekey))
	case a != nil:
		lines = append(lines, fmt.Sprintf("this key opens the commits from %s on, and restores everything from %s on", archive.TimeText(a.From), archive.TimeText(a.Whole)))
	case len(lines) > 0 && l.KeyPeriods[len(lines)-1].Whole.IsZero():
		lines = append(lines, rekey)
	case len(lines) > 0:
		lines = append(lines, "each of the last keys restores everything from "+archive.TimeText(l.KeyPeriods[len(lines)-1].Whole)+" on")
	}
	return lines
}

func listingOf(s *archive.State) listing {
	groups := make(map[string]bool)
	for k := range s.Offsets {
		groups[k.Group] = true
	}
	l := listing{Schema: api.Schema, ClusterID: s.ClusterID, Commit: s.Number, CommittedAt: s.Time, CompleteAt: s.CompleteAt, Bytes: s.StoredBytes(), Groups: len(groups),
		RestorableFrom: s.RestorableFrom(), KeepForSeconds: s.KeepFor.Seconds(), Problems: append([]string{}, s.Problems()...), Topics: []listedTopic{}, Gaps: append([]archive.Gap{}, s.Gaps...)}
	l.KeyPeriods, l.Notes = append([]archive.KeyPeriod{}, s.KeyPeriods...), append([]string{}, s.ClockNotes(time.Time{})...)
	l.Transactions = s.Cut()
	if err := s.Loss(); err != nil {
		l.Problems = slices.Insert(l.Problems, 0, lossText(err))
	}
	for _, name := range command.SortedKeys(s.Periods) {
		l.Notes = append(l.Notes, s.Waiting(name)...)
		for _, p := range s.Periods[name] {
			l.Topics = append(l.Topics, listedTopic{name, p})
		}
	}
	return l
}

// table fits 80 columns, so it leaves some to CSV.
func (l listing) table(csv, newest bool) *ui.Table {
	t := &ui.Table{Head: []string{"TOPIC", "FROM", "UNTIL", "SIZE"}}
	if csv {
		t.Head = []string{"TOPIC", "FROM", "UNTIL", "ENDED", "PARTITIONS", "RECORDS", "BYTES", "BEGAN_BY", "ENDED_BY"}
	}
	for _, topic := range l.Topics {
		from, until := "-", "-"
		if !topic.From.IsZero() {
			from, until = archive.TimeText(topic.From), archive.TimeText(topic.Until)
		}
		if csv {
			t.Add(topic.Name, from, until, strconv.FormatBool(topic.Ended), strconv.Itoa(topic.Partitions), strconv.FormatInt(topic.Records, 10), strconv.FormatInt(topic.Bytes, 10),
				string(topic.BeganBy), string(topic.EndedBy))
			continue
		}
		if newest && topic.Until.Equal(l.CommittedAt) {
			until = "newest commit"
		}
		t.Add(topic.Name, from, until, ui.HumanBytes(float64(topic.Bytes)))
	}
	return t
}
