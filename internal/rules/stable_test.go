package rules

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"lockstep/internal/rules/mask"
)

// results returns a line for each record, with all that a lane takes from the rule.
func (c generated) results(t *testing.T, topic *Topic, found Found) (lines []string) {
	t.Helper()
	found.Matched = make([]bool, len(topic.Masks()))
	for _, r := range c.records {
		switch out, outcome, err := topic.ApplyMatching(t.Context(), r, &found); {
		case slices.ContainsFunc(found.Notes, func(n mask.Note) bool { return n.Unread }): // 0.6.0 copied that content
			lines = append(lines, "unread")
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

// verify and recovery apply a rule again to what an earlier version copied. The digest is that of 0.6.0.
func TestApply_JSONResultsAreStable(t *testing.T) {
	t.Parallel()
	const want = "38f791be806883ea847710af4a7d05961b6d200d36b2a585f5969214c60de343"
	digest, found := sha256.New(), Found{Buffers: &Buffers{}}
	for seed := range uint64(1000) {
		c := generate(seed)
		if r := c.link.Rules[0]; len(r.Allow) == 0 && r.Keep == "" && r.Sample == 0 { // no file can have such a rule
			continue
		}
		topic, err := must(New(c.link, Options{Schemas: registry{jsonSchema(c.schema)}})).For("t", c.compacted)
		if err != nil { // the rule would merge the keys of a compacted topic
			continue
		}
		first, again := c.results(t, topic, Found{}), c.results(t, topic, found)
		if !slices.Equal(first, again) {
			t.Errorf("seed %d: the same records gave\n%q\nand then\n%q", seed, first, again)
		}
		digest.Write(fmt.Append(nil, topic.Fingerprint(), strings.Join(again, "\n")))
	}
	if got := fmt.Sprintf("%x", digest.Sum(nil)); got != want {
		t.Errorf("the results have the digest %s, want %s", got, want)
	}
}
