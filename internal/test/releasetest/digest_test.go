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

// digestDir has a configuration of the newest release, and its digest. Both files are named after the commit.
const digestDir = "testdata/digest"

// In a rolling upgrade, a node whose digest of the same file differs gets no lanes.
func TestDigest_EqualsThatOfTheRelease(t *testing.T) {
	t.Parallel()
	if updating() {
		recordDigest(t)
	}
	var want map[string]string
	check(t, json.Unmarshal(readFile(t, filepath.Join(digestDir, Commit[:7]+".json")), &want))
	c, err := config.Load(config.Source{File: filepath.Join(digestDir, Commit[:7]+".yaml"), Isolate: true}) // as a node starts: the staging link's first rule is no longer valid
	check(t, err)
	got := c.Digest()
	for key := range xslices.Union(maps.Keys(want), maps.Keys(got)) {
		if got[key] != want[key] {
			t.Errorf("%s has the digest %q, and %q in the release: Config.Digest must leave out the default of a new key", key, got[key], want[key])
		}
	}
}

func recordDigest(t *testing.T) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", "run", ".", Commit[:7]+".yaml")
	cmd.Dir = filepath.Join(treeOf(t, Commit), "digest")
	cmd.Stderr = t.Output()
	check(t, os.CopyFS(cmd.Dir, os.DirFS(digestDir)))
	out, err := cmd.Output()
	check(t, err)
	writeFile(t, filepath.Join(digestDir, Commit[:7]+".json"), out)
}
