package kafka

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// readRequest is the request of ReadAt.
func readRequest(p Part, l leaderInfo, off int64, maxBytes int32, committed bool) kmsg.Request {
	return readManyRequest([]located{{p, l}}, map[Part]Read{p: {off, maxBytes}}, committed, 0)
}

// leader returns the leader that ReadAt would use.
func (c *Cluster) leader(ctx context.Context, p Part) (leaderInfo, error) {
	found, lost := c.cachedLeaders(ctx, []Part{p})
	for _, ls := range found {
		return ls[0].leader, nil
	}
	return leaderInfo{}, lost[p]
}

func TestReadMany_OneFetchPerLeader(t *testing.T) {
	t.Parallel()
	for name, versions := range map[string]*kversion.Versions{"by id": kversion.Stable(), "by name": kversion.V3_0_0()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fake := newFake(t, kfake.NumBrokers(2), kfake.SeedTopics(6, "a", "b"), kfake.MaxVersions(versions))
			c := dialFake(t, fake, Options{})
			reads := make(map[Part]Read)
			for i := range int32(12) {
				p := withID(t, c, Part{Topic: []string{"a", "b"}[i%2], Partition: i / 2})
				put(t, c, p, 1, "of "+p.String())
				reads[p] = Read{MaxBytes: 1 << 10}
			}
			var fetches atomic.Int32
			fake.ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
				fetches.Add(1)
				return nil, nil, false
			})
			got := c.ReadMany(testContext(t), reads, false)
			for p := range reads {
				if f := got[p]; f.Err != nil || !bytes.Contains(f.Partition.RecordBatches, fmt.Append(nil, "of ", p)) {
					t.Errorf("%s: %q, %v", p, f.Partition.RecordBatches, f.Err)
				}
			}
			if n := fetches.Load(); n > 2 {
				t.Errorf("%d fetches to 2 brokers", n)
			}
		})
	}
}

// A partition whose batch did not fit must not look like one without records.
func TestReadMany_OmitsWhatDidNotFit(t *testing.T) {
	t.Parallel()
	fake := newFake(t, kfake.NumBrokers(1), kfake.SeedTopics(5, "t"))
	c := dialFake(t, fake, Options{})
	reads := make(map[Part]Read)
	for i := range int32(3) {
		p := Part{Topic: "t", Partition: i}
		put(t, c, p, 1, strings.Repeat("x", 50))
		reads[p] = Read{MaxBytes: 1}
	}
	empty, beyond := Part{Topic: "t", Partition: 3}, Part{Topic: "t", Partition: 4}
	reads[empty], reads[beyond] = Read{MaxBytes: 1}, Read{Offset: 9, MaxBytes: 1}
	got := c.ReadMany(testContext(t), reads, false)
	if f, ok := got[empty]; !ok || f.Err != nil || !errors.Is(got[beyond].Err, kerr.OffsetOutOfRange) {
		t.Errorf("empty partition: %v, %v; read past the end: %v", ok, f.Err, got[beyond].Err)
	}
	delete(got, empty)
	delete(got, beyond)
	if len(got) != 1 {
		t.Errorf("%d partitions with records, want the first one only", len(got))
	}
	for p, f := range got {
		if !hasBatch(f) {
			t.Errorf("%s is in the result without a batch: %v", p, f.Err)
		}
	}
}
