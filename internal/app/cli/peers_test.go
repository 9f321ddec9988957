package cli

import (
	"testing"

	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

func TestOpenPeerPort_StopsTheServiceButNoFailover(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := withOrders(t, ordersLinks)
		p.Run(ordersLinks)
		p.Await("dr:orders/0 copying")
		p.Stop()
		clitest.Edit(t, p.File, "api: {", `cluster: {listen: "0.0.0.0:7481", peers: ["n1=127.0.0.1:7481"]}`+"\napi: {")
		r := lockstep(t).For(p)
		for _, line := range []string{"validate", "run"} {
			r.Line(ui.ExitUsage, line, "cluster.listen", "needs cluster.secret or cluster.tls")
		}
		r.Line(ui.ExitOK, "failover run dr --yes")
	})
}
