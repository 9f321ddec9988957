package e2e

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/internal/test/kafkatest"
)

// Adopted mirrors lose no record until an operator hands them over, and then none that the source still has.
func TestAdopt_HandedOverForTrimming(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	handed, kept := kafkatest.Topic(t, src), kafkatest.Topic(t, src)
	for _, topic := range []string{handed, kept} {
		kafkatest.Produce(t, src, topic, 0, sequel()(100))
	}
	long := kafkatest.Topic(t, src) // only its end is mapped
	kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: long})
	kafkatest.Produce(t, src, long, 0, sequel()(3000))
	s := newService(t, linkBetween(src, dst, []string{handed, kept, long}))
	s.once(0)
	deleteTopic(t, dst, stateTopic(s.link()))
	name := func(topic string) string { return s.link() + ":" + topic }
	startsAt := func(topic string, want int64) {
		t.Helper()
		kafkatest.Eventually(t, copyPatience, func() (bool, string) {
			got := kafkatest.LogStart(t, dst, topic, 0)
			return got == want, fmt.Sprintf("mirror %s starts at %d, want %d", topic, got, want)
		})
	}

	s.start(trimSoon)
	for _, topic := range []string{handed, kept, long} {
		s.stopsAs(topic, 0, "not_empty")
	}
	if step := stepsOf(t, s.command("topics", "sync", name(kept), "--trim", "--yes", "-o", "json"))[name(kept)]; !strings.Contains(step.Refused, "no offset map") {
		t.Errorf("before the adoption: %+v", step)
	}
	s.command("topics", "adopt", name(handed), name(kept), "--match", "--from", "earliest", "--yes").want(t, 0)
	mappedFrom := stepsOf(t, s.command("topics", "adopt", name(long), "--match", "--yes", "-o", "json").want(t, 0))[s.laneName(long, 0)].Match.MappedFrom
	for _, topic := range []string{handed, kept, long} {
		deleteBefore(t, src, topic, 0, 40)
	}
	s.command("topics", "diff", s.link()).want(t, 1).says(t, "grows without limit", "lockstep topics sync "+name(kept)+" --trim")
	kafkatest.Eventually(t, copyPatience, func() (bool, string) {
		out := s.command("status", "--verbose").stdout
		return strings.Contains(out, " --trim"), out
	})

	s.command("topics", "sync", name(kept), "--yes") // no consent to deletions
	plan := stepsOf(t, s.command("topics", "sync", s.link(), "--trim", "--dry-run", "-o", "json").want(t, 0))
	if a, b := plan[name(handed)], plan[name(long)]; a.Deletes != 40 || a.CanUndo || b.Deletes != mappedFrom || mappedFrom <= 40 {
		t.Errorf("the plan has %+v and %+v, want 40 and %d deletions", a, b, mappedFrom)
	}
	s.command("topics", "sync", name(handed), name(long), "--trim", "--yes").want(t, 0)
	startsAt(handed, 40)

	s.stop()
	s.start(trimSoon)
	deleteBefore(t, src, handed, 0, 60)
	startsAt(handed, 60)
	startsAt(long, 0)
	deleteBefore(t, src, long, 0, mappedFrom+1)
	startsAt(long, mappedFrom+1)
	startsAt(kept, 0)
	s.command("verify", s.link()).want(t, 0)
	s.command("topics", "sync", s.link(), "--trim", "--yes").want(t, 0)
	startsAt(kept, 40)
	s.command("topics", "diff", s.link()).want(t, 0)
	s.stop()
}
