package configs

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"lockstep/internal/test/kafkatest"
	"lockstep/topicsync/drift"
)

// reconcile has a tool give the mirror of topic a its definition, and returns how many configs that changed.
func (r *rig) reconcile(definition map[string]string) int {
	r.t.Helper()
	return kafkatest.Declare(r.t, r.dst, kafkatest.TopicOptions{Name: "a", Configs: definition})
}

func (r *rig) mirrorHas(key, want string) {
	r.t.Helper()
	if got := explicit(r.t, r.dst, "a")[key]; got != want {
		r.t.Errorf("the mirror has %s=%q, want %q", key, got, want)
	}
}

// advises checks that an ordinary pass and a failover plan both have a remedy for a config.
func (r *rig) advises(key, remedy string) {
	r.t.Helper()
	for _, o := range []drift.Outcome{r.pass(), r.order(drift.Order{Promote: true, DryRun: true})} {
		if i := (&plan{items: o.Items}).find(key); i.State != drift.Kept || i.Effect == "" || !strings.Contains(i.Remedy, remedy) {
			r.t.Errorf("%s is %q with effect %q and remedy %q, want %q", key, i.State, i.Effect, i.Remedy, remedy)
		}
	}
}

func TestDeclared_RevertedConfigsNeedNoOperator(t *testing.T) {
	t.Parallel()
	for name, definition := range map[string]map[string]string{
		"plain": nil, "compacted": {KeyCleanup: "compact"}, "short": {KeyRetention: hour}, "large": {keyMaxMessage: "5000000"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, _ := fakeRig(t)
			r.both("a", "a", definition, definition)
			r.made("a", definition, definition)
			r.pass()
			if r.reconcile(definition) == 0 {
				t.Fatal("the tool had nothing to revert")
			}
			if o := r.pass(); len(o.Items) > 0 || r.reconcile(definition) > 0 {
				t.Errorf("configs are reported or written again: %v", states(o.Items))
			}
			if !r.state.replay(t).Expires("a") {
				t.Error("records that the mirror's retention deletes count as lost")
			}
			r.plans(map[string]string{})
		})
	}
}

//lockstep:race
func TestDeclared_LogAppendTimeIsOverwrittenOnce(t *testing.T) {
	t.Parallel()
	definition := map[string]string{KeyTimestampType: logAppendTime}
	for _, reverseOf := range []string{"", "out"} {
		r, _ := fakeRig(t)
		r.scope.Link.ReverseOf = reverseOf
		r.both("a", "a", definition, definition)
		for range 2 { // once for each time that the topic is a standby
			r.pass()
			r.mirrorHas(KeyTimestampType, createTime)
			r.reconcile(definition)
			r.advises(KeyTimestampType, "have it ignore "+KeyTimestampType)
			r.mirrorHas(KeyTimestampType, logAppendTime)
			r.order(drift.Order{Promote: true})
		}
	}
}

func TestDeclared_DefinitionChangesToLogAppendTime(t *testing.T) {
	t.Parallel()
	r, _ := fakeRig(t)
	r.both("a", "a", nil, nil)
	r.pass()
	set(t, r.src, "a", map[string]*string{KeyTimestampType: new(logAppendTime)})
	r.reconcile(map[string]string{KeyTimestampType: logAppendTime})
	r.pass()
	r.mirrorHas(KeyTimestampType, createTime)
}

//lockstep:race
func TestDeclared_TopicOfOtherProducersKeepsLogAppendTime(t *testing.T) {
	t.Parallel()
	r, dst := fakeRig(t)
	definition := map[string]string{KeyTimestampType: logAppendTime}
	r.both("a", "a", definition, definition)
	r.scope.Topics[0].DstPartitions = 1
	kafkatest.Produce(t, dst, "a", 0, kafkatest.Records(1, 1))
	r.pass()
	r.mirrorHas(KeyTimestampType, logAppendTime)
}

func TestDeclared_LimitIsRaisedAgainForARejectedRecord(t *testing.T) {
	t.Parallel()
	r, _ := fakeRig(t)
	definition := map[string]string{KeyBeforeMax: hour}
	r.both("a", "a", definition, definition)
	r.pass()
	r.reconcile(definition)
	r.pass()
	r.mirrorHas(KeyBeforeMax, hour)
	r.part.Sync(r.ctx(), r.scope)
	r.mirrorHas(KeyBeforeMax, unbounded)
}

//lockstep:race
func TestDeclared_BrokerDefaultsDiffer(t *testing.T) {
	t.Parallel()
	r := newRig(t, kafkatest.NewFake(t, kfake.BrokerConfigs(map[string]string{KeyMinISR: "2"})), kafkatest.NewFake(t))
	r.both("a", "a", nil, nil)
	r.scope.Topics[0].Replicas, r.scope.Topics[0].DstReplicas = 3, 3
	r.pass()
	r.reconcile(nil)
	r.advises(KeyMinISR, "add min.insync.replicas=2 to its definition")
	r.reconcile(map[string]string{KeyMinISR: "2"})
	if o := r.pass(); len(o.Items) > 0 {
		t.Errorf("after the remedy: %v", states(o.Items))
	}
	r.plans(map[string]string{})
}

// A pass that started before the tool recreated the mirror does not discard what was written to the new one.
//
//lockstep:race
func TestDeclared_MirrorIsRecreatedDuringAPass(t *testing.T) {
	t.Parallel()
	r, _ := fakeRig(t)
	definition := map[string]string{KeyTimestampType: logAppendTime}
	r.both("a", "a", definition, definition)
	r.part.Prepare(r.ctx(), r.scope)
	earlier := r.scope
	earlier.Topics = slices.Clone(earlier.Topics)
	earlier.Topics[0].DstID[0]++
	r.part.Pass(r.ctx(), earlier)
	r.order(drift.Order{Promote: true})
	r.mirrorHas(KeyTimestampType, logAppendTime)
}
