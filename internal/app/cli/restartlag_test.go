package cli

import (
	"bytes"
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/statelog"
	"lockstep/internal/test/kafkatest"
)

// The mirror rejects the record that arrives while no node runs, so the record still waits after the restart.
func TestLag_OfRecordsThatArrivedBeforeARestart(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.NewFake(t, kfake.ClusterID("a"), kfake.SeedTopics(1, "orders")), kafkatest.NewFake(t, kfake.ClusterID("b"))
		kafkatest.CreateTopic(t, dst, kafkatest.TopicOptions{Name: "orders", Partitions: 1, Configs: map[string]string{"max.message.bytes": "300"}})
		links := servicetest.LinkLine("dr", "orders")
		p := servicetest.StartBetween(t, src, dst, links)
		awaitOutput(t, p, "failover plan dr", "1 topic complete")
		kafkatest.Eventually(t, 30*time.Second, func() (bool, string) {
			return slices.ContainsFunc(kafkatest.Read(t, dst, "lockstep.dr.state", statelog.LinkPartition, true), func(r *kgo.Record) bool {
				return bytes.Contains(r.Value, []byte(`{"t":"orders","p":0,"e":0`))
			}), "the node has not stored the source's end offset"
		})
		p.Stop()
		kafkatest.Produce(t, src, "orders", 0, []*kgo.Record{{Value: make([]byte, 1000), Timestamp: time.Now()}})
		written := time.Now()
		kafkatest.Eventually(t, 30*time.Second, func() (bool, string) { return time.Since(written) > 2*time.Second, "the record is too young" })
		p.Run(links)
		awaitOutput(t, p, "failover plan dr", "too_large")

		waited := time.Since(written).Seconds()
		out, errs, _ := lockstep(t).Run("failover", "plan", "dr", "-o", "json", "-c", p.File)
		var answer api.FailoverPlan
		if err := json.Unmarshal([]byte(out), &answer); err != nil {
			t.Fatalf("%v: %s%s", err, out, errs)
		}
		if rpo := answer.Plan.RPO; len(rpo) != 1 || rpo[0].Seconds == nil || *rpo[0].Seconds < waited {
			t.Errorf("the record has waited for %.1f s, and the plan says:\n%s", waited, out)
		}
		for line, want := range map[string]string{"status": ` 1 +>=[\d.]+s `, "lag": ` 1 +>[\d.]+s`, "lanes show dr:orders/0": `1 record, >`, "links show dr": `1 record, >`} {
			awaitOutput(t, p, line, want)
		}
		lockstep(t).For(p).Want(ui.ExitOK, "lag", "--lanes", "--warn", "1h").Text() // every start with a backlog has such a lower bound
		lockstep(t).For(p).Want(ui.ExitOK, "lag", "--lanes", "--warn", "100")
	})
}
