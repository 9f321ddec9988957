package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/simnet"
)

// incident is a node with the README's two links, two topics and a group, as an operator sees it in a terminal of 24 by 80.
type incident struct {
	*servicetest.Node
	t        *testing.T
	src, dst kafkatest.Target
	screen   bool     // the output is a terminal, which gets the short form
	orders   []string // the values in the source's topic orders
}

const readmeLinks = `  - {name: dr, source: a, target: b, topics: {include: ['.*']}}
  - {name: dr-back, reverse_of: dr, source: b, target: a, topics: {include: ['.*']}}
`

func newIncident(t *testing.T, src, dst kafkatest.Target) *incident {
	t.Helper()
	i := &incident{t: t, src: src, dst: dst}
	for _, topic := range []string{"clicks", "orders"} {
		var records []*kgo.Record
		records, i.orders = numbered("first", 20)
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: topic, Partitions: 1, Configs: map[string]string{"max.message.bytes": "100000"}})
		kafkatest.Produce(t, src, topic, 0, records)
	}
	commitOne(t, src, "billing", "orders", 15)
	i.Node = servicetest.StartBetween(t, src, dst, readmeLinks)
	i.Await("dr:clicks/0 copying", "dr:orders/0 copying")
	awaitAt(t, dst, "billing", "orders", 15)
	i.awaitHealthy("dr")
	return i
}

func fakeIncident(t *testing.T) *incident {
	t.Helper()
	src, dst := kafkatest.FakePair(t, kfake.NumBrokers(1))
	return newIncident(t, src, dst)
}

// awaitHealthy waits until no link has a cause, and the active one is safe.
func (i *incident) awaitHealthy(active string) {
	i.t.Helper()
	kafkatest.Eventually(i.t, time.Minute, func() (bool, string) {
		out := i.output("status")
		return strings.HasPrefix(out, "LINK") && strings.HasSuffix(out, "\n"+active+": safe to fail over: yes\n"), out
	})
}

// command runs lockstep as in the directory of lockstep.yaml, as the README does.
func (i *incident) command(args ...string) (string, error) {
	var out bytes.Buffer
	both := ui.Synchronized(&out)
	inDirectory := lockstep(i.t).With("--width", "80").WithEnv(func(e *command.Env) {
		e.Stdout, e.Stderr = both, both
		e.Screen = i.screen
		e.ConfigDir = filepath.Dir(i.File)
	})
	if _, _, code := inDirectory.Run(args...); code != ui.ExitOK {
		return out.String(), fmt.Errorf("exit status %d", code)
	}
	return out.String(), nil
}

func (i *incident) output(args ...string) string {
	out, err := i.command(args...)
	if err != nil {
		out += err.Error() + "\n"
	}
	return out
}

func (i *incident) writeOrders(c kafkatest.Target, prefix string) {
	records, written := numbered(prefix, 3)
	kafkatest.Produce(i.t, c, "orders", 0, records)
	i.orders = append(i.orders, written...)
}

// varying are the parts of the output that differ from run to run, with their replacements.
var varying = [][2]string{
	{`\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\dZ`, "TIME"},
	{`(?m)^waiting .*\n(?s:.*?)(CRITICAL)`, "$1"},
	{`127\.0\.0\.\d+:\d+`, "HOST:PORT"},
	{`\b(\d+m)?\d+(\.\d+)?m?s\b`, "Ns"},
	{`(failover )[0-9a-f]{8}( lost is not known yet\n  detail:  ).*\n(?: {11}.*\n)*`, "${1}RUN${2}ERROR\n"},
	{regexp.QuoteMeta(standby.Operator()), "USER"},
	{`(does not respond\n(?:  since:.*\n)?  detail:  ).*\n(?: {11}.*\n)*`, "${1}ERROR\n"},
	{`(takes \d+ bytes), .*\n(?: {11}.*\n)*`, "$1\n"}, // the lane or the broker notices it
	{`(LAG|Ns) {2,}`, "$1  "},
}

