package service_test

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/simnet"
)

const (
	scrapeEvery = 30 * time.Second
	outageLinks = `  - {name: dr, source: a, target: b, topics: {include: [orders, clicks]}, verify: {every: 2m}, drill: {every: 10m}}
  - {name: dr-back, reverse_of: dr, source: b, target: a, topics: {include: [orders, clicks]}}
snapshots: {store: %q, every: 1m}
`
)

// The rules are given every series that a node exports before, during and after an outage.
func TestAlerts_AnOutageIsOnePage(t *testing.T) {
	t.Parallel()
	kafkatest.Long(t)
	kafkatest.RequireTool(t, "promtool")
	for _, side := range []string{"Source", "Target"} {
		for name, o := range map[string]outage{
			"refuses connections":    {fault: (*kafkatest.Proxy).Refuse, lasts: 20 * time.Minute},
			"drops packets":          {fault: (*kafkatest.Proxy).Drop, lasts: 20 * time.Minute},
			"is down over a restart": {fault: (*kafkatest.Proxy).Refuse, lasts: 24 * time.Minute, restart: true},
		} {
			t.Run(side+" "+name, func(t *testing.T) {
				t.Parallel()
				var r recording
				kafkatest.Simulate(t, func(t *testing.T) { r = o.record(t, side) })
				r.wantOnly(t, "Lockstep"+side+"Down", o.lasts)
			})
		}
	}
}

type outage struct {
	fault   func(p *kafkatest.Proxy, on bool)
	lasts   time.Duration
	restart bool // of the node, halfway
}

func (o outage) record(t *testing.T, side string) recording {
	if !simnet.Active() {
		t.Skip("needs the build tag synctests")
	}
	r, links := recording{began: time.Now(), series: map[string]map[int]string{}}, fmt.Sprintf(outageLinks, t.TempDir())
	src, srcProxy := proxiedFake(t, "source")
	dst, dstProxy := proxiedFake(t, "target")
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders", Partitions: 2})
	node := servicetest.StartBetween(t, src, dst, links)
	scrapes := time.Tick(scrapeEvery)
	pass := func(d time.Duration, traffic bool) {
		for range d / scrapeEvery {
			if traffic {
				produceAndCommit(t, src)
			}
			<-scrapes
			r.scrape(t, node)
		}
	}
	proxy := map[string]*kafkatest.Proxy{"Source": srcProxy, "Target": dstProxy}[side]
	pass(time.Minute, true)
	o.fault(proxy, true)
	if proxy != srcProxy {
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "clicks", Partitions: 1})
	}
	pass(o.lasts/2, proxy != srcProxy)
	if o.restart {
		node.Kill()
		node.Stop()
		node.Run(links)
	}
	pass(o.lasts/2, proxy != srcProxy)
	o.fault(proxy, false)
	pass(11*time.Minute, true)
	return r
}

func produceAndCommit(t *testing.T, c *kafkatest.Fake) {
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, kafkatest.Produce(t, c, "orders", 0, kafkatest.Records(5, 1)), -1)
	must(t, kadm.NewClient(c.Admin()).CommitAllOffsets(t.Context(), "billing", offsets))
}

// advertised is a listener that gives its proxy's address as its own.
type advertised struct {
	net.Listener
	addr net.Addr
}

func (a advertised) Addr() net.Addr { return a.addr }

func proxiedFake(t *testing.T, id string) (*kafkatest.Fake, *kafkatest.Proxy) {
	l, err := simnet.Listen(t.Context(), "127.0.0.1:0")
	must(t, err)
	proxy := kafkatest.NewProxy(t, l.Addr().String())
	addr, err := net.ResolveTCPAddr("tcp", proxy.Addr())
	must(t, err)
	listen := func(_, _ string) (net.Listener, error) { return advertised{l, addr}, nil }
	return kafkatest.NewFake(t, kfake.NumBrokers(1), kfake.ClusterID(id), kfake.ListenFn(listen)), proxy
}

// recording holds the values of each series by the number of the scrape.
type recording struct {
	began  time.Time
	last   int
	series map[string]map[int]string
}

func (r *recording) scrape(t *testing.T, node *servicetest.Node) {
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+node.Listen+"/metrics", nil)
	must(t, err)
	resp, err := simnet.HTTPClient().Do(req)
	must(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	must(t, err)
	r.last = int(time.Since(r.began) / scrapeEvery)
	for line := range strings.Lines(string(body)) {
		if !strings.HasPrefix(line, "lockstep_") {
			continue
		}
		var name string
		var value float64
		_, err := fmt.Sscan(line, &name, &value)
		must(t, err)
		if strings.Contains(name, "_timestamp_seconds") { // promtool's clock starts at 0
			value -= float64(r.began.Unix())
		}
		if r.series[name] == nil {
			r.series[name] = map[int]string{}
		}
		r.series[name][r.last] = fmt.Sprintf("%.3f", value)
	}
}

// wantOnly checks that the page fires from the outage's third minute to its last, that it ends, and that no other alert ever fires.
func (r *recording) wantOnly(t *testing.T, page string, lasts time.Duration) {
	var series strings.Builder
	for name, values := range r.series {
		fmt.Fprintf(&series, "\n  - series: %q\n    values:", name)
		for i := range r.last + 1 {
			series.WriteString(" " + cmp.Or(values[i], "stale"))
		}
	}
	const test = `rule_files: [alerts.yml]
evaluation_interval: %[1]s
tests:
- interval: %[1]s
  input_series:
  - {series: 'up{job="lockstep"}', values: 1x999}%s
  promql_expr_test:
  - eval_time: 3m
    expr: &firing ALERTS{alertstate="firing"}
    exp_samples: &page [{value: 1, labels: 'ALERTS{alertname=%q, alertstate="firing", link="dr", severity="page"}'}]
  - {eval_time: %s, expr: *firing, exp_samples: *page}
  - {eval_time: &end %s, expr: *firing}
  - {eval_time: *end, expr: 'last_over_time(ALERTS{alertstate="firing"}[1d])', exp_samples: *page}
`
	rules, err := os.ReadFile("../../../deploy/prometheus/alerts.yml")
	must(t, err)
	dir, text := t.TempDir(), fmt.Sprintf(test, scrapeEvery, &series, page, lasts, time.Duration(r.last)*scrapeEvery)
	must(t, os.WriteFile(filepath.Join(dir, "alerts.yml"), rules, 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "test.yml"), []byte(text), 0o600))
	if out, err := exec.CommandContext(t.Context(), "promtool", "test", "rules", filepath.Join(dir, "test.yml")).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
