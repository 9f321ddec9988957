package config

import (
	"strings"
	"testing"
)

// Nodes that do not know the key must agree with nodes that do, unless it has an effect.
func TestOffsets_OnlyPreserveChangesTheLink(t *testing.T) {
	t.Parallel()
	plain, err := loadMerge("")
	if err != nil {
		t.Fatal(err)
	}
	for keys, want := range map[string]bool{"": false, "offsets: map": false, "offsets: preserve": true} {
		c, err := loadMerge(keys)
		if err != nil {
			t.Fatal(err)
		}
		_, inDigest := c.Digest()["links[dr].offsets"]
		changes := Diff(plain, c)
		if restarts := len(changes) == 1 && changes[0].Reload == ReloadLink; inDigest != want || restarts != want {
			t.Errorf("%q: in the digest: %v; changes: %v", keys, inDigest, changes)
		}
	}
}

func TestOffsets_PreserveExcludesRules(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		"unmasked: [a], rules: [{topics: [a], start: latest}]": "preserve cannot be combined with rules",
		"unmasked: [a], repartition: [a]":                      "preserve cannot be combined with repartition",
	} {
		if _, err := loadMerge("purpose: staging, offsets: preserve, " + keys); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", keys, err, want)
		}
	}
	if _, err := loadMerge("purpose: staging, offsets: preserve, unmasked: [a]"); err != nil {
		t.Errorf("staging without rules: %v", err)
	}
}