// shows waits until status and the plan are as in their golden files, and returns them.
func (i *incident) shows(name string, planFlags ...string) (status, plan string) {
	i.t.Helper()
	plan = i.golden(name+".plan.txt", append([]string{"failover", "plan", "dr"}, planFlags...)...)
	if status = i.golden(name+".status.txt", "status"); strings.Count(status, "\n") > screenRows {
		i.t.Errorf("status does not fit the terminal:\n%s", status)
	}
	return status, plan
}

func (i *incident) golden(name string, args ...string) (out string) {
	i.t.Helper()
	const settled = 20 * time.Second // nodes store their lanes every ten seconds
	file, began := filepath.Join("testdata", "oncall", name), time.Now()
	kafkatest.Eventually(i.t, time.Minute, func() (bool, string) {
		out = i.output(args...)
		got := out
		for _, v := range varying {
			got = regexp.MustCompile(v[0]).ReplaceAllString(got, v[1])
		}
		want, err := os.ReadFile(file)
		if os.Getenv("UPDATE_GOLDEN") != "" && time.Since(began) > settled {
			want, err = []byte(got), os.WriteFile(file, []byte(got), 0o600)
		}
		return err == nil && got == string(want), fmt.Sprintf("%s (UPDATE_GOLDEN=1 accepts; %v) differs from:\n%s", file, err, got)
	})
	for line := range strings.Lines(out) {
		if utf8.RuneCountInString(strings.TrimSuffix(line, "\n")) > screenColumns {
			i.t.Errorf("%s has a line that is too wide: %s", name, line)
		}
		if _, page, ok := strings.Cut(strings.TrimSpace(line), "runbook: lockstep runbook "); ok {
			lockstep(i.t).For(i.Node).Want(ui.ExitOK, "runbook", strings.Trim(page, "'"))
		}
	}
	return out
}

// printed returns the arguments of the command with that start, which every output must have on a line of its own.
func (i *incident) printed(start string, outputs ...string) []string {
	i.t.Helper()
	var found []string
	for _, out := range outputs {
		line := regexp.MustCompile(`(?m)^(next:)? +` + regexp.QuoteMeta(start) + `.*$`).FindString(out)
		found = append(found, strings.TrimSpace(strings.TrimPrefix(line, "next:")))
	}
	if found = slices.Compact(found); len(found) != 1 || found[0] == "" {
		i.t.Fatalf("want the same command %q in each output, got %q:\n%s", start, found, strings.Join(outputs, "\n"))
	}
	return strings.Fields(found[0])[1:]
}

// run runs a printed command, and confirms its prompt.
func (i *incident) run(start string, outputs ...string) {
	i.t.Helper()
	args := append(i.printed(start, outputs...), "--yes")
	if args[0] == "failback" { // its export would go to this package's directory
		args = append(args, "--export", filepath.Join(i.t.TempDir(), "tail.jsonl"))
	}
	if out, err := i.command(args...); err != nil {
		i.t.Fatalf("%s: %v\n%s", start, err, out)
	}
}

// failsBack checks that a printed failback makes the old source the standby.
func (i *incident) failsBack(outputs ...string) {
	i.t.Helper()
	i.run("lockstep failback run", outputs...)
	i.writeOrders(i.dst, "after")
	holds(i.t, i.src, "orders", i.orders...)
}

func TestOnCall_HealthyThenFailedOver(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		i := fakeIncident(t)
		_, plan := i.shows("healthy")
		i.run("lockstep failover run", plan)
		if out := lockstep(t).For(i.Node).Want(ui.ExitOK, "failover", "plan", "dr").Text(); !strings.Contains(out, "lockstep failback run dr -c "+i.File+"\n") {
			t.Errorf("the command is for another configuration:\n%s", out)
		}
		i.failsBack(i.shows("failed-over"))
		i.awaitHealthy("dr-back")
	})
}

