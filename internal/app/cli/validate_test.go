package cli

import (
	"encoding/json"
	"fmt"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kversion"

	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/ui"
	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/simnet"
	"lockstep/replicator/probe"
)

// configFor writes a configuration with one link from src to dst.
func configFor(t *testing.T, src, dst kafkatest.Target) string {
	t.Helper()
	dir := t.TempDir()
	text := fmt.Sprintf(`clusters:
  primary: {brokers: [%q]}
  backup: {brokers: [%q]}
links:
  - {name: dr, source: primary, target: backup, topics: {include: [".*"]}}
node: {data_dir: %q}
api: {listen: "127.0.0.1:0"}
`, src.Brokers()[0], dst.Brokers()[0], filepath.Join(dir, "data"))
	return clitest.WriteFile(t, filepath.Join(dir, "lockstep.yaml"), text)
}

// Brokers that are too old are found before anything is used of them, by validate and by run.
func TestPreflight_TooOldBroker(t *testing.T) {
	t.Parallel()
	old := kfake.MaxVersions(kversion.V1_0_0())
	for name, c := range map[string]struct {
		src, dst []kfake.Opt
		says     []string
	}{
		"source": {[]kfake.Opt{old}, nil, []string{"UNSUPPORTED_BROKER", "cluster primary", "ListOffsets up to version 2, not 4", "Kafka 2.7"}},
		"target": {nil, []kfake.Opt{old}, []string{"UNSUPPORTED_BROKER", "cluster backup", "Produce up to version 5, not 7"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			src := kafkatest.NewFake(t, append(c.src, kfake.ClusterID("a"), kfake.SeedTopics(1, "orders"))...)
			dst := kafkatest.NewFake(t, append(c.dst, kfake.ClusterID("b"))...)
			file := configFor(t, src, dst)
			out, errs, code := lockstep(t).Run("validate", "-c", file)
			_, log, ran := lockstep(t).Run("run", "--once", "-c", file)
			if code != ui.ExitFailed || ran != ui.ExitRefused {
				t.Errorf("validate: exit code %d, run: %d\n%s%s", code, ran, errs, log)
			}
			for _, want := range c.says {
				if !strings.Contains(strings.Join(strings.Fields(out), " "), want) { // the table wraps
					t.Errorf("validate lacks %q:\n%s", want, out)
				}
				if !strings.Contains(log, want) {
					t.Errorf("run lacks %q:\n%s", want, log)
				}
			}
		})
	}
}

func TestValidate_ProbeOfATarget(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t, kfake.SeedTopics(1, "orders"))
	file := configFor(t, src, dst)
	out, errs, code := lockstep(t).Run("validate", "--probe", "--width", "120", "-c", file)
	if code != ui.ExitOK {
		t.Fatalf("exit code %d: %s%s", code, errs, out)
	}
	for _, want := range []string{"probe of backup, on scratch topic lockstep.probe.", "seal: direct", "warning: DescribeProducers", "is not listed", "PROMISE"} {
		if !strings.Contains(out, want) {
			t.Errorf("lacks %q:\n%s", want, out)
		}
	}
	if !strings.Contains(errs, "probe of backup: deleting lockstep.probe.") || strings.Contains(out, "deleting") {
		t.Errorf("progress on stderr: %s", errs)
	}
	_, facts, _ := strings.Cut(out, "FACT")
	for _, line := range strings.Split(facts, "\n") {
		if len(line) > 120 {
			t.Errorf("line of %d characters: %s", len(line), line)
		}
	}
	out, _, code = lockstep(t).Run("validate", "--probe", "-o", "json", "-c", file)
	var got struct {
		Schema int
		Probes []probe.Report
	}
	if err := json.Unmarshal([]byte(out), &got); err != nil || code != ui.ExitOK || got.Schema != 1 || len(got.Probes) != 1 || len(got.Probes[0].Promises) == 0 {
		t.Errorf("exit code %d, %v: %s", code, err, out)
	}
	lockstep(t).Want(ui.ExitUsage, "validate", "--probe", "-o", "csv", "-c", file)
}

