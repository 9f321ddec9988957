package changetest

import (
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/api"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/ui"
)

// liftFence removes a part of a fence, as an operator such as Strimzi's does.
func (w *world) liftFence(fence string) {
	if fence == "quota" {
		w.src.setQuota(orders, 0)
		return
	}
	_, err := w.src.admin.DeleteACLs(w.t.Context(), fenceOn(orders))
	w.src.check(err)
}

func fenceOn(topic string) *kadm.ACLBuilder {
	return kadm.NewACLs().Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpWrite).Deny("User:*").DenyHosts("*")
}

func (w *world) isFenced() bool {
	got, err := w.src.admin.DescribeACLs(w.t.Context(), fenceOn(orders))
	w.src.check(err, got[0].Err)
	return len(got[0].Described) > 0 || w.src.quota(orders) == 1
}

func TestFence_ARunDoesNotRelyOnOneThatHasGone(t *testing.T) {
	t.Parallel()
	for _, fence := range []string{"acl", "quota"} {
		t.Run(fence, func(t *testing.T) {
			simulate(t, func(w *world) {
				w.synced()
				lift := sync.OnceFunc(func() { w.liftFence(fence) })
				run := w.interruptAfter("quiet: waits", "failover run dr --planned --quiet 1s --yes --fence "+fence, func(func()) { lift() })
				if run.State != "failed" || run.Step("fence").State == "done" || run.Started("stop") {
					w.t.Fatalf("the run is %s: %+v", run.State, run.Plan.Steps)
				}
				w.says(run.Step("drain").Detail, "another client has removed the fence")
				w.must("failover", "resume", "dr", "--yes")
				if !w.isFenced() {
					w.t.Error("the resumed run has not set the fence again")
				}
			}, orders)
		})
	}
}

func TestFence_ARunWarnsOfOneThatGoesAfterItsStop(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.interruptPlanned("settle: reads", "--fence acl")
		w.liftFence("acl")
		w.lockstep().Line(ui.ExitOK, "failover resume dr --yes", "another client has removed the fence")
	}, orders)
}

func TestFence_WhatRemovesAQuotaSaysToRestartProducers(t *testing.T) {
	const restart = "restart the producers"
	simulate(t, func(w *world) {
		w.synced()
		w.prints("failover plan dr --planned --fence quota", restart)
		w.interruptPlanned("quiet: waits", "--fence quota")
		w.lockstep().Line(ui.ExitOK, "failover abort dr --yes", restart)

		w.failOver("--fence", "quota")
		w.lockstep().Line(ui.ExitOK, strings.Join(w.discardFailover(), " "), restart)
		w.await(w.copied)

		w.failOver("--fence", "quota")
		export := " --quiet 0.1 --export " + filepath.Join(w.t.TempDir(), "tail")
		w.lockstep().Line(ui.ExitOK, "failback plan dr"+export, restart)
		w.must(strings.Fields("failback run dr --yes" + export)...)
		run := clitest.JSON[api.FailoverRuns](w.lockstep(), "failover", "list", "dr").Runs[0]
		w.says(run.Step("turn").Warning, restart)
	}, orders)
}
