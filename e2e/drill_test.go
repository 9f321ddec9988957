package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// A drill of a link that copies what applications write and read: it passes, and leaves no trace. No lane is opened again, no
// term is taken, and neither cluster has anything more than it had. A record that somebody
// else wrote into a mirror makes the next drill fail, and name the group that would have read it.
func TestDrill_UnderTraffic(t *testing.T) {
	kafkatest.Long(t)
	src, dst := pair(t)
	seed, prefix := seeded(t), groupName("rehearsed")
	topics, quick, quiet := trafficTopics(t, src, 1), kafkatest.Topic(t, src), kafkatest.Topic(t, src)
	kafkatest.Produce(t, src, quiet, 0, kafkatest.Records(50, seed))
	traffic := startTraffic(t, src, topics, seed)
	all := append([]string{quick, quiet}, topics...)
	s := newService(t, groupsBetween(src, dst, prefix, all)).start()
	s.reached(stableEnds(t, src, all...))
	groups := drillGroups(t, src, prefix, quiet, topics)
	delays := measureDelays(t, src, dst, quick)
	lanes, names := s.openings(), everything(t, dst)

	var added []time.Duration
	for range 7 {
		from := time.Now()
		rest(t.Context(), 3*time.Second)
		began := time.Now()
		r := s.drill(0)
		ended := time.Now()
		before, during := delays.between(from, began), delays.between(began, ended)
		added = append(added, addedDelay(before, during))
		t.Logf("delay p99 before the drill %s, during it %s", p99(before), p99(during))
		t.Logf("drill %s took %.1f s: %s; %s; %s", r.ID, r.Seconds, r.detail("rpo"), r.detail("rto"), r.delays(delays, began))
		if want := fmt.Sprintf("%d groups", len(groups)); !strings.Contains(r.detail("translation"), want) || !strings.Contains(r.detail("groups"), "copies of "+fmt.Sprint(len(groups))) {
			t.Errorf("not every group was looked at: %+v", r)
		}
	}
	slices.Sort(added)
	kafkatest.Measure(t, "drill_added_delay_seconds", quantile(added, 0.5).Seconds())
	if now := s.openings(); !maps.Equal(lanes, now) {
		t.Errorf("lanes were opened again: %v, now %v", lanes, now)
	}
	nothingMore(t, dst, names)
	traffic.end()

	put(t, ownClient(t, dst), quiet, 0, []*kgo.Record{{Key: []byte("stranger"), Value: []byte("not a copy")}})
	r := s.drill(1)
	if f := r.findings(); len(f) == 0 || !strings.Contains(f, groups["read all"]) || !strings.Contains(f, "another producer wrote it") || strings.Contains(f, groups["in the middle"]) {
		t.Errorf("the drill found %s", f)
	}
	s.command("drill", "list", s.link()).want(t, 0).says(t, r.ID, "failed", "ok")
	s.command("drill", "show", s.link(), r.ID).want(t, 0).says(t, groups["read all"])
	nothingMore(t, dst, names)
	delays.end()
	s.stop()
}

// drillGroups has applications that read the topics all the time, and groups that stand still.
func drillGroups(t testing.TB, src kafkatest.Target, prefix, quiet string, topics []string) map[string]string {
	t.Helper()
	out := map[string]string{"read all": prefix + "-done", "in the middle": prefix + "-middle", "live": prefix + "-live", "slow": prefix + "-slow"}
	stand(t, src, out["read all"], at(quiet, 0, 50))
	stand(t, src, out["in the middle"], at(quiet, 0, 20))
	stand(t, src, out["slow"], stands{laneKey(topics[0], 1): 5, laneKey(topics[1], 0): 3, laneKey(topics[2], 0): 0})
	live := ownClient(t, src, kgo.ConsumerGroup(out["live"]), kgo.ConsumeTopics(topics...), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.AutoCommitInterval(100*time.Millisecond))
	ctx := t.Context()
	go func() {
		for ctx.Err() == nil {
			live.PollFetches(ctx)
		}
	}()
	kafkatest.Eventually(t, groupPatience, func() (bool, string) {
		got := standing(t, src, out["live"])
		return len(got) == 6, fmt.Sprintf("the live group stands at %v", got)
	})
	return out
}

