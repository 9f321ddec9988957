package recovery

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/failover"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/latecommit"
	"lockstep/internal/feature/linkstate"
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
			if _, err := a.Direct(cmd, "failover carry"); err != nil {
				return err
			}
			return a.withRunner(cmd, standby.RunOptions{}, func(d api.FailoverKeeper) error {
				s, err := d.(*standby.Runner).Offline.ForFailover(cmd.Context(), command.Link(cmd))
				if err != nil {
					return err
				}
				carry := &carrier{s: s, groups: groups, warnings: a.Stderr}
				return a.CarryOut(cmd, &c, ui.Change{Plan: carry.plan, Do: carry.do, Next: a.Line("status")})
			})
		},
	}
	c.AddFlags(cmd)
	cmd.Flags().StringArrayVar(&groups, "group", nil, "only this group, by its name on the source; repeat it for more")
	return a.OneLink(cmd)
}

// carrier commits the offsets that its plan has shown.
type carrier struct {
	s        *failover.Standby
	groups   []string
	rows     []checkpoint.Row
	warnings io.Writer
}

func (c *carrier) plan(ctx context.Context) (steps []model.OrderStep, err error) {
	if r := c.s.State().Check(linkstate.Carry); r != nil {
		return nil, ui.Refused(r)
	}
	c.rows, err = latecommit.Find(ctx, c.s)
	if err != nil {
		return nil, fmt.Errorf("read the groups of cluster %s: %w", c.s.Src.Name(), err)
	}
	if run, open := c.s.Journal.Open(); open && len(c.rows) == 0 {
		return nil, ui.Refused(&failover.UnderwayError{Run: run})
	}
	if names := latecommit.Reading(ctx, c.s); len(names) > 0 {
		ui.WriteHanging(c.warnings, "warning: ", fmt.Sprintf("%s with members on %s (%s) can commit again: stop them, and repeat this command",
			phrase.Count(len(names), "group"), c.s.Src.Name(), phrase.List(names)))
	}
	c.rows = xslices.Filter(c.rows, func(r checkpoint.Row) bool { return len(c.groups) == 0 || slices.Contains(c.groups, r.Group) })
	steps = xslices.Map(c.rows, c.step)
	for _, group := range c.groups {
		if !slices.ContainsFunc(c.rows, func(r checkpoint.Row) bool { return r.Group == group }) {
			steps = append(steps, model.OrderStep{Subject: c.s.Link.Name + ":" + group, Refused: "no group of that name has later commits to carry over"})
		}
	}
	return steps, nil
}

func (c *carrier) step(r checkpoint.Row) model.OrderStep {
	from := "no offset"
	if r.Target >= 0 {
		from = fmt.Sprint(r.Target)
	}
	s := model.OrderStep{Subject: fmt.Sprintf("%s:%s %s", c.s.Link.Name, r.Group, r.Key), State: finding.LaterCommits.Name,
		Does: fmt.Sprintf("target %s/%d: %s -> %d, past %s that it has read on %s", r.DstTopic, r.Partition, from, r.Translated, phrase.Count(int(r.Again), "record"), c.s.Src.Name())}
	if r.Blocked {
		s.Does, s.Refused = "", "the group has members on "+c.s.Dst.Name()+": stop them first"
	}
	return s
}

func (c *carrier) do(ctx context.Context) ([]model.OrderStep, error) {
	steps := xslices.Map(c.rows, c.step)
	carried, err := latecommit.Carry(ctx, c.s, c.rows)
	for i, r := range carried {
		switch {
		case r.State == checkpoint.StateSynced:
			steps[i].Done, steps[i].Refused = true, ""
		case steps[i].Refused == "":
			steps[i].Error = r.Detail
		}
	}
	return steps, err
}
