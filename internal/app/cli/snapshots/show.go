package snapshots

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"lockstep/checkpoint"
	"lockstep/checkpoint/reset"
	"lockstep/internal/app/cli/move"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/when"
	"lockstep/snapshot"
)

// choiceFlags say which positions of a snapshot are meant.
type choiceFlags struct{ groups, topics []string }

func (f *choiceFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&f.groups, "group", nil, "only this consumer group; may be repeated")
	cmd.Flags().StringArrayVar(&f.topics, "topic", nil, "only this topic, or some of its partitions as orders:0,1; may be repeated")
}

func (f *choiceFlags) choice() (snapshot.Choice, error) {
	topics, err := reset.ParseTopics(f.topics)
	if err != nil {
		return snapshot.Choice{}, ui.Usage(err)
	}
	return snapshot.Choice{Groups: f.groups, Topics: topics}, nil
}

func (a *app) snapshotShowCommand() *cobra.Command {
	var f choiceFlags
	cmd := &cobra.Command{
		Use:   "show NAME",
		Short: "Show what a snapshot holds",
		Long: `Show an overview of a snapshot, or with --group or --topic its committed offsets. -o json prints
the whole snapshot. -o csv prints the offsets as kafka-consumer-groups.sh --from-file reads
them. lockstep offsets import reads both.`,
		Example:           `  lockstep snapshot show 20260131-080000.000-primary --group billing`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: a.completeSnapshots,
		RunE: a.withArchive(func(cmd *cobra.Command, v *archive, args []string) error {
			return a.showSnapshot(cmd.Context(), v, args[0], &f)
		}),
	}
	f.add(cmd)
	return cmd
}

func (a *app) showSnapshot(ctx context.Context, v *archive, name string, f *choiceFlags) error {
	choice, err := f.choice()
	if err != nil {
		return err
	}
	s, err := v.get(ctx, name)
	if err != nil {
		return err
	}
	if s.Positions != nil || len(f.groups)+len(f.topics) > 0 {
		s.Positions, err = s.Chosen(choice)
		if err != nil {
			return ui.Usage(err)
		}
	}
	switch {
	case a.Output == "json":
		return a.Print(s, nil)
	case a.Output == "csv":
		a.tellMissing([]snapshotJSON{snapshotOf(name, s.Summary(), 0, nil)})
		return move.WriteCSV(&a.Terminal, resetPositions(s.Positions), len(f.groups) == 1)
	case len(f.groups)+len(f.topics) > 0:
		return storedPositions(s).Write(a.Stdout)
	}
	return overview(a.Stdout, name, s)
}

func resetPositions(ps []snapshot.Position) []reset.Position {
	out := make([]reset.Position, len(ps))
	for i, p := range ps {
		out[i] = reset.Position{Group: p.Group, Key: checkpoint.Key{Topic: p.Topic, Partition: p.Partition}, Offset: p.Offset, Metadata: &p.Metadata}
	}
	return out
}

// overview prints what a snapshot is, what it holds and lacks of each part, and its groups.
func overview(w io.Writer, name string, s *snapshot.Snapshot) error {
	fmt.Fprintf(w, "snapshot %s\n%s, %s ago, of cluster %s", name, when.Text(s.TakenAt.Truncate(time.Second)), ui.Age(s.TakenAt), s.Cluster)
	if s.By != "" {
		fmt.Fprintf(w, ", by %s", ui.Printable(s.By))
	}
	if why := snapshotOf(name, s.Summary(), 0, nil).why(); why != "" {
		fmt.Fprintf(w, ": %s", ui.Printable(why))
	}
	fmt.Fprintf(w, "\n\n")
	holds := holdings(s)
	t := &ui.Table{Head: []string{"PART", "HOLDS", "LACKS"}}
	for _, p := range snapshot.Parts() {
		why, _ := s.Lacks(p)
		t.Add(string(p), holds[p], why)
	}
	if err := t.Write(w); err != nil || len(s.Groups) == 0 {
		return err
	}
	fmt.Fprintln(w)
	return groupsTable(s).Write(w)
}

// holdings counts what a snapshot holds of each part. A part that could not be read is not empty.
func holdings(s *snapshot.Snapshot) map[snapshot.Part]string {
	known := func(is bool, text string) string {
		if !is {
			return "not known"
		}
		return text
	}
	out := map[snapshot.Part]string{
		snapshot.Groups:  known(s.Groups != nil, fmt.Sprintf("%s, %s", phrase.GroupedCount(len(s.Groups), "group"), phrase.GroupedCount(len(s.Positions), "committed offset"))),
		snapshot.Topics:  fmt.Sprintf("%s, %s", phrase.GroupedCount(len(s.Topics), "topic"), phrase.GroupedCount(s.Partitions(), "partition")),
		snapshot.Configs: known(len(s.Defaults) > 0 || len(s.Topics) == 0, fmt.Sprintf("%s of topics, %s", phrase.GroupedCount(s.Explicit(), "config"), phrase.GroupedCount(len(s.Defaults), "default"))),
		snapshot.ACLs:    known(s.ACLs != nil, phrase.GroupedCount(len(s.ACLs), "ACL")),
		snapshot.Quotas:  known(s.Quotas != nil, phrase.GroupedCount(len(s.Quotas), "limit")),
		snapshot.Users:   known(s.Users != nil, phrase.GroupedCount(len(s.Users), "SCRAM user")+", without secrets"),
	}
	if !s.Authorizer {
		out[snapshot.ACLs] = "none: the cluster has no authorizer"
	}
	return out
}

// groupsTable lists the groups with how far they were behind.
func groupsTable(s *snapshot.Snapshot) *ui.Table {
	t := &ui.Table{Head: []string{"GROUP", "TYPE", "STATE", "POSITIONS", "BEHIND"}}
	behind, count := make(map[string]int64), make(map[string]int)
	end := s.Ends()
	for _, p := range s.Positions {
		count[p.Group]++
		if e, ok := end(p.Topic, p.Partition); ok {
			behind[p.Group] += max(0, e-p.Offset)
		}
	}
	for i, g := range s.Groups {
		if i == move.MaxMoves {
			t.Add(fmt.Sprintf("and %d more", len(s.Groups)-i), "", "-o json has all", "", "")
			break
		}
		t.Add(g.Name, g.Type, g.State, strconv.Itoa(count[g.Name]), phrase.Grouped(behind[g.Name]))
	}
	return t
}

func storedPositions(s *snapshot.Snapshot) *ui.Table {
	t := &ui.Table{Head: []string{"GROUP", "PARTITION", "POSITION", "END", "METADATA"}}
	end := s.Ends()
	for _, p := range s.Positions {
		to := "-"
		if e, ok := end(p.Topic, p.Partition); ok {
			to = strconv.FormatInt(e, 10)
		}
		t.Add(p.Group, fmt.Sprintf("%s/%d", p.Topic, p.Partition), strconv.FormatInt(p.Offset, 10), to, p.Metadata)
	}
	return t
}
