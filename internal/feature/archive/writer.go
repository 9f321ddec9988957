package archive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"sync"
	"time"

	"lockstep/config"
	"lockstep/internal/base/bucket"
	"lockstep/internal/base/failpoint"
	"lockstep/internal/base/input"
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

	archive    *Archive  // nil until the store has passed its probe
	state      *State    // nil until it is read
	otherWrote time.Time // when a commit of another writer was last seen
	expiry     expiry

	mu     sync.Mutex // guards status
	status model.ArchiveStatus
}

// NewWriter returns the writer of an archive. It reads the key, and sends no request.
func NewWriter(cfg config.Archive, src *kafka.Cluster, log *slog.Logger) (_ *Writer, err error) {
	w := &Writer{cfg: cfg, log: log.With("archive", cfg.Name),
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
	if w.source, err = newSource(cfg, src); err != nil {
		return nil, fmt.Errorf("archive %s: %w", cfg.Name, err)
	}
	return w, nil
}

// Status describes the newest commit that the writer knows, and its last attempt.
func (w *Writer) Status() model.ArchiveStatus {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.status
}

// Validate checks without writing that the store responds, and that an archive in it has this key and this source.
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
	s, err := a.newest(ctx)
	if err != nil {
		return err
	}
	id, err := w.source.cluster.ID(ctx)
	if err != nil {
		return err
	}
	return s.sameCluster(id)
}

// checkDirectory keeps an archive from starting in a directory whose name was meant as a reference or a URL. The configuration of a
// node with peers may have such a name, because the archive can be on another node.
func (w *Writer) checkDirectory() error {
	dir := input.StoreDirectory(w.cfg.URL)
	if why := input.Misread(dir); why != "" && !input.Exists(dir) {
		return model.Refused(fmt.Errorf("its url %s; the directory %s does not exist, and is not created", why, input.Shown(input.Absolute(dir))))
	}
	return nil
}

// newest returns the state that the next commit follows.
func (a *Archive) newest(ctx context.Context) (*State, error) {
	s, err := a.replay(ctx, time.Time{})
	switch {
	case errors.Is(err, ErrEmpty):
		return emptyState(), nil
	case errors.Is(err, ErrDamaged):
		return nil, fmt.Errorf("%w; put the object back, or continue under a new url", err)
	}
	return s, err
}

