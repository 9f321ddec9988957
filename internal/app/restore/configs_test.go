package restore

import (
	"testing"

	"lockstep/internal/feature/archive"
	"lockstep/internal/model"
	"lockstep/topicsync/configs"
)

//lockstep:race
func TestOverrides_LiftsRetentionBytesBelowTheArchivedSize(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		archived, flags map[string]string
		want            string // "": the archived value applies
	}{
		"equal":            {archived: map[string]string{"retention.bytes": "100"}},
		"below":            {archived: map[string]string{"retention.bytes": "99"}, want: "-1"},
		"only compacted":   {archived: map[string]string{"retention.bytes": "99", "cleanup.policy": "compact"}},
		"raised by a flag": {archived: map[string]string{"retention.bytes": "99"}, flags: map[string]string{"retention.bytes": "200"}, want: "200"},
		"never read":       {want: "-1"},
	} {
		r := &Restore{state: new(archive.State), flagConfigs: map[string]map[string]string{"orders": tc.flags}}
		r.state.Topics = map[string]archive.Topic{"orders": {Configs: tc.archived, Runs: []archive.RunID{1, 2}}}
		r.state.Runs = map[archive.RunID]*archive.Run{1: {Bytes: 50}, 2: {Bytes: 100}}
		if got := r.overrides("orders")[configs.KeyRetentionBytes]; got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

//lockstep:race
func TestRelaxConfigs_RetriesOncePerReason(t *testing.T) {
	t.Parallel()
	var r Restore
	var res Result
	for n, step := range []struct {
		reason model.Reason
		retry  bool
	}{
		{"", false},
		{model.ReasonMissingKey, true},
		{model.ReasonMissingKey, false},
		{model.ReasonTooLarge, true},
		{model.ReasonTooLarge, false},
	} {
		lane := model.LaneStatus{State: model.StateStopped, Reason: step.reason}
		if got := r.relaxConfigs([]model.LaneStatus{lane}, &res); got != step.retry {
			t.Errorf("step %d, reason %q: retry is %t, want %t", n, step.reason, got, step.retry)
		}
	}
	if len(res.Warnings) != 1 {
		t.Errorf("got warnings %q, want one about records without keys", res.Warnings)
	}
}
