package cli

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/failover/drill"
	"lockstep/internal/app/ui"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// A drill of a running link passes, its report is shown wherever the target can be read, and the status tells its age. With a
// record in the mirror that somebody else wrote the next one fails, and names the group that would have read it.
func TestDrill_OfARunningLink(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.FakePair(t)
		topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 2})
		kafkatest.Produce(t, src, topic, 0, kafkatest.Records(100, 1))
		for group, at := range map[string]int64{"begins": 0, "middle": 50, "done": 100} {
			var os kadm.Offsets
			os.Add(kadm.Offset{Topic: topic, Partition: 0, At: at, LeaderEpoch: -1})
			if err := kadm.NewClient(src.Admin()).CommitAllOffsets(t.Context(), group, os); err != nil {
				t.Fatal(err)
			}
		}
		c := runningService(t, src, dst)
		awaitLink(t, c, api.LinkStateCopying, func(lanes []api.Lane) bool { return len(lanes) == 2 && lanes[0].SourceOffset == 100 })
		local := lockstep(t).For(c)
		local.Want(ui.ExitUsage, "drill", "show", "dr").Contains("had no drill yet")
		local.Want(ui.ExitOK, "drill", "run", "dr").Contains("a to b: ok", "3 committed offsets of 3 groups: 3 exact", "copies of 3 of 3 groups", "a failover would take")
		kafkatest.Eventually(t, 20*time.Second, func() (bool, string) {
			out := local.Want(ui.ExitOK, "status", "--verbose").Text()
			return strings.Contains(out, "the last good drill was "), out
		})

		kafkatest.Produce(t, dst, topic, 0, []*kgo.Record{{Key: []byte("stranger")}})
		out := local.Want(ui.ExitFailed, "drill", "run", "dr", "--positions", "7").Text()
		mustContain(t, out, "group done", topic+"/0", "is no copy: another producer wrote it")
		if strings.Contains(out, "group middle") || strings.Contains(out, "group begins") {
			t.Errorf("groups that are far from it are named:\n%s", out)
		}
		var shown api.DrillAnswer
		if err := json.Unmarshal([]byte(local.Want(ui.ExitOK, "drill", "show", "dr", "-o", "json").Text()), &shown); err != nil {
			t.Fatal(err)
		}
		if !slices.EqualFunc(shown.Drill.Checks, drill.Descriptions(), func(c api.DrillCheck, d model.Description) bool { return c.Check == d.Kinds[0] }) {
			t.Errorf("the manual describes other checks than %+v", shown.Drill.Checks)
		}
		var list struct {
			Drills []struct {
				ID     string
				Result drill.Result
			}
		}
		text, _, _ := local.Run("drill", "list", "-o", "json")
		if err := json.Unmarshal([]byte(text), &list); err != nil || len(list.Drills) != 2 || list.Drills[0].Result != drill.Failed || list.Drills[1].Result != drill.OK {
			t.Fatalf("%v\n%s", err, text)
		}
		local.Want(ui.ExitOK, "drill", "show", "dr", list.Drills[1].ID).Contains("to b: ok")
		local.Want(ui.ExitOK, "drill", "show", "dr").Contains("to b: failed")
		kafkatest.Eventually(t, 20*time.Second, func() (bool, string) {
			out := local.Want(ui.ExitOK, "status", "--verbose").Text()
			return strings.Contains(out, "result of the latest drill: failed") && strings.Contains(out, "lockstep drill show dr "+list.Drills[0].ID), out
		})
	})
}

// What is not the link's any more is no part of a drill, and of a link that was failed over there is none.
//
//lockstep:race
func TestDrill_AfterAFailover(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.FakePair(t)
		topic, gone := kafkatest.Topic(t, src), kafkatest.Topic(t, src)
		for _, name := range []string{topic, gone} {
			kafkatest.Produce(t, src, name, 0, kafkatest.Records(20, 1))
		}
		c := runningService(t, src, dst)
		awaitLink(t, c, api.LinkStateCopying, func(lanes []api.Lane) bool {
			return len(lanes) == 2 && lanes[0].SourceOffset+lanes[1].SourceOffset == 40
		})
		local := lockstep(t).For(c)
		local.Want(ui.ExitOK, "failover", "run", "dr", "--topics", gone, "--yes")
		local.Want(ui.ExitPartial, "drill", "run", "dr").Contains("nothing was missing on the target, in 1 partition")
		local.Want(ui.ExitOK, "failover", "run", "dr", "--yes")
		local.Want(ui.ExitRefused, "drill", "run", "dr").Contains("there is no failover left to test")
	})
}
