package cli

import (
	"errors"
	"time"

	"github.com/spf13/cobra"

	"lockstep/config"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
)

func (a *app) topicsRepairCommand() *cobra.Command {
	c := ui.Consent{Timeout: 10 * time.Minute}
	cmd := &cobra.Command{
		Use:   "repair [LINK | LINK:TOPIC...]",
		Short: "Add the replicas that mirrors and the state topic lack",
		Long: `Add replicas to mirrors and the state topic that have fewer than the source's topics, or than
replication_factor. New replicas go to other racks first, and none is moved or removed. Once they
are in sync, min.insync.replicas is raised. The link can run meanwhile.

The brokers copy whole partitions without a throttle, so name large topics one at a time. They
continue after --timeout. The command needs both clusters, and ALTER on the target cluster.`,
		Example: `  lockstep topics repair dr --dry-run
  lockstep topics repair dr:orders`,
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: a.completeCopied,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.CheckConsent(&c); err != nil {
				return err
			}
			orders, err := a.ordersOrOnlyLink(cmd, "", args)
			if err != nil {
				return err
			}
			if len(orders) > 1 {
				return ui.Usage(errors.New("repair one link at a time"))
			}
			cfg, err := a.Load(cmd)
			if err != nil {
				return err
			}
			offline := standby.NewOffline(cmd.Context(), cfg, command.NewLogger(a.Stderr, config.Log{Level: "warn"}))
			defer offline.Close()
			r := &standby.Repair{Offline: offline, Link: orders[0].link, Topics: orders[0].order.Topics, Progress: a.replicaProgress()}
			return a.CarryOut(cmd, &c, ui.Change{Plan: r.Plan, Do: r.Do, Next: a.Line("validate")})
		},
	}
	a.AddLinkFlag(cmd, "link name (default: the only link)")
	c.AddFlags(cmd)
	return cmd
}

// replicaProgress returns a function that prints what a repair waits for, at most every five seconds.
func (a *app) replicaProgress() func(partitions int) {
	var last time.Time
	return func(partitions int) {
		if partitions > 0 && time.Since(last) >= 5*time.Second {
			last = time.Now()
			ui.Printf(a.Stderr, "waiting for the new replicas of %s to catch up\n", phrase.GroupedCount(partitions, "partition"))
		}
	}
}
