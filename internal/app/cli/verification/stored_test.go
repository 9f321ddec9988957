package verification

import (
	"io"
	"strings"
	"testing"

	"lockstep/api"

	"lockstep/internal/app/cli/command"
)

func TestAcknowledge_RejectsWrongFlags(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"--acknowledge":                         "needs --reason",
		"--reason why":                          "--reason needs --acknowledge",
		"--acknowledge --reason why --since 1h": "--since cannot be used with --acknowledge",
		"--acknowledge --reason " + strings.Repeat("x", api.MaxAcknowledgeReason+1): "the limit is 500",
	} {
		cmd := Command(command.NewEnv(io.Discard, io.Discard))
		cmd.SetOut(io.Discard)
		cmd.SetErr(io.Discard)
		cmd.SetArgs(append([]string{"dr"}, strings.Fields(args)...))
		if err := cmd.Execute(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: %v, want %q", args, err, want)
		}
	}
}
