package releasetest

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/failover"
	"lockstep/internal/base/recordjson"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

const (
	plannedFailover = "failover run dr --planned --fence acl --quiet 0.1 --yes"
	exportFile      = "tail.jsonl"
	// reserveEnd is the last known end of padded, and the reserve that the failover is asked for.
	reserveEnd = 6 + 3000
)

// cutOffSituations have a run whose process was killed in the step that ends their name.
func cutOffSituations() []situation {
	plain := bothLinks("")
	return []situation{
		{"failover-stop", plain, leaveFailoverInStop, sequels{"resume": resumesPlannedFailover, "abort": abortsPlannedFailover}},
		{"failover-complete", bothLinks(wholeKey), leaveFailoverInComplete, sequels{"resume": resumesComplete}},
		{"failover-reserve", bothLinks(preserveKey), leaveFailoverInReserve, sequels{"resume": resumesReserve}},
		{"failback-tail", plain, leaveFailbackIn("tail"), sequels{"resume": resumesFailbackIn("tail")}},
		{"failback-turn", plain, leaveFailbackIn("turn"), sequels{"resume": resumesFailbackIn("turn")}},
		{"discard-empty", plain, leaveDiscardInEmpty, sequels{"resume": resumesDiscard}},
	}
}

// lastRun returns the link's newest run, which must have every field that is stored, and the number of runs.
func (s *site) lastRun() (model.FailoverRun, int) {
	s.t.Helper()
	records := readState(s.t, s.dst, link)
	view, log := restoredView(s.t, link, records)
	journal := failover.NewJournal(view, log)
	follow(s.t, view)
	stored := field(s.t, newest(s.t, records, "run/state/"), "run")
	for _, run := range journal.Runs() {
		if `"`+run.ID+`"` == string(field(s.t, stored, "id")) {
			keepsEveryField(s.t, "run "+run.ID, stored, run)
			return run, len(journal.Runs())
		}
	}
	s.t.Fatalf("the journal lacks the run %s", stored)
	return model.FailoverRun{}, 0
}

// ends checks that the newest run was cut off in a step, and that a command line brings this very run to a state.
func (s *site) ends(step, line string, want model.RunState, phrases ...string) {
	s.t.Helper()
	before, runs := s.lastRun()
	if at := before.Step(step); before.State != model.RunRunning || at == nil || at.State != model.RunRunning {
		s.t.Fatalf("the run is not in step %s: %+v", step, before)
	}
	s.exits(0, line+" --take-over --yes", phrases...)
	after, runsAfter := s.lastRun()
	equal(s.t, "the run", after.ID, before.ID)
	equal(s.t, "the number of runs", runsAfter, runs)
	equal(s.t, "the run's state", after.State, want)
}

// copyOrders leaves a standby with the records a to d, of which the group has read the first.
func (s *site) copyOrders() {
	s.create(orders)
	s.write(s.src, orders, "a b c d")
	s.commit(group, orders, 1)
	s.exits(0, "run --once")
}

func (s *site) wantExported(want string) {
	s.t.Helper()
	var values []string
	for text := range bytes.Lines(readFile(s.t, filepath.Join(s.dir, exportFile))) {
		var line recordjson.Line
		check(s.t, json.Unmarshal(text, &line))
		values = append(values, *line.Value)
	}
	equal(s.t, "the exported records", strings.Join(values, " "), want)
}

// Only the run knows that the group has moved since its last sync.
func leaveFailoverInStop(s *site) {
	s.copyOrders()
	s.commit(group, orders, 2)
	s.dies("failover_after_stop", plannedFailover)
}

func resumesPlannedFailover(s *site) {
	s.ends("stop", "failover resume dr", model.RunDone)
	s.wantValues(s.dst, orders, "a b c d")
	s.wantUnread(s.dst, orders, "c d")
	equal(s.t, "the source is fenced", s.fenced(), true)
}

