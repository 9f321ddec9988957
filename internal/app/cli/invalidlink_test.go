package cli

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/api"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// stagingLink copies orders under another name, with a rule that has these keys.
func stagingLink(rule string) string {
	return "  - {name: staging, purpose: staging, source: a, target: b, topics: {include: [orders], rename: 'test.{topic}'}, unmasked: [orders], rules: [{topics: [orders], format: json, " + rule + "}]}\n"
}

const (
	ordersLinks = "  - {name: dr, source: a, target: b, topics: {include: [orders]}}\n" +
		"  - {name: dr-back, reverse_of: dr, source: b, target: a, topics: {include: [orders]}}\n"
	validRule    = "keep: 'true', on_error: drop"
	misspeltRule = "maks: []"
)

func withOrders(t *testing.T, links string) *servicetest.Node {
	t.Helper()
	src, dst := kafkatest.FakePair(t)
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders"})
	kafkatest.Produce(t, src, "orders", 0, kafkatest.Records(20, 1))
	return servicetest.Configure(t, src, dst, links)
}

func TestInvalidLink_StopsNoOther(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ rule, says string }{
		"an unknown key":       {misspeltRule, "links[2].rules[0].maks: unknown key"},
		"an invalid condition": {"keep: 'value.id =='", "keep"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				links := ordersLinks + stagingLink(c.rule)
				p := withOrders(t, links)
				p.Run(links)
				p.Await("dr:orders/0 copying")
				r := lockstep(t).For(p)
				r.Line(ui.ExitOK, "status", "staging", "stopped", c.says)
				if l := clitest.JSON[api.Status](r, "status", "staging").Links[0]; l.State != api.LinkStateStopped || l.Reason != "invalid_config" || len(l.Causes) == 0 {
					t.Errorf("link staging: %+v", l)
				}
				r.Line(ui.ExitUsage, "validate", c.says)
				r.Line(ui.ExitUsage, "verify staging", c.says)
				r.Line(ui.ExitRefused, "links remove staging --target b --yes", "the configuration has link staging")
				r.Line(ui.ExitOK, "failover plan dr", "safe: yes")
				r.Line(ui.ExitOK, "switchover --to b --quiet 1s --yes", "b is active")
			})
		})
	}
}

func TestInvalidLink_StartsOnceTheFileIsValid(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		links := ordersLinks + stagingLink(misspeltRule)
		p := withOrders(t, links)
		p.Run(links)
		p.Await("dr:orders/0 copying")

		p.Reload(stagingLink(misspeltRule))
		awaitService(t, p, "status", "the changed configuration is not applied")
		p.Await("dr:orders/0 copying")

		p.Reload(ordersLinks + stagingLink(validRule))
		p.Await("dr:orders/0 copying", "staging:orders/0 copying")
		if c := clitest.JSON[api.Status](lockstep(t).For(p), "status").Config; c.Failed != nil {
			t.Errorf("%+v", c.Failed)
		}
	})
}

func TestInvalidLink_FailsARunOnceAfterTheOthersAreCopied(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := withOrders(t, ordersLinks+stagingLink(misspeltRule))
		lockstep(t).For(p).Line(ui.ExitUsage, "run --once", "maks: unknown key")
		kafkatest.MustEqual(t, p.Src, p.Dst, []kafkatest.Pair{{Src: "orders", Dst: "orders"}})
	})
}

// Without the reverse link, a switchover would stop halfway, and a failback would advise adding the link again.
func TestInvalidLink_AReverseLinkStopsOnlyTheWayBack(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		links := strings.Replace(ordersLinks, "reverse_of: dr,", "reverse_of: dr, on_gap: stop,", 1)
		p := withOrders(t, links)
		p.Run(links)
		p.Await("dr:orders/0 copying")
		r := lockstep(t).For(p)
		r.Line(ui.ExitUsage, "switchover --to b --quiet 1s --yes", "links[1].on_gap")
		r.Line(ui.ExitUsage, "failover run --yes", "there are 2 links")
		r.Line(ui.ExitOK, "failover run dr --yes")
		if out := r.Line(ui.ExitUsage, "failback run dr --yes", "links[1].on_gap").Text(); strings.Contains(out, "reverse_of") {
			t.Error(out)
		}
	})
}

