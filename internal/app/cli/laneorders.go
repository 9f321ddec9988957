package cli

import (
	"errors"

	"github.com/spf13/cobra"

	"lockstep/internal/app/ui"
	"lockstep/internal/model"
)

func (a *app) lanesRetryCommand() *cobra.Command {
	return a.lanesOrderCommand(model.OrderRetry, "retry", "Retry stopped lanes", "every stopped lane of the link",
		"Retry stopped lanes after the cause was fixed. If it is still there, the lane stops again. "+
			"A lane that stopped at a gap resumes after the lost range, which lockstep gaps lists.")
}

func (a *app) lanesRebuildCommand() *cobra.Command {
	return a.lanesOrderCommand(model.OrderRebuild, "rebuild", "Empty the target partitions of lanes and copy them again",
		"every lane stopped as target_lost, plan_lost, diverged or source_truncated",
		"Copy stopped lanes again from the log start offset. The target partition's records are deleted first, and a missing target topic "+
			"is recreated. Records that only the target has are exported to the node's data directory before that. Earlier offset translations become invalid. A running lane can be rebuilt only if lockstep verify found a mismatch in it, "+
			"or the target has deleted records that the source still has.")
}

func (a *app) lanesOrderCommand(kind model.OrderKind, name, short, allHelp, long string) *cobra.Command {
	var c ui.Consent
	var all, dropUnsaved bool
	cmd := &cobra.Command{
		Use:               name + " ([LINK:]TOPIC/PARTITION... | [LINK] --all)",
		Example:           "  lockstep lanes " + name + " dr:orders/3\n  lockstep lanes " + name + " dr --all --dry-run",
		Short:             short,
		Long:              long,
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: a.completeLanes,
		RunE: func(cmd *cobra.Command, args []string) error {
			orders, err := a.lanesOrAll(cmd, kind, args, all)
			if err != nil {
				return err
			}
			for i := range orders {
				orders[i].order.DropUnsaved = dropUnsaved
			}
			return a.give(cmd, &c, orders...)
		},
	}
	if kind == model.OrderRebuild {
		cmd.Flags().BoolVar(&dropUnsaved, "drop-unsaved", false, "delete the records that only the target has without exporting them")
	}
	a.AddLinkFlag(cmd, "link of --all, and of names without LINK: (default: the only link)")
	cmd.Flags().BoolVar(&all, "all", false, allHelp)
	c.AddFlags(cmd)
	return cmd
}

func (a *app) lanesSkipCommand() *cobra.Command {
	var c ui.Consent
	var to int64
	cmd := &cobra.Command{
		Use:   "skip [LINK:]TOPIC/PARTITION --to OFFSET",
		Short: "Resume a stopped lane at another source offset",
		Long: `Resume a stopped lane at the given source offset. Skipped records are not copied; lockstep gaps
lists them.`,
		Example:           `  lockstep lanes skip dr:orders/3 --to 17`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: a.completeLanes,
		RunE: func(cmd *cobra.Command, args []string) error {
			args, err := a.laneNames(cmd, args)
			if err != nil {
				return err
			}
			orders, err := laneOrders(model.OrderSkip, args)
			switch {
			case err != nil:
				return ui.Usage(err)
			case !cmd.Flags().Changed("to") || to < 0:
				return ui.Usage(errors.New("--to is required: the source offset at which to resume, 0 or more"))
			}
			orders[0].order.To = to
			return a.give(cmd, &c, orders...)
		},
	}
	cmd.Flags().Int64Var(&to, "to", 0, "source offset at which to resume")
	a.AddLinkFlag(cmd, linkOfNames)
	c.AddFlags(cmd)
	return cmd
}
