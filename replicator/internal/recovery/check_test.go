package recovery

import (
	"context"
	"encoding/binary"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
	"lockstep/replicator/internal/logread"
)

// partition is a cluster of one log. Each batch has one record, and is written as "EPOCH:VALUE", or "EPOCH:" once it is compacted.
type partition struct {
	logread.Cluster
	codecs  *batch.Codecs
	batches []string
	leader  int32
}

func epochOf(b string) int32 { return int32(b[0] - '0') }

func (partition) Name() string                  { return "test" }
func (partition) ThrottledSince(time.Time) bool { return false }

func (p partition) ListOffsets(_ context.Context, parts []kafka.Part, at int64, _ bool) map[kafka.Part]kafka.Offset {
	if at == kafka.AtStart {
		return map[kafka.Part]kafka.Offset{parts[0]: {}}
	}
	return map[kafka.Part]kafka.Offset{parts[0]: {Offset: int64(len(p.batches))}}
}

func (p partition) EpochEnds(_ context.Context, epochs map[kafka.Part]int32) map[kafka.Part]kafka.EpochEnd {
	out := make(map[kafka.Part]kafka.EpochEnd)
	for part, epoch := range epochs {
		end := kafka.EpochEnd{Epoch: epoch, Leader: p.leader}
		for i, b := range p.batches {
			if epochOf(b) <= epoch {
				end.Epoch, end.End = epochOf(b), int64(i+1)
			}
		}
		out[part] = end
	}
	return out
}

func (p partition) ReadAt(_ context.Context, _ kafka.Part, off int64, _ int32, _ bool) (kmsg.FetchResponseTopicPartition, error) {
	resp := kmsg.FetchResponseTopicPartition{HighWatermark: int64(len(p.batches)), LastStableOffset: int64(len(p.batches))}
	if off > resp.HighWatermark {
		return resp, kerr.OffsetOutOfRange
	}
	for ; off < resp.HighWatermark; off++ {
		if value := p.batches[off][2:]; value != "" {
			built, err := p.codecs.Encode([]batch.Record{{Timestamp: 1, Value: []byte(value)}}, batch.CodecNone, 0)
			if err != nil {
				return resp, err
			}
			binary.BigEndian.PutUint64(built[0].Bytes, uint64(off))
			resp.RecordBatches = append(resp.RecordBatches, built[0].Bytes...)
		}
	}
	return resp, nil
}

// The lane has copied a, b and c in leader epoch 1, and crashed with only a below its stored cursor.
func TestCheck_FindsWhereALaneResumes(t *testing.T) {
	t.Parallel()
	codecs, err := batch.NewCodecs(1 << 20)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		source                   string
		leader                   int32
		earlierRelease, accepted bool
		resume, lost             int64
		err                      error
	}{
		"unchanged":                          {source: "1:a 1:b 1:c 1:d", leader: 1, resume: 3},
		"a clean election":                   {source: "1:a 1:b 1:c 2:d", leader: 2, resume: 3},
		"truncated":                          {source: "1:a 2:x 2:y 2:z", leader: 2, resume: 1, lost: 2},
		"truncated and refilled alike":       {source: "1:a 1:b 2:c", leader: 2, resume: 2, lost: 1},
		"compacted after elections":          {source: "1:a 1:b 1: 3:d", leader: 3, resume: 3},
		"the same, after an earlier release": {source: "1:a 1:b 1: 3:d", leader: 3, earlierRelease: true, resume: 2, lost: 1},
		"truncated after an earlier release": {source: "1:a 1:b 2:x 2:y", leader: 2, earlierRelease: true, resume: 2, lost: 1},
		"another record in the same epoch":   {source: "1:a 1:b 1:x", leader: 1, err: ErrMismatch},
		"a lost jump, and compaction":        {source: "1:a 1:x 1: 1:b 1:c", leader: 1, err: ErrMismatch},
		"other records below the truncation": {source: "1:a 1:x 2:y", leader: 2, err: ErrForked},
		"restored from a backup":             {source: "1:a 1:b", leader: 1, err: &RewoundError{}},
		"restored, and accepted":             {source: "1:a 1:b", leader: 1, accepted: true, resume: 2, lost: 1},
	} {
		st := offsetsync.LaneState{Map: offsetsync.NewMap(0, 0), Cursor: model.Cursor{Src: 1, Dst: 1, Count: 1, SrcEpoch: 1},
			Epochs: []model.EpochStart{{Epoch: 1}}, Opening: offsetsync.Opening{EpochsFirst: !c.earlierRelease}}
		if err := st.Map.Append(model.Span{N: 1}); err != nil {
			t.Fatal(err)
		}
		check := Check{State: st, Accepted: c.accepted, Tail: offsetsync.Tailed{Cursor: model.Cursor{Src: 3, Dst: 3, Count: 3, SrcEpoch: -1}},
			Comparer: Comparer{Codecs: codecs,
				Src: partition{codecs: codecs, batches: strings.Fields(c.source), leader: c.leader},
				Dst: partition{codecs: codecs, batches: strings.Fields("0:a 0:b 0:c")}}}
		on, err := check.OnSource(t.Context(), Known{Cursor: st.Cursor, Epochs: st.Epochs})
		if c.err != nil || err != nil {
			if c.err == nil || err == nil || !strings.HasPrefix(err.Error(), c.err.Error()) {
				t.Errorf("%s: error %v, want %v", name, err, c.err)
			}
			continue
		}
		lost := int64(0)
		if on.Cut != nil {
			lost = on.Cut.Records
		}
		if on.From.Src != c.resume || lost != c.lost || on.Closed.Src != 3 {
			t.Errorf("%s: resumes at %d with %d records lost, want %d and %d; closed at %+v", name, on.From.Src, lost, c.resume, c.lost, on.Closed)
		}
	}
}
