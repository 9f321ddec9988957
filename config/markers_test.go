package config

import (
	"fmt"
	"strings"
	"testing"
)

func loadPair(forward, reverse string) (*Config, error) {
	return Load(Source{Text: fmt.Appendf(nil, `clusters: {a: {brokers: ['a:9092']}, b: {brokers: ['b:9092']}}
links:
  - {name: back, source: b, target: a, reverse_of: dr, topics: {include: [t]}, %s}
  - {name: dr, source: a, target: b, topics: {include: [t]}, %s}
`, reverse, forward)})
}

func TestMarkers_ReverseLinkFollows(t *testing.T) {
	t.Parallel()
	for keys, off := range map[[2]string]bool{{"", ""}: false, {"markers: allow", ""}: false, {"markers: none", ""}: true,
		{"markers: none", "markers: none"}: true, {"markers: none", "markers: allow"}: true} {
		c, err := loadPair(keys[0], keys[1])
		if err != nil {
			t.Fatal(err)
		}
		for _, l := range c.Links {
			_, inDigest := c.Digest()["links["+l.Name+"].markers"] // nodes that do not know the key must agree with its default
			src, dst := c.ClusterOf(l, l.Source), c.ClusterOf(l, l.Target)
			if src.NoMarkers != off || dst.NoMarkers != off || inDigest != off || dst.Equal(c.Clusters[l.Target]) == off {
				t.Errorf("%q, link %s: source %v, target %v, in the digest %v; want %v", keys, l.Name, src.NoMarkers, dst.NoMarkers, inDigest, off)
			}
		}
	}
}

func TestMarkers_RejectedCombinations(t *testing.T) {
	t.Parallel()
	for keys, want := range map[[2]string]string{
		{"markers: none, transactions: whole", ""}: "none cannot be combined with transactions: whole, because",
		{"markers: none", "transactions: whole"}:   "markers: none of link dr cannot be combined with transactions: whole",
		{"", "markers: none"}:                      "a reverse link follows link dr",
	} {
		if _, err := loadPair(keys[0], keys[1]); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", keys, err, want)
		}
	}
}
