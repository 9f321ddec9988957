package service

import (
	"context"

	"lockstep/api"
)

// DrillFirstLink runs the drill that the first link of a node runs on its schedule.
func DrillFirstLink(ctx context.Context, n *Node) { n.links.now()[0].link.runDrill(ctx) }

// OverviewOfFirstLink makes the overview of a node's first link, without reusing an earlier one.
func OverviewOfFirstLink(n *Node) api.LinkOverview {
	n.overviews.mu.Lock()
	defer n.overviews.mu.Unlock()
	return n.links.now()[0].overview()
}
