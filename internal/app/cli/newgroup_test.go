package cli

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/grace"
	"lockstep/internal/test/kafkatest"
)

// The coordinators of a new target are still loading when a link reads its first group.
//
//lockstep:race
func TestFailover_CommitsAGroupWhoseTargetCoordinatorWasLoading(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := servicetest.Start(t, "  - {name: dr, source: a, target: b, topics: {include: ['.*']}, groups: {interval: 500ms}}\n")
		var loaded atomic.Bool
		p.Dst.ControlKey(kmsg.OffsetFetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			p.Dst.KeepControl()
			resp := req.ResponseKind().(*kmsg.OffsetFetchResponse)
			for _, g := range req.(*kmsg.OffsetFetchRequest).Groups {
				resp.Groups = append(resp.Groups, kmsg.OffsetFetchResponseGroup{Group: g.Group, ErrorCode: kerr.CoordinatorLoadInProgress.Code})
			}
			return resp, nil, !loaded.Load()
		})
		kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: "orders", Partitions: 1})
		kafkatest.Produce(t, p.Src, "orders", 0, kafkatest.Records(5, 1))
		p.Await("dr:orders/0 copying at 5")
		commitOne(t, p.Src, "billing", "orders", 3)
		<-time.After(grace.Period * 4 / 10)                                                             // prolongs the loading, but not until it is reported
		p.Dst.ControlKey(kmsg.ListGroups.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) { // now whole passes fail
			p.Dst.KeepControl()
			resp := req.ResponseKind().(*kmsg.ListGroupsResponse)
			resp.ErrorCode = kerr.CoordinatorLoadInProgress.Code
			return resp, nil, !loaded.Load()
		})
		<-time.After(grace.Period * 4 / 10)
		p.Src.Close()
		<-time.After(grace.Period) // a pass that has read the source fails too
		loaded.Store(true)
		lockstep(t).For(p).Want(ui.ExitOK, "failover", "run", "dr", "--yes").Contains("commits the offsets of 1 group")
		awaitAt(t, p.Dst, "billing", "orders", 3)
	})
}

func TestFailover_CommitsAGroupThatBeganDuringAPause(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ committed, resumes int64 }{
		"at the log start":          {0, 0},
		"within the copied records": {3, 3},
		"beyond the copied records": {7, 5},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				p := servicetest.Start(t, "  - {name: dr, source: a, target: b, topics: {include: ['.*']}, groups: {interval: 500ms}}\n")
				kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: "orders", Partitions: 1})
				kafkatest.Produce(t, p.Src, "orders", 0, kafkatest.Records(5, 1))
				p.Await("dr:orders/0 copying at 5")
				commitOne(t, p.Src, "audit", "orders", 1)
				awaitAt(t, p.Dst, "audit", "orders", 1)
				lockstep(t).For(p).Want(ui.ExitOK, "links", "pause", "dr", "--yes")
				p.Await("dr:orders/0 paused at 5")
				kafkatest.Produce(t, p.Src, "orders", 0, kafkatest.Records(5, 1))
				commitOne(t, p.Src, "billing", "orders", c.committed)
				kafkatest.Eventually(t, time.Minute, func() (bool, string) {
					plan, _, _ := lockstep(t).Run("failover", "plan", "dr", "-c", p.File)
					status, _, _ := lockstep(t).Run("status", "-c", p.File)
					return strings.Contains(plan, "commits the offsets of 2 groups") && strings.Contains(status, "safe to fail over: yes"), plan + status
				})
				p.Src.Close()
				kafkatest.Eventually(t, time.Minute, func() (bool, string) {
					groups, _, _ := lockstep(t).Run("groups", "list", "-c", p.File)
					return strings.Contains(groups, "source_unreadable"), groups
				})
				<-time.After(2 * grace.Period) // the outage lasts until the verdict counts it
				status, _, _ := lockstep(t).Run("status", "-c", p.File)
				mustContain(t, status, "safe to fail over: yes")
				lockstep(t).For(p).Want(ui.ExitOK, "failover", "run", "dr", "--yes").Contains("commits the offsets of 2 groups")
				awaitAt(t, p.Dst, "billing", "orders", c.resumes)
			})
		})
	}
}
