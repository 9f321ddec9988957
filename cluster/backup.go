package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"lockstep/internal/base/pause"
)

// RestoreFile is the name of a backup in a data directory that belongs to no cluster yet. A new cluster starts with the
// backup's members, lanes and stopped links, and its leader assigns all lanes again. An existing cluster ignores the file.
const RestoreFile = "restore.snapshot"

// restoredFile is the backup's name after it was loaded.
const restoredFile = RestoreFile + ".loaded"

// restoreIndexJump is added to a backup's Raft index. Lane epochs are Raft indexes, and those of the lost entries after the
// backup must not be reused. No cluster writes that many entries.
const restoreIndexJump = 1 << 32

const restoreTimeout = time.Minute

// Backup writes a snapshot, for use as RestoreFile, that includes every command committed before the call. It works on any
// member, but needs a leader.
func (n *Node) Backup(ctx context.Context, w io.Writer) error {
	ctx, cancel := context.WithTimeoutCause(ctx, commandTimeout, errors.New("no leader of the cluster was found in time"))
	defer cancel()
	at, err := n.leaderIndex(ctx)
	if err != nil {
		return fmt.Errorf("back up the cluster: %w", err)
	}
	if _, err := n.fsm.waitForIndex(ctx, at.Index); err != nil {
		return fmt.Errorf("back up the cluster: this node is behind the others: %w", err)
	}
	v, _ := n.fsm.View()
	return writeSnapshot(w, v)
}

// leaderIndex requests the index of the leader's latest view, and retries until ctx ends.
func (n *Node) leaderIndex(ctx context.Context) (viewRef, error) {
	for backoff := (pause.Backoff{First: retryEvery, Max: time.Second}); ; {
		at, err := n.indexAsLeader()
		if nl := (*notLeaderError)(nil); errors.As(err, &nl) && nl.leader != "" && nl.leader != n.o.Member.ID {
			err = n.rpc.call(ctx, nl.leader, pathAgreed, nil, &at)
		}
		if err == nil || !backoff.Wait(ctx) {
			return at, err
		}
	}
}

// indexAsLeader returns the index of the latest view, after a barrier has confirmed that this node still leads.
func (n *Node) indexAsLeader() (viewRef, error) {
	if err := n.checkLeader(); err != nil {
		return viewRef{}, err
	}
	if err := n.await(n.raft.Barrier(raftTimeout)); err != nil {
		return viewRef{}, &notLeaderError{}
	}
	v, _ := n.fsm.View()
	return viewRef{Index: v.Index}, nil
}

// findRestore sets restorePending if a data directory without a cluster has a backup. It fails if that backup is damaged.
func (n *Node) findRestore() error {
	path := filepath.Join(n.o.Dir, RestoreFile)
	_, err := readBackup(path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case n.disk.cluster() != "":
		n.log.Warn("a backup is not loaded, since this data directory already belongs to a cluster", "file", path, "cluster", n.disk.cluster())
		return nil
	case err != nil:
		return &DiskError{Path: path, Repair: "put a complete backup there, or remove the file to start without one", Err: err}
	}
	n.restorePending.Store(true)
	return nil
}

func readBackup(path string) (*View, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	v, err := readSnapshot(f)
	return v, errors.Join(err, f.Close())
}

// restore starts a new cluster from this node's backup, or transfers leadership to a peer that has one. done is false if no
// reachable node has a backup.
func (n *Node) restore(ctx context.Context) (done bool, err error) {
	for ctx.Err() == nil {
		if n.restorePending.Load() {
			return true, n.loadBackup()
		}
		hellos, _ := n.queryPeers(ctx)
		holder := slices.IndexFunc(hellos, func(h Hello) bool { return h.Restores })
		if holder < 0 {
			return false, nil
		}
		id := hellos[holder].ID
		n.log.Info("transferring leadership to the node that has a backup", "member", id)
		if err := n.await(n.raft.LeadershipTransferToServer(raft.ServerID(id), raft.ServerAddress(id))); err != nil {
			n.log.Info("leadership was not transferred yet", "member", id, "error", err)
		}
		pause.For(ctx, discoverEvery)
	}
	return true, ctx.Err()
}

// loadBackup installs this node's backup as the Raft snapshot of all members.
func (n *Node) loadBackup() error {
	path := filepath.Join(n.o.Dir, RestoreFile)
	v, err := readBackup(path)
	if err != nil {
		return &DiskError{Path: path, Repair: "put a complete backup there, and start this node again", Err: err}
	}
	var b bytes.Buffer
	if err := writeSnapshot(&b, v.withoutOwners()); err != nil {
		return err
	}
	// Raft continues its log after this index.
	meta := &raft.SnapshotMeta{Version: raft.SnapshotVersionMax, Index: v.Index + restoreIndexJump, Size: int64(b.Len())}
	n.restorePending.Store(false)
	if err := n.raft.Restore(meta, &b, restoreTimeout); err != nil {
		n.restorePending.Store(true)
		return fmt.Errorf("load the backup %s: %w", path, err)
	}
	n.log.Info("starting the cluster from a backup", "file", path, "cluster", v.Cluster, "members", v.sortedMembers(), "topics", len(v.Topics))
	if err := os.Rename(path, filepath.Join(n.o.Dir, restoredFile)); err != nil {
		return diskError(path, err)
	}
	return nil
}

// skipRestore cancels a pending restore with a warning, because the cluster has formed without this node's backup.
func (n *Node) skipRestore(cluster string) {
	if n.restorePending.Swap(false) {
		n.log.Warn("the backup was not loaded, since the other nodes already form a cluster", "file", filepath.Join(n.o.Dir, RestoreFile), "cluster", cluster)
	}
}

// withoutOwners returns a view in which no lane has an owner or a planned move.
func (v *View) withoutOwners() *View {
	d := newDraft(v, v.Index)
	for _, k := range v.topicKeys() {
		lanes := d.editTopic(k).Lanes
		for i := range lanes {
			lanes[i].Owner = ""
			lanes[i].Next = ""
			lanes[i].Release = false
		}
	}
	return d.finish(v)
}
