package releasetest

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/feature/cut"
	"lockstep/internal/test/kafkatest"
)

const (
	wholeKey     = "transactions: whole,"
	pendingTopic = "lockstep.dr.pending"
	statusLine   = "status dr -o json"
	// These topics have transactions. The group reads orders in them.
	debits, credits, slow = "debits", "credits", "slow"
)

func pendingSituations() []situation {
	return []situation{{"pending", bothLinks(wholeKey), leavePending, sequels{
		"copy":                releasesPending,
		"failover to the cut": failsOverToTheCut,
		"failover with all":   failsOverWithAllPending,
	}}}
}

// consumed is the group's commit in orders. kfake keeps no log of committed offsets, so a transaction writes it as a coordinator would.
func consumed(offset int64) *kgo.Record {
	return &kgo.Record{Topic: cut.OffsetsTopic, Key: (&kmsg.OffsetCommitKey{Version: 1, Group: group, Topic: orders}).AppendTo(nil),
		Value: (&kmsg.OffsetCommitValue{Version: 4, Offset: offset}).AppendTo(nil)}
}

// leavePending kills the node with a cut that has the transaction "kept", and leaves out "late" and "later". The debit of "late"
// comes first, so only the pending topic has that of "kept".
func leavePending(s *site) {
	s.create(orders, debits, credits, slow)
	s.write(s.src, orders, "a b c d")
	s.commit(group, orders, 1)
	s.begin(in(debits, "first"), in(credits, "first"), in(slow, "first"))()
	s.startNode("n1")
	s.awaitPrints(statusLine, "whole; the cut is of")
	s.awaitValues(s.dst, slow, "first")
	s.await("synced", 1, "groups", "list", "-o", "csv")

	commitLate := s.begin(in(debits, "late"))
	s.begin(in(debits, "kept"), in(credits, "kept"), consumed(2))()
	s.awaitPrints(statusLine, "a transaction is open in debits/0")
	commitSlow := s.begin(in(slow, "slow"))
	commitLate()
	s.begin(in(credits, "later"), consumed(3))()
	s.commit(group, orders, 3)
	s.awaitPrints(statusLine, "2 pending records of credits, debits; the next cut waits: a transaction is open in slow/0")
	s.awaitValues(s.dst, credits, "first kept")
	s.kill()
	commitSlow()
	s.wantHeld()
}

// wantHeld makes sure that the situation is what its name says.
func (s *site) wantHeld() {
	s.t.Helper()
	s.wantValues(s.dst, debits, "first")
	s.wantValues(s.dst, credits, "first kept")
	var topics []string
	for _, r := range kafkatest.Read(s.t, s.dst, pendingTopic, 0, true) {
		equal(s.t, "the format of a pending record", string(field(s.t, r.Key, "v")), "1")
		topics = append(topics, string(field(s.t, r.Key, "t")))
	}
	if !slices.Contains(topics, `"debits"`) || !slices.Contains(topics, `"credits"`) {
		s.t.Fatalf("the pending records are of %v, want some of debits and of credits", topics)
	}
}

func releasesPending(s *site) {
	s.wantHeld()
	s.begin(in(debits, "new"), in(credits, "new"))()
	s.startNode("n1")
	s.awaitValues(s.dst, debits, "first late kept new")
	s.awaitValues(s.dst, credits, "first kept later new")
	s.awaitValues(s.dst, slow, "first slow")
	s.awaitPrints(statusLine, "whole; the cut is of")
	s.stop()
	s.exits(0, "failover plan dr", "transactions: whole;")
	s.exits(0, "verify dr")
}

func failsOverToTheCut(s *site) {
	s.wantHeld()
	s.src.Close()
	s.exits(0, "failover run dr --transactions whole --force --yes", "transactions are whole")
	s.wantTheCut()
}

func (s *site) wantTheCut() {
	s.t.Helper()
	s.wantValues(s.dst, debits, "first kept")
	s.wantValues(s.dst, credits, "first kept")
	s.wantValues(s.dst, slow, "first")
	s.wantUnread(s.dst, orders, "c d")
	s.exits(0, "gaps dr", "left_out")
}

func failsOverWithAllPending(s *site) {
	s.wantHeld()
	s.src.Close()
	s.exits(0, "failover run dr --transactions all --force --yes", "not whole")
	s.wantValues(s.dst, debits, "first late kept")
	s.wantValues(s.dst, credits, "first kept later")
	s.wantUnread(s.dst, orders, "b c d")
}
