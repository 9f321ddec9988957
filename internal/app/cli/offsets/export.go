package offsets

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"lockstep/checkpoint/reset"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/cli/move"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
)

func (a *app) offsetsExportCommand() *cobra.Command {
	var f offsetsFlags
	c := &cobra.Command{
		Use:   "export [LINK] (--group G | --all-groups)",
		Short: "Write committed offsets to standard output",
		Long: `Write the committed offsets of consumer groups to standard output, as CSV (the default) or JSON.
lockstep offsets import reads both.

The CSV is what kafka-consumer-groups.sh --from-file reads: topic,partition,offset for one
--group, otherwise group,topic,partition,offset. It has no header, and names are not changed for
spreadsheets. JSON also has the commit metadata and the cluster's id, so that an import into the
wrong cluster is rejected.`,
		Example: `  lockstep offsets export --link dr --group billing > billing.csv
  lockstep offsets export --link dr --side source --all-groups -o json > offsets.json`,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.exportOffsets(cmd, &f) },
	}
	f.addSide(c)
	f.addChoice(c)
	return c
}

func (a *app) exportOffsets(cmd *cobra.Command, f *offsetsFlags) error {
	if !cmd.Flags().Changed("output") {
		a.Output = "csv"
	}
	if err := a.CheckOutput("csv", "json"); err != nil {
		return err
	}
	if err := f.check(); err != nil {
		return ui.Usage(err)
	}
	if len(f.groups) == 0 && !f.allGroups {
		return ui.Usage(errors.New("name groups with --group, or give --all-groups"))
	}
	topics, err := reset.ParseTopics(f.topics)
	if err != nil {
		return ui.Usage(err)
	}
	s, err := a.sides(cmd)
	if err != nil {
		return err
	}
	defer s.Close()
	c, err := s.cluster(f.side)
	if err != nil {
		return err
	}
	p, err := f.observe(cmd.Context(), c)
	if err != nil {
		return err
	}
	if err := unread(p); err != nil { // a file that lacks a group looks as if the group had nothing
		return fmt.Errorf("nothing is exported, because some groups cannot be read: %w", err)
	}
	is := chosen(topics)
	ps := slices.DeleteFunc(reset.Of(p.Groups), func(p reset.Position) bool { return !is(p.Key) })
	if len(ps) == 0 && f.allGroups {
		return fmt.Errorf("no committed offsets on cluster %s", c.Name())
	}
	for _, g := range f.groups {
		if !slices.ContainsFunc(ps, func(p reset.Position) bool { return p.Group == g }) {
			return fmt.Errorf("nothing is exported: group %q has no such committed offsets on cluster %s", g, c.Name())
		}
	}
	for _, g := range command.SortedKeys(p.Groups) {
		if n := len(p.Groups[g].Unstable); n > 0 {
			fmt.Fprintf(a.Stderr, "group %s: %s skipped, which an open transaction is about to change\n", ui.Printable(g), phrase.GroupedCount(n, "offset"))
		}
	}
	if a.Output == "json" {
		id, err := c.ID(cmd.Context())
		if err != nil {
			return fmt.Errorf("read the id of cluster %s: %w", c.Name(), err)
		}
		return reset.Export(a.Stdout, reset.Origin{Cluster: c.Name(), ClusterID: id}, ps)
	}
	return move.WriteCSV(&a.Terminal, ps, len(f.groups) == 1)
}
