package archive

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/kafka"
	"lockstep/snapshot"
)

// lane is a partition during one round.
type lane struct {
	Run
	id      RunID // 0 until a new partition has its run
	part    kafka.Part
	isCopy  bool // id is that of a Copy, and stable its end
	tracked bool // its headers go to the cutTracker

	leaderEpoch            int32
	logStart, stable, high int64
	compare                bool  // the next fetch repeats the last archived batch
	busy                   bool  // a fetch has left it with more to read
	thinned                bool  // compaction has removed some of what it read
	err                    error // ends its reading for this round
}

func (r *round) addLanes(meta kafka.Meta) {
	for _, name := range slices.Sorted(maps.Keys(meta.Topics)) {
		m := meta.Topics[name]
		t, known := r.state.Topics[name]
		if m.Err == nil && (t.ID.Differs(m.ID) || m.ID.IsZero() && len(m.Parts) < len(t.Runs)) {
			t = Topic{}
		}
		if !known && len(m.Parts) == 0 {
			r.unread(snapshot.Topics, fmt.Errorf("topic %s: %w", name, cmp.Or[error](m.Err, kerr.LeaderNotAvailable)))
			continue
		}
		settled, _ := m.SettledReplicas()
		assigned, _ := m.Replicas()
		unproven := t.ID.IsZero()
		t.ID, t.Replicas = cmp.Or(m.ID, t.ID), cmp.Or(settled, t.Replicas, assigned)
		t.Runs = append(slices.Clone(t.Runs), make([]RunID, max(len(m.Parts)-len(t.Runs), 0))...)
		r.topics[name] = t
		for p, id := range t.Runs {
			l := &lane{id: id, part: kafka.Part{Topic: name, ID: m.ID, Partition: int32(p)}, err: cmp.Or[error](m.Err, kerr.UnknownTopicOrPartition)}
			if pm, ok := m.Part(int32(p)); ok {
				l.leaderEpoch, l.err = pm.Epoch, nil
				if pm.Leader < 0 {
					l.err = pm.Err
				}
			}
			if id != 0 {
				l.Run, l.compare = *r.state.Runs[id], unproven
			}
			r.lanes = append(r.lanes, l)
		}
	}
}

func (r *round) listOffsets(ctx context.Context) {
	list := func(at int64, committed bool, field func(*lane) *int64) {
		var parts []kafka.Part
		for _, l := range r.lanes {
			if l.err == nil {
				parts = append(parts, l.part)
			}
		}
		if len(parts) == 0 {
			return
		}
		got := r.source.cluster.ListOffsets(ctx, parts, at, committed)
		for _, l := range r.lanes {
			if l.err == nil {
				*field(l), l.err = max(got[l.part].Offset, 0), got[l.part].Err
			}
		}
	}
	list(kafka.AtStart, false, func(l *lane) *int64 { return &l.logStart })
	list(kafka.AtEnd, false, func(l *lane) *int64 { return &l.high })
	list(kafka.AtEnd, true, func(l *lane) *int64 { return &l.stable })
}

// placeLanes decides from which offset each lane is read.
func (r *round) placeLanes(ctx context.Context) {
	ends := r.epochEnds(ctx)
	for _, l := range r.lanes {
		end, asked := ends[l.part]
		if asked && end.Err != nil {
			if asked = false; !kafka.Unsupported(end.Err) {
				l.err = end.Err
			}
		}
		switch {
		case l.id == 0:
			r.newRun(l)
		case l.err != nil:
		case l.high < l.Next, asked && l.diverged(end):
			r.restart(l, "the source's log was truncated or replaced")
		case l.Next == l.From && l.CaughtUp.IsZero() && l.logStart != l.From: // its log start offset was not known
			r.newRun(l)
		case l.logStart > l.Start:
			r.raiseStart(l)
		}
		l.compare = l.compare && l.CRC != 0 && l.Next > l.logStart
	}
}

func (r *round) raiseStart(l *lane) {
	r.commit.Starts[l.id], l.Start = l.logStart, l.logStart
	if l.logStart <= l.Next {
		return
	}
	if !strings.HasSuffix(l.part.Topic, "-repartition") { // Kafka Streams deletes there, every few seconds, what it has processed
		r.addGap(l, l.Next, l.logStart, GapDeleted)
	}
	r.skipTo(l, l.logStart)
}

// skipTo adds an extent without batches.
func (r *round) skipTo(l *lane, offset int64) {
	e := extent{Run: l.id, From: l.Next, Offsets: offset - l.Next, Epoch: -1}
	r.commit.Extents = append(r.commit.Extents, e)
	l.add(e)
}

// diverged reports whether the source's log no longer has the last archived batch.
func (l *lane) diverged(end kafka.EpochEnd) bool {
	if end.End < 0 { // only a leader of an older epoch has a reason not to know this one
		return end.Leader < l.Epoch
	}
	return end.Epoch < l.Epoch || end.End < l.Next
}

// epochEnds asks where the epoch of the last archived batch ends, in the partitions that have had an election since.
func (r *round) epochEnds(ctx context.Context) map[kafka.Part]kafka.EpochEnd {
	epochs := make(map[kafka.Part]int32)
	for _, l := range r.lanes {
		if l.err == nil && l.Next > l.logStart && l.Epoch >= 0 && l.leaderEpoch >= 0 && l.leaderEpoch != l.Epoch {
			epochs[l.part] = l.Epoch
		}
	}
	if len(epochs) == 0 {
		return nil
	}
	return r.source.cluster.EpochEnds(ctx, epochs)
}

func (r *round) newID() RunID {
	r.commit.LastRun = max(r.commit.LastRun, r.state.LastRun) + 1
	return r.commit.LastRun
}

func (r *round) newRun(l *lane) {
	l.id, l.compare = r.newID(), false
	l.Run = Run{From: l.logStart, Start: l.logStart, Next: l.logStart, Epoch: -1, Began: r.commit.Time}
	r.commit.Runs[l.id] = l.Run
	r.topics[l.part.Topic].Runs[l.part.Partition] = l.id
}

func (r *round) restart(l *lane, why string) {
	r.restarted = append(r.restarted, l.part.String()+": "+why)
	r.newRun(l)
}

func (r *round) addGap(l *lane, from, to int64, reason string) {
	r.commit.Gaps = append(r.commit.Gaps, Gap{Topic: l.part.Topic, Partition: l.part.Partition, Run: l.id, From: from, To: to, Ranges: 1, Reason: reason, At: r.commit.Time})
}
