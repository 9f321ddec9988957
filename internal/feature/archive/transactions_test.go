package archive

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/config"
)

func TestWriter_OpenTransactionIsStoredAndAges(t *testing.T) {
	t.Parallel()
	r := newRig(t, kfake.SeedTopics(1, "orders"))
	r.cfg.KeepFor = config.Duration(keepFor)
	cl, err := kgo.NewClient(kgo.SeedBrokers(r.src.Brokers()...), kgo.TransactionalID("open"))
	r.must(err)
	defer cl.Close()
	r.must(cl.BeginTransaction())
	r.must(cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Timestamp: time.Now().Add(-year)}).FirstErr())
	r.produce("orders", 0, 9, 1)
	const lacks = "orders/0: offsets 0 to 9 are not archived, because a transaction at offset 0"
	for _, c := range []struct {
		age                     time.Duration
		incomplete, holdsExpiry bool
	}{{0, false, false}, {2 * time.Minute, false, false}, {4 * time.Minute, true, false}, {16 * time.Minute, true, true}} {
		r.ahead, r.w = c.age, r.writer()
		s := r.step()
		r.want(s, "orders", [][]string{nil})
		said := slices.Concat(s.Problems(), s.Waiting("orders"))
		if len(said) != 1 || !strings.HasPrefix(said[0], lacks) || s.CompleteAt.Equal(s.Time) == c.incomplete || s.settledTime().Equal(s.expiryTime()) == c.holdsExpiry {
			t.Errorf("after %s: %q; complete at %s, clock %+v", c.age, said, s.CompleteAt, s.Clock)
		}
	}
	first := r.clone(t) // has no commit that saw the transaction
	first.cfg.URL = t.TempDir()
	first.w = first.writer()
	if problems := first.step().Problems(); len(problems) != 1 || !strings.HasPrefix(problems[0], lacks) {
		t.Errorf("a first commit has the problems %q", problems)
	}
	r.must(cl.EndTransaction(t.Context(), kgo.TryCommit))
	s := r.step()
	if r.want(s, "orders", r.held("orders")); len(s.Open)+len(s.Problems()) > 0 {
		t.Error(s.Open, s.Problems())
	}
}

// A job with checkpoints begins its next transaction before it commits the last, so one is always open.
func TestWriter_OpenTransactionsKeepsCommitsComplete(t *testing.T) {
	t.Parallel()
	r := newRig(t, kfake.SeedTopics(1, "orders"))
	r.cfg.Every = config.Duration(10 * time.Second)
	r.cfg.OpenTransactions = config.Duration(6 * time.Minute)
	r.w = r.writer()
	finish := func() {}
	for range 3 {
		next := r.open(valueIn("orders", "x"))
		finish()
		finish = next
		for range 10 {
			s := r.step()
			if st := r.w.Status(); !st.CompleteAt.Equal(s.Time) || st.Behind+len(st.Problems) > 0 || len(s.Waiting("orders")) != 1 {
				t.Fatalf("after %s: %+v", r.ahead, st)
			}
			r.ahead += 30 * time.Second // after a longer pause, the age would come from the brokers, whose clock is not ahead
		}
	}
	r.ahead += 2 * time.Minute
	s := r.step()
	if st := r.w.Status(); st.CompleteAt.Equal(s.Time) || st.Behind != 1 || len(st.Problems) != 1 {
		t.Errorf("a transaction of 7 minutes: %+v", st)
	}
	if got := s.Tolerance(); got != time.Minute {
		t.Errorf("the tolerance of the clock and of --at is %s", got)
	}
}

//lockstep:race
func TestWriter_OpenTransactionsNeverLowersTheLimit(t *testing.T) {
	t.Parallel()
	r := newRig(t, kfake.SeedTopics(1, "orders"))
	r.cfg.OpenTransactions = r.cfg.Every
	r.w = r.writer()
	r.open(valueIn("orders", "x"))
	r.step()
	r.ahead = 2 * time.Duration(r.cfg.Every)
	if problems := r.step().Problems(); len(problems) > 0 {
		t.Error(problems)
	}
}

// An old cut costs the records of all topics, and not only of those with the transaction.
func TestCut_OpenTransactionsExcusesNoOldCut(t *testing.T) {
	t.Parallel()
	r := newCutRig(t)
	r.cfg.OpenTransactions = config.Duration(10 * time.Minute)
	r.w = r.writer()
	r.wantFresh(r.cutStep())
	r.open(valueIn("slow", "long"))
	r.step()
	r.ahead = 5 * time.Minute
	s := r.step()
	if st := r.w.Status(); !st.CompleteAt.Equal(s.Time) || !st.Transactions.Stale || !r.atCut(s).Cut().Stale {
		t.Errorf("%+v, with the cut %+v", st, st.Transactions)
	}
}
