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

// RestoreFile is the name of a backup in a data folder that belongs to no cluster yet. The cluster that this node founds begins with
// it: who the members are, which lanes there are, which links are stopped. Nobody has a lane then, and the leader gives them out
// anew. A cluster that is there already does not take it.
const RestoreFile = "restore.snapshot"

// restoredFile is its name once it was loaded.
const restoredFile = RestoreFile + ".loaded"

// restoreIndexJump is how far behind the backup's newest entry the restored cluster counts on. Entries that were made after the backup are lost, and
// the numbers of lanes' owners that they gave must not come again. No cluster makes so many.
const restoreIndexJump = 1 << 32

// restoreTimeout bounds the loading of a backup.
const restoreTimeout = time.Minute

// Backup writes what the members agree on, as of a moment after the call. Any member may be asked; it asks the leader how far the
// others are, so that there has to be one. What is written is read by RestoreFile.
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

// leaderIndex asks the leader for the newest view that the members agreed on.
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

// indexAsLeader names the newest view: the leader does, once the others have confirmed that it leads.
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

// findRestore looks for a backup to begin with, and that it is whole.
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

// restore begins a new cluster with a backup, if there is one: this node's, or by passing leadership on to the node that has one. done
// says that there was one.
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

// loadBackup has all members begin with this node's backup.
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
	// Raft counts on from the index that it is told.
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

// skipRestore says that the cluster began without this node's backup.
func (n *Node) skipRestore(cluster string) {
	if n.restorePending.Swap(false) {
		n.log.Warn("the backup was not loaded, since the other nodes already form a cluster", "file", filepath.Join(n.o.Dir, RestoreFile), "cluster", cluster)
	}
}

// withoutOwners returns the view with all lanes nobody's.
func (v *View) withoutOwners() *View {
	d := newDraft(v, v.Index)
	for _, k := range v.topicKeys() {
		lanes := d.editTopic(k).Lanes
		for i := range lanes {
			lanes[i].Owner, lanes[i].Next, lanes[i].Release = "", "", false
		}
	}
	return d.finish(v)
}
