package e2e

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/feature/archive"
	"lockstep/internal/test/kafkatest"
	"lockstep/replicator/batch"
)

// transferStep returns a function that moves an amount from an account in one topic to one in another. Both records have the
// transfer's name as their key. Every seventh transfer is aborted.
func transferStep(t *testing.T, c *kafkatest.Cluster, producer uint64) func(n int) error {
	t.Helper()
	random := rand.New(rand.NewPCG(producer, 0))
	cl := kafkatest.NewClient(t, c, kgo.TransactionalID(fmt.Sprint("bank-", producer)), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	return func(n int) error {
		book := func(topic string, amount int) error {
			defer rest(t.Context(), time.Duration(random.IntN(20))*time.Millisecond)
			return cl.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Partition: random.Int32N(3), Key: fmt.Append(nil, producer, n), Value: fmt.Append(nil, amount)}).FirstErr()
		}
		amount := 1 + random.IntN(1000)
		return errors.Join(cl.BeginTransaction(), book("debits", -amount), book("credits", amount), cl.EndTransaction(t.Context(), n%7 != 6))
	}
}

// balances has the sum of each transfer's records.
type balances map[string]int

func (b balances) add(key, value []byte) error {
	amount, err := strconv.Atoi(string(value))
	b[string(key)] += amount
	return err
}

func (b balances) addUp() bool {
	return !slices.ContainsFunc(slices.Collect(maps.Values(b)), func(sum int) bool { return sum != 0 })
}

func balancesOn(t *testing.T, c *kafkatest.Cluster, prefix string) balances {
	t.Helper()
	out := make(balances)
	for _, r := range slices.Concat(readSettled(t, c, prefix+"debits"), readSettled(t, c, prefix+"credits")) {
		if err := out.add(r.Key, r.Value); err != nil {
			t.Fatal(err)
		}
	}
	return out
}

// balancesIn reads a state as a restore does.
func balancesIn(t *testing.T, from *archive.Archive, s *archive.State) balances {
	t.Helper()
	reader, err := from.NewReader(t.Context(), s, []string{"credits", "debits"})
	codecs, codecsErr := batch.NewCodecs(batch.MaxDecompressed)
	err = errors.Join(err, codecsErr)
	out := make(balances)
	for id, run := range s.Runs {
		for next := run.Start; next < run.Next && err == nil; {
			read := &archive.Read{Run: id, Offset: next, MaxBytes: 1 << 20}
			reader.Fetch(t.Context(), []*archive.Read{read}, read.MaxBytes)
			err = read.Err
			for _, chunk := range read.Chunks {
				next = chunk.To
				for _, raw := range batch.Split(chunk.Batches) {
					err = errors.Join(err, codecs.Visit(raw, func(r batch.Record) error { return out.add(r.Key, r.Value) }))
				}
			}
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// checkEveryCommit returns the times of the commits that add up only at their cut.
func (a *testArchive) checkEveryCommit() (torn []string) {
	t := a.t
	text, readErr := os.ReadFile(a.key)
	key, keyErr := archive.ParseKey(text)
	from, err := archive.Open(t.Context(), a.url, key)
	if err := errors.Join(readErr, keyErr, err); err != nil {
		t.Fatal(err)
	}
	defer from.Close()
	var at time.Time
	var ages []float64
	cuts := make(map[time.Time]bool)
	for number := int64(0); number != 1; {
		s, err := from.At(t.Context(), at)
		if err != nil {
			t.Fatal(err)
		}
		number = s.Number
		at = s.Time.Add(-time.Millisecond)
		if !balancesIn(t, from, s).addUp() {
			torn = append(torn, archive.TimeText(s.Time))
		}
		atCut, err := from.AtCut(t.Context(), s)
		if err != nil || !atCut.Cut().Whole || !balancesIn(t, from, atCut).addUp() {
			t.Fatalf("commit %d does not add up: %v, %+v", number, err, s.Transactions)
		}
		ages = append(ages, atCut.Cut().AgeSeconds)
		cuts[atCut.Cut().At] = true
	}
	if len(cuts) < len(ages)/4 {
		t.Errorf("%d commits have only %d cuts", len(ages), len(cuts))
	}
	slices.Sort(ages)
	t.Logf("%d commits, %d of them torn without their cut; age of the cuts: median %.2f s, at most %.2f s", len(ages), len(torn), ages[len(ages)/2], slices.Max(ages))
	return torn
}

func TestCuts_TransfersAddUpAtEveryCommit(t *testing.T) {
	kafkatest.Long(t)
	released := releasedProgram(t)
	cs := kafkatest.StartAll(t, kafkatest.Options{Nodes: 3}, kafkatest.Options{})
	src, dst := cs[0], cs[1]
	for _, name := range []string{"debits", "credits"} {
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: name, Partitions: 3, Replicas: 3})
	}
	stand(t, src, "audit", at("debits", 0, 0))
	a := wholeArchive(t, src, ".*")
	a.writeOnce()
	var steps []func(int) error
	for producer := range uint64(6) {
		steps = append(steps, transferStep(t, src, producer))
	}
	stop, w := repeatUntilStopped(t, time.Millisecond, steps...), a.writer()
	for seed := range uint64(12) {
		w.killAtRandom(seed, 2)
		w.start()
		a.awaitCommit()
		if seed == 5 { // leaders and coordinators move
			src.Stop(t, 3)
		}
		a.awaitCommit()
		w.kill()
	}
	stop()
	want := balancesOn(t, src, "")
	restored := func(point, prefix string, flags ...string) balances {
		a.restore(dst, point, append(flags, renamedTo(prefix)...)...).want(t, 0)
		return balancesOn(t, dst, prefix)
	}
	if got := restored(a.writeOnce(), "last."); !maps.Equal(got, want) {
		t.Errorf("the last commit has %d transfers, and the source %d", len(got), len(want))
	}
	torn := a.checkEveryCommit()
	if len(torn) == 0 {
		t.Fatal("all commits add up without their cuts, so the load proves nothing")
	}
	atCut, all := restored(torn[0], "whole."), restored(torn[0], "all.", "--transactions", "all")
	if !atCut.addUp() || all.addUp() || !maps.Equal(atCut, restored(torn[0], "same.", "--offsets", "preserve")) {
		t.Errorf("the restores to %s do not match the archive", torn[0])
	}
	out, err := exec.CommandContext(t.Context(), released, restoreArgs(dst, torn[0], append(renamedTo("released."), a.url, "--key", a.key)...)...).CombinedOutput()
	if err != nil || !maps.Equal(atCut, balancesOn(t, dst, "released.")) {
		t.Errorf("the release restores other records: %v\n%s", err, out)
	}
}

func TestCuts_LibrdkafkaIsNamed(t *testing.T) {
	kafkatest.Long(t)
	c, producers := kafkatest.Start(t, kafkatest.Options{}), kafkatest.NewJavaTransfers(t)
	for _, name := range []string{"debits", "credits"} {
		kafkatest.Topic(t, c, kafkatest.TopicOptions{Name: name, Partitions: 2})
	}
	a := wholeArchive(t, c, ".*")
	w := a.writer().start()
	producers.StartTransfers(t, c, 10_000, "debits", "credits")
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		ids := make(map[int64]bool)
		for _, r := range kafkatest.Read(t, c, "credits", 0, true) {
			ids[r.ProducerID] = true
		}
		return len(ids) == 2, fmt.Sprint("producers: ", ids)
	})
	point := a.awaitCommit()
	const named = `version 1: transactional id "python-debits-10000" (credits, debits)`
	for _, r := range []result{w.command("status"), a.command("archive", "list"), a.restore(c, point, renamedTo("r.")...)} {
		r.want(t, 0).says(t, "whole only for covered producers", named)
	}
	w.stop()
}

