package xslices

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestFiltersSetsAndGroups(t *testing.T) {
	t.Parallel()
	words := []string{"ccc", "a", "bbb", "a"}
	length := func(s string) int { return len(s) }
	long := func(s string) bool { return len(s) > 1 }
	// Nil and empty differ in JSON and in a Metadata request, and cmp.Diff tells them apart.
	for name, tc := range map[string]struct{ got, want any }{
		"Filter":             {Filter(words, long), []string{"ccc", "bbb"}},
		"Pick":               {Pick(words, func(w *string) (string, bool) { return (*w)[:1], long(*w) }), []string{"c", "b"}},
		"Filter keeps none":  {Filter(words[1:2], long), []string(nil)},
		"SetOf":              {SetOf(words), map[string]bool{"a": true, "bbb": true, "ccc": true}},
		"SetOf of none":      {SetOf[int](nil), map[int]bool{}},
		"SortedKeys":         {SortedKeys(words, length), []int{1, 3}},
		"SortedKeys of none": {SortedKeys(nil, length), []int(nil)},
		"Union":              {slices.Sorted(Union(slices.Values(words), slices.Values([]string{"d", "a"}))), []string{"a", "bbb", "ccc", "d"}},
		"Group":              {Group(words, length), map[int][]string{1: {"a", "a"}, 3: {"ccc", "bbb"}}},
	} {
		if diff := cmp.Diff(tc.want, tc.got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
