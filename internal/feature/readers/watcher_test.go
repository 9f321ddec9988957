package readers

import (
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
)

// quotaServer is a cluster with one default quota.
type quotaServer struct {
	*kafka.Cluster
	rate, code, requests atomic.Int32
}

func newQuotaServer(t *testing.T, rate int32, code int16) *quotaServer {
	t.Helper()
	f, s := kafkatest.NewFake(t), &quotaServer{}
	s.rate.Store(rate)
	s.code.Store(int32(code))
	f.ControlKey(kmsg.DescribeClientQuotas.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		f.KeepControl()
		s.requests.Add(1)
		return &kmsg.DescribeClientQuotasResponse{Version: req.GetVersion(), ErrorCode: int16(s.code.Load()), Entries: []kmsg.DescribeClientQuotasResponseEntry{{
			Entity: []kmsg.DescribeClientQuotasResponseEntryEntity{{Type: "user"}},
			Values: []kmsg.DescribeClientQuotasResponseEntryValue{{Key: "producer_byte_rate", Value: 1000}, {Key: "consumer_byte_rate", Value: float64(s.rate.Load())}},
		}}}, nil, true
	})
	s.Cluster = linktest.Dial(t, "c", f)
	return s
}

func watch(t *testing.T, source, target *quotaServer) (w *Watcher, await func(bytes int32)) {
	t.Helper()
	w = NewWatcher(config.Link{}, source.Cluster, target.Cluster, slog.New(slog.DiscardHandler))
	if got := w.Limit("t"); got.Bytes != 0 {
		t.Fatalf("before the first read: %+v", got)
	}
	w.every = 10 * time.Millisecond
	var wg sync.WaitGroup
	wg.Go(func() { w.Run(t.Context()) })
	t.Cleanup(wg.Wait)
	return w, func(bytes int32) {
		t.Helper()
		kafkatest.Eventually(t, 15*time.Second, func() (bool, string) {
			got := w.Limit("t")
			return got.Bytes == bytes, fmt.Sprintf("%+v, want %d bytes", got, bytes)
		})
	}
}

//lockstep:race
func TestWatcher_AppliesChangesAndOutlastsErrors(t *testing.T) {
	t.Parallel()
	source, target := newQuotaServer(t, 5000, kerr.ClusterAuthorizationFailed.Code), newQuotaServer(t, 30_000, 0)
	w, await := watch(t, source, target)
	await(30_000)
	target.rate.Store(20_000)
	await(20_000)

	target.code.Store(int32(kerr.UnknownServerError.Code))
	before, denials := target.requests.Load(), source.requests.Load()
	kafkatest.Eventually(t, 15*time.Second, func() (bool, string) { return target.requests.Load() > before+5, "no further reads" })
	await(20_000)
	if n := source.requests.Load() - denials; n > 0 {
		t.Errorf("a denied request was repeated %d times", n)
	}
	w.SetLink(config.Link{MergeIgnores: []string{"<default>"}})
	await(1 << 20)
}

func TestWatcher_MergesAlthoughQuotasCannotBeRead(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		_, await := watch(t, newQuotaServer(t, 5000, kerr.UnknownServerError.Code), newQuotaServer(t, 5000, kerr.UnsupportedVersion.Code))
		await(1 << 20)
	})
}
