package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

// A user with no more than the ACLs that validate prints fails back with uncopied records, in both directions.
func TestFailback_WithTheACLsThatValidatePrints(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := guardedPair(t, kafkatest.Kafka4, kafkatest.Kafka4)
	r, c := newRound(t, src, dst, 1)
	c.primaryMore, c.backupUser = sasl("lockstep"), "lockstep"
	kafkatest.Produce(t, src, r.topic, 0, kafkatest.Records(20, 1))
	commitAt(t, src, r.groups, r.topic, 0, 5)
	r.s = newService(t, c)
	missing := func() (onSrc, onDst []string) {
		var all struct{ Checks []permissionCheck }
		decode(t, r.s.command("validate", "-o", "json"), &all)
		for _, check := range all.Checks {
			if strings.Contains(check.What, " backup ") {
				onDst = append(onDst, check.Commands...)
			} else {
				onSrc = append(onSrc, check.Commands...)
			}
		}
		return onSrc, onDst
	}
	onSrc, onDst := missing()
	runLines(t, src, onSrc)
	runLines(t, dst, onDst)
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		left := slices.Concat(missing())
		return len(left) == 0, fmt.Sprint(left)
	})
	for i, old := range []*kafkatest.Cluster{src, dst} {
		link := c.links[i].name
		r.s.command("run", "--once").want(t, 0)
		r.turns("failover", "run", link, "--force")
		kafkatest.Produce(t, old, r.topic, 0, kafkatest.Records(3, 2))
		r.turns("failback", "run", link, "--quiet", "0.3", "--export", t.TempDir()).says(t, "3 records, in")
	}
}
