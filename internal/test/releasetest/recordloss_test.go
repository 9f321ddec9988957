package releasetest

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// The files of the recorded loss, each a []stateRecord.
const (
	surveyedFile = "loss/surveyed.json" // the standby link before its failover
	lostFile     = "loss/lost.json"     // and after it, with the count of its loss
	keptTailFile = "loss/reverse.json"  // the reverse link after the failback
)

// recordLoss stores the records that are new in 0.6.0: what only the source can tell, and the records that only it has.
// A failover loses offsets 5 to 9 of orders. The group has a member, and no commit in audit.
func recordLoss(t *testing.T, program, out string) {
	t.Helper()
	r := &recording{t: t, program: program, dir: t.TempDir(), out: out}
	r.src, r.dst = kafkatest.FakePair(t)
	for _, topic := range []string{orders, audit} {
		kafkatest.CreateTopic(t, r.src, kafkatest.TopicOptions{Name: topic})
	}
	r.produce(orders, 0, kafkatest.NoTxn)
	r.commit(group, orders, 2)
	allow(t, r.src, orders, kadm.OpRead)
	member := kafkatest.NewClient(t, r.src, kgo.ClientID("rdkafka"), kgo.ConsumerGroup(group), kgo.ConsumeTopics(orders, audit), kgo.DisableAutoCommit())
	writeFile(t, filepath.Join(r.dir, "n1.yaml"), fmt.Appendf(nil, "node: {id: n1, data_dir: n1}\napi: {listen: %q}\nclusters: {primary: {brokers: [%q]}, backup: {brokers: [%q]}}\n%s",
		kafkatest.Address(t), r.src.Brokers()[0], r.dst.Brokers()[0], bothLinks("verify: {every: 1s},")))

	r.startNode("n1")
	r.awaitKeys("source/clients/"+group, "source/reads/"+group, "verify/run")
	r.awaitValue(link, "source/listed", `"principals"`)
	r.stop()
	saveJSON(t, filepath.Join(out, surveyedFile), readState(t, r.dst, link))
	member.Close()

	r.produce(orders, 0, kafkatest.NoTxn)
	r.lockstep("failover", "run", link, "--yes", "--force")
	r.startNode("n1")
	r.awaitKeys("difference/loss/")
	r.stop()
	saveJSON(t, filepath.Join(out, lostFile), readState(t, r.dst, link))

	r.lockstep("failback", "run", link, "--tail", "keep", "--quiet", "0.5", "--yes")
	saveJSON(t, filepath.Join(out, keptTailFile), readState(t, r.src, reverseLink))
}