func TestCuts_NeedTheACLAndTheVersion(t *testing.T) {
	kafkatest.Long(t)
	c := kafkatest.Start(t, kafkatest.Options{Authorizer: true, Properties: map[string]string{"super.users": "User:ANONYMOUS;User:admin"},
		Security: kafkatest.Security{SASL: "PLAIN", Users: map[string]string{"admin": "admin", "archiver": "archiver"}}})
	topic := kafkatest.Topic(t, c)
	kafkatest.Produce(t, c, topic, 0, kafkatest.Records(10, 1))
	first := wholeArchive(t, c, ".*")
	first.conf.primaryMore = sasl("admin")
	first.conf.backupUser = "admin"
	first.writer().command("validate").want(t, 0) // the cluster has no group yet
	stand(t, c, "billing", at(topic, 0, 4))
	allow := func(b *kadm.ACLBuilder) { grant(t, c, b.Allow("User:archiver").AllowHosts("*")) }
	allow(aclOf().Topics(topic).Operations(kadm.OpRead, kadm.OpDescribeConfigs))
	allow(aclOf().Groups("*").Operations(kadm.OpDescribe))
	a := wholeArchive(t, c, topic)
	a.conf.primaryMore = sasl("archiver")
	a.conf.backupUser = "admin"
	w := a.writer()
	w.command("validate").want(t, 1).says(t, "--topic __consumer_offsets")
	w.once(5).says(t, "not whole", "__consumer_offsets: TOPIC_AUTHORIZATION_FAILED")

	allow(aclOf().Topics("__consumer_offsets").Operations(kadm.OpRead))
	w.command("validate").want(t, 0).says(t, "transaction.version=2")
	w.once(0).says(t, "vault: whole;")

	allow(aclOf().Topics("*").Operations(kadm.OpRead, kadm.OpDescribeConfigs))
	a.conf.more = wholeArchive(t, c, ".*").conf.more
	a.writer().command("validate").want(t, 0)
	for _, denied := range []kadm.ACLOperation{kadm.OpRead, kadm.OpDescribe} {
		grant(t, c, aclOf().Topics("__consumer_offsets").Operations(denied).Deny("User:archiver").DenyHosts("*"))
		a.writer().command("validate").show(t).want(t, 1).says(t, "__consumer_offsets")
	}

	old := kafkatest.Start(t, kafkatest.Options{Version: "3.9.1"})
	wholeArchive(t, old, ".*").writer().command("validate").want(t, 1).says(t, "transaction.version=0")
}
