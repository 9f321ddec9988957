package soakcheck

import (
	"slices"
	"testing"
)

func TestCheckMembers_FindsPlantedFaults(t *testing.T) {
	t.Parallel()
	running := map[string]bool{"n1": false}
	good := Member{ID: "n1", State: "alive", Voter: true, Lanes: 1}
	if got := CheckMembers(running, []Member{good}); len(got) > 0 {
		t.Errorf("found %v in a healthy cluster", got)
	}
	for name, members := range map[string][]Member{
		"not joined":   nil,
		"not removed":  {good, {ID: "n2", State: "dead"}},
		"drained":      {{ID: "n1", State: "drained", Voter: true, Lanes: 1}},
		"no vote":      {{ID: "n1", State: "alive", Lanes: 1}},
		"no lanes":     {{ID: "n1", State: "alive", Voter: true}},
		"not upgraded": {{ID: "n1", State: "alive", Voter: true, Lanes: 1, Released: true}},
	} {
		if got := CheckMembers(running, members); !slices.Equal(kinds(got), []Kind{WrongMember}) {
			t.Errorf("%s: found %v", name, got)
		}
	}
}

func TestCheckLog_FindsPlantedFaults(t *testing.T) {
	t.Parallel()
	for line, want := range map[string][]Kind{
		`level=WARN error="SASL_AUTHENTICATION_FAILED"`: nil, // as during a rotation
		`level=WARN error="TOPIC_AUTHORIZATION_FAILED"`: {Denied},
		`level=WARN error="READ is missing on orders"`:  {Denied},
		`level=INFO password=second-secret`:             {Leak},
	} {
		if got := CheckLog("level=INFO\n"+line, []string{"first-secret", "second-secret"}); !slices.Equal(kinds(got), want) {
			t.Errorf("%s: found %v, want %v", line, got, want)
		}
	}
}
