package acl

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/topicsync/drift"
)

// An operator deletes a source topic and its ACLs. The mirror keeps its ACLs, and the recreated topic gets back exactly those
// that it had.
func TestPart_RestoresPermissionsOfALostTopic(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	reads, writes, owns := on(topicType, "orders", literal, "a", read), on(topicType, "orders", literal, "a", write), on(topicType, "orders", literal, "b", all)
	others := on(topicType, "payments", literal, "a", read)
	r.holds(0, reads, writes, owns, others)
	r.pass(nil)
	before := r.target()

	if _, err := kadm.NewClient(r.fakes[0].Admin()).DeleteTopics(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	r.holds(0, others)
	r.pass(nil) // the Syncer has not noticed the deletion yet
	r.scope = scope(link(".*"), []string{"payments"})
	r.scope.Orphans = []string{"orders"}
	for range 2 {
		if o := r.pass(nil); o.Condition != drift.OK || len(o.Items) != 0 {
			t.Errorf("%+v", o)
		}
	}
	if diff := cmp.Diff(before, r.target()); diff != "" {
		t.Errorf("the copy's permissions: -before +after:\n%s", diff)
	}

	r.asOperator(func() {
		for _, want := range []int{3, 0} {
			if n, err := r.Restore(t.Context(), r.o.Source, map[string]string{"orders": "orders"}); n != want || err != nil {
				t.Errorf("%d permissions were given again, want %d; %v", n, want, err)
			}
		}
	})
	has, err := Read(t.Context(), r.o.Source)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(texts([]Binding{reads, writes, owns, others}), texts(has)); diff != "" {
		t.Errorf("the source's permissions: -want +got:\n%s", diff)
	}
}

// A restore has no --fence, but it does use the login of failover.fence_as.
func TestPart_RestoreNamesARemedyThatApplies(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.holds(0, on(topicType, "orders", literal, "a", read))
	r.pass(nil)
	r.holds(0)
	for response, want := range map[*kerr.Error]string{
		kerr.UnsupportedVersion:         "its own tools",
		kerr.SecurityDisabled:           "its own tools",
		kerr.ClusterAuthorizationFailed: "failover.fence_as",
	} {
		r.rejects.Store(response)
		r.asOperator(func() {
			_, err := r.Restore(t.Context(), r.o.Source, map[string]string{"orders": "orders"})
			if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "--fence") {
				t.Errorf("%s: %v; want %q", response.Message, err, want)
			}
		})
	}
}
