package config

import (
	"strings"
	"testing"
)

// Nodes that do not know the key must agree with nodes that do, unless it has an effect.
func TestTransactions_OnlyWholeChangesTheLink(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]bool{"": false, "transactions: all": false, "transactions: whole": true} {
		c, err := loadMerge(keys)
		if err != nil {
			t.Fatal(err)
		}
		_, inDigest := c.Digest()["links[dr].transactions"]
		if filter, err := c.Links[0].SyncFilter(); err != nil || inDigest != want || filter.Pipeline("any") != want {
			t.Errorf("%q: in the digest: %v; error: %v", keys, inDigest, err)
		}
	}
}

func TestTransactions_WholeNeedsAnUnchangedCopy(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		"purpose: staging":                "whole is for failovers",
		"purpose: standby, unmasked: [a]": "whole cannot be combined with rules",
		"isolation: read_uncommitted":     "whole cannot be combined with isolation",
		"purpose: standby, stop_at: -1h":  "whole cannot be combined with stop_at",
	} {
		if _, err := loadMerge("transactions: whole, " + keys); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", keys, err, want)
		}
	}
}
