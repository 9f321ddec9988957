package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"lockstep/internal/base/bucket"
	"lockstep/internal/base/input"
	"lockstep/internal/model"
)

// Remember makes the writer note in a directory that the archive exists, and refuse to begin a new one in its place: a volume that
// is not mounted looks like an empty store. It is called before Run, Once, Repair or Validate.
func (w *Writer) Remember(dataDir string) {
	w.marker = filepath.Join(dataDir, "archives", fmt.Sprintf("%.8x", hashOf([]byte(bucket.Describe(w.cfg.URL)))))
}

// writeMarker only warns: an archive without the guard is better than none.
func (w *Writer) writeMarker(ctx context.Context) {
	if w.marked || w.marker == "" || w.repairs { // a repair's data directory may be another than the service's
		return
	}
	w.marked = true
	markers, err := bucket.Open(ctx, filepath.Dir(w.marker), true) // for the owner that its files get
	if err == nil && !input.Exists(w.marker) {
		err = markers.Put(ctx, filepath.Base(w.marker), "text/plain", []byte(bucket.Describe(w.cfg.URL)+"\n"))
	}
	if err != nil {
		w.log.Warn("cannot note that the archive exists, so a new one would begin if it were absent", "error", err)
	}
}

// mayBegin fails if the store is empty although it was not.
func (w *Writer) mayBegin() error {
	remedy := "restart Lockstep"
	if w.marker != "" && input.Exists(w.marker) {
		remedy = "delete " + input.Absolute(w.marker)
	} else if w.marker != "" || w.lastCommit == 0 {
		w.lastCommit, w.marked = 0, false
		return nil
	}
	cure := "mount its volume"
	if bucket.Directory(w.cfg.URL) == "" {
		cure = "put its objects back, as from their earlier versions,"
	}
	return model.Refused(fmt.Errorf("%s has no archive, although this node has written one there: %s or correct url; to begin a new archive, %s",
		bucket.Describe(w.cfg.URL), cure, remedy))
}

// checkDirectory keeps an archive from starting in a directory that was there, or whose name was meant as a reference or a URL. The
// configuration of a node with peers may have such a name, because the archive can be on another node.
func (w *Writer) checkDirectory() error {
	dir := input.StoreDirectory(w.cfg.URL)
	if bucket.Directory(w.cfg.URL) == "" || input.Exists(dir) {
		return nil
	}
	if why := input.Misread(dir); why != "" {
		return model.Refused(fmt.Errorf("its url %s; the directory %s does not exist, and is not created", why, input.Shown(input.Absolute(dir))))
	}
	return w.mayBegin()
}

// newest returns the state that the next commit follows. It does without unusable commits, unless the fault is likely the writer's.
func (w *Writer) newest(ctx context.Context, a *Archive) (*State, error) {
	t, err := a.timeline(ctx)
	if errors.Is(err, ErrEmpty) {
		a.id.Store(nil)
		return emptyState(), w.mayBegin()
	} else if err != nil {
		return nil, explainEncryption(err)
	}
	if t.head.Archive == w.lastArchive { // names are not used twice, since a versioned bucket may still have the objects
		t.newest = max(t.newest, w.lastCommit)
	}
	s, err := a.stateAt(ctx, t, t.states(), time.Time{})
	if err != nil || s.loss == nil {
		return s, err
	}
	if s.loss.otherKeys > strayObjects || s.Number == 0 && s.loss.otherKeys+s.loss.unreadable > 0 {
		return nil, s.Loss()
	}
	s.narrowTo(t.head.Kept)
	if s.Number < t.newest {
		s.Number, s.Hash = t.newest, ""
	}
	for _, run := range s.Runs {
		if run.Next == 0 { // its log start offset may be among what is lost
			run.CaughtUp = time.Time{}
		}
	}
	return s, nil
}

// explainEncryption adds what a writer can do about an archive that was begun with another setting of encryption.
func explainEncryption(err error) error {
	switch {
	case errors.Is(err, ErrNotEncrypted):
		return fmt.Errorf("%w: encryption cannot be turned on later; use a new url, or put encryption: none back in place of key", err)
	case errors.Is(err, ErrEncrypted):
		return fmt.Errorf("%w: encryption cannot be turned off later; use a new url, or put its key back in place of encryption: none", err)
	}
	return err
}

func (s *State) sameCluster(id string) error {
	if s.ClusterID != "" && s.ClusterID != id {
		return model.Refused(fmt.Errorf("it holds the cluster with id %s, and the source has id %s: give each cluster its own url", s.ClusterID, id))
	}
	return nil
}

// runsPerCommit is more than a commit gives out.
const runsPerCommit = 1_000_000

// resume commits after commits that are lost, and stores a state so that later times do without them. That commit marks the runs
// which lack records, so that a crash does not forget them. Then a patch replaces as many of those copies as it can.
func (w *Writer) resume(ctx context.Context) error {
	t, err := w.archive.timeline(ctx)
	if err != nil {
		return err
	}
	before, first, err := w.archive.lastUsable(ctx, t, t.states())
	if err != nil {
		return err
	}
	why, again := w.state.Loss(), w.state.Again
	ranges, err := w.archive.findDamage(ctx, before, w.state, first, nil)
	if err != nil {
		return err
	}
	w.markDamaged(ranges)
	w.state.LastRun = max(w.state.LastRun, RunID(w.state.Number)*runsPerCommit) // the lost commits may come back, with the IDs that they gave out
	if _, err := w.commit(ctx, false); err != nil {
		return err
	}
	w.log.Warn("archive continues without an unusable object; lockstep archive check lists all", "error", why)
	if err := w.patch(ctx, ranges); err != nil {
		return err
	}
	for _, l := range ranges {
		w.again[l.run] = again[l.run]
	}
	for _, l := range ranges {
		if l.why != deleted && l.neededBy(w.state) {
			delete(w.again, l.run)
		}
	}
	return nil
}

// markDamaged makes the next commit ask for a copy of the runs that need one.
func (w *Writer) markDamaged(ranges []*lostRange) {
	for _, l := range ranges {
		switch {
		case !l.neededBy(w.state) || w.state.Again[l.run] == forDamage:
		case l.why == deleted: // a new commit no longer needs the range
			w.again[l.run] = cmp.Or(w.again[l.run], w.state.Again[l.run])
		default:
			w.again[l.run] = forDamage
		}
	}
}