// proxiedListener makes a fake broker advertise the address of its proxy.
type proxiedListener struct {
	net.Listener
	advertised net.Addr
}

func (l proxiedListener) Addr() net.Addr { return l.advertised }

// farFake starts a fake cluster of one broker with a round trip of at least 20 ms.
func farFake(t *testing.T, id string, brokerConfigs map[string]string) *kafkatest.Fake {
	t.Helper()
	listen := func(network, address string) (net.Listener, error) {
		l, err := simnet.Listen(t.Context(), address)
		if err != nil {
			return nil, err
		}
		proxy := kafkatest.NewProxy(t, l.Addr().String())
		proxy.Delay(10 * time.Millisecond)
		advertised, err := net.ResolveTCPAddr(network, proxy.Addr())
		return proxiedListener{l, advertised}, err
	}
	return kafkatest.NewFake(t, kfake.NumBrokers(1), kfake.ClusterID(id), kfake.SeedTopics(1, "orders"), kfake.BrokerConfigs(brokerConfigs), kfake.ListenFn(listen))
}

func TestValidate_FarClusters(t *testing.T) {
	t.Parallel()
	const send, receive = kafka.SendBufferConfig, kafka.ReceiveBufferConfig
	for name, c := range map[string]struct {
		src, dst map[string]string
		warnings map[string]string // by check: a part of its detail
	}{
		"small buffers": {map[string]string{send: "65536", receive: "-1"}, map[string]string{send: "-1", receive: "102400"},
			map[string]string{"cluster primary socket buffers": send + " is 65536", "cluster backup socket buffers": receive + " is 102400"}},
		"only the other direction is small": {map[string]string{send: "-1", receive: "1024"}, map[string]string{send: "1024", receive: "1073741824"}, nil},
		"config not readable": {map[string]string{send: "-1"}, nil,
			map[string]string{"cluster backup socket buffers": receive + " is unreadable (102400 assumed)"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				file := configFor(t, farFake(t, "a", c.src), farFake(t, "b", c.dst))
				text, errs, code := lockstep(t).Run("validate", "-c", file)
				t.Log("\n" + text)
				words := strings.Join(strings.Fields(text), " ")
				if code != ui.ExitOK || strings.Count(words, "visible; round trip ") != 2 || len(regexp.MustCompile(`warning cluster \w+ socket buffers:`).FindAllString(words, -1)) != len(c.warnings) {
					t.Errorf("exit code %d: %s", code, errs)
				}

				out, errs, code := lockstep(t).Run("validate", "-o", "json", "-c", file)
				type check struct {
					What, Result, Detail string
					RoundTripSeconds     float64 `json:"round_trip_seconds"`
				}
				var got struct{ Checks []check }
				if err := json.Unmarshal([]byte(out), &got); err != nil || code != ui.ExitOK || strings.Count(out, `"round_trip_seconds"`) != 2 {
					t.Fatalf("exit code %d, %v: %s%s", code, err, out, errs)
				}
				for _, f := range got.Checks {
					if (f.What == "cluster primary" || f.What == "cluster backup") && f.RoundTripSeconds < 0.02 {
						t.Errorf("want a round trip of at least 20 ms: %+v", f)
					}
				}
				for what, detail := range c.warnings {
					if !slices.ContainsFunc(got.Checks, func(f check) bool {
						return f.What == what && f.Result == "warning" && strings.Contains(f.Detail, detail)
					}) {
						t.Errorf("no warning %q with %q: %s", what, detail, out)
					}
				}
			})
		})
	}
}

// Where brokers check nothing, or allow everything, permissions are no reason to fail.
func TestValidate_PermissionsOfFakes(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	mustContain(t, lockstep(t).Want(ui.ExitOK, "validate", "--verbose", "-c", configFor(t, src, dst)).Stdout, "permissions on cluster primary", "permissions on cluster backup")
}
