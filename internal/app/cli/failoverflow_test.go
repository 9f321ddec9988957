package cli

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"lockstep/api"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// startPair runs link dr and its reverse link, with records copied in orders and users.
func startPair(t *testing.T) *servicetest.Node {
	t.Helper()
	src, dst := kafkatest.NewFake(t, kfake.ClusterID("a"), kfake.SeedTopics(1, "orders", "users")), kafkatest.NewFake(t, kfake.ClusterID("b"))
	p := servicetest.StartBetween(t, src, dst, "  - {name: dr, source: a, target: b, topics: {include: [orders, users]}}\n"+
		"  - {name: dr-back, source: b, target: a, reverse_of: dr, topics: {include: [orders, users]}}\n")
	for _, topic := range []string{"orders", "users"} {
		records, names := numbered(topic, 3)
		kafkatest.Produce(t, p.Src, topic, 0, records)
		holds(t, p.Dst, topic, names...)
	}
	return p
}

// withAddresses returns a copy of the node's configuration in which a cluster is at another address.
func withAddresses(t *testing.T, p *servicetest.Node, addr string, c kafkatest.Target) string {
	t.Helper()
	text := clitest.ReadFile(t, p.File)
	for _, broker := range c.Brokers() {
		text = strings.ReplaceAll(text, broker, addr)
	}
	return clitest.TempFile(t, "lockstep.yaml", text)
}

func saysOnce(t *testing.T, output string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if n := strings.Count(strings.Join(strings.Fields(output), " "), text); n != 1 {
			t.Errorf("%q is there %d times, want once:\n%s", text, n, output)
		}
	}
}

// lastCommand returns the arguments of the last command that output suggests.
func lastCommand(output string) []string {
	return strings.Fields(output[strings.LastIndex(output, "lockstep "):])[1:]
}

func TestFailover_EachNextStepWorks(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := startPair(t)
		follow := func(output string, more ...string) (stdout, stderr string) {
			t.Helper()
			out, errs, code := lockstep(t).Typing("y\n").Run(append(append(lastCommand(output), "--width", "80", "--quiet", "0.5"), more...)...)
			if code != ui.ExitOK {
				t.Fatalf("exit code %d: %s%s", code, errs, out)
			}
			return out, errs
		}
		saysOnce(t, lockstep(t).For(p).Want(ui.ExitOK, "failover", "plan", "dr", "--topics", "ord.*").Text(), "lockstep failover run dr --topics 'ord.*' --planned -c")
		plan, _, _ := lockstep(t).Run("failover", "plan", "dr", "-c", p.File)
		out, errs := follow(plan)
		saysOnce(t, errs+out, "freeze", "settle", "promote", "clients: stop", "is safe; it first waits until all records are copied it cannot be undone")
		saysOnce(t, out, "with no standby; it lacks 0 records", "bootstrap.servers="+p.Dst.Brokers()[0])
		for _, again := range []string{lockstep(t).For(p).Want(ui.ExitOK, "failover", "plan", "dr").Text(), lockstep(t).For(p).Want(ui.ExitRefused, "failover", "run", "dr", "-y").Text()} {
			if strings.Contains(again, "failover run") || strings.Contains(again, "--force") {
				t.Errorf("a second failover is suggested:\n%s", again)
			}
		}

		tail, _ := numbered("tail", 2)
		kafkatest.Produce(t, p.Src, "orders", 0, tail)
		out, errs = follow(out, "--export", filepath.Join(t.TempDir(), "tail"))
		saysOnce(t, errs+out, "1 other topic complete", "2 records never reached the target", "release", "a is now the standby of b")
		fresh, names := numbered("new", 1)
		want := append(values(t, p.Src, "users"), names...)
		kafkatest.Produce(t, p.Dst, "users", 0, fresh)
		holds(t, p.Src, "users", want...)
		out, _ = follow(out)
		saysOnce(t, out, "bootstrap.servers="+p.Src.Brokers()[0], "a is active, and b is its standby through link dr")
		lockstep(t).For(p).Want(ui.ExitOK, "switchover", "--to", "b", "--yes", "--quiet", "0.5")
		lockstep(t).For(p).Want(ui.ExitOK, "failover", "run", "dr-back", "--planned", "--yes", "--quiet", "0.5").Says("lockstep failback run dr-back")
		if home := lockstep(t).For(p).Want(ui.ExitOK, "failback", "run", "dr-back", "--yes", "--quiet", "0.5").Text(); strings.Contains(home, "to return to") {
			t.Errorf("at home, the advice is to leave:\n%s", home)
		}
	})
}

