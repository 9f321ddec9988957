package e2e

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/internal/test/kafkatest"
)

// trimSoon replaces the ten minutes after which a mirror is trimmed.
const trimSoon = "LOCKSTEP_TRIM_AFTER=200ms"

// Lockstep deletes records only from mirrors whose unlimited retention it wrote itself and still syncs.
func TestConfigs_OwnersRetentionIsNotTrimmed(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, _ := pair(t)
	dst := kafkatest.Start(t, kafkatest.Options{Properties: map[string]string{"log.retention.ms": "-1"}})
	filled := func() string {
		topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{})
		kafkatest.Produce(t, src, topic, 0, kafkatest.Records(100, 1))
		return topic
	}
	const exclude = `configs: {exclude: ['retention\..*']}`
	byHand, byDefault, excludedLater, openedLater, trimmed := filled(), filled(), filled(), filled(), filled()
	c := linkBetween(src, dst, []string{byHand, byDefault}, exclude)
	c.links = append(c.links, linkConf{include: []string{exactly(excludedLater)}},
		linkConf{include: []string{exactly(openedLater), exactly(trimmed)}, more: []string{"configs: {retention: source}"}})
	first := newService(t, c)
	first.once(0)
	for _, topic := range []string{byHand, openedLater} {
		setTopic(t, dst, topic, map[string]string{"retention.ms": "-1"})
	}

	c = first.conf
	c.links[1].more, c.links[2].more = []string{exclude}, nil
	s := newService(t, c).start(trimSoon)
	kept := map[string]string{byHand: "set by hand", byDefault: "the brokers' default", excludedLater: "excluded later", openedLater: "set by hand, and not excluded"}
	for topic := range kept {
		deleteBefore(t, src, topic, 0, 50)
	}
	for start := int64(10); start <= 50; start += 10 { // the other links get as many passes
		deleteBefore(t, src, trimmed, 0, start)
		kafkatest.Eventually(t, copyPatience, func() (bool, string) {
			got := kafkatest.LogStart(t, dst, trimmed, 0)
			return got == start, fmt.Sprintf("the mirror that Lockstep opened starts at %d, want %d", got, start)
		})
	}
	for topic, retention := range kept {
		if n := len(kafkatest.Read(t, dst, topic, 0, true)); n != 100 {
			t.Errorf("retention %s: the mirror has %d of 100 records", retention, n)
		}
	}
	if n := strings.Count(s.now().log(), "deleting from mirrors"); n != 1 {
		t.Errorf("trimming was logged %d times, want once", n)
	}
	if r := s.command("topics", "sync", s.link(), "--trim", "--yes"); r.code == 0 || !strings.Contains(r.stderr, "does not sync retention") {
		t.Errorf("excluded retention was handed over: %s", r)
	}
	s.command("verify", s.link()).want(t, 0)
	s.awaitVerdicts("yes")
	s.command("topics", "diff", c.links[2].name, "-o", "json").want(t, 1).says(t, "the mirror keeps what the source deletes")
	s.stop()
}
