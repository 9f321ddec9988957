package recovery

import (
	"testing"

	"lockstep/config"
	"lockstep/internal/rules"
	"lockstep/replicator/batch"
)

// A lane that was killed before an upgrade must not count as diverged because its last copies have the former result.
func TestDigest_IsUnknownWhereAnEarlierReleaseMaskedDifferently(t *testing.T) {
	t.Parallel()
	rule := config.Rule{Topics: []string{"t"}, Format: "json", Mask: []config.Mask{{Field: "value.**.email", With: "remove"}}}
	set, err := rules.New(config.Link{Rules: []config.Rule{rule.Explicit()}}, rules.Options{})
	if err != nil {
		t.Fatal(err)
	}
	topic, err := set.For("t", false)
	if err != nil {
		t.Fatal(err)
	}
	for value, want := range map[string]bool{`{"a":{"email":1}}`: true, `{"a":"{\"email\":1}"}`: false} {
		if _, known, err := (Rules{topic: topic}).Digest(t.Context(), batch.Record{Value: []byte(value)}); known != want || err != nil {
			t.Errorf("%s: known is %t, %v", value, known, err)
		}
	}
}
