package oracle

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/base/xslices"
	"lockstep/internal/test/soakcheck"
)

var orders = Lane{Topic: "orders"}

// scene is a link from a to b. The records 1 to 4 were written to a in two transactions, and b has the first three. The group g has
// read two of them.
type scene struct {
	*Oracle
	t       *testing.T
	sent    []*kgo.Record
	logs    [2][]int
	offsets [2]int64
	topic   Topic
	runsOn  map[string]Cluster
}

func newScene(t *testing.T) *scene {
	s := &scene{Oracle: New(), t: t, logs: [2][]int{nil, {1, 2, 3}}, offsets: [2]int64{2, 2}, topic: Topic{Selected: true}}
	for i := range 4 {
		s.write(Write{Origin: Ordinary, Transaction: 1 + i/2})
	}
	s.Got("g", 1, false)
	s.Got("g", 2, false)
	s.observe()
	return s
}

func (s *scene) write(w Write) {
	r := &kgo.Record{Topic: orders.Topic}
	s.Sending(r, w)
	s.Acknowledged(time.Now(), r)
	s.sent = append(s.sent, r)
	s.logs[w.Cluster] = append(s.logs[w.Cluster], len(s.sent))
}

func (s *scene) observe() {
	m := Moment{At: time.Now().Add(time.Minute), Topics: map[string]Topic{orders.Topic: s.topic}, Consumers: s.runsOn}
	for c, ids := range s.logs {
		m.Logs[c] = map[Lane][]soakcheck.Record{orders: nil}
		for offset, id := range ids {
			r := soakcheck.RecordOf(s.sent[id-1])
			r.Offset = int64(offset)
			m.Logs[c][orders] = append(m.Logs[c][orders], r)
		}
		m.Offsets[c] = map[string]Offsets{"g": {orders: s.offsets[c]}}
	}
	s.Observe(m)
}

func decode[T any](s *scene, text string) (decoded T) {
	s.t.Helper()
	if err := json.Unmarshal([]byte(text), &decoded); err != nil {
		s.t.Fatal(err)
	}
	return decoded
}

const (
	oneLost = `{"lost": [{"topic": "orders", "from": 3, "to": 4}], "loss": {"records": 1}}`
	yes     = `{"safe_to_fail_over": {"answer": "yes"}}`
)

func (s *scene) failOver(plan, after string) {
	s.observe()
	s.FailedOver(Failover{Topics: []string{orders.Topic}, Began: time.Now(), Plan: decode[Plan](s, plan), After: decode[Aftermath](s, after)})
}

// counts returns the plan of a planned failover with one warning of g.
func counts(kind, reason string, records int) string {
	return fmt.Sprintf(`{"options": {"planned": true}, "findings": [{"level": "warning", "kind": %q, "reason": %q, "items": ["g"],
		"subjects": [{"group": "g", "records": %d}]}]}`, kind, reason, records)
}

// passTwo lets g read record 3, and moves it past two records that another producer has written to b.
func (s *scene) passTwo() {
	s.Got("g", 3, false)
	s.write(Write{Cluster: B, Origin: OnStandby})
	s.write(Write{Cluster: B, Origin: OnStandby})
	s.offsets = [2]int64{3, 5}
	s.observe()
}

// leaveStandby warns g of both those records, which it has read: some while b was the standby, and the others before.
func (s *scene) leaveStandby(ids ...int) {
	s.passTwo()
	s.Got("g", 5, false)
	s.Got("g", 6, false)
	s.LeftStandby("g", ids...)
	s.foretell(counts("group_misses", "only_on_target", 2))
}

// keepTail lets a failback leave record 4 on a.
func (s *scene) keepTail() {
	s.Exported(4)
	s.FailedBack([]string{orders.Topic}, time.Now(), false)
}

func (s *scene) foretell(plan string) { s.Report(s.Foretold(decode[Plan](s, plan), true)...) }

func (s *scene) repairTo(offset int64) {
	judge := s.Repairs(nil)
	s.offsets[B] = offset
	s.observe()
	judge()
}

