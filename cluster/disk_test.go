package cluster

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"

	"lockstep/internal/test/kafkatest"
)

// childEnv says what this test binary does as a child process of a test, and childDir where.
const (
	childEnv = "LOCKSTEP_CLUSTER_CHILD"
	childDir = "LOCKSTEP_CLUSTER_CHILD_DIR"
)

func TestMain(m *testing.M) {
	children := map[string]func(string) error{"append": appendForEver, "small files": fillAndFree}
	do := children[os.Getenv(childEnv)]
	if do == nil {
		os.Exit(m.Run())
	}
	if err := do(os.Getenv(childDir)); err != nil {
		fmt.Fprintln(os.Stdout, "failed:", err)
		os.Exit(1)
	}
}

func child(ctx context.Context, what, dir string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, os.Args[0])
	cmd.Env = append(os.Environ(), childEnv+"="+what, childDir+"="+dir)
	return cmd
}

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

// entry returns entry i of a test log. Its data follows from i, so it can be verified.
func entry(i uint64) *raft.Log {
	return &raft.Log{Index: i, Term: 1 + i/10, Type: raft.LogCommand, Data: bytes.Repeat([]byte{byte(i)}, int(i*37%1500))}
}

// intact fails for a log that has something else than the entries up to some index, without a hole.
func intact(l *raftLog) (last uint64, err error) {
	if last, err = l.LastIndex(); err != nil {
		return 0, err
	}
	for i := uint64(1); i <= last; i++ {
		var e raft.Log
		if err := l.GetLog(i, &e); err != nil {
			return last, err
		}
		if want := entry(i); e.Term != want.Term || !bytes.Equal(e.Data, want.Data) {
			return last, fmt.Errorf("entry %d is another one: term %d, %d bytes", i, e.Term, len(e.Data))
		}
	}
	return last, nil
}

// logOf writes a log and returns its file's bytes.
func logOf(t *testing.T, entries uint64) []byte {
	t.Helper()
	path := filepath.Join(t.TempDir(), logFile)
	l, err := openLog(path, quiet())
	if err != nil {
		t.Fatal(err)
	}
	for i := uint64(1); i <= entries; i++ {
		if err := errors.Join(l.StoreLog(entry(i)), l.SetUint64([]byte("CurrentTerm"), i)); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// opened opens a log file with these bytes. The log must be intact, or fail with a remedy and without a panic.
func opened(t *testing.T, b []byte, want uint64) (whole bool) {
	t.Helper()
	path := filepath.Join(t.TempDir(), logFile)
	writeFile(t, path, b)
	l, err := openLog(path, quiet())
	if err == nil {
		err = l.checkFollows(0)
	}
	if err != nil {
		if de := (*DiskError)(nil); !errors.As(err, &de) || de.Repair == "" || !strings.Contains(err.Error(), path) {
			t.Errorf("no message for an operator: %v", err)
		}
		return false
	}
	last, err := intact(l)
	if err != nil || last != want {
		t.Errorf("the log was opened, and goes to entry %d, want %d: %v", last, want, err)
	}
	if err := errors.Join(l.StoreLog(entry(last+1)), l.Close()); err != nil {
		t.Errorf("cannot write on: %v", err)
	}
	return true
}

// A truncated log is rejected, unless only unused bytes were lost.
func TestDisk_TornLog(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	const entries = 300
	b := logOf(t, entries)
	whole := 0
	for cut := 1; cut <= 100; cut++ {
		if opened(t, b[:len(b)-cut], entries) {
			whole++
		}
	}
	t.Logf("of 100 logs without their last 1 to 100 bytes, %d are whole, the others refused", whole)
	used := len(bytes.TrimRight(b, "\x00")) // the file is longer than what was written
	for cut := 1; cut <= 100; cut++ {
		opened(t, b[:used-cut], entries)
	}
	refused := 0
	for size := len(b) - 1000; size > 0; size -= len(b) / 60 {
		if !opened(t, b[:size], entries) {
			refused++
		}
	}
	if refused == 0 {
		t.Error("no log was refused, also none of a few bytes")
	}
}

// A damaged log is rejected, unless only unused bytes were damaged.
func TestDisk_DamagedLog(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	const entries = 300
	b := logOf(t, entries)
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 1))
	refused := 0
	for range 80 {
		bad := bytes.Clone(b)
		at := rnd.IntN(len(bad))
		for i := at; i < min(at+rnd.IntN(30)+1, len(bad)); i++ {
			bad[i] ^= byte(1 + rnd.IntN(255))
		}
		if !opened(t, bad, entries) {
			refused++
		}
	}
	t.Logf("%d of 80 were refused, the others are whole", refused)
	if refused == 0 {
		t.Error("no damage was found")
	}
}

