package adopt

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
)

// keyedLog is a memoryLog whose records have a key and headers, written as "a=1 b=2".
type keyedLog struct {
	*memoryLog
	key, headers, suffix string
	later                int64
	attrs                int16
}

func (l keyedLog) ReadAt(_ context.Context, _ kafka.Part, off int64, _ int32, _ bool) (kmsg.FetchResponseTopicPartition, error) {
	out := kmsg.FetchResponseTopicPartition{HighWatermark: l.end, LastStableOffset: l.end}
	for _, r := range l.records[off:] {
		b := kafkatest.NewBatch(-1, 0, 0, 1).At(r.time + l.later)
		b.BaseOffset, b.Attrs = r.offset, l.attrs
		b.Records[0].Key, b.Records[0].Value = []byte("planted"+r.value+l.key), []byte("planted"+r.value+l.suffix)
		for header := range strings.FieldsSeq(l.headers) {
			name, value, _ := strings.Cut(header, "=")
			b.Records[0].Headers = append(b.Records[0].Headers, kgo.RecordHeader{Key: name, Value: []byte("planted" + value)})
		}
		out.RecordBatches = append(out.RecordBatches, b.Bytes()...)
	}
	return out, nil
}

func TestMatch_SaysHowAChangedCopyDiffers(t *testing.T) {
	t.Parallel()
	const same = "a=1 b=2"
	for want, dst := range map[string]keyedLog{
		`headers (the copy adds "origin")`:              {headers: same + " origin=x"},
		`headers (the copy lacks "a", "b")`:             {},
		`headers (the copy changes "b")`:                {headers: "a=1 b=3"},
		`headers (the copy adds "c" and lacks "b")`:     {headers: "a=1 c=2"},
		`headers (the copy has them in another order)`:  {headers: "b=2 a=1"},
		`headers (the copy adds "\x1b")`:                {headers: same + " \x1b=x", later: 5000, attrs: kafkatest.AttrLogAppend},
		`timestamp and its headers (the copy adds "c")`: {headers: same + " c=x", later: 5000},
		`timestamp`: {headers: same, later: -500},
		`key`:       {headers: same, key: "x"},
		`value`:     {headers: same, suffix: "x"},
		``:          {headers: same, key: "x", suffix: "x"},
	} {
		src := keyedLog{memoryLog: newLog().produce(30), headers: same}
		dst.memoryLog = newLog().copyFrom(src.memoryLog, 5, 20, false)
		req := request(t, src.memoryLog, dst.memoryLog)
		req.Source.Cluster, req.Target.Cluster = src, dst
		_, err := Match(t.Context(), req)
		if !errors.Is(err, ErrNoMatch) || strings.Contains(err.Error(), "planted") {
			t.Fatalf("%s: %v", want, err)
		}
		_, got, similar := strings.Cut(err.Error(), "differs only in its ")
		if got != want || similar && !strings.Contains(err.Error(), "source offset 19 ") {
			t.Errorf("%v, want the difference %q", err, want)
		}
	}
}

// The stored offset may be far behind the last copy.
func TestMatch_ChangedCopyIsNotTakenAsExpired(t *testing.T) {
	t.Parallel()
	for name, dst := range map[string]keyedLog{"header": {headers: "origin=x"}, "key": {key: "x"}, "value": {suffix: "x"}} {
		src := keyedLog{memoryLog: newLog().produce(30)}
		dst.memoryLog = newLog().copyFrom(src.memoryLog, 0, 20, false)
		req := request(t, src.memoryLog, dst.memoryLog)
		req.Source.Cluster, req.Target.Cluster, req.Source.Start, req.Stored = src, dst, 10, 4
		if res, err := Match(t.Context(), req); !errors.Is(err, ErrNoMatch) {
			t.Errorf("changed %s: resumes at %d with error %v, want no match", name, res.Next, err)
		}
	}
}
