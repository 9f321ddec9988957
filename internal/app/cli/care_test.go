package cli

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"lockstep/api"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// runningService starts a service with the link dr between two fakes.
func runningService(t *testing.T, src, dst *kafkatest.Fake) *servicetest.Node {
	t.Helper()
	return servicetest.StartBetween(t, src, dst, servicetest.LinkLine("dr", "'.*'"))
}

// awaitLink waits until the link is in a state and its lanes are where they should be.
func awaitLink(t *testing.T, c *servicetest.Node, state string, at func([]api.Lane) bool) {
	t.Helper()
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		l, err := c.Client.Link(t.Context(), "dr")
		if err != nil {
			return false, err.Error()
		}
		lanes, err := c.Client.Lanes(t.Context(), "dr")
		if err != nil {
			return false, err.Error()
		}
		text, _ := json.Marshal(lanes)
		return l.State == state && at(lanes), fmt.Sprintf("link %s (%s), lanes %s%s", l.State, l.Reason, text, c.Log())
	})
}

// The commands against a service that really copies.
//
//lockstep:race
func TestCare_PauseAndResumeARunningLink(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.FakePair(t)
		topic := kafkatest.Topic(t, src)
		kafkatest.Produce(t, src, topic, 0, kafkatest.Records(10, 1))
		c := runningService(t, src, dst)
		atOffset := func(n int64) func([]api.Lane) bool {
			return func(lanes []api.Lane) bool { return len(lanes) == 1 && lanes[0].SourceOffset == n }
		}
		awaitLink(t, c, api.LinkStateCopying, atOffset(10))

		remote := lockstep(t).Through(c)
		if plan := remote.Want(ui.ExitOK, "links", "pause", "dr", "--dry-run").Text(); !strings.Contains(plan, "dr") {
			t.Errorf("plan:\n%s", plan)
		}
		remote.Want(ui.ExitOK, "links", "pause", "dr", "--yes", "--reason", "ticket 7")
		awaitLink(t, c, api.LinkStatePaused, atOffset(10))
		kafkatest.Produce(t, src, topic, 0, kafkatest.Records(5, 2))
		for _, args := range [][]string{{"status"}, {"links", "show", "dr"}} {
			if shown := remote.Want(ui.ExitOK, args...).Text(); !strings.Contains(shown, "ticket 7") || !strings.Contains(shown, "lockstep links resume dr") {
				t.Errorf("%v does not tell why and what to do:\n%s", args, shown)
			}
		}
		remote.Want(ui.ExitOK, "links", "resume", "dr", "--yes")
		awaitLink(t, c, api.LinkStateCopying, atOffset(15))
		kafkatest.MustEqual(t, src, dst, []kafkatest.Pair{{Src: topic, Dst: topic}})

		for _, args := range [][]string{{"lanes", "retry", "dr:" + topic + "/0"}, {"links", "accept", "dr"}, {"lanes", "skip", "dr:" + topic + "/0", "--to", "17"}} {
			if said := remote.Want(ui.ExitRefused, append(args, "--yes")...).Text(); !strings.Contains(said, "refused") {
				t.Errorf("%v: %s", args, said)
			}
		}
		remote.Want(ui.ExitOK, "lanes", "retry", "--link", "dr", "--all", "--yes")
	})
}