// The service keeps its configuration while the file has an error, so its reverse link would copy what the plan leaves out.
func TestInvalidLink_AFailbackNeedsTheServiceToHaveItsLinks(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := withOrders(t, ordersLinks)
		p.Run(ordersLinks)
		p.Await("dr:orders/0 copying")
		r := lockstep(t).For(p)
		edited := strings.Replace(ordersLinks, "target: a, topics: {", "target: a, topics: {exclude: [tests], ", 1)
		p.Reload(edited + stagingLink(misspeltRule))
		r.Line(ui.ExitRefused, "switchover --to b --quiet 1s --yes", "the service has not applied the changes of link dr-back")
		r.Line(ui.ExitOK, "failover run dr --yes")
		r.Line(ui.ExitRefused, "failback run dr --quiet 1s --yes", "the service has not applied the changes of link dr-back")
		p.Reload(ordersLinks + stagingLink(misspeltRule))
		r.Line(ui.ExitOK, "failback run dr --quiet 1s --yes")
	})
}

// Only a service that is not there cannot be running with other settings than the file's.
func TestInvalidLink_FailbackNeedsTheServicesResponse(t *testing.T) {
	t.Parallel()
	const unknown, unapplied = "it cannot be queried", "the service has not applied the changes of link dr-back"
	responds := func(status int, body string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
			_, _ = fmt.Fprint(w, body)
		}
	}
	const older = `{"schema":1,"links":[{"name":"dr"},{"name":"dr-back"}],"config":{%s}}`
	for name, c := range map[string]struct {
		service     http.HandlerFunc
		flags, want string
	}{
		"not running":                 {},
		"rejects the token":           {service: responds(401, `{"schema":1,"error":{"code":"unauthorized"}}`), want: unknown},
		"silent":                      {service: func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, want: unknown},
		"no token file":               {service: responds(500, ""), flags: " --token-file none", want: unknown},
		"older, and has the file":     {service: responds(200, fmt.Sprintf(older, ""))},
		"older, and rejects the file": {service: responds(200, fmt.Sprintf(older, `"failed":{}`)), want: unapplied},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				links := ordersLinks + stagingLink(misspeltRule)
				p := withOrders(t, links)
				p.Run(links)
				p.Await("dr:orders/0 copying")
				r := lockstep(t).For(p)
				r.Line(ui.ExitOK, "failover run dr --yes")
				p.Stop()
				if c.service != nil {
					p.Listen = strings.TrimPrefix(kafkatest.ServeHTTP(t, c.service).URL, "http://")
					p.WriteConfig(links)
				}
				if c.want != "" {
					r.Line(ui.ExitRefused, "failback run dr --quiet 1s --yes"+c.flags, c.want)
					p.WriteConfig(ordersLinks) // as the refusal advises
				}
				r.Line(ui.ExitOK, "failback plan dr")
			})
		})
	}
}

func TestInvalidArchive_StopsNoLink(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		links := ordersLinks + "archives: [{name: vault, source: a, url: " + filepath.Join(t.TempDir(), "vault") + ", evry: 1m}]\n"
		p := withOrders(t, links)
		p.Run(links)
		p.Await("dr:orders/0 copying")
		r := lockstep(t).For(p)
		if a := clitest.JSON[api.Status](r, "status").Archives; len(a) != 1 || a[0].State != model.ArchiveFailing || len(a[0].Causes) == 0 {
			t.Errorf("%+v", a)
		}
		if m := p.Metrics(); !strings.Contains(m, `lockstep_archive_age_seconds{archive="vault"} +Inf`) {
			t.Errorf("no alert would fire:\n%s", m)
		}
		r.Line(ui.ExitUsage, "archive repair vault", "evry: unknown key")
		r.Line(ui.ExitOK, "failover plan dr", "safe: yes")
	})
}
