package cli

import (
	"fmt"
	"io"
	"strings"

	"lockstep/api"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
)

// configTroubles prints one line for a configuration that is not the file's.
func configTroubles(out io.Writer, c *api.ConfigStatus) {
	if c == nil {
		return
	}
	if f := c.Failed; f != nil {
		more := ""
		if n := len(f.Faults) - 1; n > 0 {
			more = fmt.Sprintf(" (and %d more; the log and -o json have all)", n)
		}
		what := "the changed configuration is not applied"
		if f.AtStart {
			what = "a part of the configuration is not used"
		}
		ui.Printf(out, "\n%s, since %s: %s%s\n", what, f.At.UTC().Format("2006-01-02 15:04:05Z"), f.Faults[0], more)
	}
	if len(c.Pending) > 0 {
		keys := xslices.Map(c.Pending, func(p api.ConfigChange) string { return p.Key })
		ui.Printf(out, "\napplied at the next start: %s\n", strings.Join(keys, ", "))
	}
}

// clusterTroubles prints a line about the nodes, and one for each that is not as it should be.
func clusterTroubles(out io.Writer, c *api.Cluster) {
	if c == nil {
		return
	}
	for _, w := range c.Warnings {
		ui.Printf(out, "\nwarning: %s\n", w)
	}
	alive := xslices.Count(c.Members, func(m api.ClusterMember) bool { return m.State != api.MemberSilent && m.State != api.MemberUnknown })
	if c.Leader == "" || alive == 0 { // only a leader knows who is alive
		ui.Printf(out, "\nno leader: lanes continue on their nodes but cannot move; this is the view of node %s\n", c.Node)
		ui.Printf(out, "  what to do: start a majority of cluster.peers; if they are lost, see lockstep runbook nodes\n")
		return
	}
	ui.Printf(out, "\n%d of %s alive, %s leads", alive, phrase.GroupedCount(len(c.Members), "node"), c.Leader)
	if unknown := xslices.Count(c.Members, func(m api.ClusterMember) bool { return m.State == api.MemberUnknown }); unknown > 0 {
		ui.Printf(out, "; %d not known yet", unknown)
	}
	if c.Unassigned > 0 {
		ui.Printf(out, "; %s without a node", phrase.GroupedCount(c.Unassigned, "lane"))
	}
	fmt.Fprintln(out)
	if w := quorumWarning(*c); w != "" {
		ui.Printf(out, "  warning: %s\n", w)
	}
	for _, m := range c.Members {
		switch {
		case len(m.Conflict) > 0:
			ui.Printf(out, "  node %s: config_conflict in %s\n", m.ID, strings.Join(m.Conflict, ", "))
			ui.Printf(out, "  what to do: give all nodes the same file; the older one stays active until then\n")
		case m.State == api.MemberSilent && m.HeardSeconds != nil:
			ui.Printf(out, "  node %s: silent, last seen %s ago\n", m.ID, ui.Seconds(m.HeardSeconds))
		case m.State == api.MemberSilent, m.State == api.MemberUnknown:
			ui.Printf(out, "  node %s: %s, not seen since %s became the leader\n", m.ID, m.State, c.Leader)
		case m.State != api.MemberAlive:
			ui.Printf(out, "  node %s: %s\n", m.ID, m.State)
		}
	}
}
