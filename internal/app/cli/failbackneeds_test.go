package cli

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// validatesCreation selects the requests that only a plan sends.
func validatesCreation(r kmsg.Request) bool {
	create, ok := r.(*kmsg.CreateTopicsRequest)
	return ok && create.ValidateOnly
}

// listsOperations selects the requests by which a plan checks ACLs.
func listsOperations(r kmsg.Request) bool {
	switch r := r.(type) {
	case *kmsg.MetadataRequest:
		return r.IncludeTopicAuthorizedOperations && len(r.Topics) == 1
	case *kmsg.DescribeGroupsRequest:
		return r.IncludeAuthorizedOperations
	}
	return false
}

func (g sharedGroup) deleteOnSource(topic string) {
	g.Helper()
	if _, err := kadm.NewClient(g.src.Admin()).DeleteTopic(g.Context(), topic); err != nil {
		g.Fatal(err)
	}
}

func TestFailback_SaysNoOnlyIfTheRunWouldFail(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		onOld, onNew *kfake.Fault
		prepare      func(sharedGroup)
		want         int
		says         string
	}{
		"no READ on a synced group": {onOld: &kfake.Fault{Group: "app", Err: kerr.GroupAuthorizationFailed, When: listsOperations}, says: "lacks READ on group app"},
		"no WRITE on the tail topic": {onNew: &kfake.Fault{Topic: "lockstep.dr.tail", Err: kerr.TopicAuthorizationFailed, When: listsOperations},
			prepare: func(g sharedGroup) { kafkatest.Produce(g.T, g.src, "one", 0, kafkatest.Records(1, 2)) }, says: "WRITE on topic lockstep.dr.tail"},
		"a topic cannot be validated": {onOld: &kfake.Fault{Topic: "three", Err: kerr.UnknownServerError, When: validatesCreation},
			prepare: func(g sharedGroup) { g.deleteOnSource("three") }, says: "not checked"},
		"a topic is rejected": {onOld: &kfake.Fault{Topic: "three", Err: kerr.PolicyViolation, When: validatesCreation},
			prepare: func(g sharedGroup) { g.deleteOnSource("three") }, want: ui.ExitRefused, says: "three"},
		"configs cannot be read": {onNew: &kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Resource: "one", Err: kerr.InvalidRequest},
			says: "may stay as they are on a"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				g := newSharedGroup(t)
				g.run(ui.ExitOK, plannedRun)
				if c.prepare != nil {
					c.prepare(g)
				}
				for cluster, f := range map[*kafkatest.Fake]*kfake.Fault{g.src: c.onOld, g.dst: c.onNew} {
					if f != nil {
						f.Count = -1
						cluster.Fault(*f)
					}
				}
				g.run(c.want, "failback run dr --yes --quiet 10ms --export "+t.TempDir(), c.says)
			})
		})
	}
}

func TestFailback_UnreadGroupsStopTheRunWhileItCanBeAborted(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		g := newSharedGroup(t)
		g.run(ui.ExitOK, plannedRun)
		fault := g.dst.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetFetch}, Group: "app", Err: kerr.UnknownServerError, Count: -1})
		g.run(ui.ExitOK, "failback plan dr", "not checked", "read the groups of cluster b")
		g.run(ui.ExitFailed, "failback run dr --yes --quiet 10ms", "step positions")
		fault.Remove()
		g.run(ui.ExitOK, "failback abort dr --yes")
	})
}

func TestFailback_RebuildNeedsNoDeleteOnAnEmptyTopic(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		g := newSharedGroup(t)
		g.edit("[one, two, three]", "[one, two, three, empty]")
		g.edit("[one, two, three]", "[one, two, three, empty]")
		kafkatest.Topic(t, g.src, kafkatest.TopicOptions{Name: "empty", Partitions: 1})
		g.run(ui.ExitOK, "run --once")
		g.run(ui.ExitOK, plannedRun)
		g.src.Fault(kfake.Fault{Topic: "empty", Err: kerr.TopicAuthorizationFailed, Count: -1, When: func(r kmsg.Request) bool {
			m, ok := r.(*kmsg.MetadataRequest)
			return ok && m.IncludeTopicAuthorizedOperations
		}})
		g.run(ui.ExitOK, "failback run dr --yes --quiet 10ms --tail rebuild")
	})
}

func TestFailback_RestoreWarnsOfACheckThatCannotRun(t *testing.T) {
	t.Parallel()
	g := newSharedGroup(t)
	g.deleteOnSource("three")
	g.src.Fault(kfake.Fault{Topic: "three", Err: kerr.UnknownServerError, Count: -1, When: validatesCreation})
	g.run(ui.ExitOK, "failback run dr --yes --topics three", "not checked")
}