//lockstep:race
func TestOnCall_SplitBrain(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		i := fakeIncident(t)
		lockstep(t).For(i.Node).Want(ui.ExitOK, "failover", "run", "dr", "--yes")
		i.writeOrders(i.src, "late")
		status, plan := i.shows("split-brain")
		if out := lockstep(t).For(i.Node).Want(ui.ExitOK, i.printed("lockstep failback plan", status, plan)...).Text(); !regexp.MustCompile(`orders +3 `).MatchString(out) {
			t.Errorf("the late records are not counted:\n%s", out)
		}
		i.failsBack(status, plan)
		i.awaitHealthy("dr-back")
	})
}

func TestOnCall_PausedTopic(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		i := fakeIncident(t)
		lockstep(t).For(i.Node).Want(ui.ExitOK, "topics", "pause", "dr:orders", "--yes", "--reason", "a test")
		i.writeOrders(i.src, "paused")
		status, plan := i.shows("paused-topic")
		i.run("lockstep topics resume", status, plan)
		holds(t, i.dst, "orders", i.orders...)
		i.awaitHealthy("dr")
	})
}

func TestOnCall_StoppedLane(t *testing.T) {
	t.Parallel()
	for _, remedy := range []string{"sync", "skip"} {
		t.Run(remedy, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				i := fakeIncident(t)
				if _, err := kadm.NewClient(i.dst.Admin()).AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "max.message.bytes", Value: new("1000")}}, "orders"); err != nil {
					t.Fatal(err)
				}
				large := make([]byte, 5000)
				_, _ = rand.NewChaCha8([32]byte{}).Read(large)
				kafkatest.Produce(t, i.src, "orders", 0, []*kgo.Record{{Value: large}})
				if remedy == "sync" {
					i.orders = append(i.orders, string(large))
				}
				i.writeOrders(i.src, "behind")
				kafkatest.Eventually(t, time.Minute, func() (bool, string) { // topic configs are compared every 30 seconds
					l, err := i.Client.Link(t.Context(), "dr")
					return len(l.SafeToFailOver.Warnings) > 0, fmt.Sprint(l.SafeToFailOver, err)
				})
				if status, plan := i.shows("stopped-lane"); remedy == "sync" {
					i.run("lockstep topics sync", status, plan)
					i.run("lockstep lanes retry", status, plan)
					i.awaitHealthy("dr")
				} else {
					i.run("lockstep lanes skip", status, plan)
				}
				holds(t, i.dst, "orders", i.orders...)
			})
		})
	}
}

//lockstep:race
func TestOnCall_TargetDown(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		i := fakeIncident(t)
		var down atomic.Bool
		i.Dst.Control(func(kmsg.Request) (kmsg.Response, error, bool) {
			i.Dst.KeepControl()
			return nil, errors.New("down"), down.Load()
		})
		down.Store(true)
		defer down.Store(false)
		i.writeOrders(i.src, "waiting")
		status, plan := i.shows("target-down", "--timeout", "5s")
		i.awaitMetric(`lockstep_link_cluster_up{link="dr",side="target"} 0`)
		// The printed tool sends ApiVersions. TestOnCall_SourceDown runs the tool itself.
		check := func() error {
			ctx, cancel := context.WithTimeout(t.Context(), kafkatest.Deadline(5*time.Second))
			defer cancel()
			client, err := kgo.NewClient(kgo.Dialer(simnet.Dial), kgo.SeedBrokers(i.printed("kafka-broker-api-versions.sh", status, plan)[1]))
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			return client.Ping(ctx)
		}
		if check() == nil {
			t.Error("the printed check passes while the target is down")
		}
		down.Store(false)
		if err := check(); err != nil {
			t.Error(err)
		}
		holds(t, i.dst, "orders", i.orders...)
		i.awaitHealthy("dr")
	})
}

