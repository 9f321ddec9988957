package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/api"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/soakcheck"
)

// withTwoRoundTrips ends the soak with four failovers, each with its failback.
func withTwoRoundTrips(*testing.T) soakFeature {
	return soakFeature{ending: func(e *soakEnding) { e.twice = true }}
}

// finish checks the copy, fails over, and fails back.
func (s *soak) finish(e soakEnding) {
	s.step("traffic pauses")
	s.eachApp(func(a *soakApps) { a.producers.stop() })
	s.report(s.checkCopy())
	s.checkVerify(soakLink)
	s.each(func(f soakFeature) func(*soak) { return f.beforeFailover })
	s.observer.stop()

	s.eachApp((*soakApps).startProducers)
	s.changeSides(e)
	if e.twice {
		for _, next := range []soakEnding{{planned: true}, {planned: false}, {planned: true, down: e.down}} {
			s.eachApp((*soakApps).start)
			s.changeSides(next)
		}
	}
	s.each(func(f soakFeature) func(*soak) { return f.afterAll })
	for _, node := range s.nodes {
		node.stop()
	}
	s.step("done")
}

func (s *soak) appsOn(c *soakCluster) []*soakApps {
	return xslices.Filter(s.allApps, func(a *soakApps) bool { return a.on == c })
}

// changeSides fails over, moves the applications, and fails back. It ends with the applications stopped.
func (s *soak) changeSides(e soakEnding) {
	if e.down > 0 {
		s.standby.setAway(e.down, "stopped")
		s.standby.Stop(s.t, e.down)
	}
	if e.planned {
		s.failOverPlanned()
	} else {
		s.failOverUnplanned()
	}
	s.each(func(f soakFeature) func(*soak) { return f.afterFailover })
	s.step("the applications run on the " + s.standby.name)
	for _, a := range s.appsOn(s.active) {
		a.moveTo(s.standby)
		s.checkGroupResumes(a, e.planned)
	}
	s.apps.burst()
	if e.down > 0 {
		s.standby.bringBack(e.down)
	}
	if !e.planned {
		s.active.bringBack(1, 2, 3)
	}
	s.source.awaitInSync()
	s.target.awaitInSync()
	if !e.planned {
		s.finishTransactions()
	}
	s.each(func(f soakFeature) func(*soak) { return f.beforeFailback })
	s.failBack(e.planned)
	s.active, s.standby = s.standby, s.active
	s.checkNewStandby()
	s.each(func(f soakFeature) func(*soak) { return f.afterFailback })
}

// checkCopy waits until the link has copied everything, and compares both clusters with the ledger. No producer may run.
func (s *soak) checkCopy() []soakcheck.Problem {
	source := s.readAgain(s.source)
	s.awaitCopied(soakLink, source)
	s.leftovers = s.checkGaps(soakLink)
	s.confirm(0, s.observer.source)
	s.confirm(0, source)
	// The observer has also seen the duplicates that compaction removed since.
	return slices.Concat(s.compare(source, s.onSource), s.compare(s.readAgain(s.target), nil), s.compareObserved())
}

// onSource reports whether the source should have a record: it gets those of a wave only with the failback.
func (s *soak) onSource(e soakcheck.Entry) bool { return e.Phase <= s.apps.phase }

// lostToApps reports whether a record is one that only one cluster has, after an unclean election or an unplanned failover.
func (s *soak) lostToApps(r soakcheck.Record) bool {
	return s.tail[r.ID] || s.ledger.Entry(r.ID).Outcome == soakcheck.Truncated
}

func (s *soak) compareObserved() []soakcheck.Problem {
	return slices.DeleteFunc(s.compare(s.observer.target, nil), func(p soakcheck.Problem) bool { return p.Kind == soakcheck.Missing })
}

// awaitCopied waits until status says that a link has passed the last record of each partition.
func (s *soak) awaitCopied(link string, from *soakLogs) {
	s.t.Helper()
	h := s.observer.history()
	if s.apps.phase > 0 {
		h.Wave = soakcheck.Wave{} // its topic is copied again
	}
	kafkatest.Eventually(s.t, 30*time.Second, func() (bool, string) {
		lanes, err := s.nodes[0].client.Lanes(s.t.Context(), link)
		reached := map[soakcheck.Lane]int64{}
		for _, l := range lanes {
			reached[soakcheck.Lane{Topic: l.Topic, Partition: l.Partition}] = l.SourceOffset
		}
		for lane, log := range from.records() {
			if h.Copies(lane.Topic) && len(log) > 0 && reached[lane] <= log[len(log)-1].Offset {
				return false, fmt.Sprintf("%s is at offset %d of %d (%v)\n%s", lane, reached[lane], log[len(log)-1].Offset, err, s.nodes[0].command("status"))
			}
		}
		return true, ""
	})
}

// checkVerify wants verify to agree with the checker, which has found the clusters equal.
func (s *soak) checkVerify(link string) {
	if got := s.nodes[0].command("verify", link); got.code != 0 {
		s.t.Errorf("verify does not find the copy equal: %s", got)
	}
}

func (s *soak) failOverPlanned() {
	for _, a := range s.appsOn(s.active) {
		a.stopWithUnread()
	}
	s.step("planned failover")
	s.nodes[0].command("failover", "run", s.active.link, "--planned", "--quiet", "1", "--yes").want(s.t, 0)
}

