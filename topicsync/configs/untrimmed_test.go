package configs

import (
	"slices"
	"strings"
	"testing"

	"lockstep/topicsync/drift"
)

func TestPart_GrowingMirrorIsNamedUntilItIsHandedOver(t *testing.T) {
	t.Parallel()
	for retention, want := range map[string]string{"open": Forever, "source": day} {
		r, dst := fakeRig(t)
		r.scope.Link.Configs.Retention = retention
		r.both("a", "a", map[string]string{KeyRetention: day, KeyRetentionBytes: "1000000"}, map[string]string{KeyRetention: Forever, KeyRetentionBytes: Forever})
		grows := func() bool {
			return slices.ContainsFunc(r.pass().Items, func(i drift.Item) bool {
				return i.State == drift.Kept && strings.Contains(i.Why, "grows without limit") && strings.Contains(i.Remedy, "lockstep topics sync dr:a --trim")
			})
		}
		r.order(drift.Order{Takeover: true})
		r.order(drift.Order{Takeover: true, Trim: []string{"a"}, DryRun: true})
		if !grows() {
			t.Errorf("retention %s: the mirror is not named: %#v", retention, r.pass().Items)
		}
		r.order(drift.Order{Takeover: true, Trim: []string{"a"}})
		got, stored := explicit(t, dst, "a"), r.state.replay(t)
		if grows() || got[KeyRetention] != want || !stored.Made("a", r.scope.Topics[0].DstID) || stored.Opened("a", got) != (want == Forever) {
			t.Errorf("retention %s: the mirror was not handed over: %v", retention, got)
		}
		r.order(drift.Order{Promote: true})
		if got := explicit(t, dst, "a"); got[KeyRetention] != day || got[KeyRetentionBytes] != "1000000" {
			t.Errorf("retention %s: promoted with %v", retention, got)
		}
	}
}

func TestPart_FirstPassAfterAnAdoptionOwnsStandbyConfigs(t *testing.T) {
	t.Parallel()
	r, _ := fakeRig(t)
	r.part.o.Adopted = func(drift.Topic) bool { return true }
	r.both("a", "a", map[string]string{KeyTimestampType: logAppendTime}, map[string]string{KeyTimestampType: createTime})
	for _, i := range r.pass().Items {
		if i.State == drift.Kept || i.Effect != "" {
			t.Errorf("%s is said to differ after a promotion: %s", i, i.Effect)
		}
	}
}

//lockstep:race
func TestPart_AdoptedMirrorThatWasUnlimitedBeforeIsAWarning(t *testing.T) {
	t.Parallel()
	r, _ := fakeRig(t)
	r.part.o.Adopted = func(drift.Topic) bool { return true }
	r.scope.Link.Configs.Retention = "source"
	r.both("a", "a", map[string]string{KeyRetention: Forever}, map[string]string{KeyRetention: Forever})
	r.pass()
	set(t, r.src, "a", map[string]*string{KeyRetention: new(day)})
	items := r.pass().Items
	if !slices.ContainsFunc(items, func(i drift.Item) bool { return i.Why == whyGrows && i.State == drift.Kept && i.Warning }) {
		t.Errorf("the items are %#v", items)
	}
}
