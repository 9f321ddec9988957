package cli

import (
	"testing"

	"lockstep/api"
)

func TestVerdictText_OfALinkThatCannotStart(t *testing.T) {
	t.Parallel()
	for cause, want := range map[string]string{"not_started": "", "source_down": "no failover verdict: plan it"} {
		link := api.Link{Detail: "the link cannot start yet", Causes: []api.Cause{{Kind: cause}}, SafeToFailOver: api.Safety{Answer: "unknown", Because: []string{"plan it"}}}
		if got := verdictText(link); got != want {
			t.Errorf("%s: %q, want %q", cause, got, want)
		}
	}
}
