package e2e

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/api"
	"lockstep/internal/base/xslices"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/soakcheck"
)

// awaitHealthy waits until all replicas are in sync, the target has what the source had, and every node says so.
func (s *soak) awaitHealthy() {
	s.t.Helper()
	s.source.awaitInSync()
	s.target.awaitInSync()
	had := s.observer.history()
	kafkatest.Eventually(s.t, 20*time.Second, func() (bool, string) {
		for lane, records := range had.Source {
			if _, deleted := had.Deleted[lane.Topic]; deleted || len(records) == 0 {
				continue
			}
			// Ids rise in a partition, except among transactions, which the final comparison covers.
			if copied := s.observer.target.of(lane).records; len(copied) == 0 || copied[len(copied)-1].ID < records[len(records)-1].ID {
				return false, fmt.Sprintf("%s has not copied offset %d\n%s", lane, records[len(records)-1].Offset, s.nodes[0].command("status"))
			}
		}
		for i, node := range s.nodes {
			if why := s.unhealthy(node, had); why != "" {
				s.each(func(f soakFeature) func(*soak) { return f.whileUnhealthy })
				return false, nodeName(i) + ": " + why
			}
		}
		return true, ""
	})
	s.step("  all is healthy")
}

// unhealthy returns what a node reports that it should not on a good day.
func (s *soak) unhealthy(node *service, h *soakcheck.History) string {
	link, err := node.client.Link(s.t.Context(), soakLink)
	if err != nil {
		return err.Error()
	}
	if link.SafeToFailOver.Answer != "yes" || link.Groups.ByState["synced"] < len(s.appsOn(s.source)) {
		return fmt.Sprintf("the verdict is %+v, and groups are %v", link.SafeToFailOver, link.Groups.ByState)
	}
	lanes, err := node.client.Lanes(s.t.Context(), soakLink)
	if err != nil {
		return err.Error()
	}
	for lane := range h.Source {
		i := slices.IndexFunc(lanes, func(l api.Lane) bool { return l.Topic == lane.Topic && l.Partition == lane.Partition })
		switch {
		case !h.Copies(lane.Topic):
		case i < 0:
			return lane.String() + " is not listed"
		case lanes[i].State != "copying" || lanes[i].LagRecords == nil:
			return fmt.Sprintf("%+v", lanes[i])
		}
	}
	return ""
}

func (s *soak) logSizes() []int {
	return xslices.Map(s.nodes, func(node *service) int { return len(node.now().log()) })
}

func (s *soak) checkNoWarnings(since []int) {
	for i, node := range s.nodes {
		for line := range strings.Lines(node.now().log()[since[i]:]) {
			if strings.Contains(line, " level=WARN ") || strings.Contains(line, " level=ERROR ") {
				s.t.Errorf("%s warned in a routine step: %s", nodeName(i), line)
			}
		}
	}
}

// checkDurability wants three replicas and min ISR 2 for every mirror and the state topic, whenever they were created.
func (s *soak) checkDurability() {
	for lane, p := range s.target.view(s.t.Context()).partitions {
		if len(p.Replicas) != 3 {
			s.t.Errorf("%s has the replicas %v on the target, want three", lane, p.Replicas)
		}
		if lane.Partition == 0 && !strings.HasPrefix(lane.Topic, "__") {
			kafkatest.Eventually(s.t, 10*time.Second, func() (bool, string) { // that of the state topic follows a reassignment
				got := setting(s.t, s.dst, lane.Topic, "min.insync.replicas")
				return got == "2", fmt.Sprintf("%s has min ISR %s on the target, want 2", lane.Topic, got)
			})
		}
	}
}

// groupPlace holds, for each partition, the id of the last record before the group's committed offset.
// A single producer writes the group's topic, so ids rise with offsets.
type groupPlace [soakPartitions]int

func (s *soak) groupPlace(logs *soakLogs) (place groupPlace, err error) {
	offsets, err := logs.c.Kadm().FetchOffsets(s.t.Context(), logs.prefix+soakGroup)
	if err != nil {
		return place, err
	}
	for p := range int32(soakPartitions) {
		o, ok := offsets.Lookup(logs.prefix+soakPlain, p)
		if !ok || o.Err != nil || o.At < 0 {
			return place, fmt.Errorf("the group has no committed offset for partition %d on the %s: %+v", p, logs.c.name, o)
		}
		for _, r := range logs.of(soakcheck.Lane{Topic: logs.prefix + soakPlain, Partition: p}).records {
			if r.Offset < o.At && !s.lostToApps(r) {
				place[p] = r.ID
			}
		}
	}
	return place, nil
}

func (s *soak) awaitGroupPlace(logs *soakLogs) (place groupPlace) {
	s.t.Helper()
	kafkatest.Eventually(s.t, 10*time.Second, func() (bool, string) {
		var err error
		place, err = s.groupPlace(logs)
		return err == nil, fmt.Sprint(err)
	})
	return place
}

// checkGroupFollows waits until the group's offsets on the target reach those that it has on the source now. They must never
// be after a record that it has not read.
func (s *soak) checkGroupFollows() {
	want := s.awaitGroupPlace(s.observer.source)
	kafkatest.Eventually(s.t, 10*time.Second, func() (bool, string) {
		got, err := s.groupPlace(s.observer.target)
		for p, id := range got {
			if id > 0 && !s.apps.read.Has(id) {
				s.t.Fatalf("on the target the group would skip record %d of partition %d", id, p)
			}
			if id < want[p] {
				return false, fmt.Sprintf("the group is after records %v on the target, and %v on the source (%v)", got, want, err)
			}
		}
		return true, ""
	})
}

