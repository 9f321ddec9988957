package kafkatest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const needsKafkaVariable = "LOCKSTEP_TEST_NEEDS_KAFKA"

func TestRequire_RecordsWhatIsMissing(t *testing.T) {
	if os.Getenv(needsKafkaVariable) != "" {
		Require(t)
		t.Fatal("not skipped")
	}
	const java17 = "echo openjdk 17.0.15 2025-04-15"
	for name, c := range map[string]struct {
		programs map[string]string
		want     string
	}{
		"no Java":    {nil, "needs a JDK, 17 or newer, in PATH; to install it on Debian: .ci/tools --system"},
		"old Java":   {map[string]string{"java": "echo openjdk 11.0.2 2019-01-15"}, "needs a JDK"},
		"no Maven":   {map[string]string{"java": java17}, "needs Maven in PATH; to install it"},
		"no network": {map[string]string{"java": java17, "mvn": "echo 'unknown\nhost'; exit 1"}, "Maven could not fetch jars"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			for program, script := range c.programs {
				if err := os.WriteFile(filepath.Join(dir, program), []byte("#!/bin/sh\n"+script+"\n"), 0o755); err != nil {
					t.Fatal(err)
				}
			}
			run := func(env string, flags ...string) ([]byte, error) {
				cmd := exec.CommandContext(t.Context(), os.Args[0], append(flags, "-test.v", "-test.run=^TestRequire_RecordsWhatIsMissing$")...)
				cmd.Env = []string{needsKafkaVariable + "=1", "PATH=" + dir, "HOME=" + dir, "TMPDIR=" + dir, env}
				return cmd.CombinedOutput()
			}
			if out, err := run("CI="); err != nil || !strings.Contains(string(out), ": "+c.want) || !strings.Contains(string(out), "--- SKIP") {
				t.Fatalf("want a skip with %q: %v\n%s", c.want, err, out)
			}
			if out, err := run("CI=true", "-test.short"); err != nil || !strings.Contains(string(out), "needs java: make ci runs it\n") {
				t.Errorf("with -short: %v\n%s", err, out)
			}
			if out, err := run("LOCKSTEP_E2E=1", "-test.short"); err != nil || !strings.Contains(string(out), ": "+c.want) {
				t.Errorf("as make bench runs it: %v\n%s", err, out)
			}
			if out, err := run("CI=true"); err == nil || !strings.Contains(string(out), "CI=true forbids skipping") {
				t.Errorf("with CI=true: %v\n%s", err, out)
			}
		})
	}
}
