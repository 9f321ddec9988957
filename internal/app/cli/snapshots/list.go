package snapshots

import "github.com/spf13/cobra"

func (a *app) snapshotListCommand() *cobra.Command {
	var cluster string
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List snapshots, newest first",
		Example: `  lockstep snapshot list --cluster primary`,
		RunE: a.withArchive(func(cmd *cobra.Command, v *archive, _ []string) error {
			es, err := v.list(cmd.Context(), cluster)
			if err != nil {
				return err
			}
			if cluster != "" && len(es) == 0 {
				if err := v.known(cluster); err != nil { // one that was configured once may have some
					return err
				}
			}
			all := make([]snapshotJSON, len(es))
			for i, e := range es {
				all[i] = snapshotOf(e.Name, e.Summary, e.Size, e.Err)
				all[i].Cluster, all[i].TakenAt = e.Cluster, e.TakenAt
			}
			return a.printSnapshots(all)
		}),
	}
	cmd.Flags().StringVar(&cluster, "cluster", "", "only those of one cluster")
	return cmd
}
