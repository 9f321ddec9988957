package offsets

import (
	"context"
	"fmt"

	"lockstep/api"
	"lockstep/checkpoint/reset"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/kafka"
)

// checkOrigin rejects a file that was exported from another cluster than c, on which its offsets would be committed unchanged.
func checkOrigin(ctx context.Context, c *kafka.Cluster, side, name string, origin reset.Origin) error {
	id, err := c.ID(ctx)
	if err != nil {
		return fmt.Errorf("read the id of cluster %s: %w", c.Name(), err)
	}
	if id == origin.ClusterID {
		return nil
	}
	remedy := "If they are the source's, translate them with lockstep offsets import --translate, or commit them there with --side source"
	if side == sideSource {
		remedy = "If they are the target's, commit them there with --side target"
	}
	return ui.Refused(fmt.Errorf("nothing was done: %s has offsets of %s, not of cluster %s (id %s). %s. %s", name, origin, c.Name(), id, remedy, originOverride))
}

const originOverride = `If both clusters have every record at the same offset, remove "cluster_id" from the file`

// checkSourceOrigin rejects a file that is to be translated and was not exported from the cluster that the link copied. The
// state topic names that cluster, so it need not be reachable.
func checkSourceOrigin(ctx context.Context, o *standby.Offline, link, name string, origin reset.Origin) error {
	l, err := o.Open(ctx, link)
	if err != nil {
		return err
	}
	claim, ok := l.View.Claim()
	switch {
	case origin.ClusterID == "" || !ok || claim.SourceCluster == "" || claim.SourceCluster == origin.ClusterID:
		return nil
	case claim.TargetCluster == origin.ClusterID:
		return ui.Refused(fmt.Errorf("nothing was done: %s has offsets of %s, which is the target of link %s. Import it without --translate", name, origin, link))
	}
	return ui.Refused(fmt.Errorf("nothing was done: %s has offsets of %s, but link %s copies from the cluster with id %s. Name the link that copies from that cluster. %s",
		name, origin, link, claim.SourceCluster, originOverride))
}

// unknownOrigin returns the warnings about a file that does not name its cluster and is committed unchanged on c.
func unknownOrigin(ctx context.Context, c *kafka.Cluster, name string, file reset.File) []string {
	warnings := []string{fmt.Sprintf("%s does not name its cluster: the offsets are committed on %s without translation", name, c.Name())}
	var parts []kafka.Part
	for k := range file.LogEnds {
		parts = append(parts, kafka.Part{Topic: k.Topic, Partition: k.Partition})
	}
	if len(parts) == 0 {
		return warnings
	}
	ends := c.ListOffsets(ctx, parts, kafka.AtEnd, false)
	for _, p := range file.Positions {
		if end, ok := ends[kafka.Part{Topic: p.Topic, Partition: p.Partition}]; ok && end.Err == nil && file.LogEnds[p.Key] > end.Offset {
			return append(warnings, fmt.Sprintf("line %d: LOG-END-OFFSET %d of %s is beyond the high watermark on %s, %d: the file seems to describe another cluster; "+
				"offsets of the source need lockstep offsets import --translate", p.Line, file.LogEnds[p.Key], p.Key, c.Name(), end.Offset))
		}
	}
	return warnings
}

// checkDirection rejects an export of the cluster that translate would translate into.
func checkDirection(ctx context.Context, b api.Backend, q translateQuery, origin reset.Origin) error {
	if origin.Cluster == "" {
		return nil
	}
	var source, target string
	switch b := b.(type) {
	case *standby.Offline:
		source, target = b.LinkConfig(q.link).Source, b.LinkConfig(q.link).Target
	case *api.Client:
		link, err := b.Link(ctx, q.link)
		if err != nil {
			return err
		}
		source, target = link.Source, link.Target
	}
	switch {
	case !q.reverse && origin.Cluster == target:
		return ui.Refused(fmt.Errorf("standard input has offsets of %s, the target of link %s: add --reverse", origin, q.link))
	case q.reverse && origin.Cluster == source:
		return ui.Refused(fmt.Errorf("standard input has offsets of %s, the source of link %s: remove --reverse", origin, q.link))
	}
	return nil
}
