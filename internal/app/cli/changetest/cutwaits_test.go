package changetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/feature/cut"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

func commitOf(group, topic string, offset int64) *kgo.Record {
	r := consumed(topic, offset)
	r.Key = (&kmsg.OffsetCommitKey{Version: 1, Group: group, Topic: topic}).AppendTo(nil)
	return r
}

// awaitCause returns the first cause of a kind in status.
func (w *cutWorld) awaitCause(kind string) (c model.Cause) {
	w.t.Helper()
	w.await(func() error {
		s, err := w.status()
		i := slices.IndexFunc(s.Causes, func(c model.Cause) bool { return c.Kind == kind })
		if i < 0 {
			return fmt.Errorf("no %s in %+v: %w", kind, s.Causes, err)
		}
		c = s.Causes[i]
		return nil
	})
	return c
}

func TestCuts_PassTheOpenTransactionsOfOtherApplications(t *testing.T) {
	withCuts(t, strings.ReplaceAll(linksWith(wholeKey), "groups: {", "groups: {exclude: [other], "), func(w *cutWorld) {
		w.src.use(steady)
		w.src.commit(steady, 3)
		w.await(w.copied)
		w.open(consumed("elsewhere", 1))
		w.open(commitOf("other", steady, 1))
		w.open(in(debits, "1"), in(credits, "1"))()
		w.awaitCut()
		w.restart()
		w.open(in(debits, "2"), in(credits, "2"), consumed(steady, 4))()
		aborting := w.begin("aborts", consumed(steady, 5))
		w.src.check(aborting.EndTransaction(w.t.Context(), kgo.TryAbort))
		w.awaitCut()
		w.open(consumed(steady, 5))
		w.awaitCut()
		w.crash()
		w.source.Close()
		w.prints("failover run dr --yes", "transactions are whole")
		w.wantMirrors("0 1 2", "0 1 2")
		w.wantUnread(2)
	})
}

const recreated = "t.recreated"

// withRecreatedTopic has a plain topic whose lane is stopped, with two records.
func withRecreatedTopic(t *testing.T, test func(w *cutWorld)) {
	t.Helper()
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		w.src.create(recreated, 1)
		kafkatest.Produce(w.t, w.source, recreated, 0, kafkatest.Records(5, 1))
		w.await(w.copied)
		w.discard(w.src, recreated)
		w.src.remove(recreated)
		w.src.create(recreated, 1)
		kafkatest.Produce(w.t, w.source, recreated, 0, []*kgo.Record{in(recreated, "a"), in(recreated, "b")})
		w.awaitCause("recreated")
		test(w)
	})
}

func TestCuts_PassARecreatedPlainTopic(t *testing.T) {
	withRecreatedTopic(t, func(w *cutWorld) {
		w.src.use(steady)
		for _, offset := range []int64{4, 5} {
			w.open(in(debits, "1"), in(credits, "1"), consumed(steady, offset))()
			w.src.commit(steady, offset)
			w.awaitCut()
			w.await(func() error { return w.copiedTopic(debits) })
			w.restart()
		}
		w.awaitCut()
		w.prints("failover plan dr --transactions all", "groups repeat their work since a lane stopped")
		w.node.Stop()
		w.dst.remove(pendingTopic)
		w.node.Run(w.links)
		w.awaitSummary("may have read or written")
		w.open(consumed(steady, 5))()
		w.awaitCut()
		w.prints("failover run dr --yes --force", "transactions are whole")
		w.wantMirrors("0 1 1", "0 1 1")
		w.wantUnread(1)
	})
}

// The stopped lane may have the output of a group whose offset a restart has fetched.
func TestCuts_PassAStoppedLaneWithoutAPlainGroupsOffsets(t *testing.T) {
	withRecreatedTopic(t, func(w *cutWorld) {
		held := w.dst.committed(steady)
		w.src.use(steady)
		w.restart()
		w.awaitSummary("the lane of t.recreated/0 is stopped or behind, and group reads-t.steady may have read or written")
		w.src.commit(steady, 5)
		w.src.check(kafkatest.NewClient(w.t, w.source).ProduceSync(w.t.Context(), consumed(steady, 5)).FirstErr())
		w.awaitCut()
		w.prints("failover run dr --yes --force", "transactions are whole")
		if got := w.dst.committed(steady); got != held {
			w.t.Errorf("the group is at offset %d, want %d", got, held)
		}
	})
}

