package cluster

import (
	"bufio"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/hashicorp/raft"
)

// fsm carries out the commands of the Raft log. It is deterministic: it asks neither clocks nor random numbers, and
// nothing outside of the log.
type fsm struct {
	fatal chan error // holds why the node has to end

	mu      sync.Mutex    // guards the fields below
	halted  error         // why this member cannot follow the others; it carries out nothing any more
	view    *View         // never nil
	recent  recentViews   // the newest ones, this one included
	changed chan struct{} // closed at the next change
}

func newFSM() *fsm {
	return &fsm{view: &View{}, changed: make(chan struct{}), fatal: make(chan error, 1)}
}

// View returns what was agreed on so far, and a channel that is closed when that changes.
func (f *fsm) View() (*View, <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.view, f.changed
}

// Apply implements raft.FSM. What it returns is an error or nil.
func (f *fsm) Apply(l *raft.Log) any {
	c, err := decodeCommand(l.Data)
	f.mu.Lock()
	defer f.mu.Unlock()
	if err != nil && f.halted == nil {
		// Other members may know the command, so that from here on this one would be of another mind than they are.
		f.halted = &fatalError{fmt.Errorf("entry %d of the Raft log: %w", l.Index, err)}
		f.fail(f.halted)
	}
	if f.halted != nil {
		return f.halted
	}
	next, err := f.view.next(c, l.Index)
	if err != nil {
		return err
	}
	f.setLocked(next)
	return nil
}

// fail ends the node.
func (f *fsm) fail(err error) {
	select {
	case f.fatal <- err:
	default:
	}
}

func (f *fsm) setLocked(next *View) {
	if next == f.view {
		return
	}
	f.view = next
	f.recent.add(next)
	close(f.changed)
	f.changed = make(chan struct{})
}

// fatalError says that this member cannot follow the others.
type fatalError struct{ error }

func (e *fatalError) Unwrap() error { return e.error }

// Snapshot implements raft.FSM. There is none that would lack an entry.
func (f *fsm) Snapshot() (raft.FSMSnapshot, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return &snapshot{f.view}, f.halted
}

// Restore implements raft.FSM. After an error the view is what it was.
func (f *fsm) Restore(r io.ReadCloser) error {
	v, err := readSnapshot(r)
	if err := errors.Join(err, r.Close()); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.setLocked(v)
	return nil
}

// snapshot writes a view, which does not change while it is being written.
type snapshot struct{ view *View }

// Persist implements raft.FSMSnapshot.
func (s *snapshot) Persist(sink raft.SnapshotSink) error {
	if err := writeSnapshot(sink, s.view); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// Release implements raft.FSMSnapshot.
func (*snapshot) Release() {}

// snapshotVersion is the form of snapshots that this version writes.
const snapshotVersion = 1

// maxSnapshot bounds what is unpacked: a damaged file must not fill the memory.
const maxSnapshot = 1 << 30

// snapshotHead begins a snapshot.
type snapshotHead struct {
	V       int               `json:"v"`
	Cluster string            `json:"cluster"`
	Index   uint64            `json:"index"`
	Members []Member          `json:"members"`
	Stopped map[string]string `json:"stopped,omitempty"`
	Config  map[string]string `json:"config,omitempty"`
	Topics  int               `json:"topics"`
}

// snapshotTopic is a line for each topic.
type snapshotTopic struct {
	Link string `json:"link"`
	Name string `json:"topic"`
	Topic
}

// writeSnapshot writes a view's lines, packed, and at the end a checksum of them.
func writeSnapshot(w io.Writer, v *View) error {
	zip := gzip.NewWriter(w)
	sum := sha256.New()
	err := writeView(io.MultiWriter(zip, sum), v)
	if err == nil {
		_, err = fmt.Fprintf(zip, "%x\n", sum.Sum(nil))
	}
	if err := errors.Join(err, zip.Close()); err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	return nil
}

// writeView writes a view as lines of JSON: the head, and the topics in their order. The same view gives the same bytes.
func writeView(w io.Writer, v *View) error {
	out := json.NewEncoder(w)
	head := snapshotHead{V: snapshotVersion, Cluster: v.Cluster, Index: v.Index, Stopped: v.Stopped, Config: v.Config, Topics: len(v.Topics)}
	for _, id := range v.sortedMembers() {
		head.Members = append(head.Members, v.Members[id])
	}
	if err := out.Encode(head); err != nil {
		return err
	}
	for _, k := range v.topicKeys() {
		if err := out.Encode(snapshotTopic{k.Link, k.Topic, *v.Topics[k]}); err != nil {
			return err
		}
	}
	return nil
}

// readSnapshot reads what writeSnapshot wrote.
func readSnapshot(r io.Reader) (*View, error) {
	zip, err := gzip.NewReader(r)
	if err != nil {
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	in := bufio.NewReader(io.LimitReader(zip, maxSnapshot))
	sum := sha256.New()
	line := func(into any) error {
		b, err := in.ReadBytes('\n')
		if err != nil {
			return fmt.Errorf("read snapshot: it is cut off: %w", err)
		}
		sum.Write(b)
		if err := json.Unmarshal(b, into); err != nil {
			return fmt.Errorf("read snapshot: %w", err)
		}
		return nil
	}
	var head snapshotHead
	if err := line(&head); err != nil {
		return nil, err
	}
	if head.V < 1 || head.V > snapshotVersion {
		return nil, fmt.Errorf("read snapshot: it has version %d, this lockstep supports up to %d: update this node", head.V, snapshotVersion)
	}
	v := &View{Cluster: head.Cluster, Index: head.Index, Stopped: head.Stopped, Config: head.Config, Members: make(map[string]Member), Topics: make(map[TopicKey]*Topic)}
	for _, m := range head.Members {
		v.Members[m.ID] = m
	}
	for range head.Topics {
		var t snapshotTopic
		if err := line(&t); err != nil {
			return nil, err
		}
		v.Topics[TopicKey{t.Link, t.Name}] = &t.Topic
	}
	return v, verifyChecksum(in, sum.Sum(nil))
}

// verifyChecksum reads the last line, and that nothing follows.
func verifyChecksum(in *bufio.Reader, want []byte) error {
	b, err := in.ReadBytes('\n')
	if err != nil {
		return fmt.Errorf("read snapshot: it is cut off: %w", err)
	}
	if got := string(b[:len(b)-1]); got != hex.EncodeToString(want) {
		return errors.New("read snapshot: checksum mismatch: the snapshot is damaged")
	}
	if _, err := in.ReadByte(); !errors.Is(err, io.EOF) {
		return errors.New("read snapshot: unexpected data after its end")
	}
	return nil
}
