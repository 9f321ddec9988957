package changetest

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

const kafkaGoID = "shop@host (github.com/segmentio/kafka-go)"

func (c *cluster) joinAs(group, clientID, topic string) *kgo.Client {
	return c.join(topic, kgo.ConsumerGroup(group), kgo.ClientID(clientID))
}

// consume has a member read and commit what its first poll returns.
func (c *cluster) consume(member *kgo.Client) {
	c.t.Helper()
	c.check(member.PollFetches(c.t.Context()).Err(), member.CommitUncommittedOffsets(c.t.Context()))
}

// markerFinding returns the plan's finding about markers as its level, its groups and its remedy, or "".
func markerFinding(t *testing.T, planJSON string) (found string) {
	t.Helper()
	var got api.FailoverPlan
	if err := json.Unmarshal([]byte(planJSON), &got); err != nil {
		t.Fatal(err)
	}
	for _, f := range got.Plan.Findings {
		if f.Kind == "markers_delivered" {
			found += fmt.Sprint(f.Level, f.Items, f.Remedy)
		}
	}
	return found
}

func TestMembers_ValidateAndThePlanNameALibraryThatDeliversMarkers(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withTrimmed(t)
		kafkatest.Topic(t, w.src.Target, kafkatest.TopicOptions{Name: "other", Partitions: 1})
		w.src.joinAs("elsewhere", kafkaGoID, "other")
		w.src.joinAs("java", "consumer-java-1", trimmed)
		shop := w.src.joinAs("shop", kafkaGoID, trimmed)
		w.src.consume(shop)
		validateSays := func(times int) {
			t.Helper()
			if out := w.must("validate"); strings.Count(out, "kafka-go") != times || strings.Count(out, "1 group (shop)") != times {
				t.Errorf("want %d warnings of shop:\n%s", times, out)
			}
		}
		w.node = servicetest.Configure(t, w.src.Target, w.dst.Target, w.links)
		validateSays(1)
		w.node.Run(w.links)
		w.await(w.copied)
		<-time.After(3 * time.Second)
		shop.Close()
		validateSays(1)
		if status, err := w.status(); err != nil || kinds(status.Causes, notable) != "" {
			t.Errorf("status has a warning that no operator can end: %+v, %v", status.Causes, err)
		}
		got := markerFinding(t, w.withoutSource().Want(0, "failover", "plan", "dr", "-o", "json").Stdout)
		if !strings.HasPrefix(got, "warning[shop]drop records") || !strings.Contains(got, "written twice") || strings.Contains(got, "--reserve") {
			t.Errorf("without the source: %s", got)
		}
		if got := markerFinding(t, w.must("failover", "plan", "dr", "--topics", steady, "-o", "json")); got != "" {
			t.Errorf("a wave of another topic: %s", got)
		}
		w.node.Reload(markersOff(w.links))
		validateSays(0)
		if got := markerFinding(t, w.must("failover", "plan", "dr", "-o", "json")); got != "" {
			t.Errorf("with markers: none: %s", got)
		}
	})
}

func TestMembers_AnEarlierSealIsNamedUntilTheGroupHasPassedIt(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withTrimmed(t).start()
		shop := w.src.joinAs("shop", kafkaGoID, trimmed)
		w.src.consume(shop)
		w.crash()
		w.node.Run(w.links)
		w.appendOne()
		w.await(w.copied)
		w.node.Reload(markersOff(w.links))
		if got := markerFinding(t, w.must("failover", "plan", "dr", "-o", "json")); !strings.HasPrefix(got, "warning[shop]") || strings.Contains(got, "markers: none") {
			t.Errorf("before the seal: %q", got)
		}
		w.prints("validate", "1 group (shop)")
		w.src.commitAs(shop, trimmed, kafkatest.End(t, w.src.Target, trimmed, 0))
		kafkatest.Eventually(t, patience, func() (bool, string) {
			got := markerFinding(t, w.must("failover", "plan", "dr", "-o", "json"))
			return got == "", "after the seal: " + got
		})
	})
}

func TestMembers_ValidateNamesAReaderOfTheMirror(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withTrimmed(t).start()
		w.dst.joinAs("tester", "kafka-python-2.0.2", trimmed)
		w.prints("validate", "1 group (tester)", "upgrade to kafka-python 2.0.6")
	})
}