// addedDelay is by how much the 99th percentile of record delays during a drill exceeds that before it, beyond the 20 %
// that a drill may add. Both lists are sorted.
func addedDelay(before, during []time.Duration) time.Duration {
	return quantile(during, 0.99) - quantile(before, 0.99)*12/10
}

// delays tells the 99th of a hundred delays while each check ran: where to look if a drill disturbs.
func (r drillReport) delays(m *delayMeter, from time.Time) string {
	at := r.At
	out := "p99 at the start " + p99(m.between(from, at))
	for _, c := range r.Checks {
		next := at.Add(time.Duration(c.Seconds * float64(time.Second)))
		out += ", " + c.Name + " " + p99(m.between(at, next))
		at = next
	}
	return out
}

func p99(ds []time.Duration) string {
	if len(ds) == 0 {
		return "-"
	}
	return quantile(ds, 0.99).Round(100 * time.Microsecond).String()
}

// openings are the opening and the term of each lane.
func (s *service) openings() map[string]string {
	s.t.Helper()
	lanes, err := s.client.Lanes(s.t.Context(), s.link())
	if err != nil {
		s.t.Fatal(err)
	}
	out := map[string]string{"link": fmt.Sprint(s.linkTerm())}
	for _, l := range lanes {
		out[laneKey(l.Topic, l.Partition)] = fmt.Sprintf("opening %d, term %d", l.Opening, l.Term)
	}
	return out
}

// everything is the names of all topics and groups of a cluster.
func everything(t testing.TB, c kafkatest.Target) map[string]bool {
	t.Helper()
	adm, out := kadm.NewClient(c.Admin()), make(map[string]bool)
	topics, err := adm.ListTopicsWithInternal(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	groups, err := adm.ListGroups(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range append(topics.Names(), groups.Groups()...) {
		out[name] = true
	}
	return out
}

// nothingMore fails the test when a cluster has something that a drill made.
func nothingMore(t testing.TB, c kafkatest.Target, names map[string]bool) {
	t.Helper()
	kafkatest.Eventually(t, 10*time.Second, func() (bool, string) { // a broker may list a topic for a moment after it was deleted
		for name := range everything(t, c) {
			if !names[name] && (strings.HasPrefix(name, "lockstep.drill.") || strings.HasPrefix(name, "lockstep-drill-")) {
				return false, "left behind is " + name
			}
		}
		return true, ""
	})
}

// drillReport is what the command prints, as far as this test needs it.
type drillReport struct {
	ID      string    `json:"id"`
	At      time.Time `json:"at"`
	Result  string    `json:"result"`
	Seconds float64   `json:"seconds"`
	Checks  []struct {
		Name     string  `json:"check"`
		Result   string  `json:"result"`
		Detail   string  `json:"detail"`
		Seconds  float64 `json:"seconds"`
		Findings []struct{ Group, Place, Detail string }
	} `json:"checks"`
}

// drill makes one by the command, and expects its exit code.
func (s *service) drill(code int) drillReport {
	s.t.Helper()
	out := s.command("drill", "run", s.link(), "-o", "json")
	if out.code != code {
		s.command("drill", "show", s.link()).want(s.t, 0)
		s.t.Fatalf("exit code %d, want %d\n%s", out.code, code, out)
	}
	var a struct{ Drill drillReport }
	if err := json.Unmarshal([]byte(out.stdout), &a); err != nil {
		s.t.Fatalf("%v\n%s", err, out)
	}
	return a.Drill
}

func (r drillReport) detail(check string) string {
	for _, c := range r.Checks {
		if c.Name == check {
			return c.Detail
		}
	}
	return ""
}

func (r drillReport) findings() string {
	var b strings.Builder
	for _, c := range r.Checks {
		for _, f := range c.Findings {
			fmt.Fprintf(&b, "%s: group %s, %s: %s\n", c.Name, f.Group, f.Place, f.Detail)
		}
	}
	return b.String()
}
