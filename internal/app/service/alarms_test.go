package service_test

import (
	"testing"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
)

//lockstep:race
func TestGroupAlarms_ReloadTurnsThemOffAndOn(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		const link = "  - name: dr\n    source: a\n    target: b\n    topics: {include: [orders]}\n"
		raised := func(l api.LinkStatus) bool { return l.Link.Alarms.Critical > 0 }
		p := startWithOrders(t, 1, "")
		kafkatest.Produce(t, p.Src, "orders", 0, kafkatest.Records(100, 2))
		await(t, p, dr, raised)

		p.Reload(link + "    groups: {alarms: false}\n")
		await(t, p, dr, func(l api.LinkStatus) bool { return l.Link.Alarms == api.AlarmCounts{} })
		if g := expect[api.Groups](t, p, 200, dr+"/groups", "").Groups[0]; len(g.Alarms) > 0 || g.State != "synced" || *g.LagRecords != 113 {
			t.Errorf("without alarms, the group is %+v", g)
		}

		p.Reload(link)
		await(t, p, dr, raised)
		if n := p.Claims("dr"); n != 1 {
			t.Errorf("the link started %d times", n)
		}
	})
}
