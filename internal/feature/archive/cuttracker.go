package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/feature/cut"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// cutTracker passes what a writer reads to a cut.Cutter. Nothing of it is stored: a new one needs only the source as it is then.
type cutTracker struct {
	cutter      *cut.Cutter
	positions   map[cut.Partition]position // how far the cutter has got each lane
	offsetLanes []*lane                    // of __consumer_offsets, which are read but not archived

	reached, awaited *baseline // each may be nil
}

type position struct {
	run  RunID
	next int64
}

func (l *lane) partition() cut.Partition {
	return cut.Partition{Topic: l.part.Topic, Number: l.part.Partition}
}

func (l *lane) isOffsets() bool { return l.part.Topic == cut.OffsetsTopic }

// trackCuts returns the tracker for a round, which calls it before it reads the groups. It replaces the last round's if a group
// coordinator has moved, since that may have truncated its log.
func (s *source) trackCuts(ctx context.Context) (*cutTracker, error) {
	meta, err := s.cluster.Metadata(ctx, cut.OffsetsTopic)
	topic := meta.Topics[cut.OffsetsTopic]
	if err := cmp.Or(err, topic.Err); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) { // the first group creates it
		return nil, fmt.Errorf("%s: %w", cut.OffsetsTopic, err)
	}
	if t := s.cuts; t != nil && len(t.offsetLanes) == len(topic.Parts) && checkLeaders(t.offsetLanes, meta) == nil {
		return t, nil
	}
	t := &cutTracker{cutter: cut.New(func(group string) bool { return s.groups.Excludes(group) == "" }), positions: make(map[cut.Partition]position)}
	for _, p := range topic.Parts {
		t.offsetLanes = append(t.offsetLanes, &lane{part: kafka.Part{Topic: cut.OffsetsTopic, ID: topic.ID, Partition: p.Partition}, leaderEpoch: p.Epoch, tracked: true})
	}
	stable, err := s.listAll(ctx, t.offsetLanes, kafka.AtEnd, true)
	if err != nil {
		return nil, err
	}
	for _, l := range t.offsetLanes {
		l.Next = stable[l.partition()]
		l.stable = l.Next
	}
	return t, nil
}

func (t *cutTracker) restart(cause string) {
	t.cutter.Restart(cause)
	t.reached = nil
	t.awaited = nil
}

// follow restarts the cutter unless it has got exactly these lanes, up to where they are now.
func (t *cutTracker) follow(lanes []*lane) {
	isNew := len(t.positions) == 0
	for _, l := range lanes {
		t.advance(l, l.Next, l.Next)
	}
	if isNew && len(lanes) > 0 {
		t.restart("the writer started or lost its place in " + cut.OffsetsTopic)
	}
	if len(t.positions) > len(lanes) {
		clear(t.positions)
		t.follow(lanes)
		t.restart("a topic was deleted")
	}
}

func (t *cutTracker) advance(l *lane, from, to int64) {
	switch was, known := t.positions[l.partition()]; {
	case !known:
		t.restart(l.part.String() + " was added")
	case was.run != l.id || from < was.next:
		t.restart(l.part.String() + " was read again")
	case from > was.next:
		t.restart(fmt.Sprintf("the source deleted records of %s before they were read", l.part))
	}
	t.positions[l.partition()] = position{l.id, to}
}

// track passes the headers of an extent to the cutter. Only the records of __consumer_offsets can cause an error.
func (r *round) track(l *lane, k kept) error {
	t, raw := r.cut.tracker, k.batches
	t.advance(l, k.From, k.to())
	for _, h := range k.headers {
		if l.isOffsets() {
			decoder, err := codecs()
			if err == nil {
				err = t.cutter.AddOffsets(decoder, l.partition(), h, raw[:h.Size()])
			}
			if err != nil {
				return err
			}
			raw = raw[h.Size():]
		} else if t.cutter.Add(l.partition(), h) {
			r.commit.Transactions.addUncovered(h.PID, l.part.Topic, r.commit.Time)
		}
	}
	if k.holes {
		t.restart(fmt.Sprintf("the source compacted records of %s before they were read", l.part))
	}
	return nil
}

// uncoveredPerTopic bounds the producers that a commit names.
const uncoveredPerTopic = 10

func (t *Transactions) addUncovered(producer int64, topic string, at time.Time) {
	named := t.Uncovered[topic]
	if i := slices.IndexFunc(named, func(p model.UncoveredProducer) bool { return p.ID == producer }); i >= 0 {
		named[i].SeenAt = at
		return
	}
	t.Uncovered[topic] = append(named[max(len(named)-uncoveredPerTopic+1, 0):], model.UncoveredProducer{ID: producer, SeenAt: at})
}
