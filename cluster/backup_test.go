package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"lockstep/internal/model"
)

// A backup that any member makes holds everything that was agreed on before it was asked for.
func TestBackup_OfAnyMember(t *testing.T) {
	t.Parallel()
	r := newRing(t, 3)
	r.start("n1", "n2", "n3")
	r.leader()
	for i, id := range r.ids() {
		r.offer("n1", 10*(i+1))
		var b bytes.Buffer
		if err := r.nodes[id].Backup(t.Context(), &b); err != nil {
			t.Fatalf("%s: %v", id, err)
		}
		v, err := readSnapshot(&b)
		if err != nil {
			t.Fatalf("%s: %v", id, err)
		}
		if top := v.Topics[TopicKey{"dr", "orders"}]; top == nil || len(top.Lanes) < 10*(i+1) {
			t.Errorf("the backup that %s made lacks lanes that were offered before: %+v", id, v)
		}
	}
	r.end("n1")
	r.end("n2")
	ctx, cancel := context.WithTimeout(t.Context(), retryEvery)
	defer cancel()
	if err := r.nodes["n3"].Backup(ctx, &bytes.Buffer{}); err == nil {
		t.Error("a node without the others made a backup: it does not know how old it is")
	}
}

// A new cluster restores the complete backup, whichever node has the file or is elected first. Its lanes are reassigned with
// epochs that the original cluster never reached.
//
//lockstep:race
func TestBackup_ANewClusterBeginsWithIt(t *testing.T) {
	t.Parallel()
	r := newRing(t, 3)
	r.start("n1", "n2", "n3")
	r.leader()
	r.work()
	r.offer("n1", 12)
	if err := r.nodes["n2"].Do(t.Context(), Command{Stop: &Stop{Link: "old", By: "run 7"}}); err != nil {
		t.Fatal(err)
	}
	r.await("lanes are given out", func() (bool, string) { got := r.owners("n1"); return got[""] == 0 && len(got) == 3, fmt.Sprint(got) })
	var b bytes.Buffer
	if err := r.nodes["n3"].Backup(t.Context(), &b); err != nil {
		t.Fatal(err)
	}
	was, _ := r.nodes["n3"].View()
	for _, id := range r.ids() {
		r.end(id)
		r.dirs[id] = t.TempDir()
	}
	writeFile(t, filepath.Join(r.dirs["n2"], RestoreFile), b.Bytes())
	r.start("n1", "n2", "n3")
	r.leader()
	r.work()
	for _, id := range r.ids() {
		r.await("everything is there again, seen by "+id, func() (bool, string) {
			v, _ := r.nodes[id].View()
			got := r.owners(id)
			return v.Cluster == was.Cluster && v.Stopped["old"] == "run 7" && got[""] == 0 && len(got) == 3, fmt.Sprint(v, got)
		})
	}
	now, _ := r.nodes["n1"].View()
	now.Each(func(id model.Lane, _ *Topic, l Lane) {
		if before, _ := was.Lane(id); l.Epoch <= before.Epoch {
			t.Errorf("%v: epoch %d after the restore, %d before", id, l.Epoch, before.Epoch)
		}
	})
	r.await("the file has another name, and is not loaded again", func() (bool, string) {
		_, err := os.Stat(filepath.Join(r.dirs["n2"], RestoreFile))
		return errors.Is(err, os.ErrNotExist), fmt.Sprint(err)
	})
	// The restored state survives a restart, and a backup in a directory that belongs to a cluster is ignored.
	for _, id := range r.ids() {
		r.end(id)
	}
	writeFile(t, filepath.Join(r.dirs["n1"], RestoreFile), b.Bytes())
	r.start("n1", "n2", "n3")
	r.leader()
	r.await("it is as before the restart", func() (bool, string) {
		v, _ := r.nodes["n1"].View()
		return v.Cluster == was.Cluster && len(v.Topics) == 1 && v.Index > now.Index, fmt.Sprint(v)
	})
}

// A node that comes with a backup to a cluster which is there already joins it and leaves the file alone.
func TestBackup_IsNotLoadedIntoACluster(t *testing.T) {
	t.Parallel()
	r := newRing(t, 3)
	r.start("n1", "n2", "n3")
	r.leader()
	was, _ := r.nodes["n1"].View()
	r.end("n3")
	r.dirs["n3"] = t.TempDir()
	file := filepath.Join(r.dirs["n3"], RestoreFile)
	writeFile(t, file, written(t, &View{Cluster: "other", Index: 5}))
	r.start("n3")
	r.await("n3 is in the cluster that was there", func() (bool, string) {
		v, _ := r.nodes["n3"].View()
		return v.Cluster == was.Cluster && !r.nodes["n3"].restorePending.Load(), fmt.Sprint(v)
	})
	if _, err := os.Stat(file); err != nil {
		t.Errorf("the file: %v", err)
	}
}

//lockstep:race
func TestBackup_DamagedIsRefused(t *testing.T) {
	t.Parallel()
	r := newRing(t, 3)
	whole := written(t, &View{Cluster: "c1", Index: 5})
	writeFile(t, filepath.Join(r.dirs["n1"], RestoreFile), whole[:len(whole)-3])
	_, err := Start(t.Context(), r.options("n1"))
	de := (*DiskError)(nil)
	if !errors.As(err, &de) || de.Repair == "" {
		t.Errorf("Start with half a backup: %v", err)
	}
}

func writeFile(t testing.TB, name string, b []byte) {
	t.Helper()
	if err := os.WriteFile(name, b, 0o600); err != nil {
		t.Fatal(err)
	}
}
