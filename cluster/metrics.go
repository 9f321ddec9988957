package cluster

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/internal/base/xslices"
)

var (
	descLeaderKnown = desc("lockstep_raft_leader_known", "Whether this node knows who leads the cluster.")
	descIsLeader    = desc("lockstep_raft_is_leader", "Whether this node leads the cluster.")
	descTerm        = desc("lockstep_raft_term", "The Raft term: it counts elections.")
	descApplied     = desc("lockstep_raft_applied_index", "The newest entry of the Raft log that this node has applied.")
	descContact     = desc("lockstep_raft_last_contact_seconds", "How long ago this node heard from the leader; 0 on the leader.")
	descLogBytes    = desc("lockstep_raft_log_bytes", "Size of the Raft log and its snapshots on disk.")
	descPeers       = desc("lockstep_raft_peers", "Nodes that vote, this one included.")
	descUnassigned  = desc("lockstep_lanes_unassigned", "Lanes that can be copied and that are assigned to no live member.")
	descConflict    = desc("lockstep_cluster_config_conflict", "Distinct configuration keys in which any member's file differs from the active configuration.")
	descDiverged    = desc("lockstep_cluster_diverged", "Members whose view differs from the leader's; only the leader knows.")
)

func desc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, nil, nil)
}

// Collector returns the node's metrics.
func (n *Node) Collector() prometheus.Collector { return collector{n} }

type collector struct{ n *Node }

// Describe implements prometheus.Collector.
func (c collector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{descLeaderKnown, descIsLeader, descTerm, descApplied, descContact, descLogBytes, descPeers, descUnassigned, descConflict, descDiverged} {
		out <- d
	}
}

// Collect implements prometheus.Collector. It omits Raft's values while they are unknown.
func (c collector) Collect(out chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64) { out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v) }
	v, _ := c.n.View()
	leader := c.n.Leader()
	gauge(descLeaderKnown, xslices.OneIf(leader.ID != ""))
	gauge(descIsLeader, xslices.OneIf(c.n.checkLeader() == nil))
	gauge(descUnassigned, float64(c.n.Unassigned(time.Now())))
	gauge(descConflict, float64(v.conflicts()))
	gauge(descDiverged, float64(len(c.n.Diverged())))
	gauge(descLogBytes, float64(c.n.disk.bytes()))
	if !c.n.raftStarted.Load() {
		return
	}
	r := c.n.raft
	gauge(descTerm, float64(r.CurrentTerm()))
	gauge(descApplied, float64(r.AppliedIndex()))
	if conf := r.GetConfiguration(); conf.Error() == nil {
		gauge(descPeers, float64(len(conf.Configuration().Servers)))
	}
	switch heard := r.LastContact(); {
	case c.n.checkLeader() == nil:
		gauge(descContact, 0)
	case !heard.IsZero():
		gauge(descContact, time.Since(heard).Seconds())
	}
}

// conflicts counts the distinct keys in which any member's file differs from the active configuration.
func (v *View) conflicts() int {
	keys := make(map[string]bool)
	for _, m := range v.Members {
		for _, k := range v.Conflict(m) {
			keys[k] = true
		}
	}
	return len(keys)
}