func TestMembers_APlanWithAReserveNamesTheLibraries(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := preservingWorld(t)
		plan := func(flags ...string) string {
			out, _, _ := w.withoutSource().Run(append([]string{"failover", "plan", "dr", "-o", "json"}, flags...)...)
			return markerFinding(t, out)
		}
		if with, without := plan(), plan("--reserve", "0"); with != "note[]" || without != "" {
			t.Errorf("unknown libraries: %q, and with --reserve 0 %q", with, without)
		}
		w.src.joinAs("shop", kafkaGoID, trimmed)
		<-time.After(5 * time.Second)
		if with, without := plan(), plan("--reserve", "0"); !strings.Contains(with, "--reserve 0, after which") || without == "" || strings.Contains(without, "--reserve") {
			t.Errorf("kafka-go: %q, and with --reserve 0 %q", with, without)
		}
	})
}

// notFollowed returns a check of the groups that failover status names, from the clusters and through the service.
func (w *world) notFollowed(want ...string) func() error {
	return func() error {
		for _, out := range []string{w.must("failover", "status", "dr", "-o", "json"), w.server().Want(0, "failover", "status", "dr", "-o", "json").Stdout} {
			var answer api.FailoverRunAnswer
			w.src.check(json.Unmarshal([]byte(out), &answer))
			got := xslices.Map(answer.NotFollowed, func(n model.NotFollowed) string { return fmt.Sprint(n.Group, " ", n.State, n.Partitions) })
			if !slices.Equal(got, want) {
				return fmt.Errorf("not followed: %q, want %q", got, want)
			}
		}
		return nil
	}
}

func TestMembers_StatusNamesThoseThatHaveNotFollowed(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string][]string{"the link": nil, "a wave": {"--topics", trimmed}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				w := preservingWorld(t)
				var members []*kgo.Client
				for _, group := range []string{"follows", "gone", "stalls"} {
					members = append(members, w.src.joinAs(group, "app", trimmed))
					w.src.consume(members[len(members)-1])
				}
				<-time.After(5 * time.Second)
				for _, m := range members {
					m.Close()
				}
				w.must(append([]string{"failover", "run", "dr", "--reserve", "50", "--force", "--yes"}, flags...)...)
				w.await(w.notFollowed("follows no_members[]", "gone no_members[]", "stalls no_members[]"))
				follows := w.dst.joinAs("follows", "app", trimmed)
				w.dst.joinAs("stalls", "app", trimmed)
				<-time.After(20 * time.Second)
				w.await(w.notFollowed("gone no_members[]")) // only markers wait
				kafkatest.Produce(t, w.dst.Target, trimmed, 0, []*kgo.Record{kgo.StringRecord("new")})
				w.await(w.notFollowed("gone no_members[]")) // the record is too new
				w.dst.consume(follows)
				<-time.After(20 * time.Second)
				w.await(w.notFollowed("gone no_members[]", "stalls no_progress[t.trimmed/0]"))
				w.prints("failover status dr", "gone: no member on b", "stalls: members on b, but no commit in t.trimmed/0")
				w.node.Stop()
				<-time.After(30 * time.Minute)
				if out := w.must("failover", "status", "dr"); strings.Contains(out, "followed") {
					t.Errorf("half an hour later:\n%s", out)
				}
			})
		})
	}
}

func TestMembers_AreWatchedAfterASwitchoverUntilTheyReturn(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withTrimmed(t).start()
		member := w.src.joinAs("shop", "app", trimmed)
		w.src.consume(member)
		<-time.After(5 * time.Second)
		member.Close()
		w.must("switchover", "--to", "b", "--quiet", "0.1", "--yes")
		w.await(w.notFollowed("shop no_members[]"))
		w.prints("failover status dr", "shop: no member on b")
		w.lockstep().Line(3, "failover status", "lockstep failover status dr")
		w.must("failover", "run", "back", "--planned", "--quiet", "0.1", "--yes")
		w.await(w.notFollowed())
	})
}

func TestMembers_AreNotWatchedAfterADiscard(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := withTrimmed(t).start()
		w.src.consume(w.src.joinAs("shop", "app", trimmed))
		<-time.After(5 * time.Second)
		w.must("failover", "run", "dr", "--yes")
		w.await(w.notFollowed("shop no_members[]"))
		w.must("failover", "discard", "dr", "--quiet", "0.1", "--yes")
		w.await(w.notFollowed())
	})
}
