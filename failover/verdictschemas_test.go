package failover

import (
	"strings"
	"testing"
	"time"

	"lockstep/config"
	"lockstep/internal/model"
)

//lockstep:race
func TestJudge_Schemas(t *testing.T) {
	t.Parallel()
	type status = model.SchemaStatus
	old := t0.Add(-time.Hour)
	lacking := status{At: t0, CheckOnly: true, Versions: 1, Missing: 1,
		Problems: []model.SchemaProblem{{ID: 7, Topic: "orders", Record: model.SchemaRecord{Part: "key"}, Detail: "d"}}}
	for name, c := range map[string]struct {
		status             status
		unsynced, sourceUp bool
		topics             []string
		want               string // the levels and kinds
	}{
		"in sync":                       {status: status{At: t0}, sourceUp: true},
		"a short outage":                {status: status{At: t0, Error: "e"}, sourceUp: true, want: "warning schemas_stale"},
		"a long outage of the source":   {status: status{At: old, Error: "e"}, want: "warning schemas_stale"},
		"a long outage of its registry": {status: status{At: old, Error: "e"}, sourceUp: true, want: "warning schemas_unknown"},
		"not understood":                {status: status{At: t0, Error: "e", Unknown: "u"}, want: "warning schemas_unknown"},
		"that, and a record's schema":   {status: status{At: t0, Unknown: "u", Missing: 1, Problems: lacking.Problems}, want: "unsafe schema_missing, warning schemas_unknown"},
		"checked, but never synced":     {status: status{At: t0, CheckOnly: true}, want: "unsafe schemas_unknown"},
		"a part of the sample":          {status: status{At: t0, Unchecked: 2}, want: "warning schemas_unchecked"},
		"no registries":                 {unsynced: true},
		"no sync, and nothing lacking":  {status: status{At: old, CheckOnly: true}, unsynced: true},
		"no sync, and not understood":   {status: status{Error: "e", Unknown: "u"}, unsynced: true, want: "warning schemas_unknown"},
		"a record's schema":             {status: lacking, unsynced: true, want: "unsafe schema_missing"},
		"that of another topic":         {status: lacking, unsynced: true, topics: []string{"users"}},
	} {
		p := picture(lane("orders", 0))
		p.Schemas, p.Link.Schemas = c.status, (config.Schemas{Sync: !c.unsynced, Interval: config.Duration(time.Minute)})
		if c.sourceUp {
			p.Source = nil
		}
		var got []string
		for _, f := range Judge(p, model.FailoverOptions{Topics: c.topics}) {
			if strings.HasPrefix(f.Kind, "schema") {
				got = append(got, string(f.Level)+" "+f.Kind)
			}
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
