package archives_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"lockstep/internal/test/kafkatest"
)

func (v *vault) keepTransactionsWhole() {
	v.Helper()
	v.edit("every:", "transactions: whole, every:")
}

// Like some services, kfake does not show __consumer_offsets. So its first group ends the cuts.
//
//lockstep:race
func TestRestore_TakesTheLastCommitWithACut(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	v := newVault(t, kafkatest.WithVersion2Markers(t, src), dst, ".*")
	v.topic("orders", 1)
	without := v.archive()
	v.keepTransactionsWhole()
	v.run(0, "validate", "-c", v.config).Contains("does not show")
	v.produce("orders", 10, 1, kafkatest.ProduceOptions{Txn: kafkatest.Commit})
	withCut, want := v.archive(), v.held("orders")
	v.commit(src, "billing", "orders", 4)
	v.produce("orders", 5, 2)
	v.topic("late", 1)
	v.run(5, "run", "--once", "-c", v.config).ErrorSays("the source has groups, but does not show __consumer_offsets")
	v.read(0, "list").Contains("transactions: whole;", "the next cut waits")
	v.read(0, "list", "--at", withCut, "-o", "json").Contains(`"whole": true`, `"committed_at": "`+withCut)

	v.restore(2, "--transactions", "hole").ErrorSays("neither whole nor all")
	v.restore(3, "--transactions", "whole", "--at", without).ErrorSays("was written without transactions: whole")
	v.restore(3, "--topics", "late").ErrorSays("--transactions all restores the later ones")
	v.restore(0, "--dry-run", "--skip", without+".."+withCut).Contains("not whole: --skip")
	v.restore(0, "--dry-run", "--skip", without+".."+withCut, "--transactions", "whole").Contains("lacks: some transactions may be partial")
	v.restore(0).Contains("leaves out 5 archived records", "has no cut", "left out: late", "left out: billing")
	v.wantRecords("orders", want)
	v.restore(0, "--transactions", "all", "--rename", "all.{topic}").Contains("not whole")
	v.wantRecords("all.orders", v.held("orders"))

	beforeDeletion := time.Now().Format(time.RFC3339Nano)
	_, err := kadm.NewClient(src.Admin()).DeleteTopic(t.Context(), "orders")
	v.must(err)
	v.commit(src, "billing", "late", 0)
	v.run(5, "run", "--once", "-c", v.config)
	v.restore(5, "--at", beforeDeletion, "--rename", "deleted.{topic}").Contains("orders ends with this commit, and the cut leaves out 5 records")
}

//lockstep:race
func TestRestore_WithoutAnyCutIsIncomplete(t *testing.T) {
	t.Parallel()
	v, src, _ := fakeVault(t)
	v.keepTransactionsWhole()
	v.topic("orders", 1)
	v.produce("orders", 10, 1)
	v.commit(src, "billing", "orders", 4)
	v.run(5, "run", "--once", "-c", v.config)
	v.restore(3, "--transactions", "whole").ErrorSays("there is no cut since")
	v.restore(5, "-o", "json").Contains(`"whole": false`, `"finished": true`)
	v.wantRecords("orders", v.held("orders"))
	v.restore(0, "--transactions", "all")
}

func TestRestore_ResumesWithOrWithoutItsCut(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		begun, other string
		exit         int
		says         string
	}{{"whole", "all", 0, "transactions: whole;"}, {"all", "whole", 5, "begun without a cut"}} {
		v, _, _ := fakeVault(t)
		v.keepTransactionsWhole()
		v.topic("orders", 1)
		for seed := range uint64(2) {
			v.produce("orders", 10, seed)
			v.archive()
		}
		want, repair := v.held("orders"), v.damage(2)
		v.restore(5, "--transactions", c.begun, "-o", "json").Contains(`"whole": false`)
		repair()
		v.produce("orders", 5, 9)
		v.archive()
		v.restore(3, "--transactions", c.other).Contains("an unfinished restore")
		v.restore(c.exit).Contains("resumes", c.says)
		v.wantRecords("orders", want)
	}
}

//lockstep:race
func TestRestore_NamesProducersOfVersion1(t *testing.T) {
	t.Parallel()
	v, src, _ := fakeVault(t)
	v.keepTransactionsWhole()
	v.topic("orders", 1)
	v.topic("other", 1)
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.Produce.Int16(), 11)
	versions.SetMaxKeyVersion(kmsg.EndTxn.Int16(), 4)
	cl := kafkatest.NewClient(t, src, kgo.TransactionalID("old"), kgo.MaxVersions(versions))
	v.must(cl.BeginTransaction())
	v.must(cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	v.must(cl.EndTransaction(t.Context(), kgo.TryCommit))
	v.archive()
	v.archive()
	v.restore(0, "--dry-run", "--topics", "other").Contains("transactions: whole;", "only within the restored topics")
	v.restore(0, "-o", "json").Contains(`"whole": false`, `"producer_id"`, "not covered")
	v.wantRecords("orders", v.held("orders"))
}
