package recovery

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// repairCheckWithin bounds sinceRepairs.
const repairCheckWithin = 5 * time.Second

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
				return a.CarryOut(cmd, &c, ui.Change{Plan: r.plan, Recheck: r.recheck, Do: r.do, Next: a.Line("status"), OfGroups: true,
					WhyNothing: "no other offset on the target would spare a group a skip or a repeat. After a failover, a higher offset there counts as the application's"})
			})
		},
	}
	c.AddFlags(cmd)
	cmd.Flags().BoolVar(&all, "all", false, "every group that would skip or repeat records")
	return a.OneLink(cmd)
}

// sinceRepairs returns the groups of a failover without the remedies that are no longer needed. If it cannot tell, they stay.
func sinceRepairs(ctx context.Context, keeper api.FailoverKeeper, p model.FailoverPlan) []model.GroupOutcome {
	if !slices.ContainsFunc(p.Groups, func(g model.GroupOutcome) bool { return g.Remedy != "" }) {
		return p.Groups
	}
	ctx, done := waiting.Optional(ctx, repairCheckWithin)
	defer done()
	named := xslices.Map(xslices.Filter(p.Groups, func(g model.GroupOutcome) bool { return g.Remedy != "" }), func(g model.GroupOutcome) string { return g.Group })
	steps, err := (&groupsOrder{keeper: keeper, link: p.Link, order: model.Order{Kind: model.OrderRepair, Groups: named}}).send(ctx, true)
	return xslices.Map(p.Groups, func(g model.GroupOutcome) model.GroupOutcome {
		due := func(s model.OrderStep) bool { return strings.HasPrefix(s.Subject+" ", p.Link+":"+g.Group+" ") }
		if err == nil && g.Remedy != "" && !slices.ContainsFunc(steps, due) {
			g.Remedy, g.Detail = "", "as the failover left it; a repair would not move it now"
		}
		return g
	})
}
