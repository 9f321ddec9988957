package recovery

import (
	"errors"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/model"
)

// RepairGroupsCommand returns `groups repair`. Like a failover, it needs neither the source nor a running service.
func RepairGroupsCommand(e *command.Env) *cobra.Command {
	a := &app{Env: e}
	var c ui.Consent
	var all bool
	cmd := &cobra.Command{
		Use:   "repair [LINK] GROUP...",
		Short: "Move groups to where they skip nothing on the target",
		Long: `Move groups on the target back before records that they would skip, or forward past those that they
would read again for no reason. A group that was moved back stays there until a failover, or
until groups accept. It needs neither the source nor a running service, and works after a failover too.`,
		Example: `  lockstep groups repair billing --link dr
  lockstep groups repair --all --link dr --dry-run`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, groups []string) error {
			if all == (len(groups) > 0) {
				return ui.Usage(errors.New("name groups, or give --all"))
			}
			return a.withRunner(cmd, standby.RunOptions{}, func(keeper api.FailoverKeeper) error {
				order := model.Order{Kind: model.OrderRepair, Groups: groups, By: standby.Operator(), Reason: c.Reason}
				r := &groupsOrder{keeper: keeper, link: command.Link(cmd), order: order, warnings: a.Stderr, changed: "has to be moved too, since the prompt was opened"}
				return a.CarryOut(cmd, &c, ui.Change{Plan: r.plan, Recheck: r.recheck, Do: r.do, Next: a.Line("status")})
			})
		},
	}
	c.AddFlags(cmd)
	cmd.Flags().BoolVar(&all, "all", false, "every group that would skip or repeat records")
	return a.OneLink(cmd)
}
