package snapshots

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"lockstep/checkpoint"
	"lockstep/checkpoint/reset"
	"lockstep/internal/app/cli/move"
	"lockstep/internal/app/ui"
	"lockstep/internal/kafka"
	"lockstep/snapshot"
)

// offsets is what --what calls positions of groups.
const offsets snapshot.Part = "offsets"

// restoreFlags say what is put back.
type restoreFlags struct {
	choiceFlags
	cluster string
	partial bool
	what    []string
}

func (a *app) snapshotRestoreCommand() *cobra.Command {
	var f restoreFlags
	var c ui.Consent
	cmd := &cobra.Command{
		Use:   "restore NAME --cluster CLUSTER",
		Short: "Restore committed offsets, topic configs, ACLs or quotas",
		Long: `Restore committed offsets with their metadata. The plan shows each old and new offset with the
key and UTC time of the record there. A group is rejected if it has members, or if one of its
offsets cannot be restored because the topic was deleted or recreated or the offset is outside
the log; --partial restores its other offsets. Offsets that the snapshot lacks are not changed.

--what configs,acls,quotas restores those as well, and removes what was added since. A snapshot
of the current state is taken first, for lockstep snapshot undo.`,
		Example:           `  lockstep snapshot restore 20260131-080000.000-primary --cluster primary --dry-run`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: a.completeSnapshots,
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.cluster == "" {
				return ui.Usage(errors.New("name the cluster that is to change with --cluster"))
			}
			return a.restore(cmd, &c, func(v *archive) (*restorer, error) { return v.restorer(cmd.Context(), args[0], &f) })
		},
	}
	f.add(cmd)
	cmd.Flags().StringVar(&f.cluster, "cluster", "", "cluster to change")
	cmd.Flags().BoolVar(&f.partial, "partial", false, "restore a group's other offsets if some are rejected")
	cmd.Flags().StringSliceVar(&f.what, "what", []string{string(offsets)}, "what to restore: "+partNames(restorable()))
	c.AddFlags(cmd)
	return cmd
}

func restorable() []snapshot.Part { return append([]snapshot.Part{offsets}, snapshot.Restorable()...) }

// restorer prepares the restore of a snapshot.
func (v *archive) restorer(ctx context.Context, name string, f *restoreFlags) (*restorer, error) {
	choice, err := f.choice()
	if err != nil {
		return nil, err
	}
	if len(f.what) == 0 { // of a script whose variable is empty, which is not to mean everything
		return nil, ui.Usage(fmt.Errorf("--what names nothing: want some of %s", partNames(restorable())))
	}
	parts, err := partsOf(f.what, restorable())
	if err != nil {
		return nil, err
	}
	if len(choice.Groups) > 0 && len(choice.Topics) == 0 && slices.ContainsFunc(parts, func(p snapshot.Part) bool { return p != offsets }) {
		return nil, ui.Usage(errors.New("--group selects committed offsets only, and the rest would be restored for the whole cluster: name topics with --topic too, or restore the rest with a separate command"))
	}
	if err := v.known(f.cluster); err != nil {
		return nil, err
	}
	s, err := v.get(ctx, name)
	if err != nil {
		return nil, err
	}
	c, err := v.fits(ctx, s, name, f.cluster)
	if err != nil {
		return nil, err
	}
	r := &restorer{Mover: move.Mover{Cluster: c, Does: "restore " + name, Whole: !f.partial, Spare: true}}
	if i := slices.Index(parts, offsets); i >= 0 {
		parts = slices.Delete(slices.Clone(parts), i, i+1)
		if err := r.positions(s, name, choice); err != nil {
			return nil, err
		}
	}
	if len(parts) > 0 {
		r.things = func(now *snapshot.Snapshot) ([]snapshot.Change, error) {
			return snapshot.Changes(s, now, parts, choice.Topics)
		}
	}
	return r, nil
}

// positions has the chosen positions of a snapshot put back.
func (r *restorer) positions(s *snapshot.Snapshot, name string, choice snapshot.Choice) error {
	ps, err := s.Chosen(choice)
	if err != nil {
		return ui.Usage(err)
	}
	if len(ps) == 0 {
		return ui.Refused(fmt.Errorf("snapshot %s holds no committed offsets: lockstep snapshot show %s says why", name, name))
	}
	r.Targets = func(ctx context.Context) ([]reset.Target, checkpoint.Picture, error) {
		targets, groups, err := presently(ctx, r.Cluster, s, snapshot.Targets(ps))
		if len(choice.Topics) == 0 {
			r.Warnings = snapshot.Left(targets, groups.Groups)
		}
		return targets, groups, err
	}
	return nil
}

// fits returns the cluster that a snapshot is restored on. Another one than it was taken of is refused.
func (v *archive) fits(ctx context.Context, s *snapshot.Snapshot, name, cluster string) (*kafka.Cluster, error) {
	c, err := v.Named(cluster)
	if err != nil {
		return nil, err
	}
	id, err := c.ID(ctx)
	if err != nil || id == s.ClusterID {
		return c, err
	}
	err = fmt.Errorf("snapshot %s is of cluster %s (%s), and %s is another one (%s): the same offsets mean other records there", name, s.Cluster, s.ClusterID, cluster, id)
	for _, l := range v.Config.Links {
		if l.Source == s.Cluster && l.Target == cluster {
			err = fmt.Errorf("%w. To have them translated: lockstep snapshot show %s -o json | lockstep offsets import --link %s --translate --dry-run -", err, name, l.Name)
		}
	}
	return nil, ui.Refused(err)
}

// presently completes targets by what the cluster has now.
func presently(ctx context.Context, c *kafka.Cluster, s *snapshot.Snapshot, targets []reset.Target) ([]reset.Target, checkpoint.Picture, error) {
	meta, err := c.Metadata(ctx)
	if err != nil {
		return nil, checkpoint.Picture{}, err
	}
	ids := make(map[string]string, len(meta.Topics))
	for name, t := range meta.Topics {
		if !t.ID.IsZero() {
			ids[name] = t.ID.String()
		}
	}
	s.Refuse(targets, ids)
	return targets, move.GroupsOf(ctx, c, targets), nil
}
