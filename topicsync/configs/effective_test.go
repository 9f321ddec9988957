package configs

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/statelog"
	"lockstep/topicsync/drift"
)

const hour, day, week, month = "3600000", "86400000", "604800000", "2592000000"

// named returns the items that name an effect, as "state side" with " destroys" where it applies, by key.
func named(t *testing.T, items []drift.Item) map[string]string {
	t.Helper()
	out := make(map[string]string)
	for _, i := range items {
		if i.Effect == "" {
			continue
		}
		if out[i.Name] = fmt.Sprint(i.State, " ", i.Side); i.Destroys {
			out[i.Name] += " destroys"
		}
		if i.Remedy == "" || i.Why == "" {
			t.Errorf("%s has no cause or no remedy: %#v", i, i)
		}
	}
	return out
}

// withoutSource replaces the part by that of a new process which cannot reach the source.
func (r *rig) withoutSource() {
	gone := dialed(r.t, "src", r.src, nil)
	gone.Close()
	r.part = New(Options{Source: gone, Target: r.part.o.Target, Journal: r.state.replay(r.t), CanTrim: r.part.o.CanTrim})
}

// plans checks what a dry run of a promotion names.
func (r *rig) plans(want map[string]string) {
	r.t.Helper()
	o := r.order(drift.Order{Promote: true, DryRun: true})
	if diff := cmp.Diff(want, named(r.t, o.Items)); diff != "" || o.Condition != drift.OK {
		r.t.Errorf("the plan is %s %s: -want +got:\n%s", o.Condition, o.Why, diff)
	}
	for _, i := range o.Items {
		if i.Effect == "" && (i.State != drift.Pending || i.Does == "") {
			r.t.Errorf("the plan has an item that is neither a change nor a difference: %#v", i)
		}
	}
}

// An ordinary pass and, without the source, a failover plan name the same differences.
//
//lockstep:race
func TestPart_NamesWhatAPromotionLeaves(t *testing.T) {
	t.Parallel()
	type configs = map[string]string
	for name, tc := range map[string]struct {
		source, target configs
		link           func(*rig)
		want           configs
	}{
		"nothing differs":     {want: configs{}},
		"the source's values": {source: configs{KeyRetention: month, KeyTimestampType: logAppendTime, "segment.ms": hour}, want: configs{}},
		"equal by hand":       {target: configs{KeyRetention: week}, want: configs{}},
		"shorter by hand":     {target: configs{KeyRetention: day}, want: configs{KeyRetention: "kept target destroys"}},
		"longer by hand":      {target: configs{KeyRetention: month}, want: configs{KeyRetention: "kept target"}},
		"compacted by hand":   {target: configs{KeyCleanup: "compact"}, source: configs{KeyRetention: Forever}, want: configs{KeyCleanup: "kept target destroys"}},
		"deleted by hand":     {target: configs{KeyCleanup: "delete"}, source: configs{KeyCleanup: "compact"}, want: configs{KeyCleanup: "kept target destroys"}},
		"only on the target":  {target: configs{"segment.ms": hour}, want: configs{"segment.ms": "kept target"}},
		"not shortened":       {source: configs{KeyRetention: day}, want: configs{KeyRetention: "excluded target"}},
		"LogAppendTime on both": {source: configs{KeyTimestampType: logAppendTime}, target: configs{KeyTimestampType: logAppendTime},
			want: configs{}},
		"LogAppendTime by hand": {target: configs{KeyTimestampType: logAppendTime}, want: configs{KeyTimestampType: "kept target"}},
		"LogAppendTime on the former primary": {source: configs{KeyTimestampType: logAppendTime}, target: configs{KeyTimestampType: logAppendTime},
			link: func(r *rig) { r.scope.Link.ReverseOf = "out" }, want: configs{}},
		"forced": {target: configs{KeyRetention: day}, link: func(r *rig) { r.scope.Link.Configs.Force = true }, want: configs{}},
		"excluded": {source: configs{KeyRetention: month}, link: func(r *rig) { r.scope.Link.Configs.Exclude = []string{`retention\..*`} },
			want: configs{KeyRetention: "excluded configuration destroys"}},
		"not synced": {source: configs{KeyRetention: month, "segment.ms": week, keyMaxMessage: "5000000"}, link: func(r *rig) { r.scope.Link.Configs.Sync = false },
			want: configs{KeyRetention: "excluded configuration destroys", keyMaxMessage: "excluded configuration"}},
		"built-in exclusion": {source: configs{"leader.replication.throttled.replicas": "0:1"}, want: configs{"leader.replication.throttled.replicas": "excluded target"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, _ := fakeRig(t)
			r.both("a", "a", tc.source, tc.target)
			if tc.link != nil {
				tc.link(r)
			}
			r.pass()
			if diff := cmp.Diff(tc.want, named(t, r.pass().Items)); diff != "" {
				t.Errorf("an ordinary pass: -want +got:\n%s", diff)
			}
			r.withoutSource()
			r.plans(tc.want)
		})
	}
}

// A process that has never tried a write learns from the target what it rejects.
//
//lockstep:race
func TestPart_PlanNamesWhatTheTargetRejects(t *testing.T) {
	t.Parallel()
	r, dst := fakeRig(t)
	picky(dst, func(_ *kmsg.IncrementalAlterConfigsRequest, rr kmsg.IncrementalAlterConfigsRequestResource) (*kerr.Error, string) {
		for _, c := range rr.Configs {
			if c.Value != nil && (*c.Value == month || *c.Value == logAppendTime) {
				return kerr.PolicyViolation, "not on this plan"
			}
		}
		return nil, ""
	})
	r.both("a", "a", map[string]string{KeyRetention: month, KeyTimestampType: logAppendTime}, nil)
	r.pass()
	r.withoutSource()
	want, before := map[string]string{KeyRetention: "refused target destroys", KeyTimestampType: "refused target"}, explicit(t, dst, "a")
	r.plans(want)
	if diff := cmp.Diff(before, explicit(t, dst, "a")); diff != "" {
		t.Errorf("the dry run changed the topic:\n%s", diff)
	}
	if o := r.order(drift.Order{Promote: true}); o.Condition != drift.OK || !cmp.Equal(want, named(t, o.Items)) {
		t.Errorf("the promotion is %s and names %v", o.Condition, named(t, o.Items))
	}
}

