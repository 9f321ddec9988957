package service

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/config"
	"lockstep/internal/app/service/diagnosis"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/bucket"
	"lockstep/internal/base/parallel"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/archive"
	"lockstep/internal/model"
)

// archives runs one writer for each configured archive, on the leader.
type archives struct {
	n       *Node
	cfg     *taskConfig
	keys    string      // hashes of the keys at the last reload; only retune uses it
	pending atomic.Bool // once has not returned yet

	mu      sync.Mutex                            // guards writers
	writers map[string]func() model.ArchiveStatus // of the archives that this node writes, by name
}

func newArchives(n *Node) *archives {
	return &archives{n: n, cfg: newTaskConfig(n.cfg), keys: archiveKeyHashes(n.cfg), writers: make(map[string]func() model.ArchiveStatus)}
}

// checkArchive returns why an archive's writer cannot be created. It sends no request.
func checkArchive(cfg *config.Config, a config.Archive, log *slog.Logger) error {
	return withWriter(standby.NewPool(log), cfg, a, log, func(*archive.Writer) error { return nil })
}

func withWriter(clients *standby.Pool, cfg *config.Config, a config.Archive, log *slog.Logger, use func(*archive.Writer) error) error {
	src, err := clients.Take(cfg.Clusters[a.Source])
	if err != nil {
		return fmt.Errorf("archive %s: %w", a.Name, err)
	}
	defer clients.Give(src)
	w, err := archive.NewWriter(a, src, log)
	if err != nil {
		return err
	}
	w.AddRegistry(cfg.Clusters[a.Source])
	w.Remember(cfg.Node.DataDir)
	return use(w)
}

// RepairArchive repairs an archive of a configuration, in this process.
func RepairArchive(ctx context.Context, cfg *config.Config, a config.Archive, o archive.RepairOptions, log *slog.Logger) (result archive.RepairResult, _ error) {
	err := withWriter(standby.NewPool(log), cfg, a, log, func(w *archive.Writer) (err error) {
		result, err = w.Repair(ctx, o)
		return err
	})
	return result, err
}

func archiveKeyHashes(cfg *config.Config) (hashes string) {
	for _, a := range cfg.Archives {
		hashes += newFileContent(a.Key.RevealBytes()).hash
	}
	return hashes
}

// retune restarts the writers if an archive, its source or its key has changed. Each resumes after its last commit.
func (s *archives) retune(next *config.Config, what []config.Change) {
	concerns := func(c config.Change) bool {
		return strings.HasPrefix(c.Key, "archives[") || slices.ContainsFunc(next.Archives, func(a config.Archive) bool { return a.Source == c.Cluster })
	}
	active, _ := s.cfg.get()
	if keys := archiveKeyHashes(next); keys != s.keys || len(active.Invalid.Archives) > 0 || slices.ContainsFunc(what, concerns) {
		s.keys = keys
		s.cfg.set(next)
	}
}

// run writes the archives until ctx ends.
func (s *archives) run(ctx context.Context) {
	s.cfg.run(ctx, func(ctx context.Context, cfg *config.Config) {
		parallel.For(len(cfg.Archives), len(cfg.Archives), func(i int) { s.write(ctx, cfg, cfg.Archives[i]) })
	})
}

// write retries creating the writer: a key file may have become unreadable before this node became the leader.
func (s *archives) write(ctx context.Context, cfg *config.Config, a config.Archive) {
	defer s.set(a.Name, nil)
	for failures := int64(1); ctx.Err() == nil; failures++ {
		err := withWriter(s.n.clients, cfg, a, s.n.log, func(w *archive.Writer) error {
			s.set(a.Name, w.Status)
			w.Run(ctx)
			return nil
		})
		if err == nil {
			return
		}
		if failures == 1 {
			s.n.log.Error("archive cannot start", "archive", a.Name, "error", err)
		}
		status := startingArchive(a)
		status.State = model.ArchiveFailing
		status.Error = err.Error()
		status.Failures = failures
		s.set(a.Name, func() model.ArchiveStatus { return status })
		pause.For(ctx, pollEvery)
	}
}

// once archives what the sources hold now. The statuses remain for the summary.
func (s *archives) once(ctx context.Context) error {
	s.pending.Store(true)
	defer s.pending.Store(false)
	errs := make([]error, len(s.n.cfg.Archives))
	parallel.For(len(errs), len(errs), func(i int) {
		a := s.n.cfg.Archives[i]
		errs[i] = withWriter(s.n.clients, s.n.cfg, a, s.n.log, func(w *archive.Writer) error {
			s.set(a.Name, w.Status)
			return w.Once(ctx)
		})
	})
	return errors.Join(errs...)
}

func (s *archives) set(name string, status func() model.ArchiveStatus) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writers[name] = status
	if status == nil {
		delete(s.writers, name)
	}
}

// status describes the archives that this node writes, and with all also the others.
func (s *archives) status(all bool) (out []model.ArchiveStatus) {
	cfg, _ := s.cfg.get()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range cfg.Archives {
		if status, ok := s.writers[a.Name]; ok {
			out = append(out, status())
		} else if all {
			idle := startingArchive(a)
			if len(cfg.Members.Peers) > 0 {
				idle.Notes = []string{"it is not written until the nodes have a leader with the active configuration"}
			}
			out = append(out, idle)
		}
	}
	return append(out, xslices.Map(cfg.Invalid.Archives, invalidArchive)...)
}

func startingArchive(a config.Archive) model.ArchiveStatus {
	return model.ArchiveStatus{Name: a.Name, Source: a.Source, URL: a.URL, Directory: bucket.Directory(a.URL), State: model.ArchiveStarting,
		EverySeconds: time.Duration(a.Every).Seconds(), KeepForSeconds: time.Duration(a.KeepFor).Seconds()}
}

// Archives describes the configured archives.
func (n *Node) Archives() []model.ArchiveStatus { return n.archives.status(true) }

// Archiving reports whether a run with Mode.Once is still writing an archive.
func (n *Node) Archiving() bool { return n.archives.pending.Load() }

// Archives implements api.ArchiveReader.
func (b *nodeBackend) Archives() []model.ArchiveStatus {
	all := b.n.Archives()
	for i := range all {
		all[i].Causes = diagnosis.Archive(all[i], time.Now())
	}
	return all
}
