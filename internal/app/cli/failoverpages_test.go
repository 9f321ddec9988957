package cli

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockstep/internal/test/kafkatest"
)

// hookVarying are the values in a hook's input that differ from run to run.
var hookVarying = regexp.MustCompile(`"(id|by|host|at|began|as_of)":"[^"]*"`)

// The three commands of a failback lead back to the first direction.
func TestOnCall_FailbackPageRunsAsPrinted(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	o := newOperator(t, "")
	o.follow("failback", "Before you start", "Failback", "Check")
	o.sh("lockstep failover run dr")
	o.run("failback plan", "safe: yes")
	o.run("failback run")
	o.copies(o.backup, o.primary)
	o.pending = slices.Concat(o.pending[1:], o.pending[:1]) // the page checks the first failback
	o.watch("status", "dr primary backup idle", "dr-back backup primary copying")
	o.run("verify", "dr-back")
	o.run("switchover", "primary is active")
	o.copies(o.primary, o.backup)
}

// The page's hook runs in a failover, and gets the page's JSON.
func TestFailoverPage_HookGetsThePrintedJSON(t *testing.T) {
	t.Parallel()
	blocks := map[string]string{}
	for _, m := range fencedBlocks.FindAllStringSubmatch(pageText(t, "failover#hooks"), -1) {
		blocks[m[1]] = m[2]
	}
	o := newOperator(t, strings.NewReplacer("/etc/lockstep/", "./", "/var/log/lockstep", ".").Replace(blocks["yaml"]))
	o.page = "failover#hooks"
	o.write("save-run", blocks["sh"])
	o.write("move-dns", "#!/bin/sh\necho \"moved to $1\"\n")
	o.sh(o.quoted(`lockstep failover run dr --reason "rehearsal"`), "saved the run in ./failover-", "moved to backup")

	files, _ := filepath.Glob(filepath.Join(o.dir, "failover-*.json"))
	if len(files) != 1 {
		t.Fatalf("the hook saved %q", files)
	}
	saved, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	for field := range strings.SplitSeq(strings.NewReplacer(" ", "", "}", "", "\n", "").Replace(blocks["json"][1:]), ",") {
		mustContain(t, string(saved), field)
	}
	whole, err := os.ReadFile("testdata/hook-input.json")
	if err != nil {
		t.Fatal(err)
	}
	var want bytes.Buffer
	if err := json.Compact(&want, whole); err != nil {
		t.Fatal(err)
	}
	stable := func(text string) []string {
		return strings.Split(hookVarying.ReplaceAllString(strings.ReplaceAll(text, "/etc/lockstep/", "./"), "$1"), ",")
	}
	if d := cmp.Diff(stable(want.String()), stable(string(saved))); d != "" {
		t.Errorf("-want +saved\n%s\n%s", d, saved)
	}
}
