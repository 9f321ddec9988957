package failback

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"lockstep/config"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/topicsync"
)

//lockstep:race
func TestRestore_BlockedByRunsStopsAndMissingMirrors(t *testing.T) {
	t.Parallel()
	wave := offsetsync.Stop{ID: "run", Topics: []string{"orders"}}
	stops := func(all ...offsetsync.Stop) linkstate.Records { return linkstate.Records{Stops: all} }
	for name, c := range map[string]struct {
		records   linkstate.Records
		mirrorErr error
		want      []string
	}{
		"copying":              {},
		"unfinished run":       {records: linkstate.Records{Open: &model.FailoverRun{}}, want: []string{"finishes it"}},
		"incomplete run":       {records: linkstate.Records{Open: &model.FailoverRun{State: model.RunPartly}}},
		"lifted stop":          {records: stops(offsetsync.Stop{Lifted: true})},
		"wave of other topics": {records: stops(offsetsync.Stop{Topics: []string{"users"}})},
		"wave":                 {records: stops(wave), want: []string{"to backup with --topics; " + model.WaveAdvice("dr").String()}},
		"wave, then failover":  {records: stops(wave, offsetsync.Stop{}), want: []string{"reverses the whole link"}},
		"another restore":      {records: stops(offsetsync.Stop{Topics: wave.Topics, Restores: true}), want: []string{"already restoring orders"}},
		"no mirror":            {mirrorErr: errors.New("unknown"), want: []string{"backup does not have topic primary.orders"}},
	} {
		c.records.Link = config.Link{Name: "dr", Target: "backup"}
		r := restorer{choices: model.FailoverOptions{Topics: wave.Topics},
			topics: []restoredTopic{{name: "orders", mirror: kafka.TopicMeta{Name: "primary.orders", Err: c.mirrorErr}}}}
		var f checks
		r.checkState(linkstate.Of(c.records), &f)
		if got := f.judge(model.FailoverPlan{}).Because; got == nil || !slices.EqualFunc(got, c.want, strings.Contains) { // nil would be null in JSON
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
		var f checks
		topic.checkCompaction("backup", topicsync.TopicLimits{Cleanup: c.policy}, c.err, &f)
		got := strings.Join(f.judge(model.FailoverPlan{}).Because, "")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
