package archive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"lockstep/config"
	"lockstep/internal/base/bucket"
	"lockstep/internal/base/failpoint"
	"lockstep/internal/base/loglimit"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

const (
	// A state is stored after so many commits or extents, which bounds what a reader loads to find a batch.
	commitsPerState = 360
	extentsPerState = 100_000
	// A writer that lost a commit takes over when the other has made none for so many intervals, and at least for minStandBy.
	standByIntervals = 3
	minStandBy       = 2 * time.Second
	// retryAfter is the longest pause after a failure.
	retryAfter    = 10 * time.Second
	problemsShown = 10
)

// Writer archives one cluster. Run and Once exclude each other; Status may be called from any goroutine.
type Writer struct {
	cfg      config.Archive
	key      Key
	log      *slog.Logger
	source   *source
	registry registry

	archive    *Archive // nil until the store has passed its probe, or was too full for it
	probed     bool
	state      *State    // nil until it is read
	otherWrote time.Time // when a commit of another writer was last seen
	expiry     expiry
	room       room
	backlog    bool                 // the last step left work
	again      map[RunID]copyReason // changes to Head.Again for the next commit
	repairs    bool
	hurried    bool  // a repair has lost its last commit
	patched    int64 // offsets
	stateDue   bool
	newRuns    *rate.Limiter // of the states that are stored for them

	marker      string // see Remember
	marked      bool
	lastArchive string // of the newest commit that this process has seen
	lastCommit  int64

	store atomic.Pointer[bucket.Bucket] // the last that was opened, for Status

	mu     sync.Mutex // guards status
	status model.ArchiveStatus

	incompleteLines loglimit.Limiter[struct{}]
}

// NewWriter returns the writer of an archive. It reads the key, and sends no request.
func NewWriter(cfg config.Archive, src *kafka.Cluster, log *slog.Logger) (_ *Writer, err error) {
	w := &Writer{cfg: cfg, log: log.With("archive", cfg.Name), again: make(map[RunID]copyReason), newRuns: rate.NewLimiter(rate.Every(5*time.Minute), 10),
		status: model.ArchiveStatus{Name: cfg.Name, Source: cfg.Source, URL: cfg.URL, Directory: bucket.Directory(cfg.URL), State: model.ArchiveStarting,
			EverySeconds: time.Duration(cfg.Every).Seconds(), KeepForSeconds: time.Duration(cfg.KeepFor).Seconds()}}
	if cfg.Encryption != config.EncryptionNone {
		text, err := cfg.Key.RevealBytes()
		if err == nil {
			w.key, err = ParseKey(text, cfg.Recipients...)
		}
		if err != nil {
			return nil, fmt.Errorf("archive %s: key: %w", cfg.Name, err)
		}
	}
	w.source, err = newSource(cfg, src)
	if err != nil {
		return nil, fmt.Errorf("archive %s: %w", cfg.Name, err)
	}
	return w, nil
}

// Validate checks without writing that the store responds, and that an archive in it has this key and this source. Status then
// names the topics that a commit would leave unselected.
func (w *Writer) Validate(ctx context.Context) error {
	if err := w.checkDirectory(); err != nil {
		return err
	}
	a, err := Open(ctx, w.cfg.URL, w.key)
	if errors.Is(err, fs.ErrNotExist) { // the first commit creates the directory
		return nil
	} else if err != nil {
		return err
	}
	defer a.Close()
	s, err := w.newest(ctx, a)
	if err != nil {
		return err
	}
	if _, err := w.source.listTopics(ctx); err == nil {
		w.status.Unselected = w.source.unselected(s)
	}
	return w.checkCluster(ctx, s)
}

func (w *Writer) checkCluster(ctx context.Context, s *State) error {
	id, err := w.source.cluster.ID(ctx)
	if err != nil {
		return err
	}
	return s.sameCluster(id)
}

// Run commits at every interval until ctx ends.
func (w *Writer) Run(ctx context.Context) {
	defer w.close()
	for {
		began, wait := time.Now(), time.Duration(w.cfg.Every)
		backlog, err := w.step(ctx)
		if err != nil {
			wait = min(wait, retryAfter)
		} else if backlog {
			wait = 0
		}
		if !pause.For(ctx, wait-time.Since(began)) || ctx.Err() != nil {
			return
		}
	}
}

