package deploytest

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// dashboardView is the dashboard with one data source and one choice of its variables.
type dashboardView struct {
	name    string
	server  *prometheusServer
	chosen  selection
	release string            // what follows the link's name in a legend
	empty   map[string]string // queries that must stay empty, with the reason
}

// monitored is one installation with an active link named dr, and the views that show it.
type monitored struct {
	t        *testing.T
	nodes    []*container
	src, dst *kafkatest.Cluster
	topic    string
	views    []*dashboardView
}

// tileValue is what a tile shows: a word, or else a number. An expected number is from low up to high().
type tileValue struct {
	word string
	low  float64
	high func() float64
}

// tileValues are expected values by the title of the tile.
type tileValues map[string]tileValue

func showsWord(w string) tileValue { return tileValue{word: w} }

// showsAge is a number of seconds from low up to the time since start.
func showsAge(low float64, start time.Time) tileValue {
	return tileValue{low: low, high: func() float64 { return time.Since(start).Seconds() }}
}

var legendField = regexp.MustCompile(`\{\{(\w+)\}\}`)

// shown returns the values of a panel by their legend, as words where the panel maps them.
func (v *dashboardView) shown(t *testing.T, title string) map[string]tileValue {
	t.Helper()
	panels := readDashboard(t).Panels
	p := panels[slices.IndexFunc(panels, func(p dashboardPanel) bool { return p.Title == title && p.Type != "row" })]
	result, err := v.server.instant(v.chosen.substitute(t, p.Targets[0].Expr))
	must(t, err)
	out := map[string]tileValue{}
	for _, s := range result {
		legend := strings.TrimSpace(legendField.ReplaceAllStringFunc(p.Targets[0].LegendFormat, func(f string) string { return s.Metric[strings.Trim(f, "{}")] }))
		if _, twice := out[legend]; twice {
			t.Fatalf("%s: %q has two values named %q", v.name, title, legend)
		}
		out[legend] = tileValue{word: p.mapped(t)[float64(*s.Value)].Text, low: float64(*s.Value)}
	}
	return out
}

// await waits until every view shows these values for the link dr, and leaves out its idle reverse link.
func (m *monitored) await(want tileValues) {
	m.t.Helper()
	for _, v := range m.views {
		v.await(m.t, want, "dr")
	}
}

// await waits until the tiles show these values for each of the links, and no other link.
func (v *dashboardView) await(t *testing.T, want tileValues, links ...string) {
	t.Helper()
	kafkatest.Eventually(t, patience, func() (bool, string) {
		for title, w := range want {
			shown := v.shown(t, title)
			for _, link := range links {
				got, ok := shown[link+v.release]
				if !ok || len(shown) != len(links) || got.word != w.word || w.word == "" && (got.low < w.low || got.low > w.high()) {
					return false, fmt.Sprintf("%s: %q shows %+v, want %+v for %q", v.name, title, shown, w, links)
				}
			}
		}
		return true, ""
	})
}

// awaitNodes waits until every view shows the nodes in these states, which are sorted.
func (m *monitored) awaitNodes(want ...string) {
	m.t.Helper()
	for _, v := range m.views {
		kafkatest.Eventually(m.t, patience, func() (bool, string) {
			var got []string
			for _, value := range v.shown(m.t, "Nodes") {
				got = append(got, value.word)
			}
			slices.Sort(got)
			return slices.Equal(got, want), fmt.Sprintf("%s: the nodes are %q, want %q", v.name, got, want)
		})
	}
}

// awaitAlerts waits until every view lists these alerts among those that fire.
func (m *monitored) awaitAlerts(want ...string) {
	m.t.Helper()
	queries := readDashboard(m.t).queries()
	q := queries[slices.IndexFunc(queries, func(q dashboardQuery) bool { return q.name == "Firing alerts/A" })]
	for _, v := range m.views {
		kafkatest.Eventually(m.t, patience, func() (bool, string) {
			result, err := v.server.instant(v.chosen.substitute(m.t, q.Expr))
			must(m.t, err)
			missing := set(want...)
			for _, s := range result {
				delete(missing, s.Metric["alertname"])
			}
			return len(missing) == 0, fmt.Sprintf("%s does not list %v", v.name, missing)
		})
	}
}

