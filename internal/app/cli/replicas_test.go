package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// durableTarget has three brokers, whose defaults are three replicas and a min ISR of 2.
func durableTarget(t *testing.T) *kafkatest.Fake {
	t.Helper()
	return kafkatest.NewFake(t, kfake.ClusterID("b"), kfake.BrokerConfigs(map[string]string{"default.replication.factor": "3", "min.insync.replicas": "2"}))
}

func wantDurability(t *testing.T, c kafkatest.Target, topic, want string) {
	t.Helper()
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		got := kafkatest.Durability(t, c, topic)
		return got == want, fmt.Sprintf("%s has %s, want %s", topic, got, want)
	})
}

func TestReplicas_NewMirrorHasTheTargetsDefaults(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.NewFake(t, kfake.ClusterID("a")), durableTarget(t)
		one := map[string]string{"min.insync.replicas": "1"}
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "plain"})
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "explicit", Configs: one})
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "chosen", Replicas: 2, Configs: one})
		p := servicetest.StartBetween(t, src, dst, "  - {name: dr, source: a, target: b, topics: {include: [plain, explicit, chosen]}}\n"+
			"  - {name: dr-back, source: b, target: a, reverse_of: dr, topics: {include: [plain, explicit, chosen]}}\n")
		check := func() {
			t.Helper()
			wantDurability(t, dst, "plain", "3 replicas, min ISR 2")
			wantDurability(t, dst, "explicit", "3 replicas, min ISR 2")
			wantDurability(t, dst, "chosen", "3 replicas, min ISR 1")
			wantDurability(t, src, "explicit", "1 replicas, min ISR 1")
			wantDurability(t, src, "chosen", "2 replicas, min ISR 1")
		}
		awaitOutput(t, p, "lag --lanes --warn 100", "LAG OK")
		check()
		run := lockstep(t).For(p)
		run.Line(ui.ExitOK, "topics diff dr", "the target's default applies")
		wantNoObjection := func(link string) {
			t.Helper()
			if plan := run.Line(ui.ExitOK, "failover plan "+link, "safe: yes"); strings.Contains(ui.OneLine(plan.Stdout), " replica") {
				t.Errorf("the plan objects to the replicas:\n%s", plan.Stdout)
			}
		}
		wantNoObjection("dr")
		failOver(t, p)
		check()
		run.Line(ui.ExitOK, "failback run dr --quiet 0.1 -y")
		awaitOutput(t, p, "topics diff dr-back", "opened")
		run.Line(ui.ExitOK, "topics diff dr-back", "as before the failover")
		wantNoObjection("dr-back")
		check()
		run.Line(ui.ExitOK, "switchover dr --to a --quiet 0.1 -y")
		awaitOutput(t, p, "topics diff dr", "opened")
		check()
	})
}

func TestReplicas_PlanWarnsOnceOfMirrorsBelowTheTargetsDefault(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.NewFake(t, kfake.ClusterID("a")), durableTarget(t)
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "one"})
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "two", Replicas: 2})
		kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: "one"})
		kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: "two", Replicas: 2})
		p := servicetest.StartBetween(t, src, dst, servicetest.LinkLine("dr", "one, two"))
		awaitOutput(t, p, "lag --lanes --warn 100", "LAG OK")
		run := lockstep(t).For(p)
		out := run.Line(ui.ExitOK, "failover plan dr", "safe: yes", "with fewer replicas than the target's default", "lockstep topics repair dr")
		if n := strings.Count(ui.OneLine(out.Stdout), "fewer broker failures"); n != 1 || !strings.Contains(out.Stdout, "WARNING: 2 topics") {
			t.Errorf("want one warning:\n%s", out.Stdout)
		}
		run.Line(ui.ExitOK, "topics diff dr", "1 replica instead of 3", "2 replicas instead of 3")
		run.Line(ui.ExitOK, "topics repair dr --dry-run", "raises the replicas of 1 partition to 3")
		wantDurability(t, dst, "one", "1 replicas, min ISR 1")
	})
}
