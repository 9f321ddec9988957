package snapshots

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/checkpoint"
	"lockstep/checkpoint/reset"
	"lockstep/internal/app/cli/move"
	"lockstep/internal/app/ui"
	"lockstep/snapshot"
)

func (a *app) snapshotUndoCommand() *cobra.Command {
	var c ui.Consent
	var cluster string
	var partial bool
	cmd := &cobra.Command{
		Use:   "undo [NAME]",
		Short: "Undo a restore",
		Long: `Undo the last restore, or the one before which the snapshot NAME was taken. Offsets that the
restore created are deleted. An undo can be undone too.`,
		Example:           `  lockstep snapshot undo --cluster primary`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: a.completeSnapshots,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.restore(cmd, &c, func(v *archive) (*restorer, error) {
				name := ""
				if len(args) > 0 {
					name = args[0]
				}
				return v.undoer(cmd.Context(), name, cluster, !partial)
			})
		},
	}
	cmd.Flags().StringVar(&cluster, "cluster", "", "the last restore on this cluster")
	cmd.Flags().BoolVar(&partial, "partial", false, "restore a group's other offsets if some are rejected")
	c.AddFlags(cmd)
	return cmd
}

// undoer prepares to undo the restore that a snapshot was taken before; without a name the last one.
func (v *archive) undoer(ctx context.Context, name, cluster string, whole bool) (*restorer, error) {
	if name == "" {
		var err error
		if name, err = v.lastRestore(ctx, cluster); err != nil {
			return nil, err
		}
	}
	s, err := v.get(ctx, name)
	if err != nil {
		return nil, err
	}
	if s.Before == nil {
		return nil, ui.Usage(fmt.Errorf("snapshot %s was not taken before a restore: lockstep snapshot restore %s restores what it holds", name, name))
	}
	if err := v.known(s.Cluster); err != nil {
		return nil, err
	}
	c, err := v.fits(ctx, s, name, s.Cluster)
	if err != nil {
		return nil, err
	}
	undone, _, _ := strings.Cut(s.Before.Does, " (") // of an undo, not what that undid
	r := &restorer{Mover: move.Mover{Cluster: c, Does: fmt.Sprintf("undo %s (%s)", name, undone), Whole: whole, Spare: true}}
	if len(s.Before.Positions) > 0 {
		r.Undoes = new(s.Before.Kept(s.Cluster))
		r.Targets = func(ctx context.Context) ([]reset.Target, checkpoint.Picture, error) {
			return presently(ctx, c, s, s.Before.Undo())
		}
	}
	if len(s.Before.Things) > 0 {
		r.things = func(now *snapshot.Snapshot) ([]snapshot.Change, error) {
			return snapshot.Revert(s.Before.Things, now), nil
		}
	}
	return r, nil
}

// lastRestore finds the newest snapshot that was taken before a restore.
func (v *archive) lastRestore(ctx context.Context, cluster string) (string, error) {
	if cluster != "" {
		if err := v.known(cluster); err != nil {
			return "", err
		}
	}
	es, err := v.list(ctx, cluster)
	if err != nil {
		return "", err
	}
	i := slices.IndexFunc(es, func(e snapshot.Entry) bool { return e.Summary.Before != "" || e.Err != nil && e.Summary.Schema == 0 })
	switch {
	case i < 0:
		return "", ui.Refused(fmt.Errorf("there is no restore to undo: %d snapshots, none of them taken before one", len(es)))
	case es[i].Err != nil: // an older one would bring back another time
		return "", ui.Refused(fmt.Errorf("snapshot %s may be the one before the last restore, and cannot be used: %w; name the one that you mean: lockstep snapshot list shows them", es[i].Name, es[i].Err))
	}
	return es[i].Name, nil
}