// Whatever a file holds, the walk ends, and what it takes for whole can be opened and read through.
func FuzzCheckBolt(f *testing.F) {
	path := filepath.Join(f.TempDir(), logFile)
	l, err := openLog(path, quiet())
	if err != nil {
		f.Fatal(err)
	}
	for i := uint64(1); i < 40; i++ {
		if err := l.StoreLog(entry(i)); err != nil {
			f.Fatal(err)
		}
	}
	if err := l.Close(); err != nil {
		f.Fatal(err)
	}
	whole, err := os.ReadFile(path)
	if err != nil {
		f.Fatal(err)
	}
	for _, at := range []int{0, 16, 4096 + 20, 2*4096 + 8, 3*4096 + 10, 4*4096 + 16, 5*4096 + 24, len(whole) / 2} {
		f.Add(at, []byte{0, 0, 0, 0, 0, 0, 0, 0})
		f.Add(at, []byte{3, 0, 0, 0, 0, 0, 0, 0, 1, 0})
	}
	f.Fuzz(func(t *testing.T, at int, patch []byte) {
		b := bytes.Clone(whole)
		if at < 0 || at > len(b) {
			return
		}
		copy(b[at:], patch)
		path := filepath.Join(t.TempDir(), logFile)
		writeFile(t, path, b)
		if l, err := openLog(path, quiet()); err == nil {
			if err := l.Close(); err != nil {
				t.Error(err)
			}
		}
	})
}

// appendForEver is a child process that prints each entry's index once the entry is stored.
func appendForEver(dir string) error {
	l, err := openLog(filepath.Join(dir, logFile), quiet())
	if err != nil {
		return err
	}
	last, err := l.LastIndex()
	for i := last + 1; err == nil; i++ {
		if err = l.StoreLog(entry(i)); err == nil {
			fmt.Fprintln(os.Stdout, i)
		}
	}
	return err
}

// A process that is killed while it writes loses no acknowledged entry.
func TestDisk_KilledWhileAppending(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	const kills = 100
	dir, acked := t.TempDir(), uint64(0)
	for kill := range kills {
		acked = max(acked, killedAfter(t, dir, 1+kill%7))
		l, err := openLog(filepath.Join(dir, logFile), quiet())
		if err != nil {
			t.Fatalf("after kill %d: %v", kill, err)
		}
		last, err := intact(l)
		if err := errors.Join(err, l.Close()); err != nil || last < acked {
			t.Fatalf("after kill %d the log goes to entry %d, told was %d: %v", kill, last, acked, err)
		}
	}
	t.Logf("%d kills, %d entries", kills, acked)
}

// killedAfter kills the child shortly after it has acknowledged that many entries, and returns the last acknowledged index.
func killedAfter(t *testing.T, dir string, lines int) (last uint64) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	cmd := child(ctx, "append", dir)
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	in := bufio.NewScanner(out)
	for n := 0; in.Scan(); n++ {
		if last, err = strconv.ParseUint(in.Text(), 10, 64); err != nil {
			t.Fatalf("the child says %q", in.Text())
		}
		if n == lines {
			if err := cmd.Process.Kill(); err != nil {
				t.Fatal(err)
			}
		}
	}
	_ = cmd.Wait() // it was killed
	return last
}

