package failback

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/topicsync"
)

//lockstep:race
func TestRestoreFacts_BlockedByRunsStopsAndMissingMirrors(t *testing.T) {
	t.Parallel()
	wave := offsetsync.Stop{ID: "run", Topics: []string{"orders"}}
	for name, c := range map[string]struct {
		facts     restoreFacts
		mirrorErr error
		want      []string
	}{
		"copying":              {},
		"unfinished run":       {facts: restoreFacts{unfinished: &model.FailoverRun{}}, want: []string{"finishes it"}},
		"incomplete run":       {facts: restoreFacts{unfinished: &model.FailoverRun{State: model.RunPartly}}},
		"lifted stop":          {facts: restoreFacts{stops: []offsetsync.Stop{{Lifted: true}}}},
		"wave of other topics": {facts: restoreFacts{stops: []offsetsync.Stop{{Topics: []string{"users"}}}}},
		"wave":                 {facts: restoreFacts{stops: []offsetsync.Stop{wave}}, want: []string{"to backup with --topics; " + model.WaveAdvice("dr").String()}},
		"wave, then failover":  {facts: restoreFacts{stops: []offsetsync.Stop{wave, {}}, failedOver: true}, want: []string{"reverses the whole link", "dr was failed over"}},
		"another restore":      {facts: restoreFacts{stops: []offsetsync.Stop{wave}, restoring: map[string]bool{"run": true}}, want: []string{"already restoring orders"}},
		"no mirror":            {mirrorErr: errors.New("unknown"), want: []string{"backup does not have topic primary.orders"}},
	} {
		f := c.facts
		f.link = "dr"
		f.dst = "backup"
		f.topics = []restoredTopic{{name: "orders", mirror: kafka.TopicMeta{Name: "primary.orders", Err: c.mirrorErr}}}
		if got := f.blockers(); got == nil || !slices.EqualFunc(got, c.want, strings.Contains) { // nil would be null in JSON
			t.Errorf("%s: got %#v, want %q", name, got, c.want)
		}
	}
}

//lockstep:race
func TestCompactionBlocker_CompactedOrUnknown(t *testing.T) {
	t.Parallel()
	topic := restoredTopic{name: "orders", mirror: kafka.TopicMeta{Name: "primary.orders"}}
	for name, c := range map[string]struct {
		policy, want string
		err          error
	}{
		"delete":     {policy: "delete"},
		"compact":    {policy: "compact", want: "topic orders is compacted"},
		"both":       {policy: "compact,delete", want: "topic orders is compacted"},
		"unreadable": {err: errors.New("denied"), want: "primary.orders on cluster backup are not known: denied"},
	} {
		got := topic.compactionBlocker("backup", topicsync.TopicLimits{Cleanup: c.policy}, c.err)
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
