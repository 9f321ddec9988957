package cli

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"

	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

func denyTopic(c *kafkatest.Fake, topic string) {
	c.Fault(kfake.Fault{Topic: topic, Err: kerr.TopicAuthorizationFailed, Count: -1})
}

func TestValidate_PrintsTheACLsOfAFailback(t *testing.T) {
	t.Parallel()
	g := newSharedGroup(t)
	denyTopic(g.dst, "lockstep.dr.tail")
	denyTopic(g.src, "lockstep.back.tail")
	const operations = "--operation Create --operation Read --operation Write --topic "
	g.run(ui.ExitOK, "validate", "cluster b for a failback of link dr", operations+"lockstep.dr.tail", "cluster a for a failback of link back", operations+"lockstep.back.tail")
	g.edit("  - {name: back", "#")
	if said := g.run(ui.ExitOK, "validate"); strings.Contains(said, ".tail") {
		t.Error("a link without a reverse link is told of the ACLs of a failback")
	}
}
