package cli

import (
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
)

func (a *app) gapsCommand() *cobra.Command {
	var export string
	c := &cobra.Command{
		Use:   "gaps [LINK]",
		Short: "List gaps, and the records that only one cluster has",
		Long: `List the ranges of source offsets that could not be copied, and then all records that only one
cluster has. It queries the running service, or else reads the clusters. The CSV has only the gaps.
Exit codes of --export: 0 done; 5 some listed records or partitions cannot be read.`,
		Example: `  lockstep gaps
  lockstep gaps dr --export differences.jsonl`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("export") {
				return a.exportDifferences(cmd, export)
			}
			return a.listGaps(cmd)
		},
	}
	c.Flags().StringVar(&export, "export", "", "write the records that only one cluster has to this file, as JSON lines")
	return a.AnyLink(c)
}

func (a *app) listGaps(cmd *cobra.Command) error {
	out := gapsAnswer{Gaps: api.Gaps{Schema: api.Schema, Gaps: []api.Gap{}}, Differences: []api.RecordDifference{}}
	err := a.askTarget(cmd, command.Link(cmd), func(b api.Backend, name string) error {
		gaps, err := b.Gaps(cmd.Context(), name)
		out.Gaps.Gaps = append(out.Gaps.Gaps, gaps...)
		if err == nil && a.Output != "csv" {
			out.addDifferences(cmd.Context(), b, name)
		}
		return err
	})
	if err != nil {
		return err
	}
	out.Total = len(out.Gaps.Gaps)
	if err := a.Print(out, a.gapsTable(out.Gaps.Gaps)); err != nil || a.Output != "table" {
		return err
	}
	a.gapRemedies(out.Gaps.Gaps)
	return a.writeDifferences(out)
}

func (a *app) gapsTable(gaps []api.Gap) *ui.Table {
	t := &ui.Table{Head: []string{"LINK", "TOPIC", "PARTITION", "FROM", "TO", "OFFSETS", "REASON", "AT"}}
	for _, g := range gaps {
		t.Add(g.Link, g.Topic, strconv.Itoa(int(g.Partition)), strconv.FormatInt(g.From, 10),
			strconv.FormatInt(g.To, 10), strconv.FormatInt(g.Offsets, 10), g.Reason, g.At.UTC().Format(time.RFC3339))
	}
	return t
}

// gapRemedies prints each remedy once, below the table.
func (a *app) gapRemedies(gaps []api.Gap) {
	printed := map[string]bool{"": true}
	for _, g := range gaps {
		if !printed[g.Remedy] {
			printed[g.Remedy] = true
			ui.Printf(a.Stdout, "\n%s:%s/%d: %s\n", g.Link, g.Topic, g.Partition, g.Reason)
			a.remedy(g.Remedy)
		}
	}
}