//lockstep:race
func TestDisk_LockedByAnother(t *testing.T) {
	t.Parallel()
	r := newRing(t, 1)
	l, err := openLog(filepath.Join(r.dirs["n1"], logFile), quiet())
	if err != nil {
		t.Fatal(err)
	}
	wantDiskError(t, r, "n1", "another process has it open")
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	r.start("n1")
	r.leader()
}

//lockstep:race
func TestDisk_NotAllowed(t *testing.T) {
	t.Parallel()
	r := newRing(t, 1)
	r.start("n1")
	r.leader()
	r.end("n1")
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // and never unlocked: the thread ends with its rights
		if os.Geteuid() != 0 {
			if err := os.Chmod(filepath.Join(r.dirs["n1"], logFile), 0); err != nil {
				t.Error(err)
			}
		} else if _, err := unix.SetfsuidRetUid(65534); err != nil {
			t.Error(err)
		}
		wantDiskError(t, r, "n1", "let the user that lockstep runs as read and write it")
	}()
	<-done
}

// wantDiskError starts a node, which has to refuse.
func wantDiskError(t *testing.T, r *ring, id, repair string) {
	t.Helper()
	n, err := Start(t.Context(), r.options(id))
	if err == nil {
		t.Errorf("%s was started", n.ID())
		return
	}
	de := (*DiskError)(nil)
	if !errors.As(err, &de) || !strings.Contains(de.Repair, repair) || !strings.Contains(de.Path, r.dirs[id]) {
		t.Errorf("Start: %v; want a repair that says %q", err, repair)
	}
}

// refuses runs a node, which has to end with what to do.
func (r *ring) refuses(id, repair string) {
	r.t.Helper()
	r.mayEnd = true
	r.start(id)
	n := r.nodes[id]
	select {
	case <-n.done:
	case <-time.After(20 * time.Second):
		r.t.Fatalf("%s runs on", id)
	}
	delete(r.nodes, id)
	r.mayEnd = false
	de := (*DiskError)(nil)
	if !errors.As(n.err, &de) || !strings.Contains(n.err.Error(), repair) {
		r.t.Errorf("%s ended with %v; want a repair that says %q", id, n.err, repair)
	}
}

// snapshots returns the folders of a node's snapshots, the newest last.
func (r *ring) snapshots(id string) []string {
	r.t.Helper()
	all, err := filepath.Glob(filepath.Join(r.dirs[id], snapshotDir, "*-*"))
	if err != nil {
		r.t.Fatal(err)
	}
	return all
}

// spoil changes a file in its middle.
func spoil(t *testing.T, file string) {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for i := len(b) / 2; i < min(len(b)/2+4, len(b)); i++ {
		b[i]++
	}
	writeFile(t, file, b)
}

// snapshotNow has a node take a snapshot.
func (r *ring) snapshotNow(id string) {
	r.t.Helper()
	if err := r.nodes[id].snapshot(); err != nil {
		r.t.Fatal(err)
	}
}

// A snapshot that is damaged is not used. The one before it and the log have everything; without both the node says what to do.
func TestDisk_DamagedSnapshot(t *testing.T) {
	t.Parallel()
	for _, file := range []string{"state.bin", "meta.json"} {
		t.Run(file, func(t *testing.T) {
			t.Parallel()
			r := newRing(t, 1)
			r.start("n1")
			r.leader()
			r.churn("n1", 2*maxTrailing) // the log does not go back to the beginning
			r.offer("n1", 3)
			r.snapshotNow("n1")
			r.offer("n1", 7)
			r.snapshotNow("n1")
			was, _ := r.nodes["n1"].View()
			r.end("n1")
			both := r.snapshots("n1")
			if len(both) != 2 {
				t.Fatalf("snapshots: %v, want two", both)
			}
			spoil(t, filepath.Join(both[1], file))
			r.start("n1")
			r.await("everything is there", func() (bool, string) {
				v, _ := r.nodes["n1"].View()
				top := v.Topics[TopicKey{"dr", "orders"}]
				return v.Cluster == was.Cluster && top != nil && len(top.Lanes) == 7, fmt.Sprint(v)
			})
			r.end("n1")
			for _, s := range r.snapshots("n1") {
				spoil(t, filepath.Join(s, file))
			}
			if file == "meta.json" { // no snapshot is left that the log continues from
				wantDiskError(t, r, "n1", "move its data directory away")
				return
			}
			r.refuses("n1", "move its data directory away")
		})
	}
}

