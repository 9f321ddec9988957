package service

import (
	"context"

	"lockstep/api"
)

// DrillFirstLink runs the drill that the first link of a node runs on its schedule.
func DrillFirstLink(ctx context.Context, n *Node) {
	n.links.now()[0].link.drillRunner.runScheduled(ctx)
}

// OverviewOfFirstLink makes the overview of a node's first link, without reusing an earlier one or its verdict.
func OverviewOfFirstLink(n *Node) api.LinkOverview {
	n.overviews.mu.Lock()
	defer n.overviews.mu.Unlock()
	r := n.links.now()[0]
	r.assessed = cachedAssessment{}
	return r.overview(n.overviews.laneBuffers())
}

// RecordTraffic takes the samples that a node takes while no console is open.
func RecordTraffic(n *Node) { n.overviews.record(n.links.now()) }

// ReadTokenFrom lets a test take the data directory away without revoking the token.
func (n *Node) ReadTokenFrom(file string) {
	n.tokens.mu.Lock()
	defer n.tokens.mu.Unlock()
	n.tokens.file = file
}
