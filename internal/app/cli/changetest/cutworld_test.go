package changetest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/feature/cut"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// The topics of a cutWorld that have transactions.
const (
	debits  = "t.debits"
	credits = "t.credits"
	slow    = "t.slow"
)

const pendingTopic = "lockstep.dr.pending"

// cutWorld has transactions: whole. kfake keeps no log of committed offsets, so the tests write one as a coordinator would.
type cutWorld struct {
	*world
	source, target *kafkatest.Fake
}

// linksWith adds keys to both links.
func linksWith(keys string) string { return strings.ReplaceAll(bothLinks, "topics:", keys+" topics:") }

const wholeKey = "transactions: whole,"

// withCuts runs a test once each of the three topics has the value 0 from a transaction, and a cut has that.
func withCuts(t *testing.T, links string, test func(w *cutWorld)) {
	t.Helper()
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		a, b := kafkatest.FakePair(t, kfake.NumBrokers(1), kfake.SeedTopics(1, cut.OffsetsTopic))
		w := &cutWorld{worldBetween(t, kafkatest.WithVersion2Markers(t, a), kafkatest.WithVersion2Markers(t, b)), a, b}
		w.links = links
		for _, topic := range []string{debits, credits, slow} {
			w.src.create(topic, 1)
		}
		w.open(in(debits, "0"), in(credits, "0"), in(slow, "0"))()
		w.start()
		w.awaitCut()
		test(w)
	})
}

func in(topic, value string) *kgo.Record { return &kgo.Record{Topic: topic, Value: []byte(value)} }

// consumed is a commit of a topic's group.
func consumed(topic string, offset int64) *kgo.Record {
	return &kgo.Record{Topic: cut.OffsetsTopic, Key: (&kmsg.OffsetCommitKey{Version: 1, Group: groupOf(topic), Topic: topic}).AppendTo(nil),
		Value: (&kmsg.OffsetCommitValue{Version: 4, Offset: offset}).AppendTo(nil)}
}

// open writes records in the transaction of a new producer.
func (w *cutWorld) open(records ...*kgo.Record) (commit func()) {
	w.t.Helper()
	cl := w.begin(kafkatest.Nonce(8), records...)
	return func() { w.src.check(cl.EndTransaction(w.t.Context(), kgo.TryCommit)) }
}

func (w *cutWorld) begin(transactionalID string, records ...*kgo.Record) *kgo.Client {
	w.t.Helper()
	cl := kafkatest.NewClient(w.t, w.src.Target, kgo.TransactionalID(transactionalID), kgo.TransactionTimeout(15*time.Minute),
		kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()))
	w.src.check(cl.BeginTransaction(), cl.ProduceSync(w.t.Context(), records...).FirstErr())
	return cl
}

func (w *cutWorld) awaitCutThat(ok func(*model.LinkCut) bool) {
	w.t.Helper()
	kafkatest.Eventually(w.t, 90*time.Second, func() (bool, string) {
		s, err := w.status()
		c := s.SafeToFailOver.Transactions
		return c != nil && ok(c), fmt.Sprintf("%+v, %v", c, err)
	})
}

// awaitCut waits for a whole cut from after the call.
func (w *cutWorld) awaitCut() {
	w.t.Helper()
	since := time.Now()
	w.awaitCutThat(func(c *model.LinkCut) bool { return c.Whole && c.At.After(since) })
}

// awaitAnyCut also accepts a cut that is in doubt.
func (w *cutWorld) awaitAnyCut() {
	w.t.Helper()
	since := time.Now()
	w.awaitCutThat(func(c *model.LinkCut) bool { return c.At.After(since) })
}

func (w *cutWorld) awaitSummary(text string) {
	w.t.Helper()
	w.awaitCutThat(func(c *model.LinkCut) bool { return strings.Contains(c.Summary, text) })
}

// holdCuts opens a transaction that keeps all later ones out of the cut.
func (w *cutWorld) holdCuts() (commit func()) {
	w.t.Helper()
	commit = w.open(in(slow, "slow"))
	w.awaitSummary("a transaction is open in t.slow/0")
	return commit
}

// interleave leaves a cut that has the transaction "kept", and leaves out "late", whose debit comes first. The lane of the debits
// holds both. Each has consumed a record of steady.
func (w *cutWorld) interleave() (release func()) {
	w.t.Helper()
	w.src.use(steady)
	w.src.commit(steady, 3)
	w.await(w.copied)
	late := w.open(in(debits, "late"))
	w.open(in(debits, "kept"), in(credits, "kept"), consumed(steady, 4))()
	w.awaitSummary("a transaction is open in t.debits/0")
	// The node stores the source's end offsets at each full second. The rest happens before it does so again.
	<-time.After(time.Until(time.Now().Truncate(time.Second).Add(1100 * time.Millisecond)))
	release = w.open(in(slow, "slow"))
	late()
	w.open(in(credits, "later"), consumed(steady, 5))()
	w.src.commit(steady, 5)
	w.awaitSummary("2 pending records of t.credits, t.debits; the next cut waits: a transaction is open in t.slow/0")
	w.wantMirrors("0", "0 kept")
	return release
}

func (w *cutWorld) wantMirrors(wantDebits, wantCredits string) {
	w.t.Helper()
	for topic, want := range map[string]string{debits: wantDebits, credits: wantCredits} {
		if got := strings.Join(w.dst.values(topic, 0, 0), " "); got != want {
			w.t.Errorf("the mirror of %s has %q, want %q", topic, got, want)
		}
	}
}

// wantUnread checks how many records the group of steady reads on the target.
func (w *cutWorld) wantUnread(want int) {
	w.t.Helper()
	if got := len(w.dst.values(steady, 0, w.dst.committed(steady))); got != want {
		w.t.Errorf("the group reads %d records, want %d", got, want)
	}
}

// crash ends the node without a clean end of its lanes.
func (w *cutWorld) crash() {
	w.node.Kill()
	w.node.Stop()
}
