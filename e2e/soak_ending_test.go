package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/soakcheck"
)

// finish checks the copy, fails over, moves the applications, and fails back.
func (s *soak) finish(e soakEnding) {
	s.step("traffic pauses")
	s.apps.producers.stop()
	s.report(s.checkCopy())
	s.checkNoGaps(soakLink)
	s.checkVerify(soakLink)
	s.each(func(f soakFeature) func(*soak) { return f.beforeFailover })
	s.observer.stop()

	s.apps.startProducers()
	if e.down > 0 {
		s.target.setAway(e.down, "stopped")
		s.dst.Stop(s.t, e.down)
	}
	if e.planned {
		s.failOverPlanned()
	} else {
		s.failOverUnplanned()
	}
	s.each(func(f soakFeature) func(*soak) { return f.afterFailover })
	s.step("the applications run on the target")
	s.apps.phase = 1
	s.apps.start(s.target)
	s.apps.burst()
	s.checkGroupResumes(e.planned)
	if e.down > 0 {
		s.target.bringBack(e.down)
	}
	if !e.planned {
		s.source.bringBack(1, 2, 3)
	}
	s.source.awaitInSync()
	s.target.awaitInSync()
	s.each(func(f soakFeature) func(*soak) { return f.beforeFailback })
	s.failBack(e.planned)
	s.each(func(f soakFeature) func(*soak) { return f.afterFailback })
	for _, node := range s.nodes {
		node.stop()
	}
}

// checkCopy waits until the link has copied everything, and compares both clusters with the ledger. No producer may run.
func (s *soak) checkCopy() []soakcheck.Problem {
	source := s.readAgain(s.source)
	s.awaitCopied(soakLink, source)
	s.confirm(0, s.observer.source)
	s.confirm(0, source)
	// The observer has also seen the duplicates that compaction removed since.
	return slices.Concat(s.compare(source, nil), s.compare(s.readAgain(s.target), nil), s.compareObserved())
}

func (s *soak) compareObserved() []soakcheck.Problem {
	return slices.DeleteFunc(s.compare(s.observer.target, nil), func(p soakcheck.Problem) bool { return p.Kind == soakcheck.Missing })
}

// awaitCopied waits until status says that a link has passed the last record of each partition.
func (s *soak) awaitCopied(link string, from *soakLogs) {
	s.t.Helper()
	deleted := s.observer.history().Deleted
	kafkatest.Eventually(s.t, 30*time.Second, func() (bool, string) {
		lanes, err := s.nodes[0].client.Lanes(s.t.Context(), link)
		reached := map[soakcheck.Lane]int64{}
		for _, l := range lanes {
			reached[soakcheck.Lane{Topic: l.Topic, Partition: l.Partition}] = l.SourceOffset
		}
		for lane, log := range from.records() {
			if _, gone := deleted[lane.Topic]; !gone && len(log) > 0 && reached[lane] <= log[len(log)-1].Offset {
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

// awaitUnread lets the producers write records that the group has not read.
func (s *soak) awaitUnread() {
	lane := soakcheck.Lane{Topic: soakPlain}
	had := len(s.ledger.Committed()[lane])
	kafkatest.Eventually(s.t, 15*time.Second, func() (bool, string) {
		return len(s.ledger.Committed()[lane]) > had+50, "the producers write nothing"
	})
}

func (s *soak) failOverPlanned() {
	s.awaitUnread()
	s.apps.reader.stop()
	s.awaitUnread()
	s.apps.producers.stop()
	s.step("planned failover")
	s.nodes[0].command("failover", "run", soakLink, "--planned", "--quiet", "1", "--yes").want(s.t, 0)
}

// failOverUnplanned cuts Lockstep off from the source first, so that some records certainly never arrive.
func (s *soak) failOverUnplanned() {
	s.awaitUnread()
	s.source.setUnreachable(true)
	s.each(func(f soakFeature) func(*soak) { return f.beforeLoss })
	for id := int32(1); id <= 3; id++ {
		s.src.Proxy(id).Drop(true)
	}
	s.awaitUnread()
	for id := int32(1); id <= 3; id++ {
		s.source.setAway(id, "killed")
		s.src.Kill(s.t, id)
		s.src.Proxy(id).Drop(false)
	}
	s.source.setUnreachable(false)
	s.apps.producers.kill()
	s.apps.reader.kill()
	s.step("unplanned failover")
	s.nodes[0].command("failover", "run", soakLink, "--yes").want(s.t, 0)
}

// checkGroupResumes wants the group to have read every record that the target has, and after a planned failover none twice.
func (s *soak) checkGroupResumes(planned bool) {
	s.awaitUnread()
	target := s.readAgain(s.target)
	kafkatest.Eventually(s.t, 20*time.Second, func() (bool, string) {
		for p := range int32(soakPartitions) {
			for _, r := range target.of(soakcheck.Lane{Topic: soakPlain, Partition: p}).records {
				before, after := s.apps.hasRead(r.ID)
				if planned && before && after {
					s.t.Fatalf("the group read record %d on both clusters", r.ID)
				}
				if !before && !after {
					return false, fmt.Sprintf("the group has not read record %d at target offset %d of partition %d", r.ID, r.Offset, p)
				}
			}
		}
		return true, ""
	})
}

// failBack makes the old source the standby while the applications run, and checks both clusters for the last time.
func (s *soak) failBack(planned bool) {
	old := s.readAgain(s.source)
	s.confirm(0, old)
	ranges := xslices.Group(s.nodes[0].aftermath().Lost, func(l model.Lost) soakcheck.Lane { return soakcheck.Lane{Topic: l.Topic, Partition: l.Partition} })
	lost := func(lane soakcheck.Lane, offset int64) bool {
		return slices.ContainsFunc(ranges[lane], func(l model.Lost) bool { return l.From <= offset && (l.To == nil || offset < *l.To) })
	}
	arrived := func(e soakcheck.Entry) bool { return e.Phase > 0 || !lost(e.Lane, e.Offset) }
	kafkatest.Eventually(s.t, 15*time.Second, func() (bool, string) { // a failback leaves a group with members alone
		groups, err := s.src.Kadm().DescribeGroups(s.t.Context(), soakGroup)
		return err == nil && groups[soakGroup].State == "Empty", fmt.Sprintf("on the old source the group is %s (%v)", groups[soakGroup].State, err)
	})
	s.step("failback")
	export := filepath.Join(s.t.TempDir(), "tail.jsonl")
	s.nodes[0].command("failback", "run", soakLink, "--quiet", "1", "--export", export, "--yes").want(s.t, 0)
	s.checkExport(export, old, lost, planned)
	s.awaitUnread()
	s.apps.reader.stop()
	s.apps.producers.stop()
	target := s.readAgain(s.target)
	s.confirm(1, target)
	s.awaitCopied(soakBack, target)
	source := s.readAgain(s.source)
	s.report(s.compare(target, arrived))
	s.report(s.compare(source, nil))
	s.checkVerify(soakBack)
	s.checkNoGaps(soakBack)
	kafkatest.Eventually(s.t, 10*time.Second, func() (bool, string) {
		want, errTarget := s.groupPlace(target)
		got, errSource := s.groupPlace(source)
		return errTarget == nil && errSource == nil && got == want, fmt.Sprintf("the group is after records %v, want %v (%v, %v)", got, want, errSource, errTarget)
	})
	if run := s.nodes[0].failoverRun(); run.State != model.RunDone {
		s.t.Errorf("the failover is %s", run.State)
	}
	s.step("done")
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
