package service_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/api"
	"lockstep/failover/failback"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

const reverseLine = "  - {name: dr-back, source: b, target: a, reverse_of: dr, topics: {include: [orders]}}\n"

type failure struct{ Error api.Error }

// failOverWithTail fails link dr over, and writes three records to the old source.
func failOverWithTail(t *testing.T, p *servicetest.Node) {
	t.Helper()
	expect[struct{}](t, p, 200, dr+"/failover", `{}`)
	kafkatest.Produce(t, p.Src, "orders", 0, kafkatest.Records(3, 2))
}

func TestFailback_OverHTTP(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := startWithOrders(t, 1, reverseLine)
		const path = dr + "/failback"
		expect[struct{}](t, p, 409, path, `{}`) // not failed over
		failOverWithTail(t, p)
		plan, err := p.Client.Failbacks().PlanFailover(t.Context(), "dr", model.FailoverOptions{})
		if err != nil || plan.Kind != model.KindFailback || plan.Safe != "yes" || plan.Options.Tail != failback.TailKeep || *plan.RPO[0].Records != 3 {
			t.Fatalf("plan %+v, %v", plan, err)
		}

		// Without the data directory the export fails. The first run is aborted, and the second resumed.
		dir := filepath.Dir(p.File)
		if err := os.Rename(dir, dir+".away"); err != nil {
			t.Fatal(err)
		}
		p.Service.ReadTokenFrom(filepath.Join(dir+".away", "api.token"))
		fail := func() {
			t.Helper()
			if e := expect[failure](t, p, 500, path, `{"options":{"quiet":0.1}}`).Error; !strings.Contains(e.Message, "data directory of node n1") || !strings.Contains(e.Hint, "resume") {
				t.Errorf("error %+v", e)
			}
		}
		fail()
		if run := expect[api.FailoverRunAnswer](t, p, 200, path, `{"abort":true}`).Run; run.State != model.RunAborted {
			t.Errorf("after the abort: %+v", run)
		}
		fail()
		if err := os.Rename(dir+".away", dir); err != nil {
			t.Fatal(err)
		}
		p.Service.ReadTokenFrom(p.TokenFile())
		run, err := p.Client.Failbacks().Failover(t.Context(), "dr", api.FailoverRequest{Resume: true})
		if err != nil || run.State != model.RunDone {
			t.Fatalf("run %+v, %v", run, err)
		}
		file := filepath.Join(dir, "lockstep-tail-"+run.ID+".jsonl")
		text, err := os.ReadFile(file)
		if detail := run.Step(failback.StepExport).Detail; strings.Count(string(text), "\n") != 3 || !strings.Contains(detail, file+" on node n1") {
			t.Errorf("the step says %q, and the file has %q, %v", detail, text, err)
		}
		kafkatest.Produce(t, p.Dst, "orders", 0, kafkatest.Records(5, 3))
		await(t, p, "/links/dr-back/lanes", func(l api.Lanes) bool { return len(l.Lanes) == 1 && l.Lanes[0].CopiedRecords == 5 })
		if !strings.Contains(p.Log(), `action="failback resume" result=done`) {
			t.Errorf("no audit line in\n%s", p.Log())
		}
	})
}

func TestFailback_AtAFollower(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	p := startWithOrders(t, 3, reverseLine)
	failOverWithTail(t, p)
	run := expect[api.FailoverRunAnswer](t, p, 200, dr+"/failback", `{"options":{"quiet":0.1}}`).Run
	leader := expect[api.Cluster](t, p, 200, "/cluster", "").Leader
	if run.State != model.RunDone || !strings.Contains(run.Step(failback.StepExport).Detail, "on node "+leader) {
		t.Errorf("with leader %s: %+v", leader, run)
	}
	await(t, p, "/links/dr-back", func(l api.LinkStatus) bool { return l.Link.Lanes.ByState["copying"] == 3 })
}

//lockstep:race
func TestFailback_RejectedRequests(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := startWithOrders(t, 1, "")
		for _, c := range []struct {
			body   string
			status int
			says   string
		}{
			{`{"dry_run":true}`, 409, "reverse_of: dr"},
			{`{}`, 409, "reverse_of: dr"},
			{`{"resume":true}`, 409, "no unfinished run"},
			{`{"force":true}`, 400, "takes no force"},
			{`{"options":{"export":"tail.jsonl"}}`, 400, `unknown field "export"`},
			{`{"options":{"tail":"drop"}}`, 400, "keep, forward or rebuild"},
		} {
			if e := expect[failure](t, p, c.status, dr+"/failback", c.body).Error; !strings.Contains(e.Message, c.says) {
				t.Errorf("%s: %+v, want %q", c.body, e, c.says)
			}
		}
	})
}
