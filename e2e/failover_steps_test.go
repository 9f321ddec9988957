package e2e

import (
	"fmt"
	"path/filepath"
	"testing"

	"lockstep/api"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// Killed in front of each step and right behind it, in both modes, a run that is resumed somewhere else comes to the same end.
func TestFailover_KilledAtEveryStep(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	unplanned := []string{"hook_before", "freeze", "stop", "seal", "settle", "groups", "promote", "hook_after"}
	for mode, steps := range map[string][]string{"unplanned": unplanned, "planned": append([]string{"quiet", "drain"}, unplanned...)} {
		for _, step := range steps {
			for _, point := range []string{"failover_" + step, "failover_after_" + step} {
				t.Run(mode+"/"+point, func(t *testing.T) {
					t.Parallel()
					failOverDyingAt(t, point, mode == "planned")
				})
			}
		}
	}
}

func failOverDyingAt(t *testing.T, point string, planned bool) {
	src, dst := pair(t)
	topic, group := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 2}), groupName("g")
	kafkatest.Produce(t, src, topic, 0, kafkatest.Records(50, 1), kafkatest.ProduceOptions{Plain: true}) // a producer id could be Lockstep's, and need a seal
	stand(t, src, group, at(topic, 0, 31))
	c := linkBetween(src, dst, []string{topic})
	c.links[0].more = []string{keeping(group)}
	c.more = "hooks: {before_failover: ['true'], after_failover: ['true']}"
	s := newService(t, c)
	s.once(0)
	args, end := []string{"failover", "run", s.link(), "--yes"}, "50 exact" // a clean stop needs no seal
	if planned {
		args = append(args, "--planned", "--quiet", "0.5")
	} else {
		s.start().awaitLane(topic, 0, copyPatience, func(l api.LaneDetail) bool { return l.State == "copying" })
		s.kill()
		end = "51 exact"
	}
	if r := s.command(append([]string{failsAt + point + ":1"}, args...)...); r.code != -1 {
		t.Fatalf("it did not die: %s", r)
	}
	s.command("failover", "run", s.link(), "--yes").want(t, 3).says(t, "resume")
	other := s.conf // another machine has the configuration, and nothing else
	other.dataDir = filepath.Join(t.TempDir(), "other")
	lockstep(t, "failover", "resume", s.link(), "--yes", "--take-over", "-c", other.write(t)).want(t, 0)
	run := s.failoverRun()
	if run.State != model.RunDone || len(run.Unsealed) > 0 {
		t.Errorf("the run is %s: %+v", run.State, run.Plan.Steps)
	}
	stillStands(t, dst, group, at(topic, 0, 31))
	if got := nextRead(t, dst, group, topic); got.Offset != 31 {
		t.Errorf("the group reads offset %d next", got.Offset)
	}
	kafkatest.AwaitApplied(t, dst)
	if v := setting(t, dst, topic, "retention.ms"); v != setting(t, src, topic, "retention.ms") {
		t.Errorf("the topic was not made ready for work: retention.ms is %s", v)
	}
	s.command("run", "--once").want(t, 3).says(t, "stopped at")
	if got := s.translated(topic, 0, 50); got != end {
		t.Errorf("the end of the source is %s, want %s", got, end)
	}
}

// translated asks the command line where one source offset stands.
func (s *service) translated(topic string, partition int32, offset int64) string {
	s.t.Helper()
	r := s.command("translate", "--link", s.link(), "--topic", topic, "--partition", fmt.Sprint(partition), "--offset", fmt.Sprint(offset), "-o", "json").want(s.t, 0)
	return shortly(decodeOffsets(s.t, r.stdout)[0])
}
