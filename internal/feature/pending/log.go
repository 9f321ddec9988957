package pending

import (
	"bytes"
	"context"
	"errors"
	"math"
	"strconv"
	"sync"
	"time"

	"lockstep/internal/feature/cut"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// The keys in the state topic are cut/leader, cut/progress and cut/GENERATION. A leader's generation is the offset of its claim.
const (
	kind      = "cut"
	keyLeader = kind + "/leader"
)

// Progress is what the leader knows beyond the newest cut.
type Progress struct {
	HeldBy string       `json:"held_by,omitempty"` // why there is no newer cut, once that takes long
	Remedy model.Advice `json:"remedy,omitempty"`  // for HeldBy
	// LeftOut counts by topic the transactional records that are pending and not in the cut. The last was read at ReadAt.
	LeftOut map[string]int64 `json:"left_out,omitempty"`
	ReadAt  time.Time        `json:"read_at,omitzero"`
	Bytes   int64            `json:"bytes,omitempty"` // of the pending records that are still needed
	// Unreadable says why the leader may not read the pending topic, as a failover has to. The cut stays valid meanwhile.
	Unreadable string `json:"unreadable,omitempty"`
}

// Log keeps the newest cut in a link's state topic. It is safe for concurrent use.
type Log struct {
	view     statelog.View
	writer   statelog.Writer
	progress *statelog.Table[statelog.Only, Progress]

	mu         sync.Mutex // guards the fields below; a leaf
	leader     string
	generation int64
	encoded    map[int64][]byte // by generation; decoded on demand, since a start reads thousands that are not compacted yet
	newest     *Cut
	partitions map[cut.Partition]Partition // of newest
	changed    chan struct{}
}

// NewLog has to be called before the view runs.
func NewLog(view statelog.View, writer statelog.Writer) *Log {
	l := &Log{view: view, writer: writer, encoded: make(map[int64][]byte), changed: make(chan struct{}),
		progress: statelog.NewTable(statelog.Single(kind, "progress"), statelog.Lenient[Progress])}
	view.Handle(kind, l.read)
	return l
}

func (l *Log) read(e statelog.Entry) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	name, _ := statelog.Named(kind).Parse(e.Key)
	generation, err := strconv.ParseInt(name, 10, 64)
	switch {
	case e.Key == keyLeader:
		l.leader = string(e.Value)
		l.generation = e.Offset
		return nil
	case err != nil:
		return l.progress.Read(e)
	case e.Value == nil:
		delete(l.encoded, generation)
	default:
		l.encoded[generation] = bytes.Clone(e.Value)
	}
	l.newest = nil
	l.partitions = nil
	close(l.changed)
	l.changed = make(chan struct{})
	return nil
}

func (l *Log) decodeLocked() {
	if l.newest != nil || len(l.encoded) == 0 {
		return
	}
	var highest int64
	for generation := range l.encoded {
		highest = max(highest, generation)
	}
	l.newest = Decode(l.encoded[highest])
	l.partitions = l.newest.byName()
}

func (c *Cut) byName() map[cut.Partition]Partition {
	out := make(map[cut.Partition]Partition, len(c.Partitions))
	for _, p := range c.Partitions {
		out[p.name()] = p
	}
	return out
}

// Newest returns the cut, or nil, and the progress since. Callers must not change them. l may be nil.
func (l *Log) Newest() (*Cut, Progress) {
	if l == nil {
		return nil, Progress{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.decodeLocked()
	progress, _ := l.progress.Get(statelog.Only{})
	return l.newest, progress
}

// Limit implements replicator.Cuts.
func (l *Log) Limit(source kafka.Part) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.decodeLocked()
	if p := l.partitions[nameOf(source)]; !p.ID.Differs(source.ID) {
		return p.Limit
	}
	return 0
}

// Changed implements replicator.Cuts.
func (l *Log) Changed() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.changed
}

func nameOf(p kafka.Part) cut.Partition { return cut.Partition{Topic: p.Topic, Number: p.Partition} }

func entry(key string, value []byte) statelog.Change {
	return statelog.Change{Entry: statelog.Entry{Partition: statelog.LinkPartition, Key: key, Value: value}}
}

func cutKey(generation int64) string { return statelog.Key(kind, strconv.FormatInt(generation, 10)) }

// claim makes leader the only one whose later cuts are stored.
func (l *Log) claim(ctx context.Context, leader string) error {
	return statelog.Commit(ctx, l.writer, l.view, "the claim to make cuts", entry(keyLeader, []byte(leader)))
}

var errDisplaced = errors.New("another process makes the cuts")

// store writes the progress, and an encoded cut unless that is nil. It reads the claim only now, after the cut was made. So a
// former leader's late cut was made before its successor's first observation, and is part of all the successor's cuts.
func (l *Log) store(ctx context.Context, leader string, encoded []byte, p Progress) error {
	if err := l.view.Barrier(ctx); err != nil {
		return err
	}
	l.mu.Lock()
	displaced := l.leader != leader
	var changes []statelog.Change
	if encoded != nil {
		changes = append(changes, entry(cutKey(l.generation), encoded))
		changes = append(changes, l.tombstonesLocked(l.generation)...)
	}
	l.mu.Unlock()
	if displaced {
		return errDisplaced
	}
	return statelog.Store(ctx, l.writer, "the cut", append(changes, l.progress.Set(statelog.Only{}, p))...)
}

func (l *Log) tombstonesLocked(below int64) (changes []statelog.Change) {
	for generation := range l.encoded {
		if generation < below {
			changes = append(changes, entry(cutKey(generation), nil))
		}
	}
	return changes
}

// Claimed reports whether the link may have cuts or a pending topic.
func (l *Log) Claimed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.leader != "" || len(l.encoded) > 0
}

// Unclaim follows Forget, once the pending topic is deleted.
func (l *Log) Unclaim(ctx context.Context) error {
	return statelog.Commit(ctx, l.writer, l.view, "the removal of the pending topic", entry(keyLeader, nil))
}

// Forget removes the cuts of a link that no longer has the option.
func (l *Log) Forget(ctx context.Context) error {
	l.mu.Lock()
	changes := append(l.tombstonesLocked(math.MaxInt64), entry(keyLeader, []byte("none")), l.progress.Delete(statelog.Only{}))
	l.mu.Unlock()
	return statelog.Commit(ctx, l.writer, l.view, "the removal of the cut", changes...)
}