func TestOracle(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		do   func(*scene)
		want string // "" for no violation
	}{
		{"a reported loss", func(s *scene) { s.failOver(`{}`, oneLost) }, ""},
		{"a loss that is not known yet", func(s *scene) { s.failOver(`{}`, `{"loss": {}}`) }, ""},
		{"a silent loss", func(s *scene) { s.failOver(`{}`, `{"loss": {"records": 0}}`) },
			"rule 1: a failover does not report that the target lacks records that were written to the source"},
		{"a wrong count", func(s *scene) { s.failOver(`{}`, `{"lost": [{"topic": "orders", "from": 3}], "loss": {"records": 2}}`) },
			"rule 1: the exact count of a loss is wrong"},
		{"an exported tail", func(s *scene) { s.Exported(4); s.FailedBack([]string{"orders"}, time.Now(), false) }, ""},
		{"a forgotten tail", func(s *scene) { s.failOver(`{}`, oneLost); s.FailedBack([]string{"orders"}, time.Now(), false) },
			"rule 1: a failback does not export records that stayed on the old source"},
		{"a tail that a switchover exports", func(s *scene) { s.Exported(4); s.FailedBack([]string{"orders"}, time.Now(), true) },
			"rule 1: a switchover fails back without records that were written to the source"},
		{"a tail that an earlier failback has kept", func(s *scene) {
			s.Exported(4)
			s.FailedBack([]string{"orders"}, time.Now(), false)
			s.FailedBack([]string{"orders"}, time.Now(), true)
		}, ""},
		{"a switchover to the active cluster", func(s *scene) { s.Report(s.NotSwitchedOver(A, Link{State: "copying"})...) }, ""},
		{"a switchover that moves nothing", func(s *scene) { s.Report(s.NotSwitchedOver(B, Link{State: "copying"})...) },
			"rule 4: a switchover exits with 0, and its cluster is not active"},
		{"a switchover without its failback", func(s *scene) {
			s.topic.Home = B
			s.observe()
			s.Report(s.NotSwitchedOver(B, Link{})...)
		}, "rule 4: a switchover exits with 0, and its cluster has no standby"},
		{"a duplicate", func(s *scene) { s.logs[B] = []int{1, 2, 3, 3} }, "rule 1: a log has a record that is duplicate"},
		{"another order", func(s *scene) { s.logs[B] = []int{1, 3, 2} }, "rule 1: a log has a record that is reordered"},
		{"a copy of an open transaction", func(s *scene) {
			s.sent = append(s.sent, &kgo.Record{Topic: "orders"})
			s.Sending(s.sent[4], Write{})
			s.logs[B] = append(s.logs[B], 5)
		}, "rule 1: a log has a record that is extra"},

		{"a skip", func(s *scene) { s.offsets[B] = 3; s.failOver(`{}`, oneLost) }, "rule 2: a consumer skips records that were written to the source"},
		{"a reported skip", func(s *scene) {
			s.offsets[B] = 3
			s.failOver(`{"findings": [{"kind": "a_new_kind", "items": ["g skips 1 record"]}]}`, oneLost)
		}, ""},
		{"a skip beside another finding", func(s *scene) {
			s.offsets[B] = 3
			s.failOver(`{"findings": [{"kind": "group_active", "items": ["g"]}]}`, oneLost)
		}, "rule 2: a consumer skips records that were written to the source"},
		{"a counted skip", func(s *scene) { s.offsets[B] = 3; s.failOver(counts("group_skips", "", 1), oneLost) }, ""},
		{"a skip that the run counts", func(s *scene) {
			s.offsets[B] = 3
			s.failOver(`{}`, `{"run": {"plan": {"groups": [{"group": "g", "skips": {"records": 1}}]}}}`)
		}, ""},
		{"too high a count of a run", func(s *scene) {
			s.failOver(`{"options": {"planned": true}}`, `{"run": {"plan": {"groups": [{"group": "g", "skips": {"records": 9, "count": "exact"}}]}}}`)
		}, "rule 4: a run counts too many skipped records"},
		{"a skip beside a repeat", func(s *scene) { s.offsets[B] = 3; s.failOver(counts("group_repeats", "", 1), oneLost) },
			"rule 2: a consumer skips records that were written to the source"},
		{"a foretold skip", func(s *scene) { s.passTwo(); s.foretell(counts("group_misses", "only_on_target", 2)) }, ""},
		{"a plan without a skip", func(s *scene) { s.passTwo(); s.foretell(`{}`) },
			"rule 2: the plan does not say that a consumer skips records that were written to the standby"},
		{"a plan without a kept tail", func(s *scene) { s.keepTail(); s.foretell(`{}`) },
			"rule 2: the plan does not say that a consumer skips records that were written to the source"},
		{"a kept tail that a rebuild copies", func(s *scene) { s.keepTail(); s.Rebuilt(A, []string{"orders"}); s.foretell(`{}`) }, ""},
		{"a kept tail and a rebuild from the other cluster", func(s *scene) { s.keepTail(); s.Rebuilt(B, []string{"orders"}); s.foretell(`{}`) },
			"rule 2: the plan does not say that a consumer skips records that were written to the source"},
		{"too low a count", func(s *scene) { s.passTwo(); s.failOver(counts("group_misses", "only_on_target", 1), oneLost) },
			"rule 2: a group skips more than its count, with records that were written to the standby"},
		{"too high a count", func(s *scene) { s.passTwo(); s.foretell(counts("group_misses", "only_on_target", 3)) },
			"rule 4: a group has too high a count in group_misses only_on_target"},
		{"a warning of the lag", func(s *scene) { s.foretell(counts("group_misses", "only_on_source", 1)) },
			"rule 4: a group has too high a count in group_misses only_on_source"},
		{"a warning without a repeat", func(s *scene) { s.foretell(counts("group_repeats", "", 1)) }, "rule 4: a group has too high a count in group_repeats"},
		{"an accepted skip", func(s *scene) { s.passTwo(); s.Accepted("g"); s.failOver(`{}`, oneLost) }, ""},
		{"an early move that status has counted", func(s *scene) {
			s.passTwo()
			s.Report(s.Unannounced("g", Link{Name: "dr", Causes: []Cause{{Kind: "group_misses", Items: []string{"g skips up to 1,002 records"}}}})...)
			s.MovesEarly("g")
			s.runsOn = map[string]Cluster{"g": B}
		}, ""},
		{"an early move without a warning", func(s *scene) { s.passTwo(); s.Report(s.Unannounced("g", Link{Name: "dr"})...) },
			"rule 2: status does not say that a consumer skips records that were written to the standby"},
		{"a repair", func(s *scene) { s.passTwo(); s.repairTo(3) }, ""},
		{"half a repair after a failover", func(s *scene) {
			s.passTwo()
			s.failOver(counts("group_misses", "only_on_target", 2), oneLost)
			s.repairTo(4)
		}, "rule 2: after a repair, a group still skips records that were written to the standby"},
		{"a warning of records that were read as by a test", func(s *scene) { s.leaveStandby(5, 6) }, ""},
		{"a warning of more records than that", func(s *scene) { s.leaveStandby(6) }, "rule 4: a group has too high a count in group_misses only_on_target"},
		{"a counted repeat", func(s *scene) { s.offsets[B] = 1; s.failOver(counts("group_repeats", "", 1), oneLost) }, ""},
		{"a repeat beyond its count", func(s *scene) { s.offsets[B] = 0; s.failOver(counts("group_repeats", "", 1), oneLost) },
			"rule 2: a group repeats records after a planned failover"},
		{"an unplanned repeat", func(s *scene) { s.offsets[B] = 1; s.failOver(`{}`, oneLost) }, ""},
		{"a planned repeat", func(s *scene) { s.offsets[B] = 1; s.failOver(`{"options": {"planned": true}}`, oneLost) },
			"rule 2: a group repeats records after a planned failover"},
		{"a pipeline without its result", func(s *scene) {
			s.write(Write{Origin: Ordinary, Input: 1})
			s.Got("g", 1, true)
			s.offsets[B], s.runsOn = 1, map[string]Cluster{"g": B}
		}, "rule 2: a pipeline skips the input of results that its cluster lacks, which are records that were written to the source"},

		{"an emptied mirror", func(s *scene) { s.logs[B] = nil }, ""},
		{"an emptied mirror with its own record", func(s *scene) {
			s.write(Write{Cluster: B, Origin: OnStandby})
			s.logs[B] = nil
		}, "rule 3: a command deletes the only copy of records that were written to the standby"},
		{"an emptied source", func(s *scene) { s.logs[A] = nil }, "rule 3: the active cluster loses records that were written to the source"},
		{"retention", func(s *scene) { s.Expired(A, orders, 4); s.logs[A] = nil }, ""},
		{"a changed commit", func(s *scene) { s.Committed("g", A, Offsets{orders: 1}) }, "rule 3: a member's commit is overwritten"},

		{"a true lag", func(s *scene) { s.Planned(decode[Plan](s, `{"rpo": [{"topic": "orders", "records": 1}]}`), nil) }, ""},
		{"a gap", func(s *scene) { s.Lag(decode[Link](s, `{"rpo": {"records": 0}}`), []Range{{Topic: "orders", From: 3}}) }, ""},
		{"a false plan", func(s *scene) { s.Planned(decode[Plan](s, `{"rpo": [{"topic": "orders", "records": 0}]}`), nil) },
			"rule 4: neither the plan nor gaps counts records that were written to the source"},
		{"a false lag", func(s *scene) { s.Lag(decode[Link](s, `{"rpo": {"records": 0}}`), nil) },
			"rule 4: the lag in status does not count records that were written to the source"},
		{"a false equal", func(s *scene) {
			s.logs[B] = []int{2, 3}
			s.observe()
			s.Planned(decode[Plan](s, `{"offsets": {"topics": [{"topic": "orders", "state": "equal"}]}}`), nil)
		}, "rule 4: a topic is called equal, and has other offsets for records that were written to the source"},
		{"a false whole", func(s *scene) { s.failOver(`{}`, `{"run": {"plan": {"transactions": {"cut": {"whole": true}}}}}`) },
			"rule 4: a failover is called whole, and leaves transactions without records that were written to the source"},
		{"an alarm", func(s *scene) { s.Report(s.FalseAlarms([]Cause{{Kind: "gap", Items: []string{"orders/0"}}})...) }, ""},
		{"a false alarm", func(s *scene) {
			s.topic.Selected = false
			s.observe()
			s.Report(s.FalseAlarms([]Cause{{Kind: "gap", Items: []string{"orders/0"}}})...)
		}, "rule 7: the alarm gap is about a topic that is not selected"},

		{"two verdicts", func(s *scene) {
			s.Report(s.Disagreement(decode[Link](s, yes), Plan{Safe: "no", Causes: []Cause{{Kind: "mismatch", Severity: "critical"}}})...)
		}, "rule 5: status says yes, and the plan no, because of mismatch"},
		{"a refused run", func(s *scene) { s.Exited(Plan{Kind: "failover", Safe: "no"}, 3, Run{}, "") }, ""},
		{"a failed run", func(s *scene) { s.Exited(Plan{Kind: "failover", Safe: "yes"}, 1, Run{}, "") },
			"rule 5: the plan of a failover says yes, and the run exits with 1"},
		{"two counts", func(s *scene) {
			s.failOver(`{"findings": [{"kind": "source_down"}]}`, `{"loss": {}, "run": {"plan": {"rpo": [{"records": 1}]}}}`)
		}, "rule 5: failover status has a lower minimum of the loss than the run"},

		{"a standby", func(s *scene) { s.Report(s.NoStandby(decode[Link](s, yes), Plan{Safe: "yes"}, 4)...) }, ""},
		{"a standby that copies nothing", func(s *scene) { s.Report(s.NoStandby(decode[Link](s, yes), Plan{Safe: "yes"}, 3)...) },
			"rule 6: the remedies do not lead to a standby: it lacks new records that were written to the source"},
		{"an unnoticed record that a discard has left", func(s *scene) {
			s.write(Write{Cluster: B, Origin: Ordinary})
			s.observe()
			s.Discarded([]string{orders.Topic})
			s.Report(s.NoStandby(decode[Link](s, yes), Plan{Safe: "yes"}, 5)...)
		}, "rule 1: nothing reports that the active cluster lacks records that were written to the standby"},
		{"an unnoticed record on the standby", func(s *scene) {
			s.write(Write{Cluster: B, Origin: OnStandby})
			s.observe()
			s.Report(s.NoStandby(decode[Link](s, yes), Plan{Safe: "yes"}, 5)...)
		}, "rule 1: nothing reports that the active cluster lacks records that were written to the standby"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := newScene(t)
			c.do(s)
			s.observe()
			want := slices.DeleteFunc([]string{c.want}, func(key string) bool { return key == "" })
			if got := xslices.Map(s.Violations, Violation.Key); !slices.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}
