package recovery

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/model"
)

func (a *app) failoverCarryCommand() *cobra.Command {
	var c ui.Consent
	var groups []string
	cmd := &cobra.Command{
		Use:   "carry [LINK]",
		Short: "Carry over offsets that were committed on the old source",
		Long: `Commit on the target the offsets that groups have committed on the old source since a failover, so
that they do not read those records again. It never moves a group back. Stop its members first.`,
		Example: `  lockstep failover carry dr
  lockstep failover carry dr --group billing`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.withRunner(cmd, standby.RunOptions{}, func(d api.FailoverKeeper) error {
				carry := &groupsOrder{changed: "has committed while the prompt was open", keeper: d, link: command.Link(cmd), warnings: a.Stderr,
					order: model.Order{Kind: model.OrderCarry, Groups: groups, By: standby.Operator(), Reason: c.Reason}}
				return a.CarryOut(cmd, &c, ui.Change{Plan: carry.plan, Recheck: carry.recheck, Do: carry.do, Next: a.Line("status"), OfGroups: true})
			})
		},
	}
	c.AddFlags(cmd)
	cmd.Flags().StringArrayVar(&groups, "group", nil, "only this group, by its name on the source; repeat it for more")
	return a.OneLink(cmd)
}

// groupsOrder has this process or a service move the offsets of the partitions that its plan has shown.
type groupsOrder struct {
	changed  string             // says why a partition was not in that plan
	keeper   api.FailoverKeeper // a standby.Runner or an api.Client
	link     string
	order    model.Order
	shown    []model.OrderStep
	warnings io.Writer
}

func (c *groupsOrder) send(ctx context.Context, dryRun bool) ([]model.OrderStep, error) {
	c.order.DryRun = dryRun
	if own, local := c.keeper.(*standby.Runner); local {
		return own.Offline.MoveGroups(ctx, c.link, c.order)
	}
	return c.keeper.(api.Carer).Order(ctx, c.link, c.order)
}

func (c *groupsOrder) plan(ctx context.Context) (_ []model.OrderStep, err error) {
	c.shown, err = c.send(ctx, true)
	if len(c.shown) > 0 && c.shown[0].Warning != "" {
		ui.WriteHanging(c.warnings, "warning: ", c.shown[0].Warning)
		c.shown = c.shown[1:]
	}
	return c.shown, err
}

func (c *groupsOrder) recheck(ctx context.Context) error {
	now, err := c.send(ctx, true)
	for _, s := range now {
		if s.Does != "" && !slices.ContainsFunc(c.shown, func(shown model.OrderStep) bool { return shown.Subject == s.Subject }) {
			return ui.Refused(errors.New(s.Subject + " " + c.changed + ": nothing was done; run the command again"))
		}
	}
	return err
}

func (c *groupsOrder) do(ctx context.Context) ([]model.OrderStep, error) { return c.send(ctx, false) }
