package command

import (
	"io/fs"
	"strings"
	"testing"

	"lockstep/api"
	"lockstep/internal/app/ui"
)

func TestTokenAdvice(t *testing.T) {
	t.Parallel()
	who := api.WhoAmI{TokenFile: "/my data/api.token", TokenOwner: "lockstep"}
	const flag = "--token-file '/my data/api.token'"
	for _, c := range []struct {
		line       string
		unreadable error
		want       string
	}{
		{"links pause dr", nil, "\n    lockstep links pause dr " + flag},
		{"links pause dr -c a.yaml", fs.ErrPermission, "\n    sudo -u lockstep lockstep links pause dr -c a.yaml " + flag},
		{"console --token-file old --token-file=older -o json", nil, "\n    lockstep console -o json " + flag},
		{"groups accept -- -g", nil, "\n    lockstep groups accept " + flag + " -- -g"},
		{"console", fs.ErrNotExist, "token"},
	} {
		var out strings.Builder
		ui.Printf(ui.WithWidth(&out, 40), "%s", tokenAdvice(strings.Fields(c.line), who, c.unreadable))
		if !strings.HasSuffix(out.String(), c.want) {
			t.Errorf("%s: got %q, want %q", c.line, out.String(), c.want)
		}
	}
}
