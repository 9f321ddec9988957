package mm2

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/checkpoint"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// MirrorMaker translates an offset by the newest pair at or before it: to the pair's own place, or to the one right behind
// it. So a pair of a record that was copied never leads behind the exact translation, as long as the map holds it.

// skipsNothing reports whether translating by the pair leads nowhere behind what the map says, for no offset at all.
func skipsNothing(m *offsetsync.Map, s OffsetSync) bool {
	return s.Downstream <= m.Translate(s.Upstream).Offset && s.Downstream+1 <= m.Translate(s.Upstream+1).Offset
}

// resetSync returns the pair that makes readers forget all others of its partition, since it goes back behind them. It stands
// for what is before all records: whatever is asked for then leads to where the map begins.
func resetSync(m *offsetsync.Map, k checkpoint.Key) OffsetSync {
	_, dst := m.Start()
	if t := m.Translate(-1); m.Unmapped(t) {
		dst = t.Offset
	}
	return OffsetSync{Key: k, Upstream: -1, Downstream: dst - 1}
}

// spacingFactor is the factor by which the distances grow between the pairs of one write. Readers thin them out further with
// age, by themselves.
const spacingFactor = 4

// syncsToWrite returns what is to be written after the pair that stands (nil: none), in this order: the newest record's pair, and
// before it those of ever older records, back to the one that stands or to the first record.
func syncsToWrite(m *offsetsync.Map, k checkpoint.Key, last *OffsetSync) (out []OffsetSync) {
	if last != nil && !skipsNothing(m, *last) {
		r := resetSync(m, k)
		out, last = append(out, r), &r
	}
	src, _ := m.End()
	newest, ok := m.Newest(src)
	if !ok || last != nil && newest.Src == last.Upstream && newest.Dst == last.Downstream {
		return out
	}
	var since int64 = -1
	if last != nil && last.Upstream < newest.Src {
		since = last.Upstream
	}
	samples := []OffsetSync{{k, newest.Src, newest.Dst}}
	for back := int64(1); newest.Src-back > since; back *= spacingFactor {
		at, ok := m.Newest(newest.Src - back)
		if !ok || at.Src <= since {
			break
		}
		if at.Src != samples[len(samples)-1].Upstream {
			samples = append(samples, OffsetSync{k, at.Src, at.Dst})
		}
	}
	if first, ok := oldestRecord(m); ok && since < 0 && first.Src < samples[len(samples)-1].Upstream {
		samples = append(samples, OffsetSync{k, first.Src, first.Dst})
	}
	slices.Reverse(samples)
	return append(out, samples...)
}

// oldestRecord returns the first record that the map holds.
func oldestRecord(m *offsetsync.Map) (model.Span, bool) {
	src, _ := m.Start()
	t := m.Translate(src)
	return m.Newest(src + t.Off)
}

// offsetSyncer keeps the topic of offset syncs.
type offsetSyncer struct {
	*topicClient
	latest map[checkpoint.Key]OffsetSync // the newest pair in the topic
	synced map[checkpoint.Key]progress   // how far lanes were when everything of them stood there
}

// progress is how far a lane's map reaches: while it is the same, there is nothing new in it.
type progress struct {
	opening  uint64
	src, dst int64
}

func progressOf(l checkpoint.Lane) progress {
	src, dst := l.Map.End()
	return progress{l.Opening, src, dst}
}

func (o *offsetSyncer) load(ctx context.Context) error {
	latest := map[checkpoint.Key]OffsetSync{}
	bad := 0
	err := o.readAll(ctx, func(r *kgo.Record) {
		s, err := DecodeOffsetSync(r.Key, r.Value)
		if err != nil {
			bad++
			return
		}
		latest[s.Key] = s
	})
	if err != nil {
		return err
	}
	if bad > 0 {
		o.log.Warn("some records of the topic are not offset syncs and were skipped; Java clients may fail to read them", "records", bad)
	}
	o.latest, o.synced = latest, map[checkpoint.Key]progress{}
	return nil
}

func (o *offsetSyncer) writePass(ctx context.Context, p checkpoint.Pass) (encodeErr, err error) {
	var records []*kgo.Record
	var pending []OffsetSync
	changed := o.changedLanes(p)
	for _, k := range changed {
		lane := p.Lanes[k]
		var last *OffsetSync
		if s, ok := o.latest[k]; ok {
			last = &s
		}
		for _, s := range syncsToWrite(lane.Map, k, last) {
			key, value, err := s.Encode()
			if err != nil {
				encodeErr = errors.Join(encodeErr, err)
				break
			}
			records = append(records, &kgo.Record{Key: key, Value: value, Timestamp: p.At})
			pending = append(pending, s)
		}
	}
	stored, err := o.write(ctx, records)
	for i, s := range pending {
		if stored[i] {
			o.latest[s.Key] = s
		}
	}
	if err == nil {
		for _, k := range changed {
			o.synced[k] = progressOf(p.Lanes[k])
		}
	}
	return encodeErr, err
}

// changedLanes returns the lanes that may have something new, in order.
func (o *offsetSyncer) changedLanes(p checkpoint.Pass) (out []checkpoint.Key) {
	for k, lane := range p.Lanes {
		if lane.Map == nil || lane.Held != "" || lane.Inverse != nil {
			continue
		}
		if was, ok := o.synced[k]; !ok || was != progressOf(lane) {
			out = append(out, k)
		}
	}
	slices.SortFunc(out, checkpoint.Key.Compare)
	return out
}
