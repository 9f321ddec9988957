package changetest

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/api"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/feature/cut"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

func TestCuts_FailoverNeedsNeitherSourceNorNode(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		w.interleave()
		w.crash()
		w.source.Close()
		w.prints("failover plan dr", "transactions: whole;", "appends 1 pending record, up to the cut", "t.credits about 1")
		w.prints("failover run dr --yes", "transactions are whole")
		w.wantMirrors("0 kept", "0 kept")
		w.wantUnread(2)
		w.prints("gaps dr", "left_out")
	})
}

func TestCuts_AllAppendsWhatTheCutLeavesOut(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		w.interleave()
		w.prints("failover plan dr --transactions all", "groups repeat their work since", "appends 3 more records at risk")
		w.prints("failover run dr --yes --transactions all", "not whole")
		w.wantMirrors("0 late kept", "0 kept later")
		w.wantUnread(3)
		w.must("verify", "dr")
	})
}

//lockstep:race
func TestCuts_AWaveGetsItsPendingRecords(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		release := w.interleave()
		w.prints("failover run dr --yes --topics "+debits, "not whole")
		w.wantMirrors("0 late kept", "0 kept")
		release()
		w.await(w.copied)
		w.awaitSummary("not whole: an unplanned wave")
	})
}

const keptTailText = "a failback kept transactions that only the target has, in "

func TestCuts_FailbackHasTheLeftOutRecords(t *testing.T) {
	for tail, want := range map[string]string{"keep": "0 late kept new", "forward": "0 late kept new", "rebuild": "0 kept new"} {
		t.Run(tail, func(t *testing.T) {
			withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
				release := w.interleave()
				w.must("failover", "run", "dr", "--yes")
				release()
				w.must("verify", "dr")
				w.prints("failback plan dr", "3 records never reached", "left none on the target in part", "stay exact on a only with --tail rebuild")
				w.must("failback", "run", "dr", "--tail", tail, "--quiet", "0.1", "--yes", "--export", filepath.Join(filepath.Dir(w.node.File), "export"))
				if got := w.exported(); strings.Count(got, "\n") != 3 || !strings.Contains(got, `"late"`) {
					w.t.Errorf("exported: %s", got)
				}
				if tail == "forward" {
					w.wantMirrors("0 kept late", "0 kept later")
				}
				w.src, w.dst = w.dst, w.src
				w.link = "back"
				w.open(in(debits, "new"))()
				w.awaitAnyCut()
				w.must("verify", "back")
				if tail == "keep" {
					w.prints("failover plan back --planned", keptTailText, "delete those topics on the standby, cluster a,")
					w.lockstep().Line(5, "failover run back --yes", "the failover is done", keptTailText)
				} else {
					w.prints("failover run back --yes", "transactions are whole")
				}
				if got := strings.Join(w.dst.values(debits, 0, 0), " "); got != want {
					w.t.Errorf("the old source has %q, want %q", got, want)
				}
			})
		})
	}
}

func TestCuts_AKeptTailCountsUntilItIsGone(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		w.must("failover", "run", "dr", "--yes")
		w.open(in(debits, "late"), in(credits, "late"))()
		kafkatest.Produce(w.t, w.source, steady, 1, []*kgo.Record{in(steady, "plain")})
		w.must("failback", "run", "dr", "--quiet", "0.1", "--yes", "--export", filepath.Join(filepath.Dir(w.node.File), "export"))
		w.src, w.dst = w.dst, w.src
		w.link = "back"
		w.restart()
		w.awaitSummary("not whole: " + keptTailText + "t.credits, t.debits;")

		w.dst.deleteRecords(credits, kafkatest.End(w.t, w.source, credits, 0))
		w.awaitSummary("not whole: " + keptTailText + "t.debits;")

		w.dst.remove(debits)
		w.await(w.hasCause("target_lost", true))
		w.must("lanes", "rebuild", "back", "--all", "--yes")
		w.awaitCut()
	})
}

func TestCuts_DiscardCopiesTheLeftOutRecords(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		release := w.interleave()
		w.must("failover", "run", "dr", "--yes")
		release()
		w.must(w.discardFailover()...)
		w.awaitCut()
		w.await(w.copied, w.shows("copying", "yes", ""))
		w.must("verify", "dr")
		w.prints("failover plan dr", "it would lose 0 records")
	})
}

