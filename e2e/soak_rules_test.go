package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/oracle"
	"lockstep/internal/test/soakcheck"
)

// This file judges a soak by those rules of the simulation for which soakcheck has no stricter check.

func withSimulationRules() soakFeature {
	return soakFeature{
		afterRound:     (*soak).checkStandby,
		beforeFailover: (*soak).checkAtRest,
		afterFailover:  (*soak).checkFailedOver,
		afterFailback:  (*soak).checkAtRest,
	}
}

// activeStatus returns the status of the active link, which is empty if the node does not respond.
func (s *soak) activeStatus() (link oracle.Link) {
	var status struct{ Links []oracle.Link }
	_ = json.Unmarshal([]byte(s.nodes[0].command("status", "-o", "json").stdout), &status)
	if i := slices.IndexFunc(status.Links, func(l oracle.Link) bool { return l.Name == s.active.link }); i >= 0 {
		link = status.Links[i]
	}
	return link
}

func (s *soak) activePlan() oracle.Plan {
	var got struct{ Plan oracle.Plan }
	decode(s.t, s.nodes[0].command("failover", "plan", s.active.link, "-o", "json"), &got)
	return got.Plan
}

// awaitNone gives Lockstep time to notice what a check looks for.
func (s *soak) awaitNone(check func() []oracle.Violation) {
	s.t.Helper()
	kafkatest.Eventually(s.t, 10*time.Second, func() (bool, string) {
		violations := check()
		return len(violations) == 0, fmt.Sprint(violations)
	})
}

// checkStandby wants status and the plan to say yes, without a critical cause.
func (s *soak) checkStandby() {
	s.awaitNone(func() []oracle.Violation { return oracle.New().NoStandby(s.activeStatus(), s.activePlan(), 0) })
}

func (s *soak) checkFailedOver() {
	s.awaitNone(func() []oracle.Violation { return oracle.New().NotFailedOver(s.activeStatus()) })
}

// checkAtRest compares the differences and the plan with both logs. It leaves out the topics that are compacted, deleted or moved.
func (s *soak) checkAtRest() {
	s.step("the differences and the plan are compared with the logs")
	judged := func(topic string) bool { return slices.Contains([]string{soakPlain, soakTxns, soakBursts}, topic) }
	var logs [2]map[oracle.Lane][]soakcheck.Record
	for i, c := range []*soakCluster{s.source, s.target} {
		lanes := slices.Collect(maps.Keys(c.view(s.t.Context()).partitions))
		logs[i] = s.readLanes(c, xslices.Filter(lanes, func(l soakcheck.Lane) bool { return judged(l.Topic) })).records()
	}
	active := map[*soakCluster]oracle.Cluster{s.source: oracle.A, s.target: oracle.B}[s.active]
	s.awaitNone(func() []oracle.Violation {
		var account oracle.Account
		decode(s.t, s.nodes[0].command("gaps", s.active.link, "-o", "json"), &account)
		account.Differences = xslices.Filter(account.Differences, func(d oracle.Difference) bool { return judged(d.Topic) })
		for i, d := range account.Differences {
			account.Differences[i].Cluster = map[string]oracle.Cluster{"primary": oracle.A, "backup": oracle.B}[d.Cluster].String()
		}
		o, plan := oracle.AtRest(active, logs, func(id int) bool { return s.tail[id] }), s.activePlan()
		o.Accounted(account)
		o.Planned(plan, account.Reported(plan, active))
		return o.Violations
	})
}