func abortsPlannedFailover(s *site) {
	equal(s.t, "the source is fenced", s.fenced(), true)
	s.ends("stop", "failover abort dr", model.RunAborted)
	equal(s.t, "the source is fenced after the abort", s.fenced(), false)
	s.write(s.src, orders, "e")
	s.exits(0, "run --once")
	s.wantValues(s.dst, orders, "a b c d e")
}

// fenced reports whether an ACL of the source denies writes to orders.
func (s *site) fenced() bool {
	s.t.Helper()
	results, err := kadm.NewClient(s.src.Admin()).DescribeACLs(s.t.Context(), kadm.NewACLs().Topics(orders).ResourcePatternType(kadm.ACLPatternLiteral).
		Deny().DenyHosts().Operations(kadm.OpWrite))
	check(s.t, err)
	return len(results[0].Described) > 0
}

// The process dies when it has appended the cut's pending record, and has not stored that yet.
func leaveFailoverInComplete(s *site) {
	leavePending(s)
	s.src.Close()
	s.dies("after_append", "failover run dr --transactions whole --force --yes")
}

func resumesComplete(s *site) {
	s.src.Close()
	s.ends("complete", "failover resume dr", model.RunDone, "transactions are whole")
	s.wantTheCut()
}

func leaveFailoverInReserve(s *site) {
	s.createTrimmed(padded)
	s.commit(group, padded, 5)
	s.exits(0, "run --once")
	s.src.Close()
	s.dies("after_markers", "failover run dr --reserve 3000 --force --yes")
}

func resumesReserve(s *site) {
	s.wantSameOffsets(padded)
	s.write(s.src, padded, "g h") // a reserve that is chosen again would end later
	if end := kafkatest.End(s.t, s.dst, padded, 0); end <= 6 || end >= reserveEnd {
		s.t.Fatalf("the mirror ends at offset %d, want a part of the reserve", end)
	}
	s.ends("reserve", "failover resume dr", model.RunDone)
	equal(s.t, "the end of the reserve", kafkatest.End(s.t, s.dst, padded, 0), reserveEnd)
	equal(s.t, "the group's offset", s.committedOffset(s.dst, padded), 5)
	s.wantValues(s.dst, padded, "e f")
}

// leaveFailbackIn forwards the record "tail", which the failover has left on the old source.
func leaveFailbackIn(step string) func(*site) {
	return func(s *site) {
		s.copyOrders()
		s.exits(0, "failover run dr --force --yes")
		s.write(s.src, orders, "tail")
		s.write(s.dst, orders, "e")
		s.commitOn(s.dst, group, orders, 3)
		s.dies("failover_after_"+step, "failback run dr --tail forward --quiet 0.1 --yes --export "+exportFile)
	}
}

func resumesFailbackIn(step string) func(*site) {
	return func(s *site) {
		s.ends(step, "failback resume dr --export "+exportFile, model.RunDone)
		s.wantExported("tail")
		s.write(s.dst, orders, "f")
		s.exits(0, "run --once")
		s.wantValues(s.dst, orders, "a b c d e tail f")
		s.wantValues(s.src, orders, "a b c d tail e f")
		s.wantUnread(s.src, orders, "d tail e f")
		s.exits(0, "verify dr-back")
	}
}

// A test has written to the target, and its group has read that.
func leaveDiscardInEmpty(s *site) {
	s.copyOrders()
	s.exits(0, "failover run dr --force --yes")
	s.write(s.dst, orders, "test")
	s.commitOn(s.dst, group, orders, 5)
	s.write(s.src, orders, "e")
	s.dies("failover_after_empty", "failover discard dr --quiet 0.1 --yes --export "+exportFile)
}

func resumesDiscard(s *site) {
	// kfake does not reload the offsets of a partition without records.
	s.write(s.dst, orders, "- - - - -")
	s.deleteBelow(s.dst, orders, 5)

	s.ends("empty", "failover resume dr", model.RunDone)
	s.wantExported("test")
	s.exits(0, "run --once")
	s.wantValues(s.dst, orders, "a b c d e")
	s.wantUnread(s.dst, orders, "b c d e")
	s.exits(0, "verify dr")
}