// The log does not reach back to the only snapshot that is whole: there is a hole, and the node says so.
func TestDisk_LogDoesNotReachTheSnapshot(t *testing.T) {
	t.Parallel()
	r := newRing(t, 1)
	r.start("n1")
	r.leader()
	r.snapshotNow("n1")
	first := filepath.Base(r.snapshots("n1")[0])
	aside := filepath.Join(t.TempDir(), first)
	if err := os.CopyFS(aside, os.DirFS(r.snapshots("n1")[0])); err != nil {
		t.Fatal(err)
	}
	r.churn("n1", 3*maxTrailing)
	r.snapshotNow("n1")
	r.await("the log was cut", func() (bool, string) {
		first, err := r.nodes["n1"].disk.log.FirstIndex()
		return first > 5, fmt.Sprint(first, err)
	})
	r.end("n1")
	for _, s := range r.snapshots("n1") {
		spoil(t, filepath.Join(s, "state.bin"))
	}
	back := filepath.Join(r.dirs["n1"], snapshotDir, first)
	if err := errors.Join(os.RemoveAll(back), os.Rename(aside, back)); err != nil {
		t.Fatal(err)
	}
	r.refuses("n1", "move its data directory away")
}

// A crash can leave a log that is older than the snapshot. That log is accepted, and continues after the snapshot without a
// hole, also across a restart.
func TestDisk_LogOlderThanSnapshot(t *testing.T) {
	t.Parallel()
	r := newRing(t, 1)
	r.start("n1")
	r.leader()
	r.offer("n1", 3)
	r.end("n1")
	old, err := os.ReadFile(filepath.Join(r.dirs["n1"], logFile))
	if err != nil {
		t.Fatal(err)
	}
	r.start("n1")
	r.leader()
	for lanes := range 20 {
		r.offer("n1", 4+lanes)
	}
	r.snapshotNow("n1")
	was, _ := r.nodes["n1"].View()
	r.end("n1")
	writeFile(t, filepath.Join(r.dirs["n1"], logFile), old)
	for range 3 {
		r.start("n1")
		r.leader()
		r.offer("n1", 30)
		v, _ := r.nodes["n1"].View()
		if len(v.Topics[TopicKey{"dr", "orders"}].Lanes) != 30 || v.Index <= was.Index || v.Cluster != was.Cluster {
			t.Errorf("the view is at %d, it was at %d: %+v", v.Index, was.Index, v)
		}
		was = v
		r.end("n1")
	}
}

// A node whose log is gone does not know how it voted: it has to come in as a new one.
//
//lockstep:race
func TestDisk_LogIsGone(t *testing.T) {
	t.Parallel()
	r := newRing(t, 1)
	r.start("n1")
	r.leader()
	r.snapshotNow("n1")
	r.end("n1")
	if err := os.Remove(filepath.Join(r.dirs["n1"], logFile)); err != nil {
		t.Fatal(err)
	}
	wantDiskError(t, r, "n1", "move its data directory away")
}

