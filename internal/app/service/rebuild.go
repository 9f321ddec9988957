package service

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"lockstep/internal/base/waiting"
	"lockstep/internal/feature/difference"
	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/replicator"
	"lockstep/replicator/batch"
)

const (
	// countBeforeRebuild bounds how long a rebuild counts the records that only the target has. Its export reads the rest.
	countBeforeRebuild = 3 * time.Second
	comparedAtOnce     = 32
)

// rebuildExport saves the records that only the target has, before a rebuild deletes them.
type rebuildExport struct {
	*linkEnv
	dataDir string
	rules   func() *rules.Set
}

// save is replicator.Options.Save.
func (r rebuildExport) save(ctx context.Context, o model.Order, lanes []replicator.Rebuilding) error {
	only, err := r.onlyCopies(ctx, lanes)
	if err != nil && !o.DropUnsaved {
		return err
	}
	s := r.Standby(r.cfg)
	s.Src = r.src
	counting, done := waiting.Optional(ctx, countBeforeRebuild)
	s.Reader().Count(counting, only)
	done()
	place, file := difference.Place{Node: r.node}, "a file in the data directory of node "+r.node
	if !o.DryRun && !o.DropUnsaved {
		name := fmt.Sprintf("lockstep-rebuild-%s-%s.jsonl", time.Now().UTC().Format("20060102T150405"), uuid.NewString()[:4])
		if file, err = s.Reader().Save(ctx, place, filepath.Join(r.dataDir, name), only); err != nil {
			return err
		}
	}
	for i, l := range only {
		step, records := lanes[i].Step, difference.Text(l.List.Sum())
		switch {
		case len(l.List) == 0:
		case o.DropUnsaved:
			step.Warning = fmt.Sprintf("%s has %s that only the target has: --drop-unsaved deletes them without an export", step.Subject, records)
		case o.DryRun:
			step.Warning = fmt.Sprintf("%s has %s that only the target has: they are exported to %s, and then deleted", step.Subject, records, file)
		default:
			step.Saved = records + ", in " + file
			r.log.Info("exported records before a rebuild", "topic", l.Lane.Topic, "partition", l.Lane.Partition, "records", l.List.Sum().Records, "file", file)
		}
	}
	return nil
}

// onlyCopies compares the ends of the logs, since a stopped lane has not recorded what its source has lost.
func (r rebuildExport) onlyCopies(ctx context.Context, lanes []replicator.Rebuilding) ([]difference.Listed, error) {
	codecs, err := batch.NewCodecs(batch.MaxDecompressed)
	if err != nil {
		return nil, err
	}
	account, only := r.Differences.Account(), make([]difference.Listed, len(lanes))
	var g errgroup.Group
	g.SetLimit(comparedAtOnce)
	for i, at := range lanes {
		g.Go(func() error {
			l, was := account.Lane(at.Lane, at.State), at.State.Opening.Identity
			l.Mirror, l.DstStart, l.DstEnd = at.Dst.Topic, at.Dst.Start, at.Dst.End
			l.SrcGone, l.DstGone = was.Src.Differs(at.Src.ID), was.Dst.Differs(at.Dst.ID) || at.MirrorLost
			if st := at.State; st.Map != nil && !l.SrcGone && !l.DstGone {
				st.Cursor.Src = min(st.Cursor.Src, st.Map.Invert(at.Dst.End).Offset) // the mirror may have lost its end
				common, err := replicator.CommonUnder(ctx, r.rules(), r.src, r.Dst, codecs, at.Src.Part, at.Dst.Part, st, at.Src.Start, at.Src.End)
				if err != nil {
					return fmt.Errorf("compare %s on both clusters: %w", at.Src.Part, err)
				}
				l.Common = &common
			}
			only[i] = difference.Listed{Lane: l, List: l.OnlyCopies()}
			return nil
		})
	}
	return only, g.Wait()
}
