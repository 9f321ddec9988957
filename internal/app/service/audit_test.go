package service_test

import (
	"io"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/api"
	"lockstep/config"
	"lockstep/failover/failback"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/simnet"
)

// runAsCommand runs a failover, failback or discard of link dr as the command line does, without the service.
func runAsCommand(t *testing.T, p *servicetest.Node, kind model.FailoverKind, o model.FailoverOptions) {
	t.Helper()
	simnet.Tick()
	cfg, err := config.Load(config.Source{File: p.File})
	if err != nil {
		t.Fatal(err)
	}
	runner := standby.Runner{RunOptions: standby.RunOptions{Kind: kind, Export: filepath.Join(t.TempDir(), standby.ExportName)},
		Offline: standby.NewOffline(t.Context(), cfg, slog.New(slog.DiscardHandler))}
	defer runner.Offline.Close()
	if _, err := runner.Failover(t.Context(), "dr", api.FailoverRequest{Options: o, By: "ann"}); err != nil {
		t.Fatal(err)
	}
}

// disconnect makes a cluster close the connection of every request.
func disconnect(c *kafkatest.Fake) {
	c.Control(func(kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		return nil, io.EOF, true
	})
}

func awaitChanges(t *testing.T, p *servicetest.Node, want ...string) {
	t.Helper()
	await(t, p, "/audit", func(got api.Changes) bool {
		return slices.Equal(want, xslices.Map(got.Changes, func(c api.Change) string {
			return strings.Join([]string{c.By, c.Link, c.Action, c.Result}, " ")
		}))
	})
}

func TestAudit_ListsEachRunOnce(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := startWithOrders(t, 1, reverseLine)
		expect[struct{}](t, p, 200, dr+"/failover", `{"by":"bob"}`)
		runAsCommand(t, p, model.KindDiscard, model.FailoverOptions{})
		want := []string{"ann dr failback done", "ann dr failover done", "ann dr discard done", "bob dr failover done"}
		awaitChanges(t, p, want[2:]...)

		await(t, p, dr, func(l api.LinkStatus) bool { return l.Link.SafeToFailOver.Answer == "yes" })
		p.Stop()
		runAsCommand(t, p, model.KindFailover, model.FailoverOptions{})
		runAsCommand(t, p, model.KindFailback, model.FailoverOptions{Tail: failback.TailKeep})
		p.Run(servicetest.LinkLine("dr", "orders") + reverseLine)
		await(t, p, "/links/dr-back", func(l api.LinkStatus) bool { return l.Link.SafeToFailOver.Answer == "yes" })
		awaitChanges(t, p, want...)

		disconnect(p.Dst)
		defer p.Kill()
		awaitChanges(t, p, want...)
	})
}

//lockstep:race
func TestAudit_AfterARestartInAnOutage(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p, links := startWithOrders(t, 1, reverseLine), servicetest.LinkLine("dr", "orders")+reverseLine
		p.Stop()
		runAsCommand(t, p, model.KindFailover, model.FailoverOptions{})
		disconnect(p.Src)
		p.Run(links)
		awaitChanges(t, p, "ann dr failover done")

		p.Stop()
		disconnect(p.Dst)
		p.Run(links)
		began := time.Now()
		awaitChanges(t, p)
		if took := time.Since(began); took > kafkatest.Deadline(time.Second) {
			t.Errorf("without the target, the list took %s", took)
		}
	})
}
