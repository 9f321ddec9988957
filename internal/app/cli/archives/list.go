package archives

import (
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/feature/archive"
)

type listing struct {
	Schema         int           `json:"schema"`
	ClusterID      string        `json:"cluster_id"`
	Commit         int64         `json:"commit"`
	CommittedAt    time.Time     `json:"committed_at"`
	CompleteAt     time.Time     `json:"complete_at,omitzero"`
	RestorableFrom time.Time     `json:"restorable_from,omitzero"`
	KeepForSeconds float64       `json:"keep_for_seconds"` // 0 is forever
	Problems       []string      `json:"problems"`         // of the newest commit
	Bytes          int64         `json:"bytes"`
	Groups         int           `json:"groups"`
	Topics         []listedTopic `json:"topics"`
	Gaps           []archive.Gap `json:"gaps"`
}

type listedTopic struct {
	Name string `json:"name"`
	archive.Period
}

func (a app) listCommand() *cobra.Command {
	return a.reading(&cobra.Command{
		Use:   "list URL",
		Short: "Show the topics, the times that can be restored, and gaps",
		Long: `Show the topics, the times that can be restored, and gaps. A topic's row ends when it is deleted,
excluded, recreated or truncated; it can still be restored to a time from FROM to UNTIL.`,
		Example: `  lockstep archive list s3://bucket/kafka --key vault.key`,
	}, func(cmd *cobra.Command, from *archive.Archive) error {
		s, err := from.At(cmd.Context(), time.Time{})
		if err != nil {
			return err
		}
		l := listingOf(s)
		if err := a.Print(l, l.table(a.Output == "csv")); err != nil || a.Output != "table" {
			return err
		}
		fmt.Fprintln(a.Stdout)
		var gaps []string
		for _, g := range l.Gaps {
			gaps = append(gaps, fmt.Sprintf("%s (found at %s)", g, archive.TimeText(g.At)))
		}
		writeLines(a.Stdout, "gap", gaps)
		writeLines(a.Stdout, "incomplete", l.Problems)
		complete := "no commit is complete"
		if !l.CompleteAt.IsZero() {
			complete = "the newest complete commit is of " + timeAndAge(l.CompleteAt)
		}
		ui.WriteResult(a.Stdout, fmt.Sprintf("%s in %s, %s, %s; %s", ui.HumanBytes(float64(l.Bytes)), phrase.GroupedCount(l.Commit-s.Kept.After, "commit"),
			phrase.GroupedCount(l.Groups, "group"), phrase.GroupedCount(len(l.Gaps), "gap"), complete))
		return nil
	})
}

func timeAndAge(t time.Time) string {
	return fmt.Sprintf("%s (%s ago)", archive.TimeText(t), ui.Age(t))
}

func listingOf(s *archive.State) listing {
	groups := make(map[string]bool)
	for k := range s.Offsets {
		groups[k.Group] = true
	}
	l := listing{Schema: api.Schema, ClusterID: s.ClusterID, Commit: s.Number, CommittedAt: s.Time, CompleteAt: s.CompleteAt, Bytes: s.StoredBytes(), Groups: len(groups),
		RestorableFrom: s.RestorableFrom(), KeepForSeconds: s.KeepFor.Seconds(), Problems: append([]string{}, s.Problems()...), Topics: []listedTopic{}, Gaps: append([]archive.Gap{}, s.Gaps...)}
	for _, name := range command.SortedKeys(s.Periods) {
		for _, p := range s.Periods[name] {
			l.Topics = append(l.Topics, listedTopic{name, p})
		}
	}
	return l
}

// table fits 80 columns, so it leaves some to CSV.
func (l listing) table(csv bool) *ui.Table {
	t := &ui.Table{Head: []string{"TOPIC", "FROM", "UNTIL", "SIZE"}}
	if csv {
		t.Head = []string{"TOPIC", "FROM", "UNTIL", "ENDED", "PARTITIONS", "RECORDS", "BYTES"}
	}
	for _, topic := range l.Topics {
		from, until := "-", "-"
		if !topic.From.IsZero() {
			from, until = archive.TimeText(topic.From), archive.TimeText(topic.Until)
		}
		if csv {
			t.Add(topic.Name, from, until, strconv.FormatBool(topic.Ended), strconv.Itoa(topic.Partitions), strconv.FormatInt(topic.Records, 10), strconv.FormatInt(topic.Bytes, 10))
			continue
		}
		if topic.Until.Equal(l.CommittedAt) {
			until = "newest commit"
		}
		t.Add(topic.Name, from, until, ui.HumanBytes(float64(topic.Bytes)))
	}
	return t
}
