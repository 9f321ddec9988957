package kafka

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"net"
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"lockstep/internal/model"
	"lockstep/internal/test/simnet"
)

func TestReadAt_DataEndAndOutOfRange(t *testing.T) {
	t.Parallel()
	fake := newFake(t, kfake.NumBrokers(2), kfake.SeedTopics(2, "t"))
	c := dialFake(t, fake, Options{})
	ctx := testContext(t)
	for _, p := range []Part{{Topic: "t"}, withID(t, c, Part{Topic: "t", Partition: 1})} {
		put(t, c, p, 5, "hello")
		got, err := c.ReadAt(ctx, p, 2, 1<<20, false)
		if err != nil || !bytes.Contains(got.RecordBatches, []byte("hello")) || got.HighWatermark != 5 {
			t.Errorf("%s: %d bytes, high watermark %d, %v", p, len(got.RecordBatches), got.HighWatermark, err)
		}
		got, err = c.ReadAt(ctx, p, 0, 1, true) // smaller than the batch
		if err != nil || len(got.RecordBatches) == 0 {
			t.Errorf("%s: a batch larger than maxBytes is not delivered: %v", p, err)
		}
		got, err = c.ReadAt(ctx, p, 5, 1<<20, true)
		if err != nil || len(got.RecordBatches) != 0 {
			t.Errorf("%s: at the end: %d bytes, %v", p, len(got.RecordBatches), err)
		}
		if _, err = c.ReadAt(ctx, p, 77, 1<<20, false); !errors.Is(err, kerr.OffsetOutOfRange) {
			t.Errorf("%s: out of range: %v", p, err)
		}
	}
}

func TestReadAt_FollowsTheLeader(t *testing.T) {
	t.Parallel()
	fake := newFake(t, kfake.NumBrokers(2), kfake.SeedTopics(1, "t"))
	cut := newCutter()
	c := dialFake(t, fake, Options{Dialer: cut.dial})
	p := withID(t, c, Part{Topic: "t"})
	put(t, c, p, 1, "x")
	for i := range 4 {
		if err := fake.MoveTopicPartition("t", 0, int32(i%2)); err != nil {
			t.Fatal(err)
		}
		if i == 3 {
			cut.cut("") // an idle connection that the broker closed is no error either
		}
		if got, err := c.ReadAt(testContext(t), p, 0, 1<<20, false); err != nil || len(got.RecordBatches) == 0 {
			t.Errorf("move %d: %v", i, err)
		}
	}
}

