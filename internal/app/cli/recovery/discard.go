package recovery

import (
	"errors"
	"time"

	"github.com/spf13/cobra"

	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/model"
)

func (a *app) failoverDiscardCommand() *cobra.Command {
	c := failoverConsent{RunOptions: standby.RunOptions{Kind: model.KindDiscard}}
	cmd := &cobra.Command{
		Use:   "discard [LINK] [RUN]",
		Short: "Make the target a standby again after an exercise",
		Long: `Undo a failover that production never followed: the newest one, or RUN. It prints a plan, prompts,
exports what clients wrote to the target, and copies those partitions again. It needs the source.
Exit codes: 0 done; 3 not possible now, as while clients still use the target.`,
		Example: `  lockstep failover discard dr --dry-run
  lockstep failover discard dr --export exercise.jsonl`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				if args[0] == "" { // an empty shell variable must not select the newest
					return ui.Usage(errors.New("the run's ID is empty"))
				}
				c.req.Options.Discards = args[0]
			}
			return a.failOver(cmd, command.Link(cmd), c)
		},
	}
	c.Timeout = time.Hour
	c.AddFlags(cmd)
	a.AddVerbose(cmd)
	cmd.Flags().StringVar(&c.Export, "export", standby.DiscardExport(standby.ExportName),
		"file or directory for the records that clients wrote to the target; %s is the run's ID. Without it, node.data_dir is used if the current directory is not writable")
	cmd.Flags().BoolVar(&c.req.Options.DropUnsaved, "drop-unsaved", false, "delete what clients wrote to the target without exporting it")
	cmd.Flags().Var((*command.Seconds)(&c.req.Options.Quiet), "quiet", "how long the target must be without writes (default 10s)")
	return a.OneLink(cmd)
}
