package cli

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// values are what a topic's first partition holds, in order.
func values(t *testing.T, c kafkatest.Target, topic string) (out []string) {
	t.Helper()
	for _, r := range kafkatest.Read(t, c, topic, 0, true) {
		out = append(out, string(r.Value))
	}
	return out
}

func holds(t *testing.T, c kafkatest.Target, topic string, want ...string) {
	t.Helper()
	kafkatest.Eventually(t, 30*time.Second, func() (bool, string) {
		got := values(t, c, topic)
		return slices.Equal(got, want), fmt.Sprintf("%s holds %q, want %q", topic, got, want)
	})
}

func numbered(what string, n int) (rs []*kgo.Record, names []string) {
	for i := range n {
		names = append(names, fmt.Sprintf("%s-%d", what, i))
		rs = append(rs, &kgo.Record{Key: []byte(names[i]), Value: []byte(names[i])})
	}
	return rs, names
}

func commitOne(t *testing.T, c kafkatest.Target, group, topic string, at int64) {
	t.Helper()
	var os kadm.Offsets
	os.Add(kadm.Offset{Topic: topic, At: at, LeaderEpoch: -1})
	if err := kadm.NewClient(c.Admin()).CommitAllOffsets(t.Context(), group, os); err != nil {
		t.Fatal(err)
	}
}

func awaitAt(t *testing.T, c kafkatest.Target, group, topic string, want int64) {
	t.Helper()
	kafkatest.Eventually(t, 30*time.Second, func() (bool, string) {
		got, err := kadm.NewClient(c.Admin()).FetchOffsets(t.Context(), group)
		o, _ := got.Lookup(topic, 0)
		return err == nil && o.At == want, fmt.Sprintf("group %s stands at %d of %s, want %d; %v", group, o.At, topic, want, err)
	})
}

// Topics that the source has lost come back with records and groups while the link goes on; the one that a client has made again
// keeps what was written to it.
func TestFailback_MakesLostTopicsAnew(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := servicetest.Start(t, "  - {name: dr, source: a, target: b, topics: {include: ['.*']}, groups: {interval: 500ms}}\n")
		topics := []string{"orders", "payments", "stays"}
		want := map[string][]string{}
		for _, topic := range topics {
			rs, names := numbered(topic, 20)
			kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: topic, Partitions: 1, Configs: map[string]string{"segment.ms": "700000"}})
			kafkatest.Produce(t, p.Src, topic, 0, rs)
			commitOne(t, p.Src, "g-"+topic, topic, 15)
			want[topic] = names
		}
		p.Await("dr:orders/0 copying", "dr:payments/0 copying", "dr:stays/0 copying")
		for _, topic := range topics {
			awaitAt(t, p.Dst, "g-"+topic, topic, 15)
		}
		adm := kadm.NewClient(p.Src.Admin())
		if _, err := adm.DeleteTopics(t.Context(), "orders", "payments"); err != nil {
			t.Fatal(err)
		}
		p.Await("dr:orders/0 stopped", "dr:payments/0 stopped", "dr:stays/0 copying")
		kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: "payments", Partitions: 1})
		fresh, names := numbered("fresh", 3)
		kafkatest.Produce(t, p.Src, "payments", 0, fresh)

		plan := lockstep(t).For(p).Want(ui.ExitOK, "failback", "plan", "dr", "--topics", "orders|pay.*|stays").Text()
		if !strings.Contains(plan, "makes 2 topics") || !strings.Contains(plan, "recreated 1 topic since") {
			t.Error(plan)
		}
		t.Log(plan)
		t.Log(lockstep(t).For(p).Want(ui.ExitOK, "failback", "run", "dr", "--topics", "orders|pay.*", "--yes").Text())

		holds(t, p.Src, "orders", want["orders"]...)
		holds(t, p.Src, "payments", slices.Concat(names, want["payments"])...)
		awaitAt(t, p.Src, "g-orders", "orders", 15)
		awaitAt(t, p.Src, "g-payments", "payments", 0) // it has not read the new ones
		more, later := numbered("later", 2)
		for _, topic := range topics {
			kafkatest.Produce(t, p.Src, topic, 0, more)
		}
		holds(t, p.Dst, "orders", slices.Concat(want["orders"], later)...)
		holds(t, p.Dst, "payments", slices.Concat(want["payments"], names, later)...)
		holds(t, p.Dst, "stays", slices.Concat(want["stays"], later)...)
		commitOne(t, p.Src, "g-orders", "orders", 18)
		awaitAt(t, p.Dst, "g-orders", "orders", 18)
		got, err := adm.DescribeTopicConfigs(t.Context(), "orders", "payments")
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range got {
			if i := slices.IndexFunc(r.Configs, func(c kadm.Config) bool { return c.Key == "segment.ms" }); i < 0 || r.Configs[i].MaybeValue() != "700000" {
				t.Errorf("%s has not the settings that it had: %+v", r.Name, r.Configs)
			}
		}
	})
}