//lockstep:race
func TestActiveLink_OnlyForCommandsThatRead(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := startPair(t)
		silent := silentServer(t)
		check := func(want string, source *kafkatest.Fake) {
			t.Helper()
			for _, where := range [][]string{{"-c", p.File}, {"-c", withAddresses(t, p, silent, source)}} {
				_, errs, code := lockstep(t).Run(append([]string{"failover", "list"}, where...)...)
				if saysOnce(t, errs, "using link "+want+","); code != ui.ExitOK {
					t.Fatalf("%v: exit code %d: %s", where, code, errs)
				}
			}
			kafkatest.Eventually(t, time.Minute, func() (bool, string) {
				_, errs, _ := lockstep(t).Run("links", "show", "--server", "http://"+p.Listen)
				return strings.Contains(errs, "using link "+want+","), errs
			})
			for _, line := range []string{"failover run -y", "failback run -y", "topics pause orders -y", "verify --acknowledge --reason r -y"} {
				saysOnce(t, lockstep(t).For(p).Want(ui.ExitUsage, strings.Fields(line)...).Text(), "lockstep "+line+" -c "+p.File+" --link dr-back")
			}
		}
		check("dr", p.Src)
		kafkatest.Eventually(t, time.Minute, func() (bool, string) { // until the cursors are stored
			_, errs, _ := lockstep(t).Run("verify", "-c", p.File)
			return strings.Contains(errs, "result: link dr: no difference"), errs
		})
		lockstep(t).For(p).Want(ui.ExitOK, "failover", "run", "-y", "--link", "dr")
		check("dr", p.Src)
		lockstep(t).For(p).Want(ui.ExitOK, "failback", "run", "dr", "-y", "--quiet", "0.5")
		check("dr-back", p.Dst)
		lockstep(t).For(p).Want(ui.ExitRefused, "failover", "run", "dr", "-y")
		saysOnce(t, lockstep(t).For(p).Want(ui.ExitRefused, "failover", "status").Text(), "link dr-back was never failed over")

		cutOff := &servicetest.Node{File: withAddresses(t, p, silent, p.Src)}
		cutOff.File = withAddresses(t, cutOff, silentServer(t), p.Dst)
		saysOnce(t, lockstep(t).For(cutOff).Want(ui.ExitUsage, "failover", "plan").Text(), "cannot tell which link is active", "--link dr-back")
	})
}

func TestFailback_SaysThatTheOldSourceMustBeBack(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		pair, down := startPair(t), kafkatest.NewFake(t)
		p := &servicetest.Node{File: withAddresses(t, pair, down.Brokers()[0], pair.Src)}
		down.Close()
		saysOnce(t, lockstep(t).For(p).Want(ui.ExitOK, "failover", "plan").Text(), "down for its applications too:", "lockstep failover run dr -c")
		lockstep(t).For(p).Want(ui.ExitOK, "failover", "run", "dr", "-y", "--force")
		for _, line := range []string{"failback plan", "failback run dr -y", "failback run dr -y --topics orders"} {
			saysOnce(t, lockstep(t).For(p).Want(ui.ExitFailed, strings.Fields(line)...).Text(), "cluster a must be back before a failback")
		}
		pair.Src.Close()
		saysOnce(t, lockstep(t).For(pair).Want(ui.ExitRefused, "failback", "plan", "dr", "--server", "http://"+pair.Listen).Text(), "cluster a must be back before a failback")
	})
}

func TestFailover_PlanHasTheLagOfTheService(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := startPair(t)
		saysOnce(t, lockstep(t).For(p).Want(ui.ExitOK, "topics", "pause", "dr:orders", "-y").Text(), "result: 1 step done", "next: lockstep status")
		records, _ := numbered("old", 1)
		began := time.Now()
		records[0].Timestamp = began.Add(-34 * time.Hour)
		kafkatest.Produce(t, p.Src, "orders", 0, records)
		var lag float64
		kafkatest.Eventually(t, time.Minute, func() (bool, string) {
			out, errs, _ := lockstep(t).Run("failover", "plan", "dr", "-o", "json", "-c", p.File)
			var got api.FailoverPlan
			if json.Unmarshal([]byte(out), &got) == nil && got.Plan.RPO[0].Seconds != nil {
				lag = *got.Plan.RPO[0].Seconds
			}
			return lag > 2 && lag < time.Since(began).Seconds()+10, fmt.Sprint(lag, errs)
		})
	})
}

func TestValidate_HealthyPairFitsOneScreen(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := startPair(t)
		kafkatest.Eventually(t, time.Minute, func() (bool, string) { // a busy machine can add a warning about distance
			out, _, _ := lockstep(t).Run("validate", "--width", "80", "-c", p.File)
			return strings.Count(out, "\n") < 24 && strings.Contains(out, "\nresult: all ") && lastCommand(out)[0] == "status", out
		})
		saysOnce(t, lockstep(t).For(p).Want(ui.ExitOK, "validate", "--verbose").Text(), "idle until a failback of the other direction")
	})
}
