package restore

import (
	"errors"
	"strings"
	"testing"

	"lockstep/config"
)

// The link's name follows from this text, and with another name the restores of earlier releases would not resume.
//
//lockstep:race
func TestOptions_OnlyPreservedOffsetsChangeTheLink(t *testing.T) {
	t.Parallel()
	for offsets, want := range map[string]string{"": "", "map": "", "preserve": " offsets preserve"} {
		if got, err := (Options{Offsets: offsets}).describeRecordOptions(); got != want || err != nil {
			t.Errorf("--offsets %q gives %q, %v; want %q", offsets, got, err, want)
		}
	}
}

//lockstep:race
func TestOptions_PreservedOffsetsExcludeRules(t *testing.T) {
	t.Parallel()
	_, err := New(t.Context(), Options{Offsets: "preserve", Rules: &config.Link{}})
	if !errors.Is(err, ErrOptions) || !strings.Contains(err.Error(), "combined with --rules") {
		t.Errorf("the error is %v", err)
	}
}
