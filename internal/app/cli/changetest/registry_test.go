package changetest

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/statelog"
	"lockstep/internal/test/kafkatest"
)

const noopKey = `{"keytype":"NOOP","magic":0}`

// startRegistry writes what Confluent's schema registry writes to its topic at each start.
func (c *cluster) startRegistry(codec string) {
	kafkatest.Produce(c.t, c.Target, registry, 0, []*kgo.Record{{Key: []byte(noopKey)}}, kafkatest.ProduceOptions{Codec: codec})
}

func (c *cluster) register(version int) {
	key := fmt.Sprintf(`{"keytype":"SCHEMA","subject":"orders-value","version":%d,"magic":1}`, version)
	kafkatest.Produce(c.t, c.Target, registry, 0, []*kgo.Record{kgo.KeyStringRecord(key, fmt.Sprint("schema ", version))})
}

// awaitSchema waits until the target's last record is a version of the source.
func (w *world) awaitSchema(version int) {
	w.t.Helper()
	w.await(func() error {
		if values := w.dst.values(registry, 0, 0); values[len(values)-1] != fmt.Sprint("schema ", version) {
			return fmt.Errorf("the target has %q", values)
		}
		return nil
	})
}

// awaitOnlyMismatch has another producer write to steady, and waits until that is found. By then the lanes have found and stored
// everything that was written before it.
func (w *world) awaitOnlyMismatch() {
	w.t.Helper()
	kafkatest.Produce(w.t, w.dst.Target, steady, 1, []*kgo.Record{kgo.StringRecord("foreign")})
	w.await(w.shows("copying", "no", "mismatch"))
	if plan, err := w.plan(); err != nil || strings.Contains(fmt.Sprint(plan.Because), registry) {
		w.t.Errorf("the plan names the registry's topic: %v, %v", plan.Because, err)
	}
}

func TestRegistry_StartsOnTheTargetAreNoMismatch(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(w *world){
		"between two copies":  func(w *world) { w.dst.startRegistry(""); w.src.register(1); w.awaitSchema(1) },
		"after the last copy": func(w *world) { w.dst.startRegistry("") },
		"while Lockstep is down": func(w *world) {
			w.node.Stop()
			w.dst.startRegistry("")
			w.src.register(1)
			w.restart()
			w.awaitSchema(1)
		},
		"beside the source's NOOP": func(w *world) {
			w.dst.startRegistry("snappy")
			w.src.startRegistry("")
			w.src.register(1)
			w.awaitSchema(1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				w := withReaders(t)
				start(w)
				w.must("verify", w.link)
				w.await(w.shows("copying", "yes", ""))
				w.awaitOnlyMismatch()
			})
		})
	}
}

func TestRegistry_OtherRecordsOnTheTargetAreAMismatch(t *testing.T) {
	t.Parallel()
	for name, records := range map[string][]*kgo.Record{
		"a schema after a NOOP": {{Key: []byte(noopKey)}, kgo.KeyStringRecord(`{"keytype":"SCHEMA","subject":"a","version":1,"magic":1}`, "a")},
		"a NOOP with a value":   {kgo.KeyStringRecord(noopKey, "v")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				w := withReaders(t)
				kafkatest.Produce(t, w.dst.Target, registry, 0, records)
				if plan, err := w.plan(); err != nil || plan.Safe != "no" {
					t.Errorf("the plan says safe %q: %v", plan.Safe, err)
				}
				if _, err := w.run("verify", w.link); err == nil || !strings.Contains(err.Error(), " 1 extra") {
					t.Errorf("verify: %v", err)
				}
			})
		})
	}
}

func TestRegistry_StartOnTheOldSourceIsNoSplitBrain(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withReaders(t)
		w.failOver()
		w.src.startRegistry("")
		if out := w.must("failover", "status", w.link); strings.Contains(out, "split_brain") {
			t.Errorf("after a start of the registry:\n%s", out)
		}
		w.src.register(1)
		if out := w.must("failover", "status", w.link); !strings.Contains(out, "split_brain") {
			t.Errorf("after a new schema:\n%s", out)
		}
	})
}

// The failback copies from the first record that an application wrote, and a NOOP among the copies is not that.
func TestRegistry_ThereAndBack(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withReaders(t)
		w.dst.startRegistry("")
		w.src.register(1)
		w.awaitSchema(1)
		w.dst.startRegistry("")
		w.switchSides(func() { w.src.register(2); w.dst.startRegistry("") })
		w.awaitSchema(2)
		w.dst.startRegistry("")
		w.await(w.shows("copying", "yes", ""))
		w.must("verify", w.link)
		if got := strings.Join(w.dst.values(registry, 0, 1), ""); got != "schema 1schema 2" {
			t.Errorf("the old source has %q", got)
		}
	})
}

func TestRegistry_DrillPassesBesideAStart(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withReaders(t)
		w.dst.startRegistry("")
		w.src.register(1)
		var offsets kadm.Offsets
		offsets.AddOffset(registry, 0, 1, -1)
		w.src.check(w.src.admin.CommitAllOffsets(t.Context(), "reads-"+registry, offsets))
		w.await(func() error {
			if w.dst.committed(registry) < 0 {
				return errors.New("the group is not synced")
			}
			return nil
		})
		w.awaitSchema(1)
		w.must("drill", "run", w.link)
	})
}

func TestRegistry_StartOnTheOldSourceIsNoUncopiedRecord(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withReaders(t)
		w.failOver()
		w.src.startRegistry("")
		if out := w.must("failback", "plan", w.link, "--tail", "forward"); !strings.Contains(out, "; 0 records never reached") {
			t.Errorf("after a start of the registry:\n%s", out)
		}
		w.src.register(1)
		if out := w.must("failback", "plan", w.link); !strings.Contains(out, "; 2 records never reached") {
			t.Errorf("after a new schema:\n%s", out)
		}
	})
}

// 0.4.0 stored a mismatch for each NOOP record.
func TestRegistry_StoredMismatchOfAStartIsRemoved(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withReaders(t)
		w.node.Stop()
		w.dst.startRegistry("")
		kafkatest.Produce(t, w.dst.Target, plain, 0, []*kgo.Record{{Key: []byte(noopKey)}, kgo.StringRecord("foreign")}, kafkatest.ProduceOptions{BatchRecords: 1})
		for topic, records := range map[string]int{registry: 1, plain: 2} {
			stored := &kgo.Record{Key: []byte("verify/mismatch/" + topic + "/0/0123456789abcdef"), Value: fmt.Appendf(nil,
				`{"v":1,"kind":"extra","source":{"from":1,"to":1},"target":{"from":1,"to":%d},"records":%d,"opening":1,"foreign":true}`, 1+records, records)}
			kafkatest.Produce(t, w.dst.Target, statelog.Topic(w.link), statelog.PartitionOf(topic, 0), []*kgo.Record{stored})
		}
		if plan, err := w.plan(); err != nil || !strings.Contains(fmt.Sprint(plan.Because), registry) {
			t.Fatalf("the stored mismatch is not read: %v, %v", plan.Because, err)
		}
		w.node.Run(w.links)
		w.await(func() error {
			plan, err := w.plan()
			if because := fmt.Sprint(plan.Because); err == nil && (strings.Contains(because, registry) || !strings.Contains(because, plain)) {
				return errors.New("the plan says " + because)
			}
			return err
		})
	})
}
