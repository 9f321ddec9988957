package failover

import (
	"encoding/json"
	"slices"
	"testing"

	"lockstep/checkpoint"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

func TestJudge_ItemsHaveSubjectsAndCounts(t *testing.T) {
	t.Parallel()
	for kind, c := range map[string]struct {
		change                 func(*Picture)
		reason, item, subjects string
	}{
		"group_skips": {func(p *Picture) {
			p.Groups[0].State, p.Groups[0].Target, p.Groups[0].Again = checkpoint.StateMovedOnTarget, 9, -4
		}, "", "billing skips 4 records", `[{"group":"billing","records":4}]`},
		"gap": {func(p *Picture) {
			p.Lanes[0].State.Gaps = []model.Gap{{Lane: p.Lanes[0].Lane, From: 20, To: 30, Records: 7, Reason: "skipped: too large"}}
		}, "skipped", "orders/0 offsets 20 to 29", `[{"topic":"orders","partition":0,"range":{"from":20,"to":30},"records":7,"offsets":10}]`},
		"configs_differ": {func(p *Picture) {
			p.Promotes = map[drift.Kind]drift.Outcome{drift.Config: {Items: []drift.Item{{Kind: drift.Config, Topic: "orders", Name: "max.message.bytes", State: drift.Kept}}}}
		}, "kept", "orders max.message.bytes", `[{"topic":"orders","config":"max.message.bytes"}]`},
		"below_min_isr": {func(p *Picture) {
			part := kafka.PartMeta{Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1}}
			p.Target = brokerStates{addresses: map[int32]string{1: "a:1"}}.health([]writtenPartition{{part, RoleMirror, "orders", "orders"}}, nil)
		}, "mirror", "orders/0", `[{"topic":"orders","partition":0,"brokers":[{"id":2,"state":"down"}]}]`},
	} {
		p := healthy(t)
		c.change(&p)
		found := Judge(p, model.FailoverOptions{})
		i := slices.IndexFunc(found, func(f model.Finding) bool { return f.Kind == kind })
		if i < 0 {
			t.Errorf("no %s in %q", kind, found)
			continue
		}
		subjects, err := json.Marshal(found[i].Subjects)
		if f := found[i]; err != nil || f.Reason != c.reason || !slices.Equal(f.Items, []string{c.item}) || string(subjects) != c.subjects {
			t.Errorf("%s: reason %q, items %q, subjects %s (%v); want %q, %q, %s", kind, f.Reason, f.Items, subjects, err, c.reason, c.item, c.subjects)
		}
	}
}
