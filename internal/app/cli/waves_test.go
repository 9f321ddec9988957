package cli

import (
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/simnet"
)

// failOver runs a planned failover of link dr.
func failOver(t *testing.T, p *servicetest.Node, flags ...string) string {
	t.Helper()
	return lockstep(t).For(p).Want(ui.ExitOK, append([]string{"failover", "run", "dr", "--planned", "--quiet", "0.1", "-y"}, flags...)...).Text()
}

// awaitOutput repeats a command until its output matches, and returns that.
func awaitOutput(t *testing.T, p *servicetest.Node, line, pattern string) string {
	t.Helper()
	return lockstep(t).For(p).Await(30*time.Second, line, func(o clitest.Output) bool { return regexp.MustCompile(pattern).MatchString(o.Text()) }).Text()
}

func scrape(t *testing.T, p *servicetest.Node) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+p.Listen+"/metrics", nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := simnet.HTTPClient().Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}

func TestWave_ShowsThatItHasNoStandby(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := startPair(t)
		namesWayBack := func(output string) {
			t.Helper()
			if !regexp.MustCompile(`lockstep failover run dr --planned.*lockstep failback run dr`).MatchString(strings.Join(strings.Fields(output), " ")) {
				t.Errorf("the way back is not named:\n%s", output)
			}
		}
		namesWayBack(lockstep(t).For(p).Want(ui.ExitOK, "failover", "plan", "dr", "--planned", "--topics", "orders").Text())
		_, result, _ := strings.Cut(failOver(t, p, "--topics", "orders"), "result:")
		namesWayBack(result)
		awaitOutput(t, p, "lanes show dr:orders/0", "failed over at")

		for _, c := range []struct {
			line string
			code int
			says string
		}{
			{"status", ui.ExitOK, "topic orders failed over to b, with no standby"},
			{"failover plan dr", ui.ExitOK, "topic orders failed over to b, with no standby"},
			{"topics list dr", ui.ExitOK, "dr:orders same failed_over"},
			{"lanes show dr:orders/0", ui.ExitOK, "failed over at"},
			{"failback run dr -y", ui.ExitRefused, "(orders)"},
			{"failback run dr --topics orders -y", ui.ExitRefused, "(orders)"},
			{"failover run dr --topics orders,users -y", ui.ExitRefused, "(orders) already failed over"},
			{"topics resume dr:orders -y", ui.ExitRefused, ""},
			{"topics pause dr:orders -y", ui.ExitRefused, ""},
			{"topics sync dr:orders -y", ui.ExitRefused, ""},
			{"lanes rebuild dr:orders/0 -y", ui.ExitRefused, ""},
			{"lanes retry dr:orders/0 -y", ui.ExitRefused, ""},
		} {
			out, errs, code := lockstep(t).With("--width", "80", "-c", p.File).Run(strings.Fields(c.line)...)
			if code != c.code || !strings.Contains(strings.Join(strings.Fields(out+errs), " "), c.says) {
				t.Errorf("%s: exit code %d, want %d and %q:\n%s%s", c.line, code, c.code, c.says, out, errs)
			}
			namesWayBack(out + errs)
		}
		saysOnce(t, lockstep(t).For(p).Want(ui.ExitOK, "lag").Text(), "dr orders 0 failed_over", "no standby")
		saysOnce(t, scrape(t, p), `lockstep_topics_failed_over{link="dr"} 1`)
		saysOnce(t, lockstep(t).For(p).Want(pluginWarning, "lag", "--lanes", "--warn", "100").Text(), "LAG WARNING - topic dr:orders: failed over to b, with no standby")

		shorter := []kadm.AlterConfig{{Name: "retention.ms", Value: new("60000")}}
		if _, err := kadm.NewClient(p.Dst.Admin()).AlterTopicConfigs(t.Context(), shorter, "orders"); err != nil {
			t.Fatal(err)
		}
		if out := failOver(t, p); strings.Contains(out, "retention.ms") {
			t.Errorf("the config of a topic that has moved is judged:\n%s", out)
		}
		awaitOutput(t, p, "lag --lanes --warn 100", "LAG WARNING - link dr: failed over to b, with no standby")
		lockstep(t).For(p).Want(ui.ExitOK, "failback", "run", "dr", "--quiet", "0.1", "-y")
		awaitOutput(t, p, "lag --lanes --warn 100", "LAG OK")
		saysOnce(t, scrape(t, p), `lockstep_topics_failed_over{link="dr"} 0`)
		if out := lockstep(t).For(p).Want(ui.ExitOK, "status").Text() + lockstep(t).For(p).Want(ui.ExitOK, "topics", "list").Text(); strings.Contains(out, "no standby") {
			t.Errorf("after the failback:\n%s", out)
		}
	})
}