// A link is failed over, turned round, and home again, with records on both sides that the other one never saw.
func TestFailback_ThereAndHomeAgain(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	for tail, want := range map[string]struct{ src, dst []string }{
		"keep":    {[]string{"old", "tail", "new"}, []string{"old", "new"}},
		"forward": {[]string{"old", "tail", "new"}, []string{"old", "new", "tail"}},
		"rebuild": {[]string{"old", "new"}, []string{"old", "new"}},
	} {
		t.Run(tail, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				thereAndHome(t, tail, "", want.src, want.dst)
			})
		})
		t.Run(tail+" with a prefix", func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				thereAndHome(t, tail, "a.", want.src, want.dst)
			})
		})
	}
}

func thereAndHome(t *testing.T, tail, prefix string, src, dst []string) {
	links := "  - {name: dr, source: a, target: b, topics: {include: [orders], rename: '" + prefix + "{topic}'}, groups: {interval: 500ms, rename: '" + prefix + "{group}'}}\n"
	mirror := prefix + "orders"
	p := servicetest.Start(t, links+"  - {name: dr-back, source: b, target: a, reverse_of: dr, topics: {include: [orders]}, groups: {interval: 500ms}}\n")
	kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: "orders", Partitions: 1})
	written := make(map[string][]string)
	put := func(c kafkatest.Target, topic, what string, n int) {
		rs, names := numbered(what, n)
		kafkatest.Produce(t, c, topic, 0, rs)
		written[what] = names
	}
	all := func(of ...string) (out []string) {
		for _, what := range of {
			out = append(out, written[what]...)
		}
		return out
	}
	put(p.Src, "orders", "old", 20)
	p.Await("dr:orders/0 copying")
	commitOne(t, p.Src, "g", "orders", 10)
	awaitAt(t, p.Dst, prefix+"g", mirror, 10)
	lockstep(t).For(p).Want(ui.ExitOK, "failover", "run", "dr", "--yes")
	put(p.Src, "orders", "tail", 3)
	firstNew := kafkatest.End(t, p.Dst, mirror, 0) // after a seal, if the node did not stop in time
	put(p.Dst, mirror, "new", 5)
	if told := lockstep(t).For(p).Want(ui.ExitRefused, "failback", "run", "dr-back", "--yes").Text(); !strings.Contains(told, "was not failed over") {
		t.Errorf("to turn the other link round is refused with: %s", told)
	}

	export := filepath.Join(t.TempDir(), "tail-%s")
	args := []string{"dr", "--quiet", "0.5", "--tail", tail, "--export", export}
	if plan := lockstep(t).For(p).Want(ui.ExitOK, append([]string{"failback", "plan"}, args...)...).Text(); !strings.Contains(plan, "; 3 records never reached") {
		t.Error(plan)
	}
	lockstep(t).For(p).Want(ui.ExitOK, append([]string{"failback", "run", "--yes"}, args...)...)
	if told := lockstep(t).For(p).Want(ui.ExitRefused, append([]string{"failback", "run", "--yes"}, args...)...).Text(); !strings.Contains(told, "is done already") {
		t.Errorf("a second failback is refused with: %s", told)
	}
	holds(t, p.Src, "orders", all(src...)...)
	holds(t, p.Dst, mirror, all(dst...)...)
	begins := map[string]int64{"rebuild": 24}[tail] // emptied, a log goes on behind where it ended, and behind the marker of a new term
	awaitAt(t, p.Src, "g", "orders", begins+10)
	// A group that has read one of the new records, and of the tail nothing.
	commitOne(t, p.Dst, prefix+"late", mirror, firstNew+1)
	late := map[string]int64{"keep": 25, "forward": 20, "rebuild": 45}[tail]
	awaitAt(t, p.Src, "late", "orders", late)
	// One that has read the last record from before the failover, and nothing since.
	commitOne(t, p.Dst, prefix+"between", mirror, 20)
	between := map[string]int64{"keep": 24, "forward": 20, "rebuild": 44}[tail]
	awaitAt(t, p.Src, "between", "orders", between)
	if found, err := filepath.Glob(strings.ReplaceAll(export, "%s", "*")); len(found) != 1 {
		t.Errorf("exported %q, want one file; %v", found, err)
	}

	lockstep(t).For(p).Want(ui.ExitOK, "failover", "run", "dr-back", "--planned", "--quiet", "0.5", "--yes")
	awaitAt(t, p.Src, "late", "orders", late)
	if told := lockstep(t).For(p).Want(ui.ExitRefused, "failback", "run", "dr", "--yes").Text(); !strings.Contains(told, "lockstep failback run dr-back") {
		t.Errorf("to make the live cluster a standby is refused with: %s", told)
	}
	put(p.Src, "orders", "home", 4)
	lockstep(t).For(p).Want(ui.ExitOK, "failback", "run", "dr-back", "--quiet", "0.5", "--yes", "--export", export)
	holds(t, p.Dst, mirror, all(append(dst, "home")...)...)
}

