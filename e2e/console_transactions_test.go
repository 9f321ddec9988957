package e2e

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// An open transaction in partition 1 holds back half of a committed one.
func TestConsole_ShowsAPartialTransaction(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	r, settings := newRound(t, src, dst, 2)
	keys := newAPIKeys(t)
	settings.apiMore = keys.settings()
	r.s = keys.connect(newService(t, settings))
	begin := func(id string, partitions ...int32) (end func(kgo.TransactionEndTry)) {
		cl := kafkatest.NewClient(t, src, kgo.TransactionalID(r.topic+id), kgo.TransactionTimeout(10*time.Minute), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		if err := cl.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		for _, p := range partitions {
			if err := cl.ProduceSync(t.Context(), &kgo.Record{Topic: r.topic, Partition: p, Value: []byte(id)}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		return func(how kgo.TransactionEndTry) {
			if err := cl.EndTransaction(t.Context(), how); err != nil {
				t.Fatal(err)
			}
		}
	}
	endOpen := begin("open", 1)
	begin("cut", 0, 1)(kgo.TryCommit)
	r.s.start()
	b := keys.signIn(r.s, "admin")
	b.answers("Yes")

	b.click("link", "Plan failover")
	b.planUnplanned()
	atRisk := row{"On the target": r.topic + "/0 0", "Records": "1"}
	b.showsRow(atRisk)
	b.fill("textbox", r.s.confirmLabel(), r.s.link())
	b.click("button", "Fail over")
	b.completesRun()
	b.shows("#run", "1 copied record in 1 partition may belong to a partial transaction")
	b.showsRow(atRisk)

	endOpen(kgo.TryAbort)
	b.visit("Overview")
	b.click("link", "Plan failback")
	b.showsRow(row{"On the target": r.topic + "/0 0", "Only on the old source": r.topic + "/1 1"})
	b.screenshot("partial-transaction")
}

func TestConsole_FailsOverToACut(t *testing.T) {
	kafkatest.Long(t)
	a := newAccounts(t)
	keys, settings := newAPIKeys(t), a.link()
	settings.apiMore = keys.settings()
	s := keys.connect(newService(t, settings)).start()
	a.interleave(s)
	b := keys.signIn(s, "admin")
	b.shows("main", "whole, as of", "leaves out 1 pending record of debits", "a transaction is open in slow/0")
	b.fitsNarrowAndWide("cut")

	a.src.Kill(t, 1)
	b.click("link", "Plan failover")
	b.shows("#plan", "up to the cut")
	b.control("combobox", "Transactions")
	b.fill("textbox", s.confirmLabel(), s.link())
	b.click("button", "Fail over")
	b.completesRun()
	b.shows("#run", "Transactions: whole")
	if got := balancesOn(t, a.dst, a.prefix); len(got) != 3 || !got.addUp() {
		t.Errorf("the target has %v", got)
	}
}