// A leader whose snapshot is damaged finds out, and takes another: a member that needs it gets everything.
//
//lockstep:race
func TestDisk_LeaderCannotReadItsSnapshot(t *testing.T) {
	t.Parallel()
	r := newRing(t, 3)
	r.change = func(o *Options) { o.Timing.Compare = 500 * time.Millisecond }
	r.start("n1", "n2", "n3")
	leader := r.leader()
	away := r.others(leader)[0]
	r.end(away)
	r.churn(leader, 3*maxTrailing)
	r.snapshotNow(leader)
	began := time.Now()
	r.await("no other snapshot is under way", func() (bool, string) { return time.Since(began) > 4*r.nodes[leader].o.Timing.Look, "" })
	for _, s := range r.snapshots(leader) {
		spoil(t, filepath.Join(s, "state.bin"))
	}
	was, _ := r.nodes[leader].View()
	r.start(away)
	r.await(away+" has everything", func() (bool, string) {
		v, _ := r.nodes[away].View()
		return v.Index >= was.Index, fmt.Sprintf("it is at %d, the leader was at %d", v.Index, was.Index)
	})
}

// others returns the running nodes but for one.
func (r *ring) others(but string) (ids []string) {
	for _, id := range r.running() {
		if id != but {
			ids = append(ids, id)
		}
	}
	return ids
}

// churn has the members agree on so many bytes, which change nothing in the end.
func (r *ring) churn(via string, bytes int) {
	r.t.Helper()
	limits := []byte(`"` + strings.Repeat("x", 100_000) + `"`)
	for ; bytes > 0; bytes -= len(limits) {
		c := Command{Offer: &Offer{Link: "dr", Topics: []OfferedTopic{{Topic: "churn", Limits: limits, Lanes: []OfferedLane{{Partition: 0}}}}}}
		if err := r.nodes[via].Do(r.t.Context(), c); err != nil {
			r.t.Fatal(err)
		}
	}
	if err := r.nodes[via].Do(r.t.Context(), Command{Withdraw: &Withdraw{Link: "dr", Topics: []string{"churn"}}}); err != nil {
		r.t.Fatal(err)
	}
}

// While a real file cannot grow, appends fail and no acknowledged entry is lost. They resume once there is space.
func TestDisk_FileCannotGrow(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()
	out, err := child(ctx, "small files", t.TempDir()).CombinedOutput()
	if err != nil {
		t.Errorf("the child: %v\n%s", err, out)
	}
	t.Logf("%s", out)
}

// fillAndFree is a process whose files may not become large, for a while.
func fillAndFree(dir string) error {
	path := filepath.Join(dir, logFile)
	l, err := openLog(path, quiet())
	if err != nil {
		return err
	}
	next := uint64(1)
	for limit := uint64(200_000); limit < 2_000_000; limit *= 2 {
		if err := unix.Setrlimit(unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: limit, Max: unix.RLIM_INFINITY}); err != nil {
			return err
		}
		refused := 0
		for range 20_000 {
			err := l.StoreLog(entry(next))
			if err == nil {
				next++
				continue
			}
			if refused++; !isFull(err) {
				return fmt.Errorf("entry %d: %w is not known to pass", next, err)
			}
			if refused == 20 {
				break
			}
		}
		if refused != 20 {
			return fmt.Errorf("the file grew beyond %d bytes", limit)
		}
		fmt.Fprintf(os.Stdout, "at %d bytes entry %d was refused\n", limit, next)
	}
	if err := unix.Setrlimit(unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: unix.RLIM_INFINITY, Max: unix.RLIM_INFINITY}); err != nil {
		return err
	}
	for range 100 {
		if err := l.StoreLog(entry(next)); err != nil {
			return fmt.Errorf("with room again: %w", err)
		}
		next++
	}
	if err := l.Close(); err != nil {
		return err
	}
	if l, err = openLog(path, quiet()); err != nil {
		return err
	}
	if last, err := intact(l); err != nil || last != next-1 {
		return fmt.Errorf("after all the log goes to %d, want %d: %w", last, next-1, err)
	}
	fmt.Fprintf(os.Stdout, "all %d entries are there\n", next-1)
	return l.Close()
}