//lockstep:race
func TestCuts_AppendedRecordsKeepTheirOffsets(t *testing.T) {
	withCuts(t, linksWith(wholeKey+" offsets: preserve,"), func(w *cutWorld) {
		w.interleave()
		w.prints("failover run dr --yes --force", "transactions are whole") // on kfake, a seal fences the other partitions too
		w.wantMirrors("0 kept", "0 kept")
		if got := kafkatest.Read(w.t, w.target, debits, 0, true)[1].Offset; got != 3 {
			w.t.Errorf("the record is at offset %d, want 3", got)
		}
	})
}

func TestCuts_AnOldCutNeedsAChoice(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		w.holdCuts()
		w.awaitCutThat(func(c *model.LinkCut) bool { return c.AgeSeconds > 61 })
		w.await(w.hasCause("cut_stale", true))
		w.prints("failover plan dr", "safe: yes")
		w.open(in(debits, "late"))()
		w.awaitSummary("1 pending record")
		w.restart()
		w.awaitSummary("1 pending record of t.debits; the next cut waits: a transaction is open in t.slow/0 at offset 2, of")
		w.lockstep().Line(3, "failover run dr --yes", "Kafka aborts it at", "--transactions all")
		w.source.Close()
		if out, _ := w.run("failover", "plan", "dr"); strings.Contains(out, "end what holds") || strings.Contains(out, "Kafka aborts it") || !strings.Contains(out, "--transactions") {
			w.t.Errorf("without the source, the plan says: %s", out)
		}
		w.prints("failover run dr --yes --transactions whole", "transactions are whole")
		w.wantMirrors("0", "0")
	})
}

func TestCuts_PlannedFailoverOutwaitsNoOtherApplication(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		w.open(consumed(slow, 1))
		w.restart()
		w.awaitSummary("a transaction is open in __consumer_offsets/0")
		w.open(in(debits, "1"), in(credits, "1"))()
		w.failOver()
		w.wantMirrors("0 1", "0 1")
	})
}

//lockstep:race
func TestCuts_HeldBatchesLeaveMemoryForPlainTopics(t *testing.T) {
	withCuts(t, linksWith(wholeKey)+"limits: {buffer_bytes: 16MiB}\n", func(w *cutWorld) {
		release := w.holdCuts()
		large := strings.Repeat("x", 700_000)
		for i := range 15 {
			w.open(in(debits, fmt.Sprint(i, large)), in(credits, fmt.Sprint(i, large)))()
		}
		w.awaitSummary("30 pending records")
		kafkatest.Produce(w.t, w.source, steady, 1, []*kgo.Record{in(steady, "plain")})
		w.await(func() error { return w.copiedTopic(steady) })
		w.wantMirrors("0", "0")
		release()
		w.awaitCut()
		w.await(w.copied)
		kafkatest.Eventually(w.t, time.Minute, func() (bool, string) {
			p := w.target.PartitionInfo(pendingTopic, 0)
			return p.LogStartOffset == p.HighWatermark, "pending records are left"
		})
	})
}

func TestCuts_APausedTopicIsNotAppended(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		w.must("topics", "pause", "dr:"+credits, "--yes")
		w.awaitCut()
		w.open(in(debits, "1"), in(credits, "1"))()
		w.awaitSummary("topic t.credits is paused")
		w.prints("failover run dr --yes", "transactions are whole")
		w.wantMirrors("0", "0")
	})
}

func TestCuts_TurnedOffAndOn(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		release := w.interleave()
		w.node.Reload(bothLinks)
		w.await(func() error { return w.copiedTopic(debits) }, func() error {
			if w.target.TopicInfo(pendingTopic) != nil {
				return fmt.Errorf("%s is left", pendingTopic)
			}
			return nil
		})
		w.lockstep().Line(1, "failover plan dr --transactions whole", "needs transactions: whole")
		w.node.Reload(w.links)
		w.awaitSummary("not whole")
		w.lockstep().Line(3, "failover run dr --yes --transactions whole", "has not found its first cut")
		release()
		w.awaitCut()
		w.await(w.copied, w.shows("copying", "yes", ""))
		w.node.Reload(servicetest.LinkLine("other", "none"))
		w.node.Stop()
		w.prints("links remove dr --target b --yes", "done")
		if w.target.TopicInfo(pendingTopic) != nil {
			w.t.Error("the pending topic is left")
		}
	})
}

