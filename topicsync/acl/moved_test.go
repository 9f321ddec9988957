package acl

import (
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/ownership"
)

func TestLeaveMoved_HoldsANewDenialWithTheGrantsThatItLimits(t *testing.T) {
	t.Parallel()
	denial, limited := deny(on(topicType, "ord", prefixed, "a", read)), on(topicType, "ordinals", literal, "*", read)
	free := []Binding{on(topicType, "ordinals", literal, "b", read), on(topicType, "logs", literal, "a", read), deny(on(topicType, "logs", literal, "b", read))}
	in := input{marks: map[Binding]mark{}, immediate: append([]Binding{denial, limited, on(topicType, "orders", literal, "c", read)}, free...)}
	held := in.excludeMoved(ownership.Usage{}.Of(map[string]bool{"orders": true}), nil)
	if want := (map[Binding]reason{denial: {Cause: movedDenied}, limited: {Cause: movedDenied}}); !maps.Equal(held, want) {
		t.Errorf("held: %v", held)
	}
	if diff := cmp.Diff(texts(free), texts(in.immediate)); diff != "" {
		t.Errorf("what is synced: %s", diff)
	}
}

func TestAdopt_LeavesAdministratorsAndOtherTopics(t *testing.T) {
	t.Parallel()
	want := []Binding{on(topicType, "orders", literal, "a", read), on(groupType, "billing", literal, "a", read)}
	equal := append([]Binding{on(topicType, "logs", literal, "a", read), on(topicType, "orders", literal, "admin", read)}, want...)
	own := []Binding{on(kmsg.ACLResourceTypeCluster, "kafka-cluster", literal, "admin", kmsg.ACLOperationAlter), on(topicType, "orders", literal, "b", read)}
	in := input{marks: map[Binding]mark{}, source: equal, immediate: equal, target: slices.Concat(equal, own)}
	if taken := in.adopt(nil); len(taken) > 0 {
		t.Errorf("without an adopted topic it takes %v", taken)
	}
	slices.SortFunc(want, Binding.compare)
	if diff := cmp.Diff(texts(want), texts(sortedBindings(in.adopt(map[string]string{"orders": "orders"})))); diff != "" {
		t.Error(diff)
	}
}
