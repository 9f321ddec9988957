package releasetest

import (
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"lockstep/config"
	"lockstep/internal/base/xslices"
)

// In a rolling upgrade, a node whose digest of the same file differs gets no lanes.
func TestDigest_EqualsThatOfTheRelease(t *testing.T) {
	t.Parallel()
	dir := filepath.Join("testdata", "digest")
	recorded := filepath.Join(dir, "released.json")
	if updating() {
		cmd := exec.CommandContext(t.Context(), "go", "run", ".", "lockstep.yaml")
		cmd.Dir, cmd.Stderr = filepath.Join(treeOf(t, Commit), "digest"), t.Output()
		check(t, os.CopyFS(cmd.Dir, os.DirFS(dir)))
		out, err := cmd.Output()
		check(t, err)
		writeFile(t, recorded, out)
	}
	var want map[string]string
	check(t, json.Unmarshal(readFile(t, recorded), &want))
	c, err := config.Load(config.Source{File: filepath.Join(dir, "lockstep.yaml")})
	check(t, err)
	got := c.Digest()
	for key := range xslices.Union(maps.Keys(want), maps.Keys(got)) {
		if got[key] != want[key] {
			t.Errorf("%s has the digest %q, and %q in the release: Config.Digest must leave out the default of a new key", key, got[key], want[key])
		}
	}
}