// failOverUnplanned cuts Lockstep off from the source first, so that some records certainly never arrive.
func (s *soak) failOverUnplanned() {
	s.apps.awaitWritten()
	s.source.setUnreachable(true)
	s.each(func(f soakFeature) func(*soak) { return f.beforeLoss })
	for id := int32(1); id <= 3; id++ {
		s.src.Proxy(id).Drop(true)
	}
	s.apps.awaitWritten()
	for id := int32(1); id <= 3; id++ {
		s.source.setAway(id, "killed")
		s.src.Kill(s.t, id)
		s.src.Proxy(id).Drop(false)
	}
	s.source.setUnreachable(false)
	for _, a := range s.appsOn(s.source) {
		a.kill()
	}
	s.step("unplanned failover")
	s.nodes[0].command("failover", "run", soakLink, "--yes").want(s.t, 0)
}

// checkGroupResumes wants a group to have read every record of its new cluster, and after a planned failover none twice.
func (s *soak) checkGroupResumes(a *soakApps, planned bool) {
	a.awaitWritten()
	for lane, log := range s.readLanes(a.on, a.on.view(s.t.Context()).lanesOf(a.topic)).records() {
		log = slices.DeleteFunc(log, s.lostToApps)
		kafkatest.Eventually(s.t, 20*time.Second, func() (bool, string) {
			problems := a.read.Check(lane, log, a.phase, planned)
			return len(problems) == 0, fmt.Sprint(problems)
		})
	}
}

// failBack makes the old source the standby while the applications run.
func (s *soak) failBack(planned bool) {
	old := s.readAgain(s.active)
	s.confirm(s.apps.phase-1, old)
	lost := s.reportedLoss()
	for lane, entries := range s.ledger.Committed() {
		for _, e := range entries {
			if e.Phase == s.apps.phase-1 && lost(lane, e.Offset) {
				s.tail[e.ID] = true
			}
		}
	}
	s.eachApp(func(a *soakApps) {
		kafkatest.Eventually(s.t, 15*time.Second, func() (bool, string) { // a failback leaves a group with members alone
			groups, err := s.active.Kadm().DescribeGroups(s.t.Context(), a.group)
			return err == nil && groups[a.group].State == "Empty", fmt.Sprintf("on the old source %s is %s (%v)", a.group, groups[a.group].State, err)
		})
	})
	s.step("failback")
	export := filepath.Join(s.t.TempDir(), "tail.jsonl")
	s.nodes[0].command("failback", "run", s.active.link, "--quiet", "1", "--export", export, "--yes").want(s.t, 0)
	s.checkExport(export, old, lost, planned)
}

// reportedLoss returns a function that tells whether the failover reports an offset of the old source as lost.
func (s *soak) reportedLoss() func(soakcheck.Lane, int64) bool {
	var answer api.FailoverRunAnswer
	decode(s.t, s.nodes[0].command("failover", "status", s.active.link, "-o", "json").want(s.t, 0), &answer)
	if answer.Run.State != model.RunDone {
		s.t.Errorf("the failover is %s", answer.Run.State)
	}
	ranges := xslices.Group(answer.Lost, func(l model.Lost) soakcheck.Lane { return soakcheck.Lane{Topic: l.Topic, Partition: l.Partition} })
	return func(lane soakcheck.Lane, offset int64) bool {
		return slices.ContainsFunc(ranges[lane], func(l model.Lost) bool { return l.From <= offset && (l.To == nil || offset < *l.To) })
	}
}

// checkNewStandby stops the applications after a failback, and compares both clusters with the ledger.
func (s *soak) checkNewStandby() {
	s.apps.awaitWritten()
	s.eachApp(func(a *soakApps) {
		a.reader.stop()
		a.producers.stop()
	})
	active := s.readAgain(s.active)
	s.confirm(s.apps.phase, active)
	s.awaitCopied(s.active.link, active)
	standby := s.readAgain(s.standby)
	for _, logs := range []*soakLogs{active, standby} {
		s.report(s.compare(logs, func(e soakcheck.Entry) bool { return logs.c == s.source || !s.tail[e.ID] }))
	}
	s.checkVerify(s.active.link)
	s.checkGaps(s.active.link)
	kafkatest.Eventually(s.t, 10*time.Second, func() (bool, string) {
		want, errActive := s.groupPlace(active)
		got, errStandby := s.groupPlace(standby)
		return errActive == nil && errStandby == nil && got == want, fmt.Sprintf("the group is after records %v, want %v (%v, %v)", got, want, errStandby, errActive)
	})
}

// checkExport wants the failback to have exported exactly the records that the failover reported as lost.
func (s *soak) checkExport(file string, old *soakLogs, lost func(soakcheck.Lane, int64) bool, planned bool) {
	var want, got []string
	for lane, records := range old.records() {
		for _, r := range records {
			if lost(lane, r.Offset) && lane.Topic != soakCompacted { // the cleaner may run between the two reads
				want = append(want, fmt.Sprint(lane, "@", r.Offset))
			}
		}
	}
	text, err := os.ReadFile(file)
	if err != nil && len(want) > 0 {
		s.t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		var r struct {
			soakcheck.Lane
			Offset int64
		}
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			s.t.Fatal(err)
		}
		if r.Topic != soakCompacted {
			got = append(got, fmt.Sprint(r.Lane, "@", r.Offset))
		}
	}
	slices.Sort(want)
	slices.Sort(got)
	if !slices.Equal(got, want) {
		s.t.Errorf("%d records were exported, want %d: %s", len(got), len(want), firstDifference(got, want))
	}
	if planned != (len(want) == 0) {
		s.t.Errorf("%d records never arrived; planned: %t", len(want), planned)
	}
}
