package releasetest

import (
	"archive/zip"
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/internal/test/kafkatest"
)

// root is the repository, seen from this package.
const root = "../../.."

// storedBy returns the path of the zip file with what a release stored.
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

// treeOf exports a commit and returns its directory.
func treeOf(t *testing.T, commit string) string {
	t.Helper()
	dir := t.TempDir()
	check(t, Export(t.Context(), root, commit, dir))
	return dir
}

// binary builds the lockstep of a tree.
func binary(t *testing.T, tree string, tags ...string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "lockstep")
	check(t, Build(t.Context(), tree, "test", file, tags...))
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

func saveZip(t *testing.T, file, dir string) {
	t.Helper()
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	check(t, w.AddFS(os.DirFS(dir)))
	check(t, w.Close())
	writeFile(t, file, b.Bytes())
}

// unzip returns a new directory with the content of a file.
func unzip(t *testing.T, file string) string {
	t.Helper()
	stored, err := zip.OpenReader(file)
	check(t, err)
	defer stored.Close()
	dir := t.TempDir()
	check(t, os.CopyFS(dir, stored))
	return dir
}

// allow gives the group's user access to a topic.
func allow(t *testing.T, c *kafkatest.Fake, topic string, operations ...kadm.ACLOperation) {
	t.Helper()
	_, err := kadm.NewClient(c.Admin()).CreateACLs(t.Context(), kadm.NewACLs().Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).
		Allow("User:"+group).AllowHosts("*").Operations(operations...))
	check(t, err)
}

// allowed lists the topics and operations that the group's user has access to.
func allowed(t *testing.T, c *kafkatest.Fake) (out []string) {
	t.Helper()
	results, err := kadm.NewClient(c.Admin()).DescribeACLs(t.Context(), kadm.NewACLs().Topics().ResourcePatternType(kadm.ACLPatternAny).
		Allow("User:"+group).AllowHosts().Operations())
	check(t, err)
	for _, result := range results {
		for _, a := range result.Described {
			out = append(out, a.Name+" "+a.Operation.String())
		}
	}
	slices.Sort(out)
	return out
}
