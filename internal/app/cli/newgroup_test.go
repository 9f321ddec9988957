package cli

import (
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
		mustContain(t, commandOf(t, p, ui.ExitOK, "failover", "run", "dr", "--yes"), "commits the offsets of 1 group")
		awaitAt(t, p.Dst, "billing", "orders", 3)
	})
}