// The released version stored no broker defaults. Without the source its mirrors stay unlimited; with it they are completed.
//
//lockstep:race
func TestPart_RecordOfTheReleasedVersion(t *testing.T) {
	t.Parallel()
	r, dst := fakeRig(t)
	r.both("a", "a", nil, map[string]string{KeyRetention: Forever, KeyRetentionBytes: Forever})
	id, err := json.Marshal(r.scope.Topics[0].DstID)
	if err != nil {
		t.Fatal(err)
	}
	r.state.entries = []statelog.Entry{{Key: "topic/a", Value: []byte(`{"v":1,"n":2,"dst":"a","dst_id":` + string(id) +
		`,"made":true,"intent":null,"written":{"retention.bytes":{"value":"-1"},"retention.ms":{"value":"-1"}},"source":{}}`)}}
	source := r.part.o.Source
	r.withoutSource()
	r.plans(map[string]string{"": "unavailable source"})
	if o := r.order(drift.Order{Promote: true}); o.Condition != drift.OK || explicit(t, dst, "a")[KeyRetention] != Forever {
		t.Errorf("the promotion is %s, the topic has %v", o.Condition, explicit(t, dst, "a"))
	}
	r.part.o.Source = source
	if errs := r.part.Prepare(r.ctx(), r.scope); len(errs) > 0 || explicit(t, dst, "a")[KeyTimestampType] != createTime {
		t.Errorf("errors %v, the topic has %v", errs, explicit(t, dst, "a"))
	}
	r.withoutSource()
	if errs := r.part.Prepare(r.ctx(), r.scope); len(errs) > 0 {
		t.Errorf("a topic that is prepared needs the source: %v", errs)
	}
	r.plans(map[string]string{})
}

// A source topic with a standby's configs whose link cannot be found is named.
//
//lockstep:race
func TestPart_UpstreamNotVisible(t *testing.T) {
	t.Parallel()
	r, _ := fakeRig(t)
	r.both("a", "a", with(nil), nil)
	r.pass()
	r.withoutSource()
	o := r.order(drift.Order{Promote: true, DryRun: true})
	if i := o.Items[0]; i.State != drift.Unavailable || !strings.Contains(i.Effect, "standby") || !strings.Contains(i.Remedy, "kafka-acls.sh") {
		t.Errorf("%#v", i)
	}
}

//lockstep:race
func TestValues_ForTarget(t *testing.T) {
	t.Parallel()
	old, both, modern := values{keyDifferenceMax: "1"}, values{keyDifferenceMax: "1", KeyBeforeMax: "1", KeyAfterMax: "1"}, values{KeyBeforeMax: "1", KeyAfterMax: "1"}
	for name, tc := range map[string]struct{ source, target, want values }{
		"3.5 to 4":   {values{keyDifferenceMax: day}, modern, values{KeyBeforeMax: day, KeyAfterMax: day}},
		"3.5 to 3.9": {values{keyDifferenceMax: day}, both, values{keyDifferenceMax: day, KeyBeforeMax: day, KeyAfterMax: day}},
		"3.9 to 4":   {values{keyDifferenceMax: day, KeyBeforeMax: unbounded, KeyAfterMax: hour}, modern, values{KeyBeforeMax: day, KeyAfterMax: hour}},
		"4 to 3.9":   {values{KeyBeforeMax: unbounded, KeyAfterMax: hour}, both, values{keyDifferenceMax: unbounded, KeyBeforeMax: unbounded, KeyAfterMax: hour}},
		"4 to 3.5":   {values{KeyBeforeMax: day, KeyAfterMax: hour}, old, values{keyDifferenceMax: day}},
	} {
		if diff := cmp.Diff(tc.want, tc.source.forTarget(tc.target)); diff != "" {
			t.Errorf("%s: -want +got:\n%s", name, diff)
		}
	}
}

// Only what the upstream link wrote, or holds back, is replaced by its source's value.
//
//lockstep:race
func TestObserved_Origin(t *testing.T) {
	t.Parallel()
	b := sourceConfigs{explicit: with(map[string]string{KeyRetentionBytes: "1000"}), inherited: map[string]string{keyMaxMessage: "9", "segment.ms": week}}
	up := createdRecord(Creation{Settings: with(nil), Source: map[string]string{KeyTimestampType: logAppendTime}})
	up.Inherited = map[string]string{KeyRetention: day, KeyRetentionBytes: Forever, KeyCleanup: "delete", KeyBeforeMax: unbounded, KeyAfterMax: hour, keyMaxMessage: "5", "segment.ms": day}
	want := sourceConfigs{
		explicit:  map[string]string{KeyTimestampType: logAppendTime, KeyRetentionBytes: "1000"},
		inherited: map[string]string{KeyRetention: day, KeyCleanup: "delete", KeyBeforeMax: unbounded, KeyAfterMax: hour, keyMaxMessage: "5", "segment.ms": week},
	}
	if diff := cmp.Diff(want, b.withOriginValues(up), cmp.AllowUnexported(sourceConfigs{})); diff != "" {
		t.Error(diff)
	}
}
