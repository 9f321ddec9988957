package logscan_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
)

// second returns a timestamp that is older than any marker.
func second(n int) int64 { return time.Date(1999, 1, 1, 0, 0, n, 0, time.UTC).UnixMilli() }

// writeLog appends to a partition: for a digit a record of that second, for A an abort marker, for C a committed record of
// second 0 and its marker, and for O a record of second 9 in an open transaction.
func writeLog(t *testing.T, c kafkatest.Target, p kafka.Part, log string) {
	t.Helper()
	produce := func(n int, txn kafkatest.Txn) {
		record := &kgo.Record{Value: []byte(kafkatest.Nonce(200)), Timestamp: time.UnixMilli(second(n))}
		kafkatest.Produce(t, c, p.Topic, p.Partition, []*kgo.Record{record}, kafkatest.ProduceOptions{Txn: txn})
	}
	for _, entry := range log {
		switch entry {
		case 'A':
			marker := kadm.TxnMarkers{ProducerID: 1 << 40}
			marker.Topics.Add(p.Topic, p.Partition)
			if _, err := kadm.NewClient(kafkatest.NewClient(t, c)).WriteTxnMarkers(t.Context(), marker); err != nil {
				t.Fatal(err)
			}
		case 'C':
			produce(0, kafkatest.Commit)
		case 'O':
			cl := kafkatest.NewClient(t, c, kgo.TransactionalID(p.String()), kgo.RecordPartitioner(kgo.ManualPartitioner()))
			record := &kgo.Record{Topic: p.Topic, Partition: p.Partition, Timestamp: time.UnixMilli(second(9))}
			if err := cmp.Or(cl.BeginTransaction(), cl.ProduceSync(t.Context(), record).FirstErr()); err != nil {
				t.Fatal(err)
			}
		default:
			produce(int(entry-'0'), kafkatest.NoTxn)
		}
	}
}

func TestFirstAt_Logs(t *testing.T) {
	t.Parallel()
	logs := []struct {
		log                    string
		uncommitted, committed int64 // the offsets for second 5
	}{
		{"", -1, -1},
		{"1256", 2, 2},
		{"12", -1, -1},
		{"1A2AA5A6", 5, 5},
		{"AA5", 2, 2},
		{"1A27341A5", 3, 3}, // out of order
		{"1A2AAA", -1, -1},
		{"6A1", 0, 0},
		{"C15", 1, 1}, // the commit marker, so that a consumer gets the record of second 1 as well
		{"1A2O", 3, -1},
	}
	c := kafkatest.NewFake(t)
	topic := kafkatest.Topic(t, c, kafkatest.TopicOptions{Partitions: int32(len(logs))})
	var parts []kafka.Part
	for i, l := range logs {
		parts = append(parts, kafka.Part{Topic: topic, Partition: int32(i)})
		writeLog(t, c, parts[i], l.log)
	}
	cluster := linktest.Dial(t, "backup", c)
	uncommitted, unfinished := logscan.FirstAt(t.Context(), cluster, parts, second(5), false)
	committed, more := logscan.FirstAt(t.Context(), cluster, parts, second(5), true)
	if len(unfinished)+len(more) > 0 {
		t.Error(unfinished, more)
	}
	for i, l := range logs {
		if u, c := uncommitted[parts[i]], committed[parts[i]]; u.Offset != l.uncommitted || c.Offset != l.committed || u.Err != nil || c.Err != nil {
			t.Errorf("log %q: %+v and committed %+v, want offsets %d and %d", l.log, u, c, l.uncommitted, l.committed)
		}
	}
	if got := committed[parts[5]].Timestamp; got != second(7) {
		t.Errorf("the timestamp is %d, want the record's", got)
	}
}

//lockstep:race
func TestFirstAt_OrdinaryPartitionsShareAFetch(t *testing.T) {
	t.Parallel()
	c := kafkatest.NewFake(t)
	topic := kafkatest.Topic(t, c, kafkatest.TopicOptions{Partitions: 20})
	var parts []kafka.Part
	for i := range int32(20) {
		parts = append(parts, kafka.Part{Topic: topic, Partition: i})
		writeLog(t, c, parts[i], "15C")
	}
	var fetches atomic.Int32
	c.ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		fetches.Add(1)
		return nil, nil, false
	})
	cluster := linktest.Dial(t, "backup", c)
	for millis, want := range map[int64]int64{second(5): 1, time.Now().Add(time.Hour).UnixMilli(): -1} {
		found, _ := logscan.FirstAt(t.Context(), cluster, parts, millis, false)
		if n := fetches.Swap(0); int(n) > len(c.ListenAddrs()) || found[parts[19]].Offset != want {
			t.Errorf("%d fetches find %+v, want one per broker and offset %d", n, found[parts[19]], want)
		}
	}
}

// unreadable is a cluster whose fetches fail from an offset on, with err or else when their time is up.
type unreadable struct {
	*kafka.Cluster
	from int64
	err  error
}

func (u unreadable) ReadAt(ctx context.Context, p kafka.Part, off int64, _ int32, committed bool) (got kmsg.FetchResponseTopicPartition, _ error) {
	if off < u.from {
		return u.Cluster.ReadAt(ctx, p, off, 1, committed)
	}
	if u.err != nil {
		return got, u.err
	}
	<-ctx.Done()
	return got, ctx.Err()
}

func (u unreadable) ReadMany(ctx context.Context, reads map[kafka.Part]kafka.Read, committed bool) map[kafka.Part]kafka.Fetched {
	out := make(map[kafka.Part]kafka.Fetched)
	for p, r := range reads {
		got, err := u.ReadAt(ctx, p, r.Offset, r.MaxBytes, committed)
		out[p] = kafka.Fetched{Partition: got, Err: err}
	}
	return out
}

func TestFirstAt_FailedReadKeepsTheBrokersResponse(t *testing.T) {
	t.Parallel()
	for _, u := range []unreadable{{from: 1, err: kerr.TopicAuthorizationFailed}, {from: 3, err: kerr.CorruptMessage}, {from: 3}} {
		t.Run(fmt.Sprint(u.from, u.err), func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				c := kafkatest.NewFake(t)
				p := kafka.Part{Topic: kafkatest.Topic(t, c, kafkatest.TopicOptions{})}
				writeLog(t, c, p, "1A2A5")
				u.Cluster = linktest.Dial(t, "backup", c)
				ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
				defer cancel()
				found, unfinished := logscan.FirstAt(ctx, u, []kafka.Part{p}, second(5), false)
				if o := found[p]; o.Offset != 1 || o.Err != nil || ctx.Err() != nil {
					t.Errorf("found %+v, want the marker and time for the caller's next request (%v)", o, ctx.Err())
				}
				if got := unfinished[p]; got.Offset != u.from || !errors.Is(got.Err, cmp.Or(u.err, context.DeadlineExceeded)) {
					t.Errorf("unfinished: %+v", got)
				}
			})
		})
	}
}
