package xslices

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

func TestMap(t *testing.T) {
	if got := Map([]string{"b", "a"}, strings.ToUpper); !slices.Equal(got, []string{"B", "A"}) {
		t.Errorf("got %q", got)
	}
	if Map(nil, strings.ToUpper) == nil {
		t.Error("the result for no items is nil, which JSON shows as null")
	}
}

func TestSet(t *testing.T) {
	if got := Set([]string{"a", "A", "b"}, strings.ToUpper); !maps.Equal(got, map[string]bool{"A": true, "B": true}) {
		t.Errorf("got %v", got)
	}
}

func TestCount(t *testing.T) {
	if got := Count([]int{1, 2, 3}, func(n int) bool { return n != 2 }); got != 2 {
		t.Errorf("got %d, want 2", got)
	}
}
