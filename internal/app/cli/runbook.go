package cli

import (
	"cmp"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/internal/app/manual"
	"lockstep/internal/app/ui"
)

func (a *app) runbookCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "runbook [NAME[#SECTION]]",
		Short: "Print a runbook or another page of the manual",
		Long: `Print a runbook or another page of the manual. Without a name, list the runbooks by symptom.
The page index lists all others. A running service has the same pages at /docs/.`,
		Example: `  lockstep runbook
  lockstep runbook source-down
  lockstep runbook verify#after-a-mismatch`,
		Args:      cobra.MaximumNArgs(1),
		ValidArgs: manual.Names(),
		RunE: func(_ *cobra.Command, args []string) error {
			if err := a.CheckOutput("table"); err != nil {
				return err
			}
			page, err := manual.Text(strings.Join(args, ""))
			if err != nil {
				return ui.Usage(err)
			}
			_, err = io.WriteString(a.Stdout, manual.Plain(page, min(cmp.Or(ui.Width(a.Stdout), helpWidth), helpWidth), ui.Wrap))
			return err
		},
	}
}
