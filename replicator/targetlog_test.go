package replicator

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
)

//lockstep:race
func TestHeaders_ProveThatTheyReachedTheOffset(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		policy      string
		empties, to int64
		records     int
		err         string
	}{
		"empty responses are retried":     {policy: "delete", empties: 4, to: 3, records: 3},
		"and then an error":               {policy: "delete", empties: math.MaxInt64, to: 3, err: "no records"},
		"the log ends before the offset":  {policy: "delete", to: 5, records: 3, err: "ends at offset 3"},
		"compaction emptied the tail":     {policy: "compact", empties: math.MaxInt64, to: 3},
		"a compacted log that ends early": {policy: "compact", empties: math.MaxInt64, to: 5, err: "ends at offset 3"},
		"a compacted log is retried too":  {policy: "compact", empties: 2, to: 3, records: 3},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				fake := kafkatest.NewFake(t, kfake.NumBrokers(1))
				topic := kafkatest.Topic(t, fake, kafkatest.TopicOptions{Configs: map[string]string{"cleanup.policy": c.policy}})
				kafkatest.Produce(t, fake, topic, 0, kafkatest.KeyedRecords(3, 100, 1))
				fake.EmptyFetches(t, topic, c.empties)
				timeout := kafkatest.Deadline(fakePatience)
				if c.empties == math.MaxInt64 { // only the timeout ends these retries
					timeout = 5 * time.Second
				}
				cl := linktest.DialWith(t, config.Cluster{Name: "backup", Brokers: fake.Brokers()}, kafka.Options{Timeout: timeout})
				records, failure := 0, ""
				for h, err := range Headers(t.Context(), cl, kafka.Part{Topic: topic}, 0, c.to) {
					if records += int(h.Count); err != nil {
						failure = err.Error()
					}
				}
				if records != c.records || (failure == "") != (c.err == "") || !strings.Contains(failure, c.err) {
					t.Errorf("read %d records with error %q, want %d and %q", records, failure, c.records, c.err)
				}
			})
		})
	}
}

// A quota throttles the client for longer than the request timeout. The read resumes at the same offset.
//
//lockstep:race
func TestHeaders_ThrottledReadsGetThrough(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		fake := kafkatest.NewFake(t, kfake.NumBrokers(1))
		topic := kafkatest.Topic(t, fake)
		kafkatest.Produce(t, fake, topic, 0, kafkatest.Records(3, 1))
		c := linktest.DialWith(t, config.Cluster{Name: "slow", Brokers: fake.Brokers()}, kafka.Options{Timeout: 5 * time.Second})
		p := kafka.Part{Topic: topic}
		if _, err := c.ReadAt(t.Context(), p, 0, 1<<20, false); err != nil {
			t.Fatal(err)
		}
		fake.ControlKey(int16(kmsg.Fetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
			resp := req.ResponseKind().(*kmsg.FetchResponse)
			resp.ThrottleMillis = 6000
			return resp, nil, true // once
		})
		n := 0
		for h, err := range Headers(t.Context(), c, p, 0, 3) {
			if err != nil {
				t.Fatal(err)
			}
			n += int(h.Count)
		}
		if n != 3 {
			t.Fatalf("read %d records, want 3", n)
		}
		for h, b := range Batches(t.Context(), c, p, 0, 3) {
			if b.Err != nil || int64(len(b.Raw)) != int64(h.Size()) {
				t.Fatalf("a batch of %d bytes is read as %d bytes with error %v", h.Size(), len(b.Raw), b.Err)
			}
			n -= int(h.Count)
		}
		if n != 0 {
			t.Fatalf("Batches yields %d records fewer than Headers", n)
		}
	})
}
