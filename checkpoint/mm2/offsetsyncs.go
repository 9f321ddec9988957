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

// MirrorMaker translates an offset with the newest offset sync at or before it: to Downstream if the offset equals Upstream,
// else to Downstream+1. So the sync of a record that is in the map never gives more than the exact translation.

// skipsNothing reports whether no offset translates higher with s than with the map.
func skipsNothing(m *offsetsync.Map, s OffsetSync) bool {
	return s.Downstream <= m.Translate(s.Upstream).Offset && s.Downstream+1 <= m.Translate(s.Upstream+1).Offset
}

// resetSync returns an offset sync with Upstream -1, which makes readers discard all others of its partition. Every offset
// then translates to Downstream+1: the map's start or, if the target has copied records from before the map, the first of those.
func resetSync(m *offsetsync.Map, k checkpoint.Key) OffsetSync {
	_, dst := m.Start()
	if t := m.Translate(-1); m.Unmapped(t) {
		dst = t.Offset
	}
	return OffsetSync{Key: k, Upstream: -1, Downstream: dst - 1}
}

// spacingFactor is the factor by which the distance from the newest record grows between the syncs of one write. Readers thin
// out older syncs further.
const spacingFactor = 4

// syncsToWrite returns the offset syncs to append after last, the topic's latest (nil: none), oldest first. They sample the
// map at growing distances from the newest record, back to last or to the first record. A resetSync comes first if last would
// make consumers skip records.
func syncsToWrite(m *offsetsync.Map, k checkpoint.Key, last *OffsetSync) (out []OffsetSync) {
	if last != nil && !skipsNothing(m, *last) {
		r := resetSync(m, k)
		out = append(out, r)
		last = &r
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

// oldestRecord returns the map's first record, as a span of one.
func oldestRecord(m *offsetsync.Map) (model.Span, bool) {
	src, _ := m.Start()
	t := m.Translate(src)
	return m.Newest(src + t.Off)
}

// offsetSyncer writes samples of the lanes' offset maps to the offset syncs topic.
type offsetSyncer struct {
	*topicClient
	latest map[checkpoint.Key]OffsetSync // the topic's latest sync for each partition
	synced map[checkpoint.Key]progress   // each lane's progress at the last successful write
}

// progress is the end of a lane's map. While it is unchanged, there are no new syncs.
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
	o.latest = latest
	o.synced = map[checkpoint.Key]progress{}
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

// changedLanes returns the lanes that may need new syncs, sorted.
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
