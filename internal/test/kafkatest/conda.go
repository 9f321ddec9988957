package kafkatest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// CondaProgram returns the path of a program from a package of conda-forge, given as NAME=VERSION. Its first use installs
// the package in the user's cache. If it cannot, it skips the test as Require does.
func CondaProgram(t testing.TB, pkg, program string) string {
	t.Helper()
	dir, unlock, err := lockCache(strings.Replace(pkg, "=", "-", 1))
	if err != nil {
		t.Fatal(err)
	}
	defer unlock()
	env := filepath.Join(dir, "env")
	path, ready := filepath.Join(env, "bin", program), filepath.Join(env, "ready")
	if _, err := os.Stat(ready); err == nil {
		return path
	}
	if _, err := exec.LookPath("micromamba"); err != nil {
		CannotRun(t, "needs micromamba in PATH, to fetch servers from conda-forge; install it as the Mamba project describes, or with: brew install micromamba")
	}
	os.RemoveAll(env) // of an interrupted install
	download(t, pkg, "", "micromamba", "create", "--quiet", "--yes", "--prefix", env, "--override-channels", "--channel", "conda-forge", pkg)
	if err := os.WriteFile(ready, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}
