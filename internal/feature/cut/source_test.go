package cut

import (
	"math"
	"math/rand/v2"
	"slices"

	"lockstep/replicator/batch"
)

// A model of a source, on which each record and each marker is written in a step of its own.

// The attributes of a batch.
const (
	transactionalBit = 0x10
	controlBit       = 0x20
)

const uncoveredGroup = "other"

type modelRecord struct {
	batch.Header
	in           Partition
	of           *modelTransaction // nil if it is plain
	commits      []Commit
	commitMarker bool

	removed, missed bool         // by the source, and so by the reader
	successor       *modelRecord // for which compaction removed it
}

type modelTransaction struct {
	identity
	version1         bool
	ended, committed bool
	writesLeft       int
	records          []*modelRecord
	unmarked         []Partition
	offsetsMarker    *modelRecord
	needs            []*modelTransaction
	task             *modelTask
	consumedTo       int64
}

// modelTask consumes one partition. Any producer may run its next transaction.
type modelTask struct {
	key     Key
	offsets Partition
	outputs []Partition // the first is its changelog, if its input is a repartition topic
	last    *modelTransaction
	busy    bool
}

type modelProducer struct {
	identity
	runsTasks, version1 bool
	open, last          *modelTransaction
}

type modelSource struct {
	*rand.Rand
	partitions []Partition
	logs       map[Partition][]*modelRecord
	tasks      []*modelTask
	producers  []*modelProducer
	committed  []*modelTransaction
	overflows  int64
	hanging    Offsets // the first offsets of transactions that never end
}

func both(topic string) []Partition { return []Partition{{topic, 0}, {topic, 1}} }

func pick[T Partition | *modelTask | *modelProducer](r *rand.Rand, from []T) T {
	return from[r.IntN(len(from))]
}

// newModelSource returns a count with a repartition, an application that reads its output, and producers that read nothing.
func newModelSource(r *rand.Rand) *modelSource {
	in, mid, state, out, offsets := both("in"), both("repartition"), both("changelog"), both("out"), both(OffsetsTopic)
	end := []Partition{{"end", 0}}
	s := &modelSource{Rand: r, logs: make(map[Partition][]*modelRecord), hanging: make(Offsets), partitions: slices.Concat(in, mid, state, out, end, offsets)}
	for i := range 2 {
		s.tasks = append(s.tasks,
			&modelTask{key: Key{"count", in[i]}, offsets: offsets[0], outputs: mid},
			&modelTask{key: Key{"count", mid[i]}, offsets: offsets[0], outputs: []Partition{state[i], state[i], out[0], out[1]}},
			&modelTask{key: Key{"next", out[i]}, offsets: offsets[1], outputs: end})
	}
	for id := range int64(4 + r.IntN(2)) {
		s.producers = append(s.producers, &modelProducer{identity: identity{id, math.MaxInt16 - 1 - int16(r.IntN(25))}, runsTasks: id < 3, version1: id == 4})
	}
	return s
}

func (s *modelSource) high(p Partition) int64 { return int64(len(s.logs[p])) }

func (s *modelSource) stable(p Partition) int64 {
	stable := s.high(p)
	if start, ok := s.hanging[p]; ok {
		stable = start
	}
	for _, producer := range s.producers {
		if t := producer.open; t != nil && slices.Contains(t.unmarked, p) {
			first := slices.IndexFunc(t.records, func(r *modelRecord) bool { return r.in == p })
			stable = min(stable, t.records[first].BaseOffset)
		}
	}
	return stable
}

func (s *modelSource) append(p Partition, id identity, attributes int16) *modelRecord {
	r := &modelRecord{in: p, Header: batch.Header{Magic: 2, BaseOffset: s.high(p), Count: 1, PID: id.producer, Epoch: id.epoch, Attrs: attributes}}
	s.logs[p] = append(s.logs[p], r)
	return r
}

func (s *modelSource) writePlain() {
	s.append(pick(s.Rand, []Partition{{"in", 0}, {"in", 1}, {"out", 0}}), identity{-1, -1}, 0)
}

