package cli

import (
	"strings"
	"testing"

	"lockstep/api"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

func TestFailback_LeavesTheLinkIdleAndItsFailoverVisible(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := startPair(t)
		lockstep(t).For(p).Want(ui.ExitOK, "failover", "run", "dr", "--force", "-y")
		lockstep(t).For(p).Want(ui.ExitOK, "validate").Contains("the link was failed over")
		lockstep(t).For(p).Want(ui.ExitOK, "failback", "run", "dr", "-y")
		awaitOutput(t, p, "status", `(?m)^dr .* idle`)
		awaitOutput(t, p, "links list", `(?m)^dr .* idle`)
		lockstep(t).For(p).Want(ui.ExitOK, "links", "list", "-o", "csv").Contains("closed,other_direction")
		lockstep(t).For(p).Want(ui.ExitOK, "validate").Contains("link dr mirrors: idle until a failback")

		said := lockstep(t).For(p).Want(ui.ExitOK, "failover", "status", "dr").Text()
		mustContain(t, said, "newest run, a failback")
		if out, errs, _ := lockstep(t).Run(lastCommand(said)...); !strings.HasPrefix(out, "failover ") {
			t.Errorf("%s\nleads to: %s%s", said, out, errs)
		}
	})
}

//lockstep:race
func TestLag_ExplainsAnEmptyTable(t *testing.T) {
	t.Parallel()
	_, errs, _ := lockstep(t).Run("lag", "--server", lagBackend{link: api.Link{Name: "dr"}}.serve(t))
	mustContain(t, errs, "no lanes", "starting")
	_, errs, _ = lockstep(t).Run("lag", "--topic", "other", "--server", cannedService(t))
	mustContain(t, errs, "no lanes")
}

func TestValidate_FarSourceOfAPairFitsOneScreen(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		head, _, _ := strings.Cut(clitest.ReadFile(t, configFor(t, farFake(t, "a", nil), kafkatest.NewFake(t))), "links:")
		out, errs, _ := lockstep(t).Run("validate", "--width", "80", "-c", clitest.TempFile(t, "lockstep.yaml", head+`links:
  - {name: dr, source: primary, target: backup, topics: {include: [orders]}}
  - {name: dr-back, reverse_of: dr, source: backup, target: primary, topics: {include: [orders]}}`))
		t.Log("\n" + out + errs)
		saysOnce(t, out, "cluster primary socket buffers", "socket.send.buffer.bytes=-1", "socket.receive.buffer.bytes=-1")
		mustContain(t, out, "no duplicates after a crash")
		if n := strings.Count(out, "\n"); n >= 24 && !strings.Contains(out, "cluster backup socket buffers") { // a busy machine adds that
			t.Errorf("%d lines", n)
		}
	})
}