func TestCuts_WithoutThePendingTopic(t *testing.T) {
	t.Run("a failover is not whole", func(t *testing.T) {
		withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
			w.interleave()
			w.crash()
			w.dst.remove(pendingTopic)
			w.prints("failover plan dr", "not whole: topic lockstep.dr.pending has lost records")
			w.lockstep().Line(5, "failover run dr --yes", "the failover is done, but transactions may be partial")
			w.wantUnread(3)
		})
	})
	t.Run("a node starts over", func(t *testing.T) {
		withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
			release := w.interleave()
			w.dst.remove(pendingTopic)
			w.awaitSummary("not whole: topic lockstep.dr.pending has lost records")
			release()
			w.awaitCut()
			w.await(w.copied)
		})
	})
}

// rejectWrites has the target reject the produce requests for a topic, until allow is called.
func (w *cutWorld) rejectWrites(topic string, with *kerr.Error) (allow func()) {
	var allowed atomic.Bool
	id := w.target.TopicInfo(topic).TopicID
	w.target.ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
		w.target.KeepControl()
		first, resp := r.(*kmsg.ProduceRequest).Topics[0], r.ResponseKind().(*kmsg.ProduceResponse)
		resp.Topics = []kmsg.ProduceResponseTopic{{Topic: topic, TopicID: id, Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: with.Code}}}}
		return resp, nil, !allowed.Load() && (first.TopicID == id || first.Topic == topic)
	})
	return func() { allowed.Store(true) }
}

func TestCuts_AnUnwritablePendingTopicStopsNoCopy(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		allow := w.rejectWrites(pendingTopic, kerr.TopicAuthorizationFailed)
		w.open(in(debits, "1"), in(credits, "1"))()
		w.awaitSummary("not whole: write to topic lockstep.dr.pending")
		w.await(w.copied)
		allow()
		w.awaitCut()
	})
}

func TestCuts_AFailedAppendIsResumed(t *testing.T) {
	for name, started := range map[string]bool{"in time": false, "after applications started": true} {
		t.Run(name, func(t *testing.T) {
			withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
				w.interleave()
				allow := w.rejectWrites(debits, kerr.NotEnoughReplicas)
				w.lockstep().Line(5, "failover run dr --yes", "resume before applications start")
				w.wantUnread(3)
				allow()
				if started {
					kafkatest.Produce(w.t, w.target, debits, 0, []*kgo.Record{in(debits, "new")})
					w.lockstep().Line(5, "failover resume dr --yes", "the failover is done", "another producer has written")
					w.wantMirrors("0 new", "0 kept")
					return
				}
				w.prints("failover resume dr --yes", "transactions are whole")
				w.wantMirrors("0 kept", "0 kept")
				w.wantUnread(2)
				w.must("verify", "dr")
			})
		})
	}
}

// The node dies with a held batch of the cut, which the source then deletes. The lane passes it, so it cannot be appended.
//
//lockstep:race
func TestCuts_ARecordThatTheLaneMissedIsNoticed(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		w.interleave()
		w.crash()
		w.src.deleteRecords(debits, kafkatest.End(w.t, w.source, debits, 0))
		w.node.Run(w.links)
		w.awaitSummary("not whole")
		w.lockstep().Line(5, "failover run dr --yes --force", "the mirror of t.debits/0 lacks records at source offset 3")
	})
}

// Trimming follows the source after ten minutes.
func TestCuts_TheInputOfALeftOutTransactionIsNotTrimmed(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		w.open(in(debits, "1"))()
		w.awaitCut()
		release := w.holdCuts()
		w.open(in(credits, "1"), consumed(debits, 3))()
		w.src.commit(debits, 3)
		w.src.deleteRecords(debits, 1)
		w.src.deleteRecords(steady, 1)
		trimmed := func(topic string) {
			kafkatest.Eventually(w.t, 12*time.Minute, func() (bool, string) {
				err := w.copiedTopic(topic)
				return err == nil, fmt.Sprint(err)
			})
		}
		trimmed(steady)
		w.wantMirrors("0 1", "0")
		release()
		w.awaitCut()
		trimmed(debits)
	})
}

func TestCuts_AHangingTransactionDelaysALinkWithoutACutOnce(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		w.open(consumed("elsewhere", 1))
		release := w.open(consumed(slow, 1))
		w.node.Reload(strings.ReplaceAll(w.links, "include: [", "include: [more, "))
		w.awaitSummary("not whole: the link selects other topics")
		w.awaitSummary("no cut was found within 1m0s; the next cut waits: a transaction is open in __consumer_offsets/0 at offset 1, of producer id")
		for began := time.Now(); time.Since(began) < 10*time.Second; {
			sent := time.Now()
			w.open(in(debits, "1"))()
			w.await(func() error { return w.copiedTopic(debits) })
			if time.Since(sent) > 5*time.Second {
				w.t.Fatal("the lane waited for a cut again")
			}
		}
		release()
		w.awaitCut()
	})
}