func TestWave_FailbackRestoresTheQuotasOfEveryFence(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := startPair(t)
		const rate = 1 << 30
		admin := kadm.NewClient(p.Src.Admin())
		if _, err := admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
			Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("shop")}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: rate}},
		}}); err != nil {
			t.Fatal(err)
		}
		saysOnce(t, failOver(t, p, "--topics", "orders", "--fence", "quota"), "also throttles the producers of all other topics")
		failOver(t, p, "--topics", "users", "--fence", "quota")
		failOver(t, p)
		lockstep(t).For(p).Want(ui.ExitOK, "failback", "run", "dr", "--quiet", "0.1", "-y")
		quotas, err := admin.DescribeClientQuotas(t.Context(), false, nil)
		var left kadm.ClientQuotaValues
		for _, q := range quotas {
			left = append(left, q.Values...)
		}
		if err != nil || len(left) != 1 || left[0].Value != rate {
			t.Errorf("the quotas are %v, want only that of shop, at %d; %v", quotas, rate, err)
		}
	})
}

// A topic that was paused and behind at its failover never catches up, and is retired on the source later.
func TestWave_LeavesNothingToFix(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := startPair(t)
		commitOne(t, p.Src, "shop", "orders", 1)
		awaitAt(t, p.Dst, "shop", "orders", 1)
		lockstep(t).For(p).Want(ui.ExitOK, "topics", "pause", "dr:orders", "-y")
		tail, _ := numbered("tail", 3)
		kafkatest.Produce(t, p.Src, "orders", 0, tail)
		lockstep(t).For(p).Want(ui.ExitOK, "failover", "run", "dr", "--topics", "orders", "-y")
		awaitOutput(t, p, "lag", `orders +0 +failed_over +3`)
		if out := awaitOutput(t, p, "status", `dr +a +b +copying +0 `); strings.Contains(out, "topics resume") {
			t.Errorf("a resume is suggested:\n%s", out)
		}
		lockstep(t).For(p).Want(ui.ExitRefused, "topics", "resume", "dr:orders", "-y")
		if series := `lockstep_lane_lag_seconds{link="dr",partition="0",topic="orders"}`; strings.Contains(scrape(t, p), series) {
			t.Errorf("%s would grow until it pages an operator", series)
		}

		if _, err := kadm.NewClient(p.Src.Admin()).DeleteTopic(t.Context(), "orders"); err != nil {
			t.Fatal(err)
		}
		failOver(t, p)
		lockstep(t).For(p).Want(ui.ExitOK, "failback", "run", "dr", "--quiet", "0.1", "-y")
		holds(t, p.Src, "orders", values(t, p.Dst, "orders")...)
	})
}

func TestWave_IsStillWatchedAfterAnotherTopicsRestore(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := startPair(t)
		failOver(t, p, "--topics", "orders")
		if _, err := kadm.NewClient(p.Src.Admin()).DeleteTopic(t.Context(), "users"); err != nil {
			t.Fatal(err)
		}
		lockstep(t).For(p).Want(ui.ExitOK, "failback", "run", "dr", "--topics", "users", "-y")
		kafkatest.Produce(t, p.Src, "orders", 0, []*kgo.Record{{Value: []byte("stray"), Timestamp: time.Now()}})
		awaitOutput(t, p, "status", "split brain: topic orders")
	})
}

func TestWave_RecreatedTopicIsNoLossOfTheLastWave(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := startPair(t)
		failOver(t, p, "--topics", "orders")
		if _, err := kadm.NewClient(p.Src.Admin()).DeleteTopic(t.Context(), "orders"); err != nil {
			t.Fatal(err)
		}
		kafkatest.CreateTopic(t, p.Src, kafkatest.TopicOptions{Name: "orders", Partitions: 1})
		out := lockstep(t).For(p).Want(ui.ExitOK, "failover", "plan", "dr").Text() + failOver(t, p) + lockstep(t).For(p).Want(ui.ExitOK, "failover", "status", "dr").Text()
		if strings.Contains(out, "unknown number") || strings.Contains(out, "not known") {
			t.Errorf("the topic that has moved counts as a loss:\n%s", out)
		}
	})
}
