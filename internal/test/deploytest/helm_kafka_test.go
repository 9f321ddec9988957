package deploytest

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

const helmPartitions = 6

// copies writes to every partition of a topic, and waits until the target is equal.
func (r *release) copies(topic string) {
	r.t.Helper()
	for p := range int32(helmPartitions) {
		kafkatest.Produce(r.t, r.src, topic, p, kafkatest.Records(50, uint64(p)))
	}
	copied(r.t, r.src, r.dst, topic)
}

func (r *release) topic(name string) string {
	r.t.Helper()
	return kafkatest.CreateTopic(r.t, r.src, kafkatest.TopicOptions{Name: name, Partitions: helmPartitions})
}

// settled waits until all three pods vote and copy their share, and returns the status and the leader's index.
func (r *release) settled() (s nodeStatus, leader int) {
	r.t.Helper()
	s = r.awaitStatus(r.pods[0], func(s nodeStatus) bool {
		lanes := s.Links[0].Lanes
		return len(s.Cluster.Members) == 3 && lanes.Total > 0 && lanes.ByState["copying"] == lanes.Total &&
			!slices.ContainsFunc(s.Cluster.Members, func(m memberStatus) bool { return !m.Voter || m.State != "alive" || m.Lanes == 0 })
	})
	return s, slices.IndexFunc(r.pods, func(p *pod) bool { return p.name == s.Cluster.Leader })
}

// The steps share one release, and each starts where the last one ended.
func TestHelm_ThreePodsOnRealKafka(t *testing.T) {
	kafkatest.Long(t)
	r := newRelease(t)
	const first = `config: {links: [{name: dr, source: primary, target: backup, topics: {include: [orders]}}]}`
	orders := r.topic("orders")
	r.apply(first)
	r.copies(orders)
	installed, leader := r.settled()
	for _, p := range r.pods {
		for _, c := range []struct {
			role, route string
			want        int
		}{{"", "/", 200}, {"", "/api/v1/status", 401}, {"viewer", "/api/v1/status", 200}, {"operator", "/api/v1/cluster/backup", 403}} {
			if code, body := r.call(p, c.role, http.MethodGet, c.route, ""); code != c.want {
				t.Errorf("%s: GET %s as %q: %d, want %d: %s", p.name, c.route, c.role, code, c.want, body)
			}
		}
	}

	t.Log("SIGTERM hands the leader's lanes over before it exits")
	r.pods[leader].stop()
	if log := readFile(t, r.pods[leader].logFile); strings.Contains(log, "no node took over") || strings.Contains(log, "cannot hand over") {
		t.Errorf("lanes were not handed over:\n%s", log)
	}
	r.copies(orders)
	r.create(leader)
	r.pods[leader].awaitReady()
	if s, _ := r.settled(); s.Links[0].Term != installed.Links[0].Term {
		t.Errorf("a lane was sealed: the term was %v, and is %v", installed.Links[0].Term, s.Links[0].Term)
	}

	t.Log("a follower, and then the leader, returns without its volume")
	for _, afterLeader := range []int{1, 0} {
		_, leader = r.settled()
		r.loseVolumes((leader + afterLeader) % 3)
		r.awaitReady()
		r.copies(orders)
		if s, _ := r.settled(); s.Cluster.ID != installed.Cluster.ID {
			t.Fatalf("the cluster was %s, and is %s", installed.Cluster.ID, s.Cluster.ID)
		}
	}

	t.Log("a changed link reloads")
	before := slices.Clone(r.pods)
	r.apply(strings.Replace(first, "[orders]", "[orders, payments]", 1))
	r.copies(r.topic("payments"))
	if r.settled(); !slices.Equal(before, r.pods) {
		t.Error("pods were replaced")
	}

	t.Log("an update completes although the old pods reject its file, which needs a new Secret")
	r.secrets["renewed-user"] = r.secrets["primary-user"]
	r.replaced = func() {
		r.copies(orders)
		kafkatest.Eventually(t, patience, func() (bool, string) {
			return strings.Contains(readFile(t, before[0].logFile), "the changed configuration is not applied"), "the last old pod has not rejected the file"
		})
	}
	r.apply(`{secrets: [primary-cluster-ca-cert, renewed-user, backup-cluster-ca-cert, backup-user],
  config: {clusters: {primary: {sasl: {password: "file:/secrets/renewed-user/password"}}}}}`)
	r.copies(r.topic("invoices"))
	r.settled()

	t.Log("without the source and the quorum, the last pod keeps serving")
	r.src.Kill(t, 1)
	r.pods[1].kill()
	r.pods[2].kill()
	last := r.pods[0]
	r.awaitStatus(last, func(s nodeStatus) bool { return s.Cluster.Leader == "" })
	if code, body := last.get("/readyz"); code != http.StatusServiceUnavailable {
		t.Errorf("/readyz without a quorum: %d %s", code, body)
	}
	last.mustStayInService()
	if out, _ := last.command(t.Context(), strings.Fields("lockstep failover plan dr")).CombinedOutput(); !strings.Contains(string(out), "failover of link dr") {
		t.Errorf("no plan without a quorum: %s", out)
	}

	t.Log("pods that start while the source is down become ready, and fail over")
	last.kill()
	r.create(0)
	kafkatest.Eventually(t, readyIn, func() (bool, string) { return r.pods[0].passes(last.spec.Containers[0].Liveness) })
	if ok, _ := r.pods[0].passes(last.spec.Containers[0].Startup); ok {
		t.Error("a pod has started without a quorum, so an update would stop the next one")
	}
	r.create(1)
	r.create(2)
	for _, p := range r.pods {
		p.awaitReady()
		if code, body := p.get("/readyz"); code != http.StatusServiceUnavailable {
			t.Errorf("%s: /readyz without the source: %d %s", p.name, code, body)
		}
	}
	follower := r.pods[0]
	if r.awaitStatus(follower, func(s nodeStatus) bool { return s.Cluster.Leader != "" }).Cluster.Leader == follower.name {
		follower = r.pods[1]
	}
	if code, body := r.call(follower, "admin", http.MethodPost, "/api/v1/links/dr/failover", `{"force":true}`); code != http.StatusOK {
		t.Fatalf("failover: %d %s", code, body)
	}
	r.awaitStatus(follower, func(s nodeStatus) bool { return s.Links[0].State == "failed_over" })
	for _, p := range r.pods {
		p.mustStayInService()
	}
}

func TestHelm_ScalesAndLosesVolumes(t *testing.T) {
	kafkatest.Long(t)
	r := newRelease(t)
	orders := r.topic("orders")
	for _, step := range []struct {
		name string
		do   func()
	}{
		{"install", func() { r.apply("replicas: 1") }},
		{"lost volume", func() { r.loseVolumes(0) }},
		{"1 to 3", func() { r.apply("replicas: 3") }},
		{"3 to 1", func() { r.apply("replicas: 1") }},
		{"1 to 3 with the old volumes", func() { r.apply("replicas: 3") }},
		{"two volumes lost, and the third deleted", func() {
			r.loseVolumes(1, 2)
			kafkatest.Eventually(t, patience, func() (bool, string) {
				log := readFile(t, r.pods[1].logFile)
				return strings.Contains(log, "waiting to be admitted"), log
			})
			r.loseVolumes(0)
		}},
	} {
		step.do()
		r.awaitReady()
		ready := time.Now()
		r.copies(orders)
		t.Logf("%s: copying %s after the pods were ready", step.name, time.Since(ready).Round(time.Second))
		if len(r.pods) == 3 {
			r.settled()
		}
		for _, p := range r.pods {
			p.mustStayInService()
		}
	}
}
