package configs

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"lockstep/internal/test/kafkatest"
	"lockstep/topicsync/drift"
)

// forbid has a cluster reject changes that set a config to one of the values.
func forbid(c *kafkatest.Fake, values ...string) *atomic.Int32 {
	return picky(c, func(_ *kmsg.IncrementalAlterConfigsRequest, r kmsg.IncrementalAlterConfigsRequestResource) (*kerr.Error, string) {
		for _, x := range r.Configs {
			if x.Value != nil && slices.Contains(values, *x.Value) {
				return kerr.PolicyViolation, "not allowed"
			}
		}
		return nil, ""
	})
}

func destroys(o drift.Outcome) bool {
	return slices.ContainsFunc(o.Items, func(i drift.Item) bool { return i.Destroys && i.State == drift.Refused })
}

func TestPrepare_UnlimitedRetentionIsForbidden(t *testing.T) {
	t.Parallel()
	const month = "2592000000"
	for name, forbidden := range map[string][]string{"the source's is allowed": {Forever}, "the source's is forbidden too": {Forever, month}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, dst := fakeRig(t)
			r.both("orders", "orders", map[string]string{KeyRetention: month}, nil)
			r.made("orders", nil, nil)
			requests, allowed := forbid(dst, forbidden...), len(forbidden) == 1
			if errs := r.part.Prepare(r.ctx(), r.scope); len(errs) > 0 {
				t.Fatal(errs)
			}
			if got := explicit(t, dst, "orders"); (got[KeyRetention] == month) != allowed || got[KeyAfterMax] != unbounded {
				t.Errorf("before its first record the mirror has %v", got)
			}
			sent := requests.Load()
			o := r.pass()
			if !o.Lasting || !strings.Contains(o.Why, "rejects retention.ms=-1") || destroys(o) == allowed || requests.Load() != sent {
				t.Errorf("%d more requests; %+v", requests.Load()-sent, o)
			}
		})
	}
}

func TestPart_MirrorThatCannotBeCompactedKeepsEverything(t *testing.T) {
	t.Parallel()
	r, dst := fakeRig(t)
	r.both("orders", "orders", map[string]string{KeyCleanup: "compact"}, nil)
	r.made("orders", nil, nil)
	forbid(dst, "compact")
	for _, order := range []*drift.Order{nil, {Promote: true}} {
		r.scope.Order = order
		o := r.pass()
		if got := explicit(t, dst, "orders"); got[KeyRetention] != Forever || states(o.Items)["orders "+KeyCleanup] != drift.Refused || o.Blocks() {
			t.Errorf("promoted %t: the mirror has %v; %+v", order != nil, got, o)
		}
	}
}

func TestPart_TargetWithoutDeleteRecords(t *testing.T) {
	t.Parallel()
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.DeleteRecords.Int16(), -1)
	r, dst := fakeRig(t, kfake.MaxVersions(versions))
	r.both("orders", "orders", map[string]string{KeyRetention: "60000"}, map[string]string{KeyRetention: Forever})
	r.made("orders", map[string]string{KeyRetention: Forever}, nil)
	o := r.pass()
	if got := explicit(t, dst, "orders"); got[KeyRetention] != "60000" || !o.Lasting || !strings.Contains(o.Why, "DeleteRecords is not offered") {
		t.Errorf("the mirror has %v; %+v", got, o)
	}
}

// A failover plan runs in another process than the link, and sends nothing that the policy would reject.
//
//lockstep:race
func TestPart_PlanReportsWhatThePolicyForbids(t *testing.T) {
	t.Parallel()
	for want, arrange := range map[string]func(*rig, *kafkatest.Fake){
		"rejects retention.ms=-1": func(_ *rig, dst *kafkatest.Fake) { forbid(dst, Forever) },
		"POLICY_VIOLATION": func(r *rig, _ *kafkatest.Fake) {
			r.trims, r.part.o.TrimForbidden = false, func(string) error { return kerr.PolicyViolation }
		},
	} {
		r, dst := fakeRig(t)
		r.both("orders", "orders", map[string]string{KeyRetention: "60000"}, nil)
		r.made("orders", nil, nil)
		arrange(r, dst)
		r.pass()
		r.part = New(Options{Source: r.part.o.Source, Target: r.part.o.Target, Journal: r.state.replay(t), CanTrim: func(string) bool { return true }})
		if o := r.order(drift.Order{Promote: true, DryRun: true}); !o.Lasting || o.Blocks() || !strings.Contains(o.Why, want) {
			t.Errorf("the plan lacks %q: %+v", want, o)
		}
		if o := r.order(drift.Order{Promote: true}); o.Condition != drift.OK {
			t.Errorf("the promotion: %+v", o)
		}
	}
}