// Once commits until the archive has everything that the source holds.
func (w *Writer) Once(ctx context.Context) error {
	const attempts = 3 // without a backlog; they outlast a change of leader
	defer w.close()
	w.registry.once = true
	var seen []int64    // the second commit after the first of these was begun during this call, also if another writer made it
	var first time.Time // of that commit
	for left := attempts; ; {
		backlog, err := w.step(ctx)
		if err != nil {
			return fmt.Errorf("archive %s: %w", w.cfg.Name, err)
		}
		if backlog {
			continue
		}
		if seen = append(seen, w.state.Number); !w.standsBy() || w.state.Number >= seen[0]+2 {
			if first.IsZero() {
				first = w.state.Time
			}
			problems := append(w.state.Problems(), w.cutProblems(first)...)
			if why := w.expiryError(); len(problems) == 0 && why != "" {
				return model.Partial(fmt.Errorf("archive %s is complete, but cannot expire old commits: %s", w.cfg.Name, why))
			} else if len(problems) == 0 {
				return selectionError(w.Status())
			}
			if left--; left == 0 {
				return model.Partial(fmt.Errorf("archive %s is not complete: %s", w.cfg.Name, phrase.ListUpTo(problemsShown, problems)))
			}
		}
		if !pause.For(ctx, min(time.Duration(w.cfg.Every), time.Second)) {
			return fmt.Errorf("archive %s: %w", w.cfg.Name, context.Cause(ctx))
		}
	}
}

func (w *Writer) close() {
	w.registry.watcher.Reset()
	if w.archive != nil {
		_ = w.archive.Close() // every write has returned
	}
	w.archive, w.state, w.probed = nil, nil, false
	w.expiry, w.room = expiry{}, room{}
}

func (w *Writer) standsBy() bool { return !w.otherWrote.IsZero() }

// step makes one commit, or reads those of another writer. backlog says that the interval was too short for all records.
func (w *Writer) step(ctx context.Context) (backlog bool, err error) {
	if err = w.open(ctx); err == nil && w.standsBy() {
		err = w.follow(ctx)
	}
	if err == nil && !w.standsBy() {
		if backlog, err = w.writeWithRoom(ctx); errors.Is(err, bucket.ErrExists) {
			w.otherWrote, w.expiry, w.room = time.Now(), expiry{}, room{}
			w.source.forget()
			w.registry.watcher.Reset()
			err = w.follow(ctx)
			backlog = !w.standsBy()
		} else if err == nil {
			backlog = w.expire(ctx) || backlog
		}
	}
	if err == nil && w.standsBy() {
		w.watchOther(ctx)
	}
	w.backlog = backlog
	if w.state != nil && w.state.Number > 0 {
		w.lastArchive, w.lastCommit = w.state.Archive, w.state.Number
		w.writeMarker(context.WithoutCancel(ctx))
	}
	if ctx.Err() == nil {
		w.report(err)
	}
	return backlog, err
}

func (w *Writer) open(ctx context.Context) error {
	if w.archive == nil {
		if err := w.checkDirectory(); err != nil {
			return err
		}
		b, err := bucket.Open(ctx, w.cfg.URL, true)
		if err != nil {
			return err
		}
		w.store.Store(b)
		a := &Archive{bucket: b, key: w.key}
		if _, _, err = a.outline(ctx); errors.Is(err, ErrEmpty) {
			err = w.mayBegin() // before the probe writes under a mount point
		}
		if err == nil {
			err = w.probe(ctx, b)
		}
		if err != nil && !errors.Is(err, bucket.ErrFull) {
			return errors.Join(err, b.Close())
		}
		w.archive = a
		w.log.Info("archive store opened", "store", b.String())
	}
	if w.state != nil {
		return nil
	}
	return w.load(ctx)
}

// probe tests the store's conditional writes, on which every commit relies, unless they have passed.
func (w *Writer) probe(ctx context.Context, b *bucket.Bucket) error {
	if w.probed {
		return nil
	}
	err := b.Probe(ctx)
	w.probed = err == nil
	if errors.Is(err, bucket.ErrUnsafe) {
		return model.Refused(err)
	}
	return err
}

func (w *Writer) load(ctx context.Context) error {
	s, err := w.newest(ctx, w.archive)
	if err != nil {
		s = nil
	}
	w.state = s
	return err
}

// follow applies the commits of another writer, and ends the wait for it once it is silent.
func (w *Writer) follow(ctx context.Context) error {
	for {
		next := w.state.Number + 1
		switch err := w.archive.applyNext(ctx, w.state); {
		case errors.Is(err, errMissing):
			repairEnded := w.state.ByRepair && len(w.state.Again) == 0
			if !repairEnded && time.Since(w.otherWrote) <= max(standByIntervals*w.state.Every, minStandBy) {
				return nil
			}
			w.otherWrote = time.Time{}
			return w.load(ctx) // the other writer may have stored a state that differs from this one
		case Unusable(err):
			if err := w.load(ctx); err != nil || w.state.Number < next {
				return err
			}
		case err != nil:
			w.state = nil
			return err
		}
		w.otherWrote = time.Now()
	}
}