// The lanes have nothing to write, so they may not notice the outage.
func TestOnCall_VerdictChangesWithTheTargetsOutage(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]func(*kafkatest.Relay){"killed": (*kafkatest.Relay).Refuse, "silent": (*kafkatest.Relay).Silence} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				src, dst := kafkatest.FakePair(t, kfake.NumBrokers(1))
				relay := kafkatest.NewRelay(t, dst)
				i := newIncident(t, src, relay)
				fail(relay)
				defer relay.Restore()
				saysOnce(t, awaitService(t, i.Node, "status", "the target, b, does not respond"), "dr: safe to fail over: no")
				relay.Restore()
				i.awaitHealthy("dr")
			})
		})
	}
}

func TestOnCall_SourceDown(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	clusters := kafkatest.StartAll(t, kafkatest.Options{}, kafkatest.Options{})
	src := clusters[0]
	i := newIncident(t, src, clusters[1])
	withoutSource := withAddresses(t, i.Node, kafkatest.Address(t), src)
	kafkatest.Eventually(t, time.Minute, func() (bool, string) { // until the node has stored what it sees of the source
		out := i.output("failover", "plan", "dr", "-o", "json", "-c", withoutSource)
		return strings.Count(out, `"records": 0`) == 2 && !strings.Contains(out, "not_listed") && !strings.Contains(out, "acls_off") && strings.Contains(out, "(billing)"), out
	})
	src.Kill(t, 1)
	status, plan := i.shows("source-down")
	i.awaitMetric(`lockstep_link_cluster_up{link="dr",side="source"} 0`)
	i.run("lockstep failover run", i.output(i.printed("lockstep failover plan", status)...))
	after := i.golden("failed-over-source-down.status.txt", "status")

	src.Restart(t, 1)
	if args := i.printed("kafka-broker-api-versions.sh", status, plan); !slices.Equal(args, []string{"--bootstrap-server", src.Brokers()[0]}) {
		t.Errorf("the printed arguments %q are not those that RunTool passes", args)
	}
	if out, _ := src.RunTool(t, "org.apache.kafka.tools.BrokerApiVersionsCommand"); !strings.Contains(out, "Produce(0)") {
		t.Errorf("the printed check says: %s", out)
	}
	i.failsBack(after)
	i.awaitHealthy("dr-back")
}

// A service that starts during the outage has no lanes that could show it.
func TestOnCall_StartedWithoutTheSource(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.FakePair(t, kfake.NumBrokers(1))
		src.Control(func(kmsg.Request) (kmsg.Response, error, bool) {
			src.KeepControl()
			return nil, errors.New("down"), true
		})
		i := &incident{t: t, Node: servicetest.StartBetween(t, src, dst, readmeLinks)}
		i.golden("started-without-source.status.txt", "status")
		i.awaitMetric(`lockstep_link_cluster_up{link="dr",side="source"} 0`)
	})
}

// Neither link has a state topic yet, from which it could read its direction.
//
//lockstep:race
func TestOnCall_FirstStartWithoutTheTarget(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.FakePair(t, kfake.NumBrokers(1))
		dst.Control(func(kmsg.Request) (kmsg.Response, error, bool) {
			dst.KeepControl()
			return nil, errors.New("down"), true
		})
		i := &incident{t: t, Node: servicetest.StartBetween(t, src, dst, readmeLinks)}
		saysOnce(t, awaitService(t, i.Node, "status", "CRITICAL dr: the target, b, does not respond"), "CRITICAL")
		i.awaitMetric(`lockstep_link_cluster_up{link="dr",side="target"} 0`)
	})
}

func (i *incident) awaitMetric(sample string) {
	i.t.Helper()
	kafkatest.Eventually(i.t, 30*time.Second, func() (bool, string) {
		req, _ := http.NewRequestWithContext(i.t.Context(), http.MethodGet, "http://"+i.Listen+"/metrics", nil)
		resp, err := simnet.HTTPClient().Do(req)
		if err != nil {
			return false, err.Error()
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		return err == nil && strings.Contains(string(body), sample), "no sample " + sample
	})
}
