package snapshot

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
)

// journal is a log that is read while others write it.
type journal struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (j *journal) Write(b []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.Write(b)
}

func (j *journal) count(text string) int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return strings.Count(j.text.String(), text)
}

// keeping runs a keeper for a fake cluster until the test ends, or stop is called.
func keeping(t *testing.T, dir string, every time.Duration, c *kafkatest.Fake) (k *Keeper, log *journal, stop func()) {
	t.Helper()
	cluster := dial(t, c)
	log = &journal{}
	k = NewKeeper(KeeperOptions{Place: dir, Clusters: []string{"primary"}, Every: every, Keep: Keep{Last: 2}, Logger: slog.New(slog.NewTextHandler(log, nil)),
		Dial: func(string) (*kafka.Cluster, func(), error) { return cluster, func() {}, nil }})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); k.Run(ctx) }()
	stop = func() { cancel(); <-done }
	t.Cleanup(stop)
	return k, log, stop
}

func names(t *testing.T, dir string) (out []string) {
	t.Helper()
	files, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	for _, f := range files {
		out = append(out, f.Name())
	}
	return out
}

func TestKeeper_TakesAndRemoves(t *testing.T) {
	t.Parallel()
	dir, c := filepath.Join(t.TempDir(), "new"), kafkatest.NewFake(t)
	_, log, stop := keeping(t, dir, 50*time.Millisecond, c)
	kafkatest.Eventually(t, 20*time.Second, func() (bool, string) {
		return log.count("old snapshot removed") > 2, fmt.Sprint(names(t, dir))
	})
	stop()
	if got := names(t, dir); len(got) != 2 && len(got) != 3 { // one may be new when it ends
		t.Errorf("%q are left", got)
	}
	// Another process goes by what is there.
	k, log, stop := keeping(t, dir, time.Hour, c)
	kafkatest.Eventually(t, 20*time.Second, func() (bool, string) { s := k.Status()[0]; return !s.Good.IsZero(), fmt.Sprint(s) })
	stop()
	if log.count("snapshot taken") > 0 {
		t.Error("it took one that was not due")
	}
}

// A failure is told once, shows in the metrics, and ends.
//
//lockstep:race
func TestKeeper_FailureIsToldOnce(t *testing.T) {
	t.Parallel()
	dir, c := t.TempDir(), kafkatest.NewFake(t)
	var fails atomic.Bool
	fails.Store(true)
	c.ControlKey(kmsg.NewPtrDescribeClientQuotasRequest().Key(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		out := r.ResponseKind().(*kmsg.DescribeClientQuotasResponse)
		out.ErrorCode = kerr.UnknownServerError.Code
		return out, nil, fails.Load()
	})
	began := time.Now()
	k, log, _ := keeping(t, dir, 30*time.Millisecond, c)
	failures := func(n int) func() (bool, string) {
		return func() (bool, string) { s := k.Status()[0]; return s.Failures >= n, fmt.Sprint(s) }
	}
	kafkatest.Eventually(t, 20*time.Second, failures(3))
	if n := log.count("quotas: "); n != 1 {
		t.Errorf("told %d times", n)
	}
	if got := gauges(t, k); !math.IsInf(got["lockstep_snapshot_age_seconds"], 1) || got["lockstep_snapshot_failures"] < 3 || got["lockstep_snapshot_interval_seconds"] != 0.03 {
		t.Errorf("metrics without a good one: %v", got)
	}
	fails.Store(false)
	kafkatest.Eventually(t, 20*time.Second, func() (bool, string) {
		s := k.Status()[0]
		return s.Failures == 0 && !s.Good.IsZero() && log.count("snapshots succeed again") == 1, fmt.Sprint(s)
	})
	if got := gauges(t, k)["lockstep_snapshot_age_seconds"]; got < 0 || got > time.Since(began).Seconds() {
		t.Errorf("age of a good one: %v", got)
	}
}

func gauges(t *testing.T, k *Keeper) map[string]float64 {
	t.Helper()
	reg := prometheus.NewPedanticRegistry()
	reg.MustRegister(NewCollector(k.Status))
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	out := make(map[string]float64)
	for _, f := range families {
		out[f.GetName()] = f.GetMetric()[0].GetGauge().GetValue()
	}
	return out
}
