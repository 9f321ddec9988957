package cli

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/api"
	"lockstep/internal/app/service/apiview"
	"lockstep/internal/app/ui"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// limitedBackend is a link with a far target. Three of its four lanes are behind.
type limitedBackend struct {
	cannedBackend
	lanes []model.LaneStatus
}

func serveLimited(t *testing.T) (url string) {
	t.Helper()
	buffers := model.Bottleneck{Limit: model.LimitSocketBuffers, Detail: "a connection to target broker 1 carries 1.5 MB/s", Remedy: "set socket.receive.buffer.bytes=-1"}
	quota := model.Bottleneck{Limit: model.LimitQuota, Detail: "source broker 2 throttles fetches", Remedy: "raise consumer_byte_rate"}
	var sent []model.LaneStatus
	for i, b := range []model.Bottleneck{{}, quota, buffers, buffers} {
		sent = append(sent, model.LaneStatus{Lane: model.Lane{Link: "dr", Topic: "orders", Partition: int32(i)}, DstTopic: "orders",
			State: model.StateCopying, Term: 7, Readable: int64(1000 * i), LagSeconds: float64(4 * i), Bottleneck: b})
	}
	// The lanes take the form in which nodes send them to the leader.
	var backend limitedBackend
	wire, err := json.Marshal(sent)
	if err = errors.Join(err, json.Unmarshal(wire, &backend.lanes)); err != nil {
		t.Fatal(err)
	}
	srv := kafkatest.ServeHTTP(t, api.Handler(backend, prometheus.NewRegistry(), nil))
	return srv.URL
}

func (b limitedBackend) Links(context.Context) ([]api.Link, error) {
	l := api.Link{Name: "dr", Source: "primary", Target: "backup", Term: 7, Seal: "direct",
		SourceRoundTripSeconds: 0.000412, TargetRoundTripSeconds: 0.0703, Bottlenecks: api.Bottlenecks(b.lanes)}
	l.State, l.Lanes, l.RPO = api.Summarize(apiview.Lanes(b.lanes))
	return []api.Link{l}, nil
}

func (b limitedBackend) Lanes(context.Context, string) ([]api.Lane, error) {
	return apiview.Lanes(b.lanes), nil
}

func (b limitedBackend) Lane(_ context.Context, _, _ string, partition int32) (api.LaneDetail, error) {
	return api.LaneDetail{Lane: api.NewLane(b.lanes[partition])}, nil
}

func (limitedBackend) Groups(context.Context, string) ([]api.Group, error) { return nil, nil }

func TestStatus_RoundTripsAndBottlenecks(t *testing.T) {
	t.Parallel()
	out, errs, code := lockstep(t).Run("status", "--server", serveLimited(t))
	if code != ui.ExitOK {
		t.Errorf("exit code %d: %s", code, errs)
	}
	goldenText(t, "status_bottlenecks.txt", out)
}

//lockstep:race
func TestBottlenecks_InOtherCommands(t *testing.T) {
	t.Parallel()
	url := serveLimited(t)
	for command, c := range map[string]struct{ has, lacks []string }{
		"status -o json":                 {has: []string{`"source_round_trip_seconds": 0.000412`, `"target_round_trip_seconds": 0.0703`, `"limit": "socket_buffers"`, `"lanes": 2`}},
		"status -o csv":                  {lacks: []string{"round trip", "bottleneck"}},
		"links show dr":                  {has: []string{"round trip to primary 0.4 ms, to backup 70 ms", "2 lanes behind, bottleneck: socket_buffers"}},
		"lanes list":                     {has: []string{"COPIED BOTTLENECK", "0 - dr:orders/1", "0 quota dr:orders/2"}},
		"lanes list -o csv":              {lacks: []string{"bottleneck", "quota"}},
		"lanes list -o json":             {has: []string{`"bottleneck": { "limit": "quota", "detail": "source broker 2 throttles fetches"`}},
		"lanes show dr:orders/1":         {has: []string{"bottleneck quota: source broker 2 throttles fetches what to do raise consumer_byte_rate"}},
		"lanes show dr:orders/0":         {lacks: []string{"bottleneck", "what to do"}},
		"lanes show dr:orders/0 -o json": {lacks: []string{"bottleneck"}},
	} {
		out, errs, code := lockstep(t).With("--server", url).Run(strings.Fields(command)...)
		t.Logf("lockstep %s\n%s", command, out)
		if code != ui.ExitOK {
			t.Errorf("%s: exit code %d: %s", command, code, errs)
		}
		words := strings.Join(strings.Fields(out), " ")
		for _, text := range c.has {
			if !strings.Contains(words, text) {
				t.Errorf("%s lacks %q", command, text)
			}
		}
		for _, text := range c.lacks {
			if strings.Contains(words, text) {
				t.Errorf("%s prints %q", command, text)
			}
		}
	}
}

func TestRoundTrips_NeverShowZero(t *testing.T) {
	t.Parallel()
	for want, l := range map[string]api.Link{
		"to primary unknown, to backup <0.1 ms": {Source: "primary", Target: "backup", TargetRoundTripSeconds: 0.00002},
		"to primary 1250 ms, to backup unknown": {Source: "primary", Target: "backup", SourceRoundTripSeconds: 1.25},
	} {
		if got := roundTripsText(l); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