// send sends a query as Grafana does, and reports whether its result has data with the labels of the legend.
func (v *dashboardView) send(t *testing.T, q dashboardQuery) bool {
	t.Helper()
	expr, run := v.chosen.substitute(t, q.Expr), v.server.sinceStart
	if q.label != "" {
		values, err := v.server.labelValues(q.label, expr)
		must(t, err)
		for _, chosen := range v.chosen[q.label] {
			if !slices.Contains(values, chosen) {
				t.Errorf("%s: %s offers %q, without %q", v.name, q.name, values, chosen)
			}
		}
		return len(values) > 0
	}
	if q.Instant {
		run = v.server.instant
	}
	result, err := run(expr)
	if err != nil {
		t.Fatalf("%s: %s: %v\n%s", v.name, q.name, err, expr)
	}
	return slices.ContainsFunc(result, func(s promSeries) bool {
		return s.drawn() && !slices.ContainsFunc(legendField.FindAllStringSubmatch(q.LegendFormat, -1), func(f []string) bool {
			return s.Metric[f[1]] == "" && v.empty["variable "+f[1]] == ""
		})
	})
}

// awaitEveryQuery waits until each query has returned data in every view, except those that must stay empty.
func (m *monitored) awaitEveryQuery() {
	m.t.Helper()
	for _, v := range m.views {
		pending := readDashboard(m.t).queries()
		kafkatest.Eventually(m.t, patience, func() (bool, string) {
			var names []string
			pending = slices.DeleteFunc(pending, func(q dashboardQuery) bool {
				data, reason := v.send(m.t, q), v.empty[q.name]
				if data && reason != "" {
					m.t.Fatalf("%s: %s has data, although %s", v.name, q.name, reason)
				}
				if !data && reason == "" {
					names = append(names, q.name)
				}
				return data || reason != ""
			})
			return len(pending) == 0, fmt.Sprintf("%s: no data for %q", v.name, names)
		})
		v.server.checkRules()
	}
}

// lockstep runs a command on the first node, and requires the exit code.
func (m *monitored) lockstep(code int, line string) {
	m.t.Helper()
	cmd := m.nodes[0].command(m.t.Context(), strings.Fields("lockstep "+line))
	out, err := cmd.CombinedOutput()
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited || cmd.ProcessState.ExitCode() != code {
		m.t.Fatalf("lockstep %s: %v, want exit code %d\n%s", line, err, code, out)
	}
}

// configure replaces the links of the compose file's configuration, and without cluster also removes that section.
func (m *monitored) configure(source, target string, cluster bool) {
	m.t.Helper()
	text, _, _ := strings.Cut(readFile(m.t, root+"/deploy/lockstep/lockstep.yaml"), "\nlinks:")
	if !cluster {
		text = regexp.MustCompile(`(?m)^cluster:.*\n(?: .*\n)+`).ReplaceAllString(text, "")
	}
	more := fmt.Sprintf(`
links:
  - {name: dr, source: %[1]s, target: %[2]s, topics: {include: [%[3]s]}, groups: {include: [%[3]s-reader]}, limits: {bytes_per_second: 200KB}}
  - {name: %[3]s-back, source: %[2]s, target: %[1]s, topics: {include: [%[3]s]}, groups: {include: [%[3]s-reader]}, reverse_of: dr}
archives:
  - {name: vault, source: %[1]s, url: %[4]q, encryption: none, transactions: whole, topics: {include: [%[3]s]}}
snapshots: {store: %[5]q, every: 1h, clusters: [%[1]s]}
`, source, target, m.topic, m.t.TempDir(), m.t.TempDir())
	for _, c := range m.nodes {
		must(m.t, os.WriteFile(filepath.Join(c.dir, "etc/lockstep/lockstep.yaml"), []byte(c.here(text)+more), 0o600))
		c.staysHere()
	}
}

// releaseTargets are the nodes as scrape targets, with the labels that the chart's ServiceMonitor gives them.
func (m *monitored) releaseTargets(namespace, service string) (out string) {
	for i, c := range m.nodes {
		out += fmt.Sprintf("      - {targets: [%q], labels: {namespace: %s, service: %s-nodes, instance: %[3]s-%d, node: %[3]s-%[4]d}}\n",
			c.net.place(c.service.Name+":7482"), namespace, service, i)
	}
	return out
}

