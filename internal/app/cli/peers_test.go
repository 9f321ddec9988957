package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"lockstep/config"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

//lockstep:race
func TestUnsecuredCluster_StatusAndValidateWarn(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	p := servicetest.StartCluster(t, src, dst, servicetest.LinkLine("dr", "orders"), 1)[0]
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		err := p.Client.Ready(t.Context())
		return err == nil, fmt.Sprint(err)
	})
	for _, line := range []string{"status", "status -o json", "validate", "validate -o json"} {
		if out := lockstep(t).For(p).Want(ui.ExitOK, strings.Fields(line)...).Text(); !strings.Contains(out, config.UnsecuredWarning) {
			t.Errorf("%s does not warn:\n%s", line, out)
		}
	}
	clitest.Edit(t, p.File, "cluster: {", "cluster: {secret: "+strings.Repeat("s", 32)+", ")
	if out := lockstep(t).For(p).Want(ui.ExitOK, "validate").Text(); strings.Contains(out, config.UnsecuredWarning) {
		t.Errorf("validate warns about a file with a secret:\n%s", out)
	}
	if out := lockstep(t).For(p).Want(ui.ExitOK, "status").Text(); !strings.Contains(out, config.UnsecuredWarning) {
		t.Errorf("status must warn until the restart:\n%s", out)
	}
}
