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
	c := &cobra.Command{
		Use:   "gaps [LINK]",
		Short: "List source offsets that could not be copied",
		Long: `List the ranges of source offsets that could not be copied. It queries the running service, or
else reads the state topic on the target.`,
		Example: `  lockstep gaps`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			out := api.Gaps{Schema: api.Schema, Gaps: []api.Gap{}}
			err := a.askTarget(cmd, command.Link(cmd), func(b api.Backend, name string) error {
				gaps, err := b.Gaps(cmd.Context(), name)
				out.Gaps = append(out.Gaps, gaps...)
				return err
			})
			if err != nil {
				return err
			}
			out.Total = len(out.Gaps)
			if err := a.Print(out, a.gapsTable(out.Gaps)); err != nil || a.Output != "table" {
				return err
			}
			a.gapRemedies(out.Gaps)
			return nil
		},
	}
	return a.AnyLink(c)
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
