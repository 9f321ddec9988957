package failback

import (
	"strings"
	"testing"

	"lockstep/config"
	"lockstep/internal/model"
)

//lockstep:race
func TestOffsetWarnings_ReverseLinkAndTail(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		forth, back, tail string
		end, next         int64
		want              string
	}{
		"both map":              {"map", "map", "", 125, 120, ""},
		"clean end":             {"preserve", "preserve", "", 120, 120, ""},
		"sealed":                {"preserve", "preserve", "", 120, 121, ""},
		"shifted before":        {"preserve", "preserve", "", 120, 126, "offsets_will_differ"},
		"to be padded":          {"preserve", "preserve", "", 0, 100, ""},
		"padded over a reserve": {"preserve", "preserve", "", 0, 1100, "offsets_will_differ"},
		"a tail":                {"preserve", "preserve", "", 125, 121, "offsets_will_differ"},
		"rebuild":               {"preserve", "preserve", TailRebuild, 120, 120, "offsets_will_differ"},
		"reverse link maps":     {"preserve", "map", "", 120, 120, "reverse_maps_offsets"},
		"it maps, and a tail":   {"preserve", "map", "", 125, 120, "reverse_maps_offsets offsets_will_differ"},
	} {
		l := &lane{onOldSource: true, newStart: 100, divergence: divergence{From: 120, End: c.end, Next: c.next}}
		var kinds []string
		var found checks
		found.checkOffsets(config.Link{Offsets: c.forth}, config.Link{Offsets: c.back}, []*lane{l}, c.tail, false)
		for _, f := range found.Findings() {
			kinds = append(kinds, f.Kind)
			if f.Level != model.LevelWarning {
				t.Errorf("%s: %s has the level %s", name, f.Kind, f.Level)
			}
		}
		if got := strings.Join(kinds, " "); got != c.want {
			t.Errorf("%s: the warnings are %q, want %q", name, got, c.want)
		}
	}
}

//lockstep:race
func TestMissingError_ReverseLinkPreservesOffsetsToo(t *testing.T) {
	t.Parallel()
	for offsets, want := range map[string]string{"map": "reverse_of: dr, topics", "preserve": "reverse_of: dr, offsets: preserve, topics"} {
		if got := (&MissingError{config.Link{Name: "dr", Offsets: offsets}}).Error(); !strings.Contains(got, want) {
			t.Errorf("with offsets: %s, the error lacks %q: %s", offsets, want, got)
		}
	}
}