// The plan names what the reverse link would leave behind, and does not guess when the names have changed since the copy.
//
//lockstep:race
func TestFailback_PlanChecksNames(t *testing.T) {
	t.Parallel()
	links := "  - {name: dr, source: a, target: b, topics: {include: ['.*'], rename: 'a.{topic}'}}\n" +
		"  - {name: dr-back, source: b, target: a, reverse_of: dr, topics: {include: ['.*']}}\n"
	p := servicetest.Start(t, links)
	kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: "orders", Partitions: 1, Configs: map[string]string{"cleanup.policy": "compact"}})
	kafkatest.Produce(t, p.Src, "orders", 0, kafkatest.KeyedRecords(20, 5, 1))
	p.Await("dr:orders/0 copying")
	lockstep(t).For(p).Want(ui.ExitOK, "failover", "run", "dr", "--yes", "--force")
	kafkatest.Produce(t, p.Src, "orders", 0, kafkatest.KeyedRecords(5, 5, 2))
	kafkatest.Topic(t, p.Dst, kafkatest.TopicOptions{Name: "returns"})
	says := func(want string, args ...string) {
		t.Helper()
		out, errs, _ := lockstep(t).Run(append([]string{"failback", "plan", "dr", "-c", p.File}, args...)...)
		if !strings.Contains(strings.Join(strings.Fields(out+errs), " "), want) {
			t.Errorf("the plan does not say %q:\n%s%s", want, out, errs)
		}
	}
	says("does not copy 1 topic of cluster b (returns): it copies only names such as a.returns")
	says("(a.orders): they are compacted", "--tail", "forward")
	p.Reload(strings.Replace(links, "a.{topic}", "old.{topic}", 1))
	says("copied topic orders to a.orders, but the configuration now names it old.orders")
}

//lockstep:race
func TestNoState_DependsOnTheTargetsTopics(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.NewFake(t, kfake.ClusterID("a")), kafkatest.NewFake(t, kfake.ClusterID("b"))
	file := configFor(t, src, dst)
	if _, errs, code := lockstep(t).Run("failover", "plan", "dr", "-c", file); code == ui.ExitOK || !strings.Contains(errs, "never copied") {
		t.Errorf("an empty target: exit code %d: %s", code, errs)
	}
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: "orders"})
	_, errs, code := lockstep(t).Run("failover", "plan", "dr", "-c", file)
	if code == ui.ExitOK || strings.Contains(errs, "never copied") || !strings.Contains(errs, "lockstep.dr.state is missing") || !strings.Contains(errs, standby.StateLostAdvice("dr").String()) {
		t.Errorf("a target with a mirror: exit code %d: %s", code, errs)
	}
}
