package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Nodes that do not know the verify keys must agree with nodes that do, as long as no file sets one.
func TestDigest_DefaultsOfVerifyAreNotInIt(t *testing.T) {
	t.Parallel()
	for more, want := range map[string]int{"": 0, ", verify: {every: 1h}": 1, ", verify: {bytes_per_second: 0}": 1} {
		file := filepath.Join(t.TempDir(), "lockstep.yaml")
		text := "clusters: {a: {brokers: ['a:9092']}, b: {brokers: ['b:9092']}}\nlinks: [{name: dr, source: a, target: b, topics: {include: [x]}" + more + "}]\n"
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := Load(Source{File: file})
		if err != nil {
			t.Fatal(err)
		}
		got := 0
		for key := range c.Digest() {
			if strings.Contains(key, ".verify.") {
				got++
			}
		}
		if got != want {
			t.Errorf("%q: %d verify keys in the digest, want %d", more, got, want)
		}
	}
}
