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

// fsm is the Raft state machine, which applies commands to the view. It is deterministic: it uses no clock, no random numbers
// and no input but the log.
type fsm struct {
	fatal chan error // receives the error that stops the node

	mu      sync.Mutex    // guards the fields below
	halted  error         // set at an entry that cannot be decoded; no entry is applied from then on
	view    *View         // never nil
	recent  recentViews   // includes view
	changed chan struct{} // closed at the next change
}

func newFSM() *fsm {
	return &fsm{view: &View{}, changed: make(chan struct{}), fatal: make(chan error, 1)}
}

// View returns the current view, and a channel that is closed when it is replaced.
func (f *fsm) View() (*View, <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.view, f.changed
}

// Apply implements raft.FSM. It returns an error or nil.
func (f *fsm) Apply(l *raft.Log) any {
	c, err := decodeCommand(l.Data)
	f.mu.Lock()
	defer f.mu.Unlock()
	if err != nil && f.halted == nil {
		// Other members may understand the command, so skipping it would make this member's view diverge.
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

// fail stops the node with err. It does not block.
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

// fatalError means that this member cannot apply the Raft log any further.
type fatalError struct{ error }

func (e *fatalError) Unwrap() error { return e.error }

// Snapshot implements raft.FSM. It fails once the state machine has halted, because the snapshot would lack an entry.
func (f *fsm) Snapshot() (raft.FSMSnapshot, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return &snapshot{f.view}, f.halted
}

// Restore implements raft.FSM. An error leaves the view unchanged.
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

// snapshot writes a view. Views are immutable, so it needs no lock.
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

// snapshotVersion is the snapshot format that this release writes.
const snapshotVersion = 1

// maxSnapshot limits the decompressed bytes, so that a damaged file cannot exhaust memory.
const maxSnapshot = 1 << 30

// snapshotHead is the first line of a snapshot. Topics is the number of snapshotTopic lines after it.
type snapshotHead struct {
	V       int               `json:"v"`
	Cluster string            `json:"cluster"`
	Index   uint64            `json:"index"`
	Members []Member          `json:"members"`
	Stopped map[string]string `json:"stopped,omitempty"`
	Config  map[string]string `json:"config,omitempty"`
	Topics  int               `json:"topics"`
}

// snapshotTopic is one topic's line in a snapshot.
type snapshotTopic struct {
	Link string `json:"link"`
	Name string `json:"topic"`
	Topic
}

// writeSnapshot writes a gzip stream with the lines of writeView, and their SHA-256 as the last line.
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

// readSnapshot decodes and verifies the output of writeSnapshot.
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

// verifyChecksum checks that the next line is the expected checksum, and that nothing follows.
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
