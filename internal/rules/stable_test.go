package rules

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// results returns a line for each record, with all that a lane takes from the rule.
func (c generated) results(t *testing.T, topic *Topic, found Found) (lines []string) {
	t.Helper()
	found.Matched = make([]bool, len(topic.Masks()))
	for _, r := range c.records {
		switch out, outcome, err := topic.ApplyMatching(t.Context(), r, &found); {
		case err != nil:
			lines = append(lines, fmt.Sprint("stops ", missing(err)))
		case outcome.Copied():
			lines = append(lines, fmt.Sprintf("%s %q %q %q %t %t %v %v %t", outcome, out.Key, out.Value, out.Headers, out.Key == nil, out.Value == nil, found.Matched, found.Notes, found.Revised))
		default:
			lines = append(lines, outcome.String())
		}
	}
	return lines
}

// verify and recovery apply a rule again to what an earlier version copied. The digest is that of commit 291064a7, which validated
// every record that changed below a branch of its JSON Schema.
func TestApply_JSONResultsAreStable(t *testing.T) {
	t.Parallel()
	const want = "106c0f1ca7758b19a6900ced0aae42f57d3a38137f0b7a38f211b9ded2a4a581"
	digest, found := sha256.New(), Found{Buffers: &Buffers{}}
	for seed := range uint64(1000) {
		c := generate(seed)
		topic, err := must(New(c.link, Options{Schemas: registry{jsonSchema(c.schema)}})).For("t", c.compacted)
		if err != nil { // the rule would merge the keys of a compacted topic
			continue
		}
		first, again := c.results(t, topic, Found{}), c.results(t, topic, found)
		if !slices.Equal(first, again) {
			t.Errorf("seed %d: the same records gave\n%q\nand then\n%q", seed, first, again)
		}
		digest.Write([]byte(strings.Join(again, "\n")))
	}
	if got := fmt.Sprintf("%x", digest.Sum(nil)); got != want {
		t.Errorf("the results have the digest %s, want %s", got, want)
	}
}
