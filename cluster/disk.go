package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
	boltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"
)

const (
	logFile           = "raft.db"
	snapshotDir       = "snapshots" // created by Raft's snapshot store
	clusterFile       = "cluster"   // holds the id of the cluster that the directory belongs to
	retainedSnapshots = 2
	// lockTimeout limits the wait for another process's file lock. A killed process releases its locks sooner.
	lockTimeout = 3 * time.Second
)

// DiskError is a problem with a member's data directory. Repair is the remedy for the operator.
type DiskError struct {
	Path   string
	Repair string
	Err    error
}

// Error implements error.
func (e *DiskError) Error() string { return fmt.Sprintf("%s: %v; %s", e.Path, e.Err, e.Repair) }

// Unwrap returns the cause.
func (e *DiskError) Unwrap() error { return e.Err }

// disk is a member's data directory: the Raft log, the snapshots and the cluster id.
type disk struct {
	dir       string
	log       *raftLog
	snapshots *raft.FileSnapshotStore
	id        string
}

// rejoinRemedy is the remedy for a damaged data directory, whose state the other members have too.
const rejoinRemedy = "stop this node, move its data directory away and start it again: it joins as a new node and gets the state from the other nodes. " +
	"If this happens on most nodes at once, put a backup into one of the empty data directories as " + RestoreFile + " first (see lockstep cluster backup)"

func openDisk(dir string, log *slog.Logger) (*disk, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, diskError(dir, err)
	}
	d := &disk{dir: dir}
	if err := d.readCluster(); err != nil {
		return nil, err
	}
	if err := d.checkLogExists(); err != nil {
		return nil, err
	}
	store, err := openLog(filepath.Join(dir, logFile), log)
	if err != nil {
		return nil, err
	}
	snapshots, err := raft.NewFileSnapshotStoreWithLogger(dir, retainedSnapshots, newHCLog(log))
	if err != nil {
		return nil, errors.Join(diskError(filepath.Join(dir, snapshotDir), err), store.Close())
	}
	d.log, d.snapshots = store, snapshots
	if err := d.checkContinuous(); err != nil {
		return nil, errors.Join(err, store.Close())
	}
	return d, nil
}

// checkContinuous fails if entries are missing between the newest snapshot and the start of the log.
func (d *disk) checkContinuous() error {
	all, err := d.snapshots.List()
	if err != nil {
		return diskError(filepath.Join(d.dir, snapshotDir), err)
	}
	if len(all) == 0 {
		return d.log.checkFollows(0)
	}
	return d.log.checkFollows(all[0].Index)
}

// checkLogExists fails if a used directory has lost its Raft log: a member must not forget how it voted.
func (d *disk) checkLogExists() error {
	path := filepath.Join(d.dir, logFile)
	if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
		return nil
	}
	snapshots, err := os.ReadDir(filepath.Join(d.dir, snapshotDir))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return diskError(filepath.Join(d.dir, snapshotDir), err)
	}
	if d.id != "" || len(snapshots) > 0 {
		return &DiskError{Path: path, Repair: rejoinRemedy, Err: errors.New("the Raft log is missing, and the data directory belongs to a cluster")}
	}
	return nil
}

// openLog opens the Raft log, and verifies all its pages and entries.
func openLog(path string, log *slog.Logger) (*raftLog, error) {
	var bolt *boltdb.BoltStore
	if err := checkBolt(path); err != nil {
		return nil, diskError(path, err)
	}
	err := catchPanic(func() (err error) {
		bolt, err = boltdb.New(boltdb.Options{Path: path, BoltOptions: &bbolt.Options{Timeout: lockTimeout}})
		return err
	})
	if err != nil {
		return nil, diskError(path, err)
	}
	l, err := newRaftLog(path, bolt, log)
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// diskError wraps err in a DiskError with the matching remedy.
func diskError(path string, err error) error {
	e := &DiskError{Path: path, Err: err, Repair: rejoinRemedy}
	switch {
	case errors.Is(err, berrors.ErrTimeout):
		e.Repair = "another process has it open: stop that one, or give this node another node.data_dir"
	case isFull(err):
		e.Repair = "free some space on that disk and start the node again: nothing is lost"
	case errors.Is(err, os.ErrPermission), errors.Is(err, syscall.EROFS):
		e.Repair = "let the user that lockstep runs as read and write it"
	}
	return e
}

// empty reports whether the directory has no Raft state.
func (d *disk) empty() (bool, error) {
	has, err := raft.HasExistingState(d.log, d.log, d.snapshots)
	if err != nil {
		return false, diskError(filepath.Join(d.dir, logFile), err)
	}
	return !has, nil
}

// cluster returns the cluster id that the directory had when it was opened, or "".
func (d *disk) cluster() string { return d.id }

func (d *disk) readCluster() error {
	b, err := os.ReadFile(filepath.Join(d.dir, clusterFile))
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case err != nil:
		return diskError(filepath.Join(d.dir, clusterFile), err)
	}
	d.id = strings.TrimSpace(string(b))
	return nil
}

// storeCluster writes the cluster id atomically.
func (d *disk) storeCluster(id string) error {
	path := filepath.Join(d.dir, clusterFile)
	if err := writeSynced(path+".new", id+"\n"); err != nil {
		return diskError(path, err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		return diskError(path, err)
	}
	return nil
}

// snapshotBytes returns the size of the newest snapshot, 0 when there is none.
func (d *disk) snapshotBytes() int64 {
	all, err := d.snapshots.List()
	if err != nil || len(all) == 0 {
		return 0
	}
	return all[0].Size
}

// checkSnapshot verifies the newest snapshot, so that damage is found before a follower needs that snapshot.
func (d *disk) checkSnapshot() error {
	all, err := d.snapshots.List()
	if err != nil || len(all) == 0 {
		return err
	}
	_, r, err := d.snapshots.Open(all[0].ID) // Open verifies the checksum
	if err != nil {
		return err
	}
	return r.Close()
}

// bytes returns the size of the log and the snapshots on disk.
func (d *disk) bytes() (sum int64) {
	add := func(_ string, e fs.DirEntry, err error) error {
		if err != nil {
			return nil //nolint:nilerr // a snapshot that is being replaced
		}
		if info, err := e.Info(); err == nil && e.Type().IsRegular() {
			sum += info.Size()
		}
		return nil
	}
	for _, name := range []string{logFile, snapshotDir} {
		_ = filepath.WalkDir(filepath.Join(d.dir, name), add) // add returns no error
	}
	return sum
}

func (d *disk) close() error {
	if err := d.log.Close(); err != nil {
		return diskError(filepath.Join(d.dir, logFile), err)
	}
	return nil
}
