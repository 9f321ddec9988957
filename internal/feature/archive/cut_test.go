package archive

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
)

func TestCut_LeavesOutAPartialTransactionAndItsOffsets(t *testing.T) {
	t.Parallel()
	r := newCutRig(t)
	r.produce("in", 0, 10, 1)
	r.process("in", 3, valueIn("out", "a"))
	r.step()
	finish := r.open(valueIn("slow", "long"))
	r.process("in", 7, valueIn("out", "b"), valueIn("slow", "b"))
	r.write(valueIn("out", "plain"))
	r.wantValues(r.step(), "out", "a b plain")
	s := r.cutStep()
	r.wantValues(s, "out", "a plain")
	r.wantOffset(s, "in", 3)
	r.wantHeld(s, "a transaction is open in slow/0 at offset 0")
	if n := s.LeftOut([]string{"in", "out"}); n != 1 || s.Cut().Stale {
		t.Errorf("%d records are left out: %+v", n, s.Cut())
	}
	r.ahead = 2 * time.Minute
	if c := r.cutStep().Cut(); !c.Stale || !c.Whole {
		t.Errorf("after two minutes: %+v", c)
	}
	finish()
	s = r.cutStep()
	r.wantFresh(s)
	r.wantValues(s, "out", "a b plain")
	r.wantValues(s, "slow", "long b")
	r.wantOffset(s, "in", 7)
}

func TestCut_HasTheOffsetsCommittedDuringItsRound(t *testing.T) {
	t.Parallel()
	tombstone := offsetRecord("in", 0)
	tombstone.Value = nil
	for want, then := range map[int64]*kgo.Record{7: valueIn("slow", "other"), 2: offsetRecord("in", 2), -1: tombstone} {
		r := newCutRig(t)
		r.process("in", 3, valueIn("out", "a"))
		r.w = r.writer()
		r.beforeListing(func() {
			r.process("in", 7, valueIn("out", "b"))
			r.write(then)
		})
		s := r.cutStep()
		r.wantFresh(s)
		r.wantValues(s, "out", "a b")
		r.wantOffset(s, "in", want)
		r.commit("app", "in", 9)
		r.wantOffset(r.cutStep(), "in", 9)
	}
}

func TestCut_AdvancesUnderTransactionsThatOutlastCommits(t *testing.T) {
	t.Parallel()
	r := newCutRig(t)
	var times []time.Time
	finish := func() {}
	for i := range 10 {
		next := r.open(valueIn([]string{"in", "out"}[i%2], "x"), valueIn("slow", "x"))
		finish()
		finish = next
		s := r.cutStep()
		times = append(times, s.Time)
		if i >= 5 && s.Cut().At.Before(times[i-5]) {
			t.Fatalf("the cut is of %s, and the commits of %v", s.Cut().At, times)
		}
	}
}

//lockstep:race
func TestCut_KeepsThePurgedInputOfALeftOutTransaction(t *testing.T) {
	t.Parallel()
	r := newCutRig(t)
	r.transact(valueIn("app-repartition", "a"))
	first := r.step()
	r.open(valueIn("slow", "long"))
	r.process("app-repartition", 2, valueIn("out", "a"))
	r.must(r.src.DeleteRecords("app-repartition", 0, 2))
	s := r.step()
	if !s.needs(first) {
		t.Error("the commit with the input may expire")
	}
	s = r.atCut(s)
	r.wantValues(s, "app-repartition", "a")
	r.wantValues(s, "out", "")
	r.wantOffset(s, "app-repartition", -1)
}

func TestCut_StartsOver(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		event func(*rig)
		cause string
	}{
		"a new writer": {func(r *rig) { r.w = r.writer() }, "the writer started"},
		"a new topic":  {func(r *rig) { r.must(r.src.CreateTopic("new", 1, nil)) }, "new/0 was added"},
		"a deleted topic": {func(r *rig) {
			_, err := kadm.NewClient(r.src.Admin()).DeleteTopic(r.Context(), "in")
			r.must(err)
		}, "a topic was deleted"},
		"a purge": {func(r *rig) {
			r.transact(valueIn("app-repartition", "a"))
			r.must(r.src.DeleteRecords("app-repartition", 0, 2))
		}, "deleted records of app-repartition/0"},
		"a purge during the round": {func(r *rig) {
			r.transact(valueIn("app-repartition", "a"))
			r.beforeListing(func() { r.must(r.src.DeleteRecords("app-repartition", 0, 2)) })
		}, "deleted records of app-repartition/0"},
		"compaction": {func(r *rig) {
			r.set("first", "0", "k", "1", "k", "2", "k", "3")
			r.src.Compact()
		}, "compacted records of users/0"},
		"a copy": {func(r *rig) {
			r.w.again[r.w.state.Topics["out"].Runs[0]] = forKeys
			r.step()
			r.step()
		}, "archived again"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newCutRig(t)
			r.transact(valueIn("out", "a"))
			r.step()
			finish := r.open(valueIn("slow", "long"))
			r.transact(valueIn("out", "b"), valueIn("slow", "b"))
			c.event(r)
			s := r.cutStep()
			if s.Number != s.Selected().Number-1 || s.LeftOut([]string{"out"}) != 1 {
				t.Errorf("commit %d is read for %d, without %d records", s.Number, s.Selected().Number, s.LeftOut([]string{"out"}))
			}
			r.wantHeld(s, c.cause)
			r.wantValues(s, "out", "a")
			finish()
			s = r.cutStep()
			r.wantFresh(s)
			r.wantValues(s, "out", "a b")
		})
	}
}