func TestCuts_WaitForAStoppedLaneThatATransactionUses(t *testing.T) {
	for says, use := range map[string]*kgo.Record{"may have read": consumed(recreated, 2), "it has transactions": in(recreated, "c")} {
		t.Run(says, func(t *testing.T) {
			withRecreatedTopic(t, func(w *cutWorld) {
				w.open(in(debits, "1"), use, consumed(steady, 3))()
				w.src.commit(steady, 3)
				if use.Topic == cut.OffsetsTopic {
					w.src.commit(recreated, 2)
				}
				wantHeld := func(age float64) {
					w.awaitCutThat(func(c *model.LinkCut) bool { return strings.Contains(c.HeldBy, says) && c.AgeSeconds > age })
					w.wantMirrors("0", "0")
					w.wantUnread(1)
				}
				wantHeld(10)
				w.restart()
				wantHeld(25)
				w.must("topics", "accept", "dr:"+recreated, "--yes")
				w.awaitAnyCut()
				w.await(func() error { return w.copiedTopic(debits) })
			})
		})
	}
}

func TestCuts_NameTheTransactionThatTheyWaitFor(t *testing.T) {
	const abort, find = "abort --topic t.slow --partition 0 --start-offset 2", "find-hanging --topic t.slow --partition 0"
	for name, c := range map[string]struct {
		state      *kmsg.DescribeTransactionsResponseTransactionState // replaces the coordinator's
		says, next string
	}{
		"a long one":     {nil, ` with transactional id "batch", for 1m`, "Kafka aborts it at about 2000-01-01T00:15"},
		"one that hangs": {&kmsg.DescribeTransactionsResponseTransactionState{TransactionalID: "batch", State: "CompleteCommit"}, ` with transactional id "batch", and hangs`, abort},
		"without an ACL": {&kmsg.DescribeTransactionsResponseTransactionState{ErrorCode: 53}, "", find},
	} {
		t.Run(name, func(t *testing.T) {
			withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
				producer, _, err := w.begin("batch", in(slow, "slow")).ProducerID(w.t.Context())
				w.src.check(err)
				w.source.ControlKey(kmsg.DescribeTransactions.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
					w.source.KeepControl()
					resp := r.ResponseKind().(*kmsg.DescribeTransactionsResponse)
					if c.state != nil {
						c.state.ProducerID = producer
						resp.TransactionStates = append(resp.TransactionStates, *c.state)
					}
					return resp, nil, c.state != nil
				})
				w.awaitCutThat(func(c *model.LinkCut) bool { return c.AgeSeconds > 70 })
				cause := w.awaitCause("cut_stale")
				w.says(cause.Summary+cause.Detail, fmt.Sprintf("a transaction is open in t.slow/0 at offset 2, of producer id %d%s", producer, c.says))
				next := fmt.Sprint(cause.Next)
				if !strings.Contains(next, c.next) || strings.Contains(next, " abort --") != (c.next == abort) {
					w.t.Errorf("the next steps are %s, want %q", next, c.next)
				}
			})
		})
	}
}

// The cut is both old and not whole.
func TestCuts_EachChoiceOfARefusalEndsWhereItSays(t *testing.T) {
	for choice, want := range map[string]struct {
		debits string
		code   int
	}{"to end at the cut": {"0", 5}, "to end at the last pending record": {"0 late", 0}} {
		t.Run(choice, func(t *testing.T) {
			withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
				w.src.remove(credits)
				w.awaitSummary("not whole: the cut does not cover t.credits")
				w.awaitAnyCut()
				w.holdCuts()
				<-time.After(time.Minute + time.Second)
				w.open(in(debits, "late"))()
				w.awaitSummary("1 pending record")
				w.lockstep().Line(3, "failover run dr --yes --transactions whole", choice)
				_, command, _ := strings.Cut(w.lockstep().Line(3, "failover run dr --yes").Text(), choice)
				_, command, _ = strings.Cut(command, "lockstep ")
				command, _, _ = strings.Cut(command, " -c ")
				w.lockstep().Line(want.code, command+" --yes", "not whole")
				if got := strings.Join(w.dst.values(debits, 0, 0), " "); got != want.debits {
					w.t.Errorf("after %s, the mirror has %q, want %q", command, got, want.debits)
				}
			})
		})
	}
}

func TestCuts_ATopicThatIsRecreatedWithFewerPartitions(t *testing.T) {
	for name, want := range map[string]string{"plain": "", "transactional": "the cut does not cover t.recreated/1, which the recreated topic lacks"} {
		t.Run(name, func(t *testing.T) {
			withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
				w.src.create(recreated, 2)
				w.src.use(recreated)
				if want != "" {
					w.open(in(recreated, "0"))()
				}
				w.await(w.copied)
				w.src.remove(recreated)
				w.src.create(recreated, 1)
				w.awaitCause("recreated")
				for _, accept := range []bool{false, true} {
					if accept {
						w.must("topics", "accept", "dr:"+recreated, "--yes")
					}
					w.awaitAnyCut()
					w.awaitCutThat(func(c *model.LinkCut) bool {
						return c.Whole == (want == "") && (accept || strings.HasPrefix(c.NotWhole, want))
					})
				}
			})
		})
	}
}
