package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/model"
)

func (a *app) clusterCommand() *cobra.Command {
	c := &cobra.Command{
		Use:     "cluster",
		Short:   "List, drain and remove Lockstep nodes (not Kafka brokers)",
		Example: `  lockstep cluster members`,
	}
	c.AddCommand(a.clusterMembersCommand(), a.clusterDrainCommand(), a.clusterRemoveCommand(), a.clusterBackupCommand())
	return c
}

func (a *app) clusterMembersCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "members",
		Short: "List the nodes with role, state and lanes",
		Long: `List the nodes with role, state and lanes; any node can be queried. A silent node loses its
lanes within seconds. A node in config_conflict gets no lanes, because its configuration differs
from the active one in the keys shown.`,
		Example: `  lockstep cluster members`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			svc, err := a.asked(cmd)
			if err != nil {
				return err
			}
			c, err := svc.Cluster(cmd.Context())
			if err != nil {
				return err
			}
			if w := quorumWarning(c); w != "" {
				fmt.Fprintln(a.Stderr, "warning:", w)
			}
			return a.Print(c, a.membersTable(c))
		},
	}
}

func (a *app) membersTable(c api.Cluster) *ui.Table {
	t := &ui.Table{Head: []string{"NODE", "STATE", "ROLE", "LANES", "BYTES/S", "HEARD", "VERSION", "CONFIG", "DETAIL"}}
	for _, m := range c.Members {
		role := "follower"
		switch {
		case m.Leader:
			role = "leader"
		case !m.Voter:
			role = "no vote"
		}
		rate, heard := "-", "-"
		if m.BytesPerSecond != nil {
			rate = fmt.Sprintf("%.0f", *m.BytesPerSecond)
		}
		if m.HeardSeconds != nil {
			heard = fmt.Sprintf("%.1f s ago", *m.HeardSeconds)
		}
		t.Add(m.ID, m.State, role, fmt.Sprint(m.Lanes), rate, a.Cell(heard, m.HeardSeconds), cmp.Or(m.Version, "-"), cmp.Or(m.Config, "-"), cmp.Or(strings.Join(m.Conflict, ", "), "-"))
	}
	return t
}

func (a *app) clusterDrainCommand() *cobra.Command {
	var c ui.Consent
	var off bool
	cmd := &cobra.Command{
		Use:   "drain NODE",
		Short: "Move a node's lanes to other nodes",
		Long: `Move a node's lanes to other nodes, and assign it none until --off. Each lane pauses briefly;
the node stays a voting member. A node that gets SIGTERM hands over its lanes without this
command.`,
		Example: `  lockstep cluster drain node-2
  lockstep cluster drain node-2 --off`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			kind := api.ClusterDrain
			if off {
				kind = api.ClusterUndrain
			}
			return a.orderCluster(cmd, &c, kind, args[0])
		},
	}
	c.AddFlags(cmd)
	cmd.Flags().BoolVar(&off, "off", false, "let the node have lanes again")
	return cmd
}

func (a *app) clusterRemoveCommand() *cobra.Command {
	var c ui.Consent
	cmd := &cobra.Command{
		Use:   "remove NODE",
		Short: "Remove a dead node from the cluster",
		Long: `Remove a dead node, so that it no longer counts for the quorum. A live node is not removed. To
rejoin, the node needs an empty data directory.`,
		Example: `  lockstep cluster remove node-3`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.orderCluster(cmd, &c, api.ClusterRemove, args[0])
		},
	}
	c.AddFlags(cmd)
	return cmd
}

// orderCluster has the running cluster carry out an order, under the one rule for changes.
func (a *app) orderCluster(cmd *cobra.Command, c *ui.Consent, kind, member string) error {
	if err := a.CheckConsent(c); err != nil {
		return err
	}
	svc, err := a.Service(cmd)
	if err != nil {
		return err
	}
	o := api.ClusterOrder{Kind: kind, Member: member, By: standby.Operator(), Reason: c.Reason}
	give := func(dryRun bool) func(ctx context.Context) ([]model.OrderStep, error) {
		return func(ctx context.Context) ([]model.OrderStep, error) {
			o.DryRun = dryRun
			return svc.ClusterOrder(ctx, o)
		}
	}
	return a.CarryOut(cmd, c, ui.Change{Plan: give(true), Do: give(false), Next: a.Line("cluster members")})
}

func (a *app) clusterBackupCommand() *cobra.Command {
	var to string
	cmd := &cobra.Command{
		Use:   "backup --to FILE",
		Short: "Write the nodes' shared state to a file",
		Long: `Write the members and the lane assignment to a file. Records and offsets do not depend on it:
nodes that lost their data resume from the state topic after 30 seconds.

To restore it, empty all data directories, put the file into one of them as
cluster/restore.snapshot, and start all nodes.`,
		Example: `  lockstep cluster backup --to cluster.snapshot`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := a.CheckPath("--to", to); err != nil {
				return err
			}
			svc, err := a.Service(cmd)
			if err != nil {
				return err
			}
			if err := command.WriteNewFile(to, func(w io.Writer) error { return svc.Backup(cmd.Context(), w) }); err != nil {
				return fmt.Errorf("write backup: %w", err)
			}
			fmt.Fprintf(a.Stderr, "wrote %s\n", to)
			return nil
		},
	}
	cmd.Flags().StringVar(&to, "to", "", "file to create; it must not exist")
	_ = cmd.MarkFlagRequired("to") // the flag is there
	return cmd
}
