package main

import (
	"testing"
	"testing/fstest"
)

func TestTree_DigestChangesWithWhatAnotherProcessMayRead(t *testing.T) {
	t.Parallel()
	digest := func(name, text string) string {
		repo, err := readTree(fstest.MapFS{name: {Data: []byte(text)}})
		must(t, err)
		return repo.digest
	}
	for name, want := range map[string]bool{
		"cmd/lockstep/main.go": true, "deploy/chart/values.yaml": true, "go.mod": true, "config/testdata/data/a": true,
		"config/load_test.go": false, "bin/lockstep": false, ".cache/bin/helm": false,
	} {
		if changed := digest(name, "old") != digest(name, "new"); changed != want {
			t.Errorf("%s changes the digest: %t, want %t", name, changed, want)
		}
	}
}