func TestCuts_WithoutACutNoGroupIsHeld(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		w.holdCuts()
		w.dst.remove(pendingTopic)
		w.awaitSummary("no cut was found within")
		w.src.use(steady)
		w.await(w.copied)
	})
}

func TestCuts_ADiscardKeepsAnOldCut(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		w.holdCuts()
		w.restart() // from here on there is no new cut at all
		kafkatest.Produce(w.t, w.source, steady, 1, []*kgo.Record{in(steady, "plain")})
		w.await(w.copied)
		w.must("failover", "run", "dr", "--yes")
		w.must(w.discardFailover()...)
		w.prints("failover plan dr", "transactions: whole;")
	})
}

func TestCuts_Version1IsNamed(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		a, b := kafkatest.FakePair(t, kfake.NumBrokers(1), kfake.SeedTopics(1, cut.OffsetsTopic))
		w := &cutWorld{world: worldBetween(t, a, b)}
		w.links = linksWith(wholeKey)
		w.start()
		w.awaitCut()
		w.src.check(w.begin("legacy", in(steady, "1")).EndTransaction(t.Context(), kgo.TryCommit))
		w.awaitSummary(`not whole: cuts do not cover transaction version 1, used by transactional id "legacy" (t.steady)`)
		w.says(fmt.Sprint(w.awaitCause("not_whole").Next), "a client with transaction version 2")
		w.await(w.copied)
		w.awaitCut()
	})
}

func TestCuts_AHiddenOffsetsTopicStopsNoCopy(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := &cutWorld{world: newWorld(t)}
		w.links = linksWith(wholeKey)
		w.start()
		w.awaitSummary("not whole: the source has groups, but does not show __consumer_offsets")
		w.open(in(steady, "1"))()
		w.await(w.copied, w.shows("copying", "yes", "not_whole"))
	})
}

//lockstep:race
func TestCuts_RunOnceEndsWithACut(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		w.node.Stop()
		w.src.create("t.new", 1)
		w.open(in(debits, "1"), in("t.new", "1"))()
		w.must("run", "--once")
		w.await(w.copied)
		w.prints("failover plan dr", "transactions: whole;")
	})
}

func TestCuts_ADeletedTopicKeepsItsHeldRecords(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		release := w.interleave()
		w.src.remove(debits)
		release()
		w.awaitSummary("not whole: the cut does not cover t.debits")
		w.wantMirrors("0 late kept", "0 kept later")
		w.dst.remove(debits)
		w.awaitCut()
	})
}

// failListings has the source fail to list the offsets of a topic.
func (w *cutWorld) failListings(topic string) {
	w.src.Target.(*kafkatest.Relay).Edit(func(resp kmsg.Response) {
		if listed, ok := resp.(*kmsg.ListOffsetsResponse); ok {
			for _, t := range listed.Topics {
				if t.Topic == topic {
					t.Partitions[0].ErrorCode = kerr.KafkaStorageError.Code
				}
			}
		}
	})
}

func TestCuts_AFailingSourceKeepsTheCutUnlessAFailoverIsPlanned(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		w.failListings(cut.OffsetsTopic)
		w.awaitSummary("the next cut waits: list the offsets of __consumer_offsets/0")
		w.open(in(debits, "1"), in(credits, "1"))()
		w.awaitCutThat(func(c *model.LinkCut) bool { return c.Whole && c.AgeSeconds > 30 && len(c.LeftOut) == 2 })
		w.failOver()
		w.wantMirrors("0 1", "0 1")
	})
}

func TestCuts_ALinkThatNeverHadItsACLStillFailsOver(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		a, b := kafkatest.FakePair(t, kfake.NumBrokers(1))
		target := kafkatest.NewRelay(t, b)
		target.Edit(func(resp kmsg.Response) {
			if meta, ok := resp.(*kmsg.MetadataResponse); ok && len(meta.Topics) == 1 && *meta.Topics[0].Topic == pendingTopic {
				meta.Topics[0].ErrorCode = kerr.TopicAuthorizationFailed.Code
			}
		})
		w := &cutWorld{world: worldBetween(t, a, target)}
		w.links = linksWith(wholeKey)
		w.start()
		w.awaitSummary("TOPIC_AUTHORIZATION_FAILED")
		w.lockstep().Line(5, "failover run dr --yes", "the failover is done")
	})
}