// A broker that was frozen as the leader answers from a log that ends too early: whoever leads now is asked.
func TestReadAt_FormerLeaderIsBehind(t *testing.T) {
	t.Parallel()
	fake := newFake(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	c := dialFake(t, fake, Options{})
	p := withID(t, c, Part{Topic: "t"})
	put(t, c, p, 1, "x")
	answers := 0
	fake.ControlKey(int16(kmsg.Fetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
		if answers++; answers > 1 {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.FetchResponse)
		for _, t := range req.(*kmsg.FetchRequest).Topics {
			part := kmsg.NewFetchResponseTopicPartition()
			part.ErrorCode = kerr.OffsetOutOfRange.Code
			resp.Topics = append(resp.Topics, kmsg.FetchResponseTopic{Topic: t.Topic, TopicID: t.TopicID, Partitions: []kmsg.FetchResponseTopicPartition{part}})
		}
		return resp, nil, true
	})
	if got, err := c.ReadAt(testContext(t), p, 0, 1<<20, false); err != nil || len(got.RecordBatches) == 0 {
		t.Errorf("%d bytes, %v", len(got.RecordBatches), err)
	}
	if _, err := c.ReadAt(testContext(t), p, 99, 1<<20, false); !errors.Is(err, kerr.OffsetOutOfRange) {
		t.Errorf("read behind the end: %v", err)
	}
}

//lockstep:race
func TestReadAt_TopicCreatedAgain(t *testing.T) {
	t.Parallel()
	fake := newFake(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	c := dialFake(t, fake, Options{})
	ctx := testContext(t)
	old := withID(t, c, Part{Topic: "t"})
	put(t, c, old, 1, "old")
	if _, err := c.ReadAt(ctx, old, 0, 1<<20, false); err != nil {
		t.Fatal(err)
	}
	if err := fake.DeleteTopic("t"); err != nil {
		t.Fatal(err)
	}
	if err := fake.CreateTopic("t", 1, nil); err != nil {
		t.Fatal(err)
	}
	put(t, c, Part{Topic: "t"}, 1, "new")
	if _, err := c.ReadAt(ctx, old, 0, 1<<20, false); !errors.Is(err, kerr.UnknownTopicID) {
		t.Errorf("read by the old id: %v", err)
	}
	got, err := c.ReadAt(ctx, Part{Topic: "t"}, 0, 1<<20, false)
	if err != nil || !bytes.Contains(got.RecordBatches, []byte("new")) {
		t.Errorf("read by name: %v", err)
	}
}

func TestReadAt_BrokersWithoutFetchByID(t *testing.T) {
	t.Parallel()
	versions := kversion.V3_0_0() // fetch up to 12
	fake := newFake(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t"), kfake.MaxVersions(versions))
	c := dialFake(t, fake, Options{})
	p := withID(t, c, Part{Topic: "t"})
	put(t, c, p, 1, "x")
	got, err := c.ReadAt(testContext(t), p, 0, 1<<20, false)
	if err != nil || len(got.RecordBatches) == 0 {
		t.Fatalf("%d bytes, %v", len(got.RecordBatches), err)
	}
	if caps, err := c.Capabilities(testContext(t)); err != nil || caps.MaxVersion(kmsg.Fetch) != 12 {
		t.Errorf("Fetch up to version %d, %v", caps.MaxVersion(kmsg.Fetch), err)
	}
}

func TestReadRequest_WithoutAnyIDIsPinnedToNames(t *testing.T) {
	t.Parallel()
	byName := readRequest(Part{Topic: "t"}, leaderInfo{}, 0, 1, false)
	if byName.MaxVersion() != FetchByID-1 {
		t.Errorf("without id: MaxVersion %d", byName.MaxVersion())
	}
	withID := Part{Topic: "t", ID: model.TopicID{1}}
	if byID := readRequest(withID, leaderInfo{id: withID.ID}, 0, 1, false); byID.MaxVersion() < FetchByID {
		t.Errorf("with id: MaxVersion %d", byID.MaxVersion())
	}
	if stored := readRequest(withID, leaderInfo{}, 0, 1, false); stored.MaxVersion() != FetchByID-1 {
		t.Errorf("with an id that the cluster does not report: MaxVersion %d", stored.MaxVersion())
	}
	byMeta := readRequest(Part{Topic: "t"}, leaderInfo{id: model.TopicID{2}}, 0, 1, true).(*kmsg.FetchRequest)
	if byMeta.Topics[0].TopicID != [16]byte{2} || byMeta.IsolationLevel != 1 || byMeta.SessionEpoch != sessionNone {
		t.Errorf("request %+v", byMeta)
	}
}

// tooSlowConn times out on large responses, as a slow network would after ten seconds.
type tooSlowConn struct{ net.Conn }

func (c tooSlowConn) Read(p []byte) (int, error) {
	if len(p) > 2<<20 {
		return 0, &net.OpError{Op: "read", Net: "tcp", Err: os.ErrDeadlineExceeded}
	}
	return c.Conn.Read(p)
}

//lockstep:race
func TestReadAt_RequestsLessAfterATimeout(t *testing.T) {
	t.Parallel()
	c := dialFake(t, newFake(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t")), Options{Dialer: func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := simnet.Dial(ctx, network, addr)
		return tooSlowConn{conn}, err
	}})
	p, value := Part{Topic: "t"}, make([]byte, 500_000)
	rand.Read(value)
	for range 6 {
		put(t, c, p, 1, string(value))
	}
	if got, err := c.ReadAt(testContext(t), p, 0, 4<<20, false); err != nil || len(got.RecordBatches) == 0 {
		t.Errorf("%d bytes, %v", len(got.RecordBatches), err)
	}
}
