package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// withSourceOffset returns a link that has copied an offsets topic, with one offset of the given age.
func withSourceOffset(t *testing.T, age time.Duration) sharedGroup {
	t.Helper()
	g := newConnectLink(t, "rename: 'a.{topic}'", "")
	compactedTopic(t, g.src, "progress", 3)
	kafkatest.Produce(t, g.src, "progress", 2, []*kgo.Record{{Key: []byte(`["shop",{"server":"shop"}]`), Value: []byte(`{"pos":4}`), Timestamp: time.Now().Add(-age)}})
	g.run(ui.ExitOK, "run --once")
	return g
}

func (g sharedGroup) warnsOfOffsets(want bool, flags string) {
	g.Helper()
	if got := strings.Contains(g.run(ui.ExitOK, "failover plan dr -o json "+flags), "connect_offsets_ahead"); got != want {
		g.Errorf("the plan with flags %q warns: %t, want %t", flags, got, want)
	}
}

func TestConnectOffsets_PlanWarnsIfTheyMayBeAhead(t *testing.T) {
	t.Parallel()
	g := withSourceOffset(t, 0)
	g.warnsOfOffsets(false, "--planned")
	g.warnsOfOffsets(false, "--planned --topics orders,ours,progress")
	g.warnsOfOffsets(true, "--planned --topics orders")
	g.warnsOfOffsets(true, "--planned --topics progress")
	if out, _, _ := lockstep(t).Run("validate", "-c", g.file); !strings.Contains(out, "safe: yes") || strings.Contains(out, "runbook connect") {
		t.Errorf("validate of a healthy link:\n%s", out)
	}
	g.src.Close()
	g.run(ui.ExitOK, "failover run dr --yes", "topic progress", "complete up to about", "lockstep runbook connect")
}

//lockstep:race
func TestConnectOffsets_OldOnesAreNotAhead(t *testing.T) {
	t.Parallel()
	g := withSourceOffset(t, 24*time.Hour)
	g.src.Close()
	g.warnsOfOffsets(false, "")
}