// startMonitored starts three nodes that copy from primary to backup, and a single node that copies another topic the other
// way. Each has its own Prometheus, configured as in the compose file and in docs/monitoring.md. A third one scrapes both as
// two Helm releases.
func startMonitored(t *testing.T) (three, one *monitored, both *dashboardView) {
	t.Helper()
	program := kafkatest.CondaProgram(t, "prometheus=2.34.0", "prometheus")
	brokers := kafkatest.StartAll(t, kafkatest.Options{}, kafkatest.Options{})
	primary, backup := brokers[0], brokers[1]
	three = &monitored{t: t, nodes: newNodes(t, primary, backup), src: primary, dst: backup, topic: "orders"}
	first := three.nodes[0]
	single := newContainer(t, first.service, first.img, first.rootfs,
		newNetwork(t, project(t), map[string]string{"kafka-primary:9092": primary.Brokers()[0], "kafka-backup:9092": backup.Brokers()[0]}))
	single.shareVolumes(first)
	one = &monitored{t: t, nodes: []*container{single}, src: backup, dst: primary, topic: "invoices"}
	three.configure("primary", "backup", true)
	one.configure("backup", "primary", false)
	for _, m := range []*monitored{three, one} {
		kafkatest.Topic(t, m.src, kafkatest.TopicOptions{Name: m.topic, Partitions: 6})
		for p := range int32(6) {
			kafkatest.Produce(t, m.src, m.topic, p, kafkatest.Records(20, uint64(p)))
		}
		commit(t, m.src, m.topic+"-reader", m.topic)
	}

	example := regexp.MustCompile("(?s)```yaml\n(global:.*?)```").FindStringSubmatch(readFile(t, monitoringPage))
	if example == nil {
		t.Fatal("docs/monitoring.md has no configuration of Prometheus")
	}
	ofCompose := startPrometheus(t, program, first.net.rewrite("prometheus", readFile(t, root+"/deploy/prometheus/prometheus.yml")))
	ofManual := startPrometheus(t, program, single.here(example[1]))
	ofReleases := startPrometheus(t, program, "global: {scrape_interval: 30s, evaluation_interval: 30s}\nrule_files: [alerts.yml]\n"+
		"scrape_configs:\n  - job_name: lockstep\n    static_configs:\n"+three.releaseTargets("kafka", "standby")+one.releaseTargets("billing", "solo"))
	startNodes(t, append(slices.Clone(three.nodes), single))

	noLabels := map[string]string{"variable namespace": "only Kubernetes adds that label", "variable service": "only Kubernetes adds that label"}
	noCluster := map[string]string{"Lanes by state/C": "a single node has all lanes, and exports no count of unassigned ones"}
	neither := maps.Clone(noLabels)
	maps.Copy(neither, noCluster)
	three.views = []*dashboardView{
		{name: "Compose", server: ofCompose, empty: noLabels},
		{name: "release of three nodes", server: ofReleases, release: " kafka standby-nodes",
			chosen: selection{"namespace": {"kafka"}, "service": {"standby-nodes"}, "link": {"dr", "orders-back"}}},
	}
	one.views = []*dashboardView{
		{name: "single node", server: ofManual, empty: neither},
		{name: "release of one node", server: ofReleases, release: " billing solo-nodes", empty: noCluster,
			chosen: selection{"namespace": {"billing"}, "service": {"solo-nodes"}, "link": {"dr"}}},
	}
	return three, one, &dashboardView{name: "all releases", server: ofReleases}
}

// fallBehind pauses the link, and has the source delete some of the records that arrive meanwhile.
func (m *monitored) fallBehind() time.Time {
	m.t.Helper()
	m.lockstep(0, "links pause dr --yes")
	start := time.Now()
	backlog := make([]*kgo.Record, 250)
	for i := range backlog {
		backlog[i] = &kgo.Record{Value: []byte(kafkatest.Nonce(10_000))}
	}
	first := kafkatest.Produce(m.t, m.src, m.topic, 1, backlog, kafkatest.ProduceOptions{BatchRecords: 5})
	offsets := kadm.Offsets{}
	offsets.Add(kadm.Offset{Topic: m.topic, Partition: 1, At: first + 5})
	deleted, err := m.src.Kadm().DeleteRecords(m.t.Context(), offsets)
	must(m.t, errors.Join(err, deleted.Error()))
	return start
}