func (s *State) sameCluster(id string) error {
	if s.Number > 0 && s.ClusterID != id {
		return model.Refused(fmt.Errorf("it holds the cluster with id %s, and the source has id %s: give each cluster its own url", s.ClusterID, id))
	}
	return nil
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
	var seen []int64 // the second commit after the first of these was begun during this call, also if another writer made it
	for left := attempts; ; {
		backlog, err := w.step(ctx)
		if err != nil {
			return fmt.Errorf("archive %s: %w", w.cfg.Name, err)
		}
		if backlog {
			continue
		}
		if seen = append(seen, w.state.Number); !w.standsBy() || w.state.Number >= seen[0]+2 {
			problems := w.state.Problems()
			if why := w.expiryError(); len(problems) == 0 && why != "" {
				return model.Partial(fmt.Errorf("archive %s is complete, but cannot expire old commits: %s", w.cfg.Name, why))
			} else if len(problems) == 0 {
				return nil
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
	w.archive, w.state, w.expiry = nil, nil, expiry{}
}

func (w *Writer) standsBy() bool { return !w.otherWrote.IsZero() }

// step makes one commit, or reads those of another writer. backlog says that the interval was too short for all records.
func (w *Writer) step(ctx context.Context) (backlog bool, err error) {
	if err = w.open(ctx); err == nil && w.standsBy() {
		err = w.follow(ctx)
	}
	if err == nil && !w.standsBy() {
		if backlog, err = w.commit(ctx); errors.Is(err, bucket.ErrExists) {
			w.otherWrote, w.expiry = time.Now(), expiry{}
			w.source.forget()
			w.registry.watcher.Reset()
			err = w.follow(ctx)
		} else if err == nil {
			backlog = w.expire(ctx) || backlog
		}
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
		if err := b.Probe(ctx); err != nil {
			if errors.Is(err, bucket.ErrUnsafe) {
				err = model.Refused(err)
			}
			return errors.Join(err, b.Close())
		}
		w.archive = &Archive{b, w.key}
		w.log.Info("archive store opened", "store", b.String())
	}
	if w.state != nil {
		return nil
	}
	s, err := w.archive.newest(ctx)
	if err == nil {
		w.state = s
	}
	return err
}

// follow applies the commits of another writer, and ends the wait for it once it is silent.
func (w *Writer) follow(ctx context.Context) error {
	for {
		switch err := w.archive.advance(ctx, w.state, w.state.Number+1, time.Time{}); {
		case errors.Is(err, errMissing):
			if time.Since(w.otherWrote) > max(standByIntervals*w.state.Every, minStandBy) {
				w.otherWrote = time.Time{}
			}
			return nil
		case err != nil:
			w.state = nil
			return err
		}
		w.otherWrote = time.Now()
	}
}

func (w *Writer) commit(ctx context.Context) (backlog bool, err error) {
	if err := w.checkLastCommit(ctx); err != nil {
		return false, err
	}
	r, err := w.source.begin(ctx, w.state, w.expiry)
	if err != nil {
		return false, err
	}
	blocks, err := r.read(ctx, w.archive)
	if err != nil {
		return false, err
	}
	w.registry.read(ctx, r)
	c := r.finish()
	if err := w.archive.create(ctx, c, blocks); err != nil {
		return false, err
	}
	if err := w.state.apply(c); err != nil {
		w.state = nil
		return false, err
	}
	if c.Number == 1 {
		w.log.Warn("the store had no archive, so a new one begins", "url", w.cfg.URL, "store", w.archive.bucket.String())
	}
	for _, why := range r.restarted {
		w.log.Warn("partition is archived again from its log start offset; earlier times stay restorable", "detail", why)
	}
	for _, g := range c.Gaps {
		w.log.Warn("gap in the archive", "detail", g.String())
	}
	if s := w.state; s.Number-s.lastState >= commitsPerState || s.extents >= extentsPerState ||
		s.KeepFor > 0 && s.Time.Sub(s.lastStateAt) >= s.KeepFor/statesPerKeepFor {
		err = w.archive.storeState(ctx, s)
	}
	return r.backlog, err
}

// checkLastCommit fails if the commit that the next one follows is gone. The next one could then be created, and not restored.
func (w *Writer) checkLastCommit(ctx context.Context) error {
	if w.state.Number == 0 {
		return nil
	}
	_, err := w.archive.read(ctx, objectName(commitFolder, w.state.Number), 0, 1)
	if errors.Is(err, errMissing) {
		if s, _ := w.archive.newest(ctx); s != nil && s.Archive == w.state.Archive && s.Kept.After >= w.state.Number {
			w.state = s // this process was paused, and another has expired its commit
			return bucket.ErrExists
		}
	}
	return err
}

// create stores a commit with the blocks that are in no pack.
func (a *Archive) create(ctx context.Context, c *commit, blocks []byte) error {
	raw, as, err := encode(a.key, c)
	if err != nil {
		return err
	}
	c.stored = as
	failpoint.Pass("archive_before_commit")
	if err := a.bucket.Create(ctx, objectName(commitFolder, c.Number), append(raw, blocks...)); err != nil {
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

// report updates the status, and logs what changed.
func (w *Writer) report(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	was, st := w.status, &w.status
	if w.state != nil {
		w.state.describe(st)
	}
	switch st.State, st.Error = model.ArchiveWriting, ""; {
	case err != nil:
		st.State, st.Error = model.ArchiveFailing, err.Error()
		if st.Failures++; st.Error != was.Error {
			w.log.Error("archive cannot commit", "error", err)
		}
	case w.standsBy():
		if st.State = model.ArchiveStandingBy; was.State != st.State {
			w.log.Info("another process writes the archive; this one takes over if it stops")
		}
	case was.State != st.State:
		w.log.Info("archiving", "url", st.URL, "commit", st.Commit, "topics", st.Topics, "partitions", st.Partitions)
	}
	if st.ExpiryError = w.expiryError(); st.ExpiryError != "" && was.ExpiryError == "" {
		w.log.Warn("archive cannot expire old commits", "error", st.ExpiryError)
	}
	if len(st.Problems) > 0 && len(was.Problems) == 0 {
		w.log.Info("commits are not complete yet", "detail", st.Problems[0])
	}
}

func (s *State) describe(st *model.ArchiveStatus) {
	problems := s.Problems()
	st.Commit, st.CommittedAt, st.CompleteAt, st.Bytes = s.Number, s.Time, s.CompleteAt, s.StoredBytes()
	st.RestorableFrom = s.RestorableFrom()
	st.Topics, st.Partitions, st.Behind = len(s.Topics), len(s.Runs), len(s.Behind)
	st.Problems, st.Notes, st.Gaps = problems[:min(len(problems), problemsShown)], nil, 0
	for _, g := range s.Gaps {
		st.Gaps += g.Ranges
	}
	for _, u := range s.Unread {
		if u.Optional {
			st.Notes = append(st.Notes, u.String())
		}
	}
}