// hang lets an application die whose group is not covered, or whose input is not copied.
func (s *modelSource) hang() {
	p := pick(s.Rand, both(OffsetsTopic))
	r := s.append(p, identity{1000 + s.Int64N(1000), 0}, transactionalBit)
	r.commits = []Commit{{Key: Key{uncoveredGroup, Partition{"in", 0}}}, {Key: Key{"count", Partition{"elsewhere", 0}}}}
	if _, ok := s.hanging[p]; !ok {
		s.hanging[p] = r.BaseOffset
	}
}

func (s *modelSource) write(t *modelTransaction, p Partition, commits ...Commit) {
	r := s.append(p, t.identity, transactionalBit)
	r.of = t
	r.commits = commits
	t.records = append(t.records, r)
	t.writesLeft--
	if !slices.Contains(t.unmarked, p) {
		t.unmarked = append(t.unmarked, p)
	}
}

// step advances one producer.
func (s *modelSource) step() {
	p := pick(s.Rand, s.producers)
	switch t := p.open; {
	case t == nil:
		s.begin(p)
	case t.writesLeft > 0 && t.task == nil:
		s.write(t, pick(s.Rand, []Partition{{"in", 1}, {"out", 1}, {"end", 0}}))
	case t.writesLeft > 0:
		s.write(t, pick(s.Rand, t.task.outputs))
	case t.writesLeft == 0 && t.task != nil:
		s.write(t, t.task.offsets, Commit{Key: t.task.key, Offset: t.consumedTo})
	case !t.ended:
		t.ended = true
		t.committed = s.IntN(8) > 0
		if t.committed && !t.version1 {
			s.committed = append(s.committed, t)
		}
	case len(t.unmarked) == 0:
		s.finish(p)
	case len(t.unmarked) == 1 && t.unmarked[0].Topic == OffsetsTopic && s.IntN(3) > 0: // that marker is often late
	case s.IntN(2) == 0:
		s.writeMarker(t)
	}
}

func (s *modelSource) begin(p *modelProducer) {
	t := &modelTransaction{identity: p.identity, version1: p.version1, writesLeft: 1 + s.IntN(3), needs: []*modelTransaction{p.last}}
	if p.runsTasks {
		t.task = pick(s.Rand, s.tasks)
		if t.task.busy {
			return
		}
		t.task.busy = true
		t.consumedTo = s.stable(t.task.key.Partition)
		t.needs = append(t.needs, t.task.last)
		for _, r := range s.logs[t.task.key.Partition][:t.consumedTo] {
			t.needs = append(t.needs, r.of)
		}
	}
	t.needs = slices.DeleteFunc(t.needs, func(n *modelTransaction) bool { return n == nil || !n.committed || n.version1 })
	p.open = t
}

func (s *modelSource) writeMarker(t *modelTransaction) {
	p, id := pick(s.Rand, t.unmarked), t.identity
	t.unmarked = slices.DeleteFunc(t.unmarked, func(other Partition) bool { return other == p })
	if !t.version1 {
		id.epoch++
	}
	marker := s.append(p, id, transactionalBit|controlBit)
	marker.commitMarker = t.committed
	if p.Topic != OffsetsTopic {
		return
	}
	t.offsetsMarker = marker
	t.task.busy = false
	if t.committed {
		t.task.last = t
	}
}

// finish gives a producer its next epoch, or a new id once its epochs are used up. No header connects the two ids.
func (s *modelSource) finish(p *modelProducer) {
	if p.open.committed {
		p.last = p.open
	}
	p.open = nil
	if !p.version1 {
		p.epoch++
	}
	if p.epoch == math.MaxInt16 {
		s.overflows++
		p.identity = identity{100 + s.overflows, 0}
		p.last = nil
	}
}

// remove purges what a task has consumed of a repartition topic, or compacts its changelog.
func (s *modelSource) remove() {
	task := pick(s.Rand, s.tasks)
	if task.key.Topic != "repartition" || task.last == nil {
		return
	}
	if s.IntN(2) == 0 {
		for _, r := range s.logs[task.key.Partition][:task.last.consumedTo] {
			r.removed = true
		}
		return
	}
	var newest *modelRecord
	changelog := task.outputs[0]
	for _, r := range slices.Backward(s.logs[changelog][:s.stable(changelog)]) {
		switch {
		case r.of == nil || !r.of.committed || r.removed:
		case newest == nil:
			newest = r
		default:
			r.removed = true
			r.successor = newest
		}
	}
}
