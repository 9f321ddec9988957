package reset

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
)

// Members names the members of up to 20 active groups in p, so that a refusal can say which clients to stop. Groups that
// cannot be described are omitted; the plan still refuses them.
func Members(ctx context.Context, c *kafka.Cluster, p checkpoint.Picture) map[string][]string {
	const mostGroups = 20
	active := slices.DeleteFunc(slices.Sorted(maps.Keys(p.Groups)), func(name string) bool {
		return p.Groups[name].Idle() || !p.Groups[name].Supported()
	})
	coordinators, _ := c.Coordinators(ctx, active[:min(len(active), mostGroups)])
	out := make(map[string][]string)
	for group, broker := range coordinators {
		members, _ := c.Members(ctx, broker, group, string(p.Groups[group].Type))
		for _, m := range members {
			out[group] = append(out[group], fmt.Sprintf("client %s on %s", strconv.Quote(m.ClientID), strings.TrimPrefix(m.Host, "/")))
		}
		slices.Sort(out[group])
	}
	return out
}

// memberlessCommits explains why the offsets of a group without members change.
const memberlessCommits = "a client commits for this group without being a member (assign() with this group.id, a Flink job, another replicator)"

// watchEvery is the pause between two reads of Watch.
const watchEvery = 500 * time.Millisecond

// Watchable returns the moves to pass to Watch: those that changed an existing committed offset.
func Watchable(moves []Move) []Move {
	return xslices.Filter(moves, func(m Move) bool { return m.Done && m.Old >= 0 && m.Old != m.New })
}

// Watch reads the offsets that moves wrote until ctx ends, and returns an error as soon as one is overwritten while its group has
// no members. A broker does not list clients that commit without joining the group, so their next commit is the only sign of them.
func Watch(ctx context.Context, o Offsets, moves []Move) error {
	groups := viableGroups(moves)
	for pause.For(ctx, watchEvery) {
		now := o.Reread(ctx, groups)
		for _, m := range moves {
			g := now.Groups[m.Group]
			if current := committedOffset(g, m.Key); g.Idle() && current >= 0 && current != m.New {
				return fmt.Errorf("%s of group %q was overwritten with %d: %s. Stop that client, then repeat the command",
					m.Key, m.Group, current, memberlessCommits)
			}
		}
	}
	return nil
}