// write makes the next commit.
func (w *Writer) write(ctx context.Context) (backlog bool, err error) {
	if err := w.checkLastCommit(ctx); err != nil {
		return false, err
	}
	if w.state.loss != nil {
		return true, w.resume(ctx)
	}
	// A commit with copies takes the whole interval, and would lose against a writer that does not stand by yet.
	quick := w.hurried || len(w.again) > 0
	backlog, err = w.commit(ctx, !quick)
	return backlog || quick, err
}

func (w *Writer) commit(ctx context.Context, withCopies bool) (backlog bool, err error) {
	begin := w.source.begin
	if w.makesCuts() {
		begin = w.source.beginCut
	}
	r, err := begin(ctx, w.state, w.expiry)
	if err != nil {
		return false, err
	}
	r.commit.Keys, r.commit.ByRepair = w.key.names, w.repairs
	r.markCopies(w.again)
	blocks, err := r.read(ctx, w.archive, withCopies, w.cutPatience(!withCopies))
	w.room.need = r.neededBytes()
	if err == nil {
		err = w.probe(ctx, w.archive.bucket)
	}
	if err != nil {
		w.dropPacks(ctx, r.commit, err)
		return false, err
	}
	w.registry.read(ctx, r)
	w.source.restores.read(ctx, w.archive, r, w.log)
	c := r.finish()
	if loss := w.state.loss; loss != nil && (loss.unnamed || w.state.Time.IsZero()) {
		c.Gaps = append(c.Gaps, Gap{Reason: GapUnnamed, Ranges: 1, At: c.Time})
	}
	if err := w.extend(ctx, c, blocks); err != nil {
		return false, err
	}
	w.room.need = 0
	clear(w.again)
	if c.Number == 1 {
		w.log.Warn("the store had no archive, so a new one begins", "url", w.cfg.URL, "store", w.archive.bucket.String())
	}
	for _, why := range r.restarted {
		w.log.Warn("partition is archived again from its log start offset; earlier times stay restorable", "detail", why)
	}
	for _, g := range c.Gaps {
		w.log.Warn("gap in the archive", "detail", g.String())
	}
	if s := w.state; w.stateDue || s.Number-s.lastState >= commitsPerState || s.extents >= extentsPerState ||
		s.KeepFor > 0 && s.Time.Sub(s.lastStateAt) >= s.KeepFor/statesPerKeepFor {
		err = w.archive.storeState(ctx, s)
		w.stateDue = err != nil
	}
	return r.backlog, err
}

// extend stores the next commit, and applies it.
func (w *Writer) extend(ctx context.Context, c *commit, blocks []byte) error {
	if err := w.archive.create(ctx, c, blocks); err != nil {
		return err
	}
	// A state spares later times from this commit, whose loss would hide whole topics, and lets new keys read the archive.
	w.stateDue = w.stateDue || w.state.loss != nil || !slices.Equal(c.Keys, w.state.Keys) || c.Time.Before(w.state.Time) || len(c.Runs) > 0 && w.newRuns.Allow()
	w.state.loss = nil
	if err := w.state.apply(c); err != nil {
		w.state = nil
		return err
	}
	if n := len(c.SetBack); n > 0 && c.SetBack[n-1].Commit == c.Number {
		w.log.Warn("some commits have wrong times; check the clocks", "detail", c.SetBack[n-1].String())
	}
	return nil
}

// checkLastCommit reads the archive again if the commit that the next one follows is gone or cut off. The next one could otherwise be
// created, and not restored.
func (w *Writer) checkLastCommit(ctx context.Context) error {
	was := w.state
	if was.Number == 0 || was.loss != nil {
		return nil
	}
	raw, err := w.archive.read(ctx, objectName(commitFolder, was.Number), 0, headerSize)
	if _, invalid := documentEnd(raw); err != nil && !Unusable(err) || invalid == nil {
		return err
	}
	if err := w.load(ctx); err != nil {
		return err
	}
	if w.state.Number > was.Number { // this process was paused, and another has expired its commit
		return bucket.ErrExists
	}
	return nil
}

// create stores a commit with the blocks that are in no pack.
func (a *Archive) create(ctx context.Context, c *commit, blocks []byte) error {
	raw, as, err := encode(a.key, c)
	if err != nil {
		return err
	}
	as.object = objectName(commitFolder, c.Number)
	c.stored = as
	failpoint.Pass("archive_before_commit")
	if err := a.bucket.Create(ctx, c.object, append(raw, blocks...)); err != nil {
		return err
	}
	failpoint.Pass("archive_after_commit")
	return nil
}

func (a *Archive) storeState(ctx context.Context, s *State) error {
	raw, _, err := encode(a.key, s)
	if err == nil {
		err = a.bucket.Create(ctx, objectName(stateFolder, s.Number), raw)
	}
	if err == nil {
		s.lastState, s.lastStateAt, s.extents = s.Number, s.Time, 0
	}
	return err
}
