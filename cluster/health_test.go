package cluster

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/internal/base/xslices"
)

// All members have the same view, whichever of them began with a snapshot, and the leader finds out when one has not.
//
//lockstep:race
func TestHealth_DivergedIsFound(t *testing.T) {
	t.Parallel()
	r := newRing(t, 3)
	r.change = func(o *Options) { o.Timing.Compare = 200 * time.Millisecond }
	r.start("n1", "n2", "n3")
	leader := r.leader()
	for i := range 30 {
		if _, err := r.stopLink(r.ids()[i%3], i); err != nil {
			t.Fatal(err)
		}
	}
	r.awaitLinks(nil)
	if d := r.nodes[leader].Diverged(); len(d) > 0 {
		t.Errorf("%v are of another mind, it is said", d)
	}
	strange := r.others(leader)[0]
	f := r.nodes[strange].fsm
	f.mu.Lock()
	d := newDraft(f.view, f.view.Index)
	d.stop("nobody wanted this", "a bug")
	other := d.finish(f.view)
	f.recent.next = (f.recent.next + len(f.recent.ring) - 1) % len(f.recent.ring) // in the place of the right one
	f.setLocked(other)
	f.mu.Unlock()
	r.await("the leader says that "+strange+" has diverged", func() (bool, string) {
		d := r.nodes[leader].Diverged()
		return slices.Equal(d, []string{strange}), fmt.Sprint(d)
	})
	if got := gathered(t, r.nodes[leader].Node)["lockstep_cluster_diverged"]; got != 1 {
		t.Errorf("lockstep_cluster_diverged is %v", got)
	}
	// The repair that the message names.
	r.end(strange)
	r.dirs[strange] = t.TempDir()
	r.start(strange)
	r.await("all agree again", func() (bool, string) {
		d := r.nodes[leader].Diverged()
		v, _ := r.nodes[strange].View()
		return len(d) == 0 && len(v.Stopped) == 30, fmt.Sprint(d, v)
	})
}

// gathered returns the node's figures by name.
func gathered(t *testing.T, n *Node) map[string]float64 {
	t.Helper()
	reg := prometheus.NewPedanticRegistry()
	reg.MustRegister(n.Collector())
	all, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]float64{}
	for _, f := range all {
		out[f.GetName()] = f.GetMetric()[0].GetGauge().GetValue()
	}
	return out
}

//lockstep:race
func TestCollector_TellsOfTheCluster(t *testing.T) {
	t.Parallel()
	r := newRing(t, 3)
	r.change = func(o *Options) {
		o.Member.File = map[string]string{"links[dr]": "1", "links[dr].start": "1"}
		if o.Member.ID == "n3" {
			o.Member.File = map[string]string{"links[dr]": "1", "links[dr].start": "2"}
		}
		o.Member.Config = o.Member.File
	}
	n, err := Start(t.Context(), r.options("n1"))
	if err != nil {
		t.Fatal(err)
	}
	if got := gathered(t, n); got["lockstep_raft_leader_known"] != 0 || got["lockstep_raft_is_leader"] != 0 {
		t.Errorf("before it takes part: %v", got)
	}
	n.wire.stopDialing()
	if err := n.wire.ln.Close(); err != nil {
		t.Fatal(err)
	}
	if err := n.close(); err != nil {
		t.Fatal(err)
	}
	r.start("n1", "n2", "n3")
	leader := r.leader()
	r.offer(leader, 6)
	for _, id := range r.ids() {
		r.await("figures of "+id, func() (bool, string) {
			got := gathered(t, r.nodes[id].Node)
			want := map[string]float64{"lockstep_raft_leader_known": 1, "lockstep_raft_is_leader": xslices.OneIf(id == leader), "lockstep_raft_peers": 3,
				"lockstep_lanes_unassigned": 0, "lockstep_cluster_config_conflict": 1, "lockstep_cluster_diverged": 0}
			for name, v := range want {
				if got[name] != v {
					return false, fmt.Sprint(name, " is not ", v, ": ", got)
				}
			}
			v, _ := r.nodes[id].View()
			ok := got["lockstep_raft_term"] >= 2 && got["lockstep_raft_applied_index"] >= float64(v.Index) && got["lockstep_raft_log_bytes"] > 10_000 &&
				got["lockstep_raft_last_contact_seconds"] < 10 && len(v.Topics) == 1
			return ok, fmt.Sprint(got)
		})
	}
	for _, id := range r.others(leader) {
		r.end(id)
	}
	r.await("nobody leads", func() (bool, string) {
		got := gathered(t, r.nodes[leader].Node)
		return got["lockstep_raft_leader_known"] == 0 && got["lockstep_raft_is_leader"] == 0, fmt.Sprint(got)
	})
}
