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
	snapshotDir       = "snapshots" // made by the store, below the data folder
	clusterFile       = "cluster"   // the cluster that this folder belongs to
	retainedSnapshots = 2
	// lockTimeout is how long the log's file may be in another process' hands: one that was killed gives it free at once.
	lockTimeout = 3 * time.Second
)

// DiskError says what is wrong with the data folder of a member, and what to do.
type DiskError struct {
	Path   string
	Repair string
	Err    error
}

// Error implements error.
func (e *DiskError) Error() string { return fmt.Sprintf("%s: %v; %s", e.Path, e.Err, e.Repair) }

// Unwrap returns what went wrong.
func (e *DiskError) Unwrap() error { return e.Err }

// disk is what a member keeps in its data folder.
type disk struct {
	dir       string
	log       *raftLog
	snapshots *raft.FileSnapshotStore
	id        string
}

// rejoinRemedy is the repair of a damaged folder: the others have everything.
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

// checkContinuous refuses a log that has lost its beginning: entries that no snapshot holds.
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

// checkLogExists refuses a folder whose log is missing: a member must not forget how it voted.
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

// openLog opens the log, and reads it through.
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

// diskError adds the repair that fits.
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

// empty reports whether this member knows nothing of any cluster.
func (d *disk) empty() (bool, error) {
	has, err := raft.HasExistingState(d.log, d.log, d.snapshots)
	if err != nil {
		return false, diskError(filepath.Join(d.dir, logFile), err)
	}
	return !has, nil
}

// cluster returns the identity of the cluster that the folder belongs to, "" for none.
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

// storeCluster stores which cluster the folder belongs to.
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

// checkSnapshot reads the newest snapshot. One that is damaged is found before a member that needs it waits for it in vain.
func (d *disk) checkSnapshot() error {
	all, err := d.snapshots.List()
	if err != nil || len(all) == 0 {
		return err
	}
	_, r, err := d.snapshots.Open(all[0].ID) // it compares the checksum
	if err != nil {
		return err
	}
	return r.Close()
}

// bytes returns how much of the disk the log and its snapshots take.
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