// checkMerged shows that the bursts did their job.
func (s *soak) checkMerged() {
	for p := range int32(soakPartitions) {
		lane := soakcheck.Lane{Topic: soakBursts, Partition: p}
		if s.observer.target.of(lane).largestBatch > s.observer.source.of(lane).largestBatch {
			return
		}
	}
	s.t.Error("no lane merged the batches of a burst")
}

// readAgain reads a cluster from the start, so that records which vanished after their first reading are missed too.
func (s *soak) readAgain(c *soakCluster) *soakLogs {
	s.t.Helper()
	return s.readRenamed(c, "")
}

// readRenamed is readAgain for topics whose names have a prefix.
func (s *soak) readRenamed(c *soakCluster, prefix string) *soakLogs {
	s.t.Helper()
	logs := newSoakLogs(c)
	logs.prefix = prefix
	return s.readToEnd(logs)
}

// readLanes is readAgain for some partitions.
func (s *soak) readLanes(c *soakCluster, lanes []soakcheck.Lane) *soakLogs {
	s.t.Helper()
	logs := newSoakLogs(c)
	logs.only = lanes
	return s.readToEnd(logs)
}

func (s *soak) readToEnd(logs *soakLogs) *soakLogs {
	s.t.Helper()
	c := logs.c
	kafkatest.Eventually(s.t, 30*time.Second, func() (bool, string) {
		v := c.view(s.t.Context())
		return logs.listsEnds(s.t.Context(), v) && logs.poll(s.t.Context(), v), "the " + c.name + " cannot be read up to its high watermarks"
	})
	return logs
}

// compare checks a cluster's records against those of the ledger that keep accepts. keep may be nil.
func (s *soak) compare(logs *soakLogs, keep func(soakcheck.Entry) bool) (problems []soakcheck.Problem) {
	deleted, committed, records := s.observer.history().Deleted, s.ledger.Committed(), logs.records()
	for lane := range committed {
		if _, ok := records[lane]; !ok {
			records[lane] = nil // the cluster lacks the partition
		}
	}
	for lane, log := range records {
		expect := soakcheck.All
		if _, ok := deleted[lane.Topic]; ok {
			expect = soakcheck.Prefix
		} else if lane.Topic == soakCompacted {
			expect = soakcheck.LatestPerKey
		}
		want := slices.DeleteFunc(committed[lane], func(e soakcheck.Entry) bool { return keep != nil && !keep(e) })
		var found []soakcheck.Problem
		if logs.c == s.target && logs.prefix == "" {
			log, found = s.ledger.CheckLeftovers(lane, log, s.leftovers[lane])
		}
		for _, p := range append(found, s.ledger.Compare(lane, want, log, expect)...) {
			if logs.prefix != "" {
				p.Detail = "among the topics " + logs.prefix + "*, " + p.Detail
			}
			p.Detail = "on the " + logs.c.name + ", " + p.Detail
			problems = append(problems, p)
		}
	}
	return problems
}

// confirm resolves the ledger's doubts from the cluster that the producers of a phase wrote to.
func (s *soak) confirm(phase int, logs *soakLogs) {
	for _, log := range logs.records() {
		s.ledger.Confirm(phase, log)
	}
}

// checkGaps wants a link to list only the gaps that the soak has caused. It returns those of unclean elections.
func (s *soak) checkGaps(link string) map[soakcheck.Lane][]soakcheck.Leftover {
	var answer api.Gaps
	decode(s.t, s.nodes[0].command("gaps", link, "-o", "json"), &answer)
	h, leftovers := s.observer.history(), map[soakcheck.Lane][]soakcheck.Leftover{}
	for _, gap := range answer.Gaps {
		lane := soakcheck.Lane{Topic: gap.Topic, Partition: gap.Partition}
		switch _, deleted := h.Deleted[gap.Topic]; {
		case deleted:
		case link == soakLink && strings.HasPrefix(gap.Reason, "left_out") && len(s.tail) > 0: // checkExport compares the tail
		case link == soakLink && gap.Reason == "source_truncated" && h.Damaged(lane, time.Time{}):
			leftovers[lane] = append(leftovers[lane], soakcheck.Leftover{
				Source: soakcheck.Range{From: gap.From, To: gap.To}, Target: soakcheck.Range{From: gap.TargetFrom, To: gap.TargetTo},
			})
		default:
			s.t.Errorf("gaps lists %+v, but every record was copied", gap)
		}
	}
	return leftovers
}

// Figures of the soak: the longest time that a lane did not copy although Kafka was ready.
const (
	soakBrokerStall = "soak_broker_stall_seconds"
	soakNodeStall   = "soak_node_stall_seconds"
)

// checkHistory judges the reports and the stalls up to the failover.
func (s *soak) checkHistory() {
	h := s.observer.history()
	if len(h.Reports) == 0 || len(h.Moments) == 0 {
		s.t.Error("the soak observed nothing")
		return
	}
	ready := xslices.Count(h.Moments, func(m soakcheck.Moment) bool { return !m.Disturbed })
	s.t.Logf("checking %d reports against %d polls of both clusters, which were ready in %d", len(h.Reports), len(h.Moments), ready)
	s.report(h.CheckReports())
	allNodes, nodeAway := h.LongestStalls()
	for figure, stall := range map[string]soakcheck.Stall{soakBrokerStall: allNodes, soakNodeStall: nodeAway} {
		kafkatest.Measure(s.t, figure, stall.Duration.Seconds())
		if stall.Duration > 0 {
			s.t.Log(stall)
		}
		if stall.Duration >= hungAfter {
			s.t.Errorf("a lane hung: %s", stall)
		}
	}
}
