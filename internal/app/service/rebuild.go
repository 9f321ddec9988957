package service

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/google/uuid"

	"lockstep/failover"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/difference"
	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/replicator"
)

// countBeforeRebuild bounds how long a rebuild counts the records that only the target has. Its export reads the rest.
const countBeforeRebuild = 3 * time.Second

// rebuildExport saves the records that only the target has, before a rebuild deletes them.
type rebuildExport struct {
	*linkEnv
	dataDir string
	rules   func() *rules.Set
}

// save is replicator.Options.Save.
func (r rebuildExport) save(ctx context.Context, o model.Order, lanes []replicator.Rebuilding) error {
	s := r.Standby(r.cfg)
	s.Src, s.Rules = r.src, r.rules()
	only, err := onlyCopies(ctx, s, lanes)
	if err != nil && !o.DropUnsaved {
		return err
	}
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
		step, records := lanes[i].Step, phrase.Records(l.List.Sum())
		step.Checked = true
		var has []string
		switch {
		case len(l.List) == 0:
		case o.DropUnsaved:
			has = append(has, records+" that only the target has: --drop-unsaved deletes them without an export")
		case o.DryRun:
			has = append(has, records+" that only the target has: they are exported to "+file+", and then deleted")
		default:
			step.Saved = records + ", in " + file
			r.log.Info("exported records before a rebuild", "topic", l.Lane.Topic, "partition", l.Lane.Partition, "records", l.List.Sum().Records, "file", file)
		}
		if n := l.Lane.ExpiredCopies(); n > 0 {
			has = append(has, phrase.GroupedCount(n, "older record")+" that the source no longer has: they are deleted without an export")
		}
		if len(has) > 0 {
			step.Warning = step.Subject + " has " + strings.Join(has, "; and ")
		}
	}
	return nil
}

// onlyCopies returns the records that the rebuild of each lane would leave on neither cluster.
func onlyCopies(ctx context.Context, s *failover.Standby, lanes []replicator.Rebuilding) ([]difference.Listed, error) {
	account := s.Differences.Account()
	known := xslices.Map(lanes, func(at replicator.Rebuilding) *difference.Lane {
		l, was := account.Lane(at.Lane, at.State), at.State.Opening.Identity
		l.SrcStart, l.SrcEnd = at.Src.Start, at.Src.End
		l.Mirror, l.DstStart, l.DstEnd = at.Dst.Topic, at.Dst.Start, at.Dst.End
		l.SrcGone, l.DstGone = was.Src.Differs(at.Src.ID), was.Dst.Differs(at.Dst.ID) || at.MirrorLost
		return &l
	})
	err := s.Reader().Compare(ctx, known)
	return xslices.Map(known, func(l *difference.Lane) difference.Listed { return difference.Listed{Lane: *l, List: l.OnlyCopies()} }), err
}