// Both installations go from a healthy standby to an outage. The tiles are checked at each step, and every query at the step
// where all of them have something to show.
func TestPlatform_PrometheusAnswersTheDashboard(t *testing.T) {
	kafkatest.Long(t)
	three, one, both := startMonitored(t)
	each := func(step string, do func(m *monitored)) {
		t.Helper()
		t.Log(step)
		do(three)
		do(one)
	}
	caughtUp, unknown := tileValue{high: func() float64 { return 0 }}, showsWord("unknown")
	each("a new standby", func(m *monitored) {
		m.await(tileValues{"Safe to fail over": showsWord("yes"), "Recovery point": caughtUp, "Last good drill": showsWord("never"),
			"Last verification": showsWord("never"), "Failed over": showsWord("no"), "Split brain": showsWord("no"), "Source": showsWord("up"), "Target": showsWord("up")})
	})
	three.awaitNodes("follower", "follower", "leader")
	one.awaitNodes("single node")

	start := time.Now()
	each("a drill and a verification", func(m *monitored) {
		m.lockstep(0, "drill run dr")
		m.lockstep(0, "verify dr")
	})
	each("their ages", func(m *monitored) {
		m.await(tileValues{"Last good drill": showsAge(0.001, start), "Last verification": showsAge(0.001, start)})
	})

	behind := map[*monitored]time.Time{}
	each("a pause with a gap", func(m *monitored) { behind[m] = m.fallBehind() })
	each("its lag", func(m *monitored) {
		m.await(tileValues{"Recovery point": showsAge(2, behind[m].Add(-time.Second))}) // lag is accurate to 8%
		m.lockstep(0, "links resume dr --yes")
	})
	each("the link's limit slows the backlog", func(m *monitored) { m.await(tileValues{"Recovery point": caughtUp}) })

	each("another producer", func(m *monitored) {
		kafkatest.Produce(t, m.dst, m.topic, 0, kafkatest.Records(1, 100))
		kafkatest.Produce(t, m.src, m.topic, 0, kafkatest.Records(1, 101))
	})
	each("its mismatch", func(m *monitored) {
		m.await(tileValues{"Safe to fail over": showsWord("no"), "Last verification": showsWord("mismatch")})
		m.lockstep(5, "drill run dr")
	})
	each("a drill that warns, then one that compares those records", func(m *monitored) {
		m.await(tileValues{"Last good drill": showsWord("warning")})
		offsets := kadm.Offsets{}
		offsets.Add(kadm.Offset{Topic: m.topic, Partition: 0, At: 20, LeaderEpoch: -1})
		must(t, m.src.Kadm().CommitAllOffsets(t.Context(), m.topic+"-reader", offsets))
		m.lockstep(1, "drill run dr")
	})
	each("every query", func(m *monitored) {
		m.await(tileValues{"Last good drill": showsWord("failed")})
		m.awaitAlerts("LockstepRecordsLost", "LockstepForeignWriter", "LockstepVerifyMismatch", "LockstepDrillFailed")
		m.awaitEveryQuery()
	})

	t.Log("a failover, with a producer left on the old source")
	over := showsWord("failed over")
	one.lockstep(0, "failover run dr --force --yes")
	one.await(tileValues{"Safe to fail over": over, "Recovery point": over, "Last good drill": over, "Last verification": over,
		"Failed over": showsWord("yes"), "Split brain": showsWord("no")})
	kafkatest.Produce(t, one.src, one.topic, 2, []*kgo.Record{{Value: []byte("late")}})
	one.await(tileValues{"Split brain": showsWord("yes")})
	one.awaitAlerts("LockstepSplitBrain")
	if got := both.shown(t, "Failed over"); len(got) != 2 || got["dr kafka standby-nodes"].word != "no" || got["dr billing solo-nodes"].word != "yes" {
		t.Errorf("two releases with a link of the same name are shown as %+v", got)
	}

	t.Log("no quorum: the lag of the remaining lanes is not the link's")
	three.await(tileValues{"Recovery point": caughtUp})
	for _, c := range three.nodes[1:] {
		c.kill()
	}
	three.awaitNodes("down", "down", "no leader")
	three.await(tileValues{"Safe to fail over": unknown, "Recovery point": unknown, "Last verification": unknown, "Source": showsWord("up")})
	startNodes(t, three.nodes[1:])
	three.await(tileValues{"Recovery point": caughtUp})

	t.Log("primary is down")
	three.src.Kill(t, 1)
	three.await(tileValues{"Source": showsWord("down"), "Target": showsWord("up"), "Recovery point": unknown})
	one.await(tileValues{"Source": showsWord("up"), "Target": showsWord("down")})
	three.lockstep(0, "failover run dr --force --yes")
	three.await(tileValues{"Failed over": showsWord("yes"), "Split brain": unknown})

	each("no node runs", func(m *monitored) {
		for _, c := range m.nodes {
			c.kill()
		}
	})
	nothing := tileValues{}
	for _, title := range topTiles {
		nothing[title] = unknown
	}
	each("nothing is known, not even which link is idle", func(m *monitored) {
		for _, v := range m.views {
			links := v.chosen["link"]
			if links == nil {
				links = []string{"dr", m.topic + "-back"}
			}
			v.await(t, nothing, links...)
		}
	})
}