//lockstep:race
func TestCut_ATopicThatAppearsDuringTheRound(t *testing.T) {
	t.Parallel()
	r := newCutRig(t)
	r.beforeListing(func() {
		r.must(r.src.CreateTopic("new", 1, nil))
		r.transact(valueIn("out", "a"), valueIn("new", "a"))
	})
	s := r.cutStep()
	r.wantHeld(s, "new got new partitions")
	r.wantValues(s, "out", "")
	r.wantValues(r.cutStep(), "new", "a")
}

//lockstep:race
func TestCut_ReportsAnUnknownRecordVersion(t *testing.T) {
	t.Parallel()
	r := newCutRig(t)
	newer := offsetRecord("in", 1)
	newer.Value[1] = 5
	r.transact(valueIn("out", "a"), newer)
	s := r.step()
	r.wantValues(s, "out", "a")
	s = r.atCut(s)
	r.wantHeld(s, "__consumer_offsets/0 cannot be read: the record at offset 0: its value has version 5")
	r.wantValues(s, "out", "")
	r.wantFresh(r.cutStep()) // the coordinator knows what that record meant
}

func TestCut_EndsWithTheOption(t *testing.T) {
	t.Parallel()
	r := newCutRig(t)
	r.open(valueIn("slow", "long"))
	for _, mode := range []string{config.TransactionsAll, config.TransactionsWhole} {
		r.cfg.Transactions = mode
		r.w = r.writer()
		s := r.step()
		if _, err := r.w.archive.AtCut(t.Context(), s); !errors.Is(err, ErrNoCut) || s.Cut() != nil && s.Cut().Whole {
			t.Errorf("with %s: %v, %+v", mode, err, s.Cut())
		}
	}
}

func TestCut_EveryKeptTimeHasOneAfterExpiry(t *testing.T) {
	t.Parallel()
	r := newCutRig(t)
	r.cfg.KeepFor = config.Duration(keepFor)
	r.w = r.writer()
	values := make(map[time.Time]string)
	for _, value := range "abcdefghijklmnopqrstuvwx" {
		r.transact(valueIn("users", string(value)))
		r.src.Compact()
		values[r.hours(1).Time] = string(value)
	}
	kept := r.w.state.Kept.From
	if kept.IsZero() {
		t.Fatal("nothing has expired")
	}
	for at, want := range values {
		if !at.Before(kept) && latest(r.users(r.atCut(r.at(at))))["key"] != want {
			t.Errorf("the cut of %s lacks the value %s", at, want)
		}
	}
}

func TestCut_AfterARepair(t *testing.T) {
	t.Parallel()
	r := newCutRig(t)
	r.set("k", "1", "k", "2", "other", "3")
	r.step()
	file := r.files(commitFolder)[1]
	raw := r.content(file)
	raw[len(raw)-1] ^= 1
	r.must(os.WriteFile(file, raw, 0o600))
	r.src.Compact()
	r.repair(RepairOptions{Share: Everything})
	s := r.atCut(r.at(time.Time{}))
	r.wantFresh(s)
	r.want(s, "users", r.held("users"))
}

// A busy group nearly always has an open transaction. If that is aborted or of version 1, the cut takes no offset from it.
//
//lockstep:race
func TestCut_HasTheOffsetsThatAStableReadWithholds(t *testing.T) {
	t.Parallel()
	r := newCutRig(t)
	r.src.ControlKey(kmsg.OffsetFetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		r.src.KeepControl()
		resp := req.ResponseKind().(*kmsg.OffsetFetchResponse)
		resp.Groups = []kmsg.OffsetFetchResponseGroup{{Group: "app", Topics: []kmsg.OffsetFetchResponseGroupTopic{{Topic: "in",
			Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: -1, ErrorCode: kerr.UnstableOffsetCommit.Code}}}}}}
		return resp, nil, req.(*kmsg.OffsetFetchRequest).RequireStable
	})
	r.w = r.writer()
	for _, offset := range []int64{3, 7} {
		r.commit("app", "in", offset)
		s := r.cutStep()
		r.wantFresh(s)
		r.wantOffset(s, "in", offset)
	}
}

func TestCut_WaitsOnlyForTheOpenTransactionsOfItsGroups(t *testing.T) {
	t.Parallel()
	r := newCutRig(t)
	r.open(offsetRecord("elsewhere", 1))
	r.write(valueIn("in", "a"))
	r.write(valueIn("in", "b"))
	r.process("in", 1, valueIn("out", "A"))
	r.wantFresh(r.cutStep())

	commit := r.open(offsetRecord("in", 2))
	s := r.cutStep()
	r.wantFresh(s)
	r.wantOffset(s, "in", 1)

	r.w.source.cuts = nil // as after a restart: the transaction's output may be archived
	s = r.cutStep()
	r.wantHeld(s, "a transaction is open in __consumer_offsets/0 at offset 3, of producer id")
	if next := fmt.Sprint(s.Cut().Next); !strings.Contains(next, "Kafka aborts it at") {
		t.Errorf("the next steps are %s", next)
	}
	commit()
	s = r.cutStep()
	r.wantFresh(s)
	r.wantValues(s, "out", "A")
	r.wantOffset(s, "in", 2)
}