func TestCuts_AnUnreadablePendingTopicIsNotWhole(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		w.interleave()
		relay, id := w.dst.Target.(*kafkatest.Relay), w.target.TopicInfo(pendingTopic).TopicID
		relay.Edit(func(resp kmsg.Response) {
			if fetched, ok := resp.(*kmsg.FetchResponse); ok && len(fetched.Topics) == 1 && (fetched.Topics[0].TopicID == id || fetched.Topics[0].Topic == pendingTopic) {
				fetched.Topics[0].Partitions[0].ErrorCode = kerr.TopicAuthorizationFailed.Code
			}
		})
		w.awaitSummary("not whole: read topic lockstep.dr.pending")
		w.prints("failover plan dr", "not whole", "lockstep validate", "could not be counted")
		relay.Edit(func(kmsg.Response) {})
		w.awaitCutThat(func(c *model.LinkCut) bool { return c.Whole })
		w.prints("failover run dr --yes", "transactions are whole")
		w.wantMirrors("0 kept", "0 kept")
	})
}

//lockstep:race
func TestCuts_ARestartDeletesALeftPendingTopic(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		var denied atomic.Bool
		w.target.ControlKey(int16(kmsg.DeleteTopics), func(r kmsg.Request) (kmsg.Response, error, bool) {
			resp := r.ResponseKind().(*kmsg.DeleteTopicsResponse)
			resp.Topics = []kmsg.DeleteTopicsResponseTopic{{Topic: new(pendingTopic), ErrorCode: kerr.TopicAuthorizationFailed.Code}}
			denied.Store(true)
			return resp, nil, true
		})
		w.links = bothLinks
		w.node.Reload(w.links)
		kafkatest.Eventually(w.t, time.Minute, func() (bool, string) { return denied.Load(), "no deletion was tried" })
		w.lockstep().Line(1, "failover plan dr --transactions whole", "needs transactions: whole")
		w.restart()
		kafkatest.Eventually(w.t, time.Minute, func() (bool, string) { return w.target.TopicInfo(pendingTopic) == nil, "the topic is left" })
	})
}

func TestCuts_OnlyALongWaitIsABottleneck(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		w.holdCuts()
		w.open(in(debits, "1"))()
		w.awaitCutThat(func(c *model.LinkCut) bool { return c.AgeSeconds > 20 })
		w.src.check(w.hasCause("bottleneck", false)())
		w.await(w.hasCause("bottleneck", true))
	})
}

// refuseWrites makes the target reject every produce request.
func (w *cutWorld) refuseWrites() (stop func()) {
	var stopped atomic.Bool
	w.target.ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
		w.target.KeepControl()
		req := r.(*kmsg.ProduceRequest)
		resp := req.ResponseKind().(*kmsg.ProduceResponse)
		for _, topic := range req.Topics {
			refused := kmsg.ProduceResponseTopic{Topic: topic.Topic, TopicID: topic.TopicID}
			for _, p := range topic.Partitions {
				refused.Partitions = append(refused.Partitions, kmsg.ProduceResponseTopicPartition{Partition: p.Partition, ErrorCode: kerr.UnknownServerError.Code})
			}
			resp.Topics = append(resp.Topics, refused)
		}
		return resp, nil, !stopped.Load()
	})
	return func() { stopped.Store(true) }
}

//lockstep:race
func TestCuts_AWaitingLaneRecoversFromTheStateTopicsOutage(t *testing.T) {
	withCuts(t, linksWith(wholeKey), func(w *cutWorld) {
		w.holdCuts()
		stop := w.refuseWrites()
		w.open(in(debits, "held"))()
		retrying := func(want int) func() (bool, string) {
			return func() (bool, string) {
				lanes, err := w.node.Client.Lanes(w.t.Context(), w.link)
				lanes = slices.DeleteFunc(lanes, func(l api.Lane) bool { return l.Reason != string(model.ReasonStateTopic) })
				return err == nil && len(lanes) == want, fmt.Sprintf("%+v, %v", lanes, err)
			}
		}
		kafkatest.Eventually(w.t, 30*time.Second, retrying(1))
		stop()
		kafkatest.Eventually(w.t, 30*time.Second, retrying(0))
		w.wantMirrors("0", "0")
	})
}
