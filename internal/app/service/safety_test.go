package service_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/api"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/test/kafkatest"
)

// startSafeLink runs a link that has copied everything and is safe to fail over.
func startSafeLink(t *testing.T) *servicetest.Node {
	t.Helper()
	p := servicetest.Start(t, servicetest.LinkLine("dr", "orders"))
	kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: "orders", Partitions: 1})
	kafkatest.Produce(t, p.Src, "orders", 0, kafkatest.Records(20, 1))
	p.Await("dr:orders/0 copying")
	awaitLink(t, p, func(l api.Link) bool {
		return l.SafeToFailOver.Answer == "yes" && l.SafeToFailOver.SourceDown == nil && l.RPO.Records != nil && *l.RPO.Records == 0
	})
	return p
}

func awaitLink(t *testing.T, p *servicetest.Node, want func(api.Link) bool) {
	t.Helper()
	kafkatest.Eventually(t, 40*time.Second, func() (bool, string) {
		l, err := p.Client.Link(t.Context(), "dr")
		return err == nil && want(l), fmt.Sprintf("%+v, %+v, %v", l.SafeToFailOver, l.SafeToFailOver.SourceDown, err)
	})
}

func TestSafety_ReportsTheLastKnownLossWhileTheSourceIsDown(t *testing.T) {
	t.Parallel()
	kafkatest.Long(t)
	began := time.Now().Truncate(time.Second)
	p := startSafeLink(t)
	p.Src.Close()
	awaitLink(t, p, func(l api.Link) bool {
		down := l.SafeToFailOver.SourceDown
		return l.SafeToFailOver.Answer == "yes" && down != nil && !down.LastSeen.Before(began) && down.Records != nil && *down.Records == 0
	})
}

// The link is idle, so no lane notices the outage.
func TestSafety_IsNoWhileTheTargetIsDown(t *testing.T) {
	t.Parallel()
	kafkatest.Long(t)
	p := startSafeLink(t)
	p.Dst.Close()
	awaitLink(t, p, func(l api.Link) bool {
		s := l.SafeToFailOver
		return s.Answer == "no" && strings.Contains(s.Because[0], "target cluster b does not respond")
	})
}

// The brokers are healthy and accept heartbeats, so only the reader's position shows that this node's state is old.
func TestSafety_IsNoWhileTheStateReaderStalls(t *testing.T) {
	t.Parallel()
	kafkatest.Long(t)
	p := startSafeLink(t)
	var stalled atomic.Bool
	stalled.Store(true)
	p.Dst.ControlKey(int16(kmsg.Fetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
		p.Dst.KeepControl()
		if !stalled.Load() {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.FetchResponse)
		resp.ErrorCode = kerr.UnknownServerError.Code
		return resp, nil, true
	})
	awaitLink(t, p, func(l api.Link) bool {
		s := l.SafeToFailOver
		return s.Answer == "no" && strings.Contains(strings.Join(s.Because, "\n"), "has not read the state topic to its end")
	})
	stalled.Store(false)
	awaitLink(t, p, func(l api.Link) bool { return l.SafeToFailOver.Answer == "yes" })
}
