package snapshots

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
)

func (a *app) snapshotCreateCommand() *cobra.Command {
	var clusters []string
	var reason string
	cmd := &cobra.Command{
		Use:   "create",
		Short: "Take a snapshot now",
		Long: `Take a snapshot of the clusters in snapshots.clusters, or of those that --cluster names. What
cannot be read is reported, and the rest is stored.`,
		Example: `  lockstep snapshot create --cluster primary --reason "before the upgrade"`,
		RunE: a.withArchive(func(cmd *cobra.Command, v *archive, _ []string) error {
			if len(clusters) == 0 {
				clusters = v.Config.SnapshotClusters()
			}
			for _, c := range clusters {
				if err := v.known(c); err != nil {
					return err
				}
			}
			return a.createSnapshots(cmd.Context(), v, clusters, reason)
		}),
	}
	cmd.Flags().StringArrayVar(&clusters, "cluster", nil, "cluster of the configuration; may be repeated")
	cmd.Flags().StringVar(&reason, "reason", "", "note to store in the snapshot")
	return cmd
}

// createSnapshots takes a snapshot of each cluster. A cluster that fails does not stop the others.
func (a *app) createSnapshots(ctx context.Context, v *archive, clusters []string, reason string) error {
	var all []snapshotJSON
	var errs []error
	good := true
	for _, c := range clusters {
		s, err := v.create(ctx, c, reason)
		if err != nil {
			errs = append(errs, fmt.Errorf("cluster %s: %w", c, err))
			continue
		}
		good = good && s.Good
		all = append(all, s)
	}
	if len(all) == 0 {
		return errors.Join(errs...)
	}
	if err := a.printSnapshots(all); err != nil {
		return err
	}
	a.tellMissing(all)
	switch {
	case len(errs) > 0:
		return ui.WithExitCode(ui.ExitPartial, errors.Join(errs...))
	case !good:
		return ui.WithExitCode(ui.ExitPartial, errors.New("some parts could not be read this time; take another snapshot"))
	}
	return nil
}

func (v *archive) create(ctx context.Context, cluster, reason string) (out snapshotJSON, err error) {
	store, err := v.store(ctx, true)
	if err != nil {
		return out, err
	}
	s, err := v.take(ctx, cluster)
	if err != nil {
		return out, err
	}
	s.By, s.Reason = standby.Operator(), reason
	name, err := store.Put(ctx, s)
	return snapshotOf(name, s.Summary(), 0, nil), err
}
