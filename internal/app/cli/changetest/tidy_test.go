package changetest

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

func TestGroups_DeletingTheOldGroupOfMovedConsumersIsNoAlarm(t *testing.T) {
	for name, running := range map[string]bool{"they run": true, "they have stopped": false} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				w.src.commitFor(groupOf(orders), orders, 1, 2) // a partition in which the consumers commit nothing on the target
				w.synced()
				member := w.dst.join(orders)
				w.dst.commitAs(member, orders, 3)
				if !running {
					member.Close()
				}
				w.node.Stop()
				w.src.deleteGroup(orders)
				if plan := w.must("failover", "plan", w.link, "--planned"); strings.Contains(plan, groupOf(orders)) {
					w.t.Errorf("without a node, the plan names the group:\n%s", plan)
				}
				w.node.Run(w.links)
				w.await(w.shows("copying", "yes", ""))
				w.failOver()
				if got := w.dst.committed(orders); got != 3 {
					w.t.Errorf("the group resumes at %d", got)
				}
			}, orders)
		})
	}
}

func TestGroups_ADeletedGroupThatHasNotMovedIsHeld(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.src.deleteGroup(orders)
		w.await(w.hasCause("suspect_source", true))
		plan, _ := w.run("failover", "plan", w.link, "--planned", "-o", "json")
		w.says(plan, `"safe": "no"`, `"state": "suspect_source"`)
		if strings.Contains(plan, `"again": 2`) {
			w.t.Errorf("the target's offset is right, and the plan counts records that are read again:\n%s", plan)
		}
	}, orders)
}

// The group's members on the target read the topic of a wave. Its other topic has not moved.
func TestGroups_AWaveDoesNotExcuseTheLossOfOtherOffsets(t *testing.T) {
	simulate(t, func(w *world) {
		w.src.commitFor(groupOf(orders), steady, 0, 1)
		w.synced()
		w.failOver("--topics", orders)
		w.dst.commitAs(w.dst.join(orders), orders, 3)
		w.src.deleteGroup(orders)
		w.await(w.hasCause("suspect_source", true))
	}, orders)
}

func (c *cluster) commitFor(group, topic string, partition int32, next int64) {
	c.t.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(topic, partition, next, -1)
	c.check(c.admin.CommitAllOffsets(c.t.Context(), group, offsets))
}
