package releasetest

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// root is the repository, seen from this package.
const root = "../../.."

// released returns the path of a file that the released commit made.
func released(name string) string { return filepath.Join("testdata", "released", name) }

// storedBy returns the path of the archive with what a release stored.
func storedBy(commit string) string { return filepath.Join("testdata", "stored", commit[:7]+".zip") }

// updating reports whether the files of the released commit are to be made again.
func updating() bool { return os.Getenv("UPDATE_RELEASED") != "" }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, name string) []byte {
	t.Helper()
	b, err := os.ReadFile(name)
	check(t, err)
	return b
}

func writeFile(t *testing.T, name string, content []byte) {
	t.Helper()
	check(t, os.MkdirAll(filepath.Dir(name), 0o750))
	check(t, os.WriteFile(name, content, 0o600))
}

// releasedTree exports the released commit and returns its directory.
func releasedTree(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	check(t, Export(t.Context(), root, dir))
	return dir
}

// binary builds the lockstep of a tree.
func binary(t *testing.T, tree string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "lockstep")
	check(t, Build(t.Context(), tree, "test", file))
	return file
}

// command prepares a program to run in dir, without Lockstep configuration from the environment.
func command(t *testing.T, dir, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = dir
	cmd.Env = slices.DeleteFunc(cmd.Environ(), func(v string) bool { return strings.HasPrefix(v, "LOCKSTEP_") })
	return cmd
}

// output runs a program that has to succeed, and returns its standard output.
func output(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	cmd := command(t, dir, program, args...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return string(out)
}
