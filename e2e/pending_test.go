package e2e

import (
	"bytes"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// accounts are topics with transfers, on a source of their own: another test's open transaction could hold the cuts.
type accounts struct {
	t        *testing.T
	src, dst *kafkatest.Cluster
	prefix   string // of the mirrors
}

func newAccounts(t *testing.T) *accounts { return newAccountsOn(t, kafkatest.Options{}) }

func newAccountsOn(t *testing.T, source kafkatest.Options) *accounts {
	t.Helper()
	cs := kafkatest.StartAll(t, source, kafkatest.Options{})
	for _, name := range []string{"debits", "credits", "slow"} {
		kafkatest.Topic(t, cs[0], kafkatest.TopicOptions{Name: name, Partitions: 3})
	}
	return &accounts{t: t, src: cs[0], dst: cs[1]}
}

// link returns a new link with mirrors of its own, and its reverse link.
func (a *accounts) link(more ...string) conf {
	name := linkName()
	a.prefix = name + "."
	c := linkBetween(a.src, a.dst, []string{"debits", "credits", "slow"}, append(more, wholeTransactions)...)
	c.links[0].name = name
	c.links[0].rename = a.prefix + "{topic}"
	c.links = append(c.links, linkConf{name: name + "-back", include: c.links[0].include, back: true, more: append(more, wholeTransactions, "reverse_of: "+name)})
	return c
}

func (a *accounts) startTransfers() (stop func()) {
	return repeatUntilStopped(a.t, 10*time.Millisecond, transferStep(a.t, a.src, 0), transferStep(a.t, a.src, 1), transferStep(a.t, a.src, 2), transferStep(a.t, a.src, 3))
}

// open writes a transfer to partition 0 of some topics.
func (a *accounts) open(key string, amounts map[string]string) (commit func()) {
	a.t.Helper()
	cl := kafkatest.NewClient(a.t, a.src, kgo.TransactionalID(kafkatest.Nonce(8)), kgo.TransactionTimeout(5*time.Minute), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	err := cl.BeginTransaction()
	for topic, amount := range amounts {
		err = errors.Join(err, cl.ProduceSync(a.t.Context(), &kgo.Record{Topic: topic, Key: []byte(a.prefix + key), Value: []byte(amount)}).FirstErr())
	}
	return func() {
		if err := errors.Join(err, cl.EndTransaction(a.t.Context(), kgo.TryCommit)); err != nil {
			a.t.Fatal(err)
		}
	}
}

var transfer = map[string]string{"debits": "-1", "credits": "1"}

// interleave leaves a cut with the transfers "first" and "second", whose debits follow one of the left-out "late".
func (a *accounts) interleave(s *service) (release func()) {
	a.t.Helper()
	a.open("warm", transfer)()
	s.awaitCut()
	s.now().freeze(a.t)
	late := a.open("late", map[string]string{"debits": "0"})
	a.open("first", transfer)()
	a.open("second", transfer)()
	readSettled(a.t, a.src, "credits")
	s.now().thaw(a.t)
	s.awaitCutThat(func(c *model.LinkCut) bool { return strings.Contains(c.HeldBy, "open in debits/0") })
	release = a.open("slow", map[string]string{"slow": "0"})
	late()
	s.awaitCutThat(func(c *model.LinkCut) bool {
		return strings.Contains(c.HeldBy, "open in slow/0") && c.LeftOut["debits"] == 1
	})
	return release
}

func (a *accounts) wantWhole(s *service, r result) balances {
	a.t.Helper()
	r.want(a.t, 0).says(a.t, "transactions are whole")
	got := balancesOn(a.t, a.dst, a.prefix)
	if len(got) == 0 || !got.addUp() {
		a.t.Fatalf("the %d transfers do not add up: %s", len(got), r)
	}
	s.command("verify", s.link()).want(a.t, 0)
	return got
}

func TestPending_NodeDiesAroundACut(t *testing.T) {
	kafkatest.Long(t)
	a := newAccounts(t)
	defer a.startTransfers()()
	for _, point := range []string{"after_pending:1", "after_pending:60", "before_stored_cut:12", "after_stored_cut:12", "after_send:9"} {
		s := newService(t, a.link()).start()
		s.awaitCut()
		s.awaitCut()
		s.kill()
		p := s.launch("LOCKSTEP_FAILPOINT=" + point)
		if _, ended := p.wait(time.Minute); !ended || !p.killedItself() {
			t.Fatal("the node did not die at ", point)
		}
		a.wantWhole(s, s.command("failover", "run", s.link(), "--yes"))
		t.Log(point, ": ", s.failoverRun().Plan.Steps[4].Detail)
	}
}

func TestPending_CompleteIsResumedElsewhere(t *testing.T) {
	kafkatest.Long(t)
	a := newAccounts(t)
	for _, c := range [][]string{{"failover_complete:1"}, {"after_append:1"}, {"after_append:1", preserveOffsets}, {"failover_after_complete:1", preserveOffsets}} {
		s := newService(t, a.link(c[1:]...)).start()
		release := a.interleave(s)
		s.kill()
		if r := s.command(failsAt+c[0], "failover", "run", s.link(), "--yes"); r.code != -1 {
			t.Fatalf("it did not die: %s", r)
		}
		other := s.conf
		other.dataDir = t.TempDir()
		got := a.wantWhole(s, lockstep(t, "failover", "resume", s.link(), "--yes", "--take-over", "-c", other.write(t)))
		_, hasSecond := got[a.prefix+"second"]
		if _, hasLate := got[a.prefix+"late"]; hasLate || !hasSecond {
			t.Errorf("%s: the target has %v", c, got)
		}
		originals, copies := kafkatest.Read(t, a.src, "debits", 0, true), kafkatest.Read(t, a.dst, a.prefix+"debits", 0, true)
		if want, got := originals[len(originals)-1].Offset, copies[len(copies)-1].Offset; len(c) > 1 && got != want {
			t.Errorf("%s: source offset %d is at %d", c, want, got)
		}
		release()
	}
}

// The seal takes the offset of a held record that no hole precedes.
func TestPending_AShiftByTheSealIsNamed(t *testing.T) {
	kafkatest.Long(t)
	a := newAccounts(t)
	s := newService(t, a.link(preserveOffsets)).start()
	a.open("warm", transfer)()
	s.awaitCut()
	kafkatest.Produce(t, a.src, "debits", 0, kafkatest.Records(1, 1))
	a.open("slow", map[string]string{"slow": "0"})
	a.open("held", transfer)()
	s.awaitCutThat(func(c *model.LinkCut) bool { return c.HeldBy != "" && len(c.LeftOut) == 2 })
	s.kill()
	run := s.command("failover", "run", s.link(), "--yes", "--transactions", "all").want(t, 0).says(t, "other offsets than on the source")
	_, named, _ := strings.Cut(s.failoverRun().Plan.Steps[4].Detail, "other offsets")
	for topic := range transfer {
		originals, copies := kafkatest.Read(t, a.src, topic, 0, true), kafkatest.Read(t, a.dst, a.prefix+topic, 0, true)
		shift := copies[len(copies)-1].Offset - originals[len(originals)-1].Offset
		t.Log(topic, " is shifted by ", shift)
		if len(copies) != len(originals) || shift < 0 || shift > 0 != strings.Contains(named, topic) {
			t.Errorf("%s is shifted by %d: %s", topic, shift, run)
		}
	}
}

func TestPending_FailbackExportsTheLeftOutRecords(t *testing.T) {
	kafkatest.Long(t)
	a := newAccounts(t)
	s := newService(t, a.link()).start()
	release := a.interleave(s)
	a.wantWhole(s, s.command("failover", "run", s.link(), "--yes"))
	release()
	s.command("gaps", s.link()).want(t, 0).says(t, "left_out")
	export := filepath.Join(t.TempDir(), "tail")
	s.command("failback", "run", s.link(), "--quiet", "1", "--yes", "--tail", "forward", "--export", export).want(t, 0)
	if text, err := os.ReadFile(export); strings.Count(string(text), "\n") != 2 || !strings.Contains(string(text), a.prefix+"late") {
		t.Errorf("exported: %s (%v)", text, err)
	}
	if want, got := balancesOn(t, a.src, ""), balancesOn(t, a.dst, a.prefix); !maps.Equal(got, want) {
		t.Errorf("the target has %v, want %v", got, want)
	}
	s.command("failover", "run", s.link()+"-back", "--planned", "--quiet", "1", "--yes").want(t, 0)
	s.command("verify", s.link()+"-back").want(t, 0)
}

func TestPending_FrozenLeaderWakes(t *testing.T) {
	kafkatest.Long(t)
	a := newAccounts(t)
	defer a.startTransfers()()
	c := &trio{t: t, src: a.src, dst: a.dst}
	c.filesOf(a.link())
	c.start(0, 1, 2)
	for range 2 {
		leader := c.leader(0, 1, 2)
		c.nodes[leader].awaitCut()
		c.nodes[leader].now().freeze(t)
		c.nodes[c.leader(others(leader)...)].awaitCut()
		c.nodes[leader].now().thaw(t)
	}
	s := c.nodes[0]
	a.wantWhole(s, s.command("failover", "run", s.link(), "--yes", "--force"))
}

func TestPending_NotWholeIsSaid(t *testing.T) {
	kafkatest.Long(t)
	a := newAccounts(t)
	stop := a.startTransfers()
	stand(t, a.src, "audit", at("debits", 0, 0))
	s := newService(t, a.link()).start()
	s.awaitCut()
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		return len(committed(t, a.dst, "audit")) > 0, "the group waits for its first cut"
	})
	s.command("drill", "run", s.link()).want(t, 0)
	s.command("validate").want(t, 0).says(t, "transaction.version=2", "whole; the cut is of")
	s.stop()
	stop()

	backlog := kafkatest.NewClient(t, a.src, kgo.TransactionalID("backlog"), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	large := make([]*kgo.Record, 400)
	for i := range large {
		large[i] = &kgo.Record{Topic: "debits", Value: bytes.Repeat([]byte("0"), 500_000)}
	}
	if err := errors.Join(backlog.BeginTransaction(), backlog.ProduceSync(t.Context(), large...).FirstErr(), backlog.EndTransaction(t.Context(), kgo.TryCommit)); err != nil {
		t.Fatal(err)
	}
	s.launch("LOCKSTEP_FAILPOINT=after_send:30").wait(time.Minute)
	s.command("failover", "plan", s.link()).says(t, "not whole: the link fell more than 128 MiB behind")
	s.start().awaitCut()
	a.wantWhole(s, s.command("failover", "run", s.link(), "--yes"))
}
