package topicsync

import (
	"log/slog"
	"strings"
	"testing"

	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
)

// One wrong character in a pattern shows, with what it may have been meant for; once is chance.
func TestSyncer_PatternThatMatchesNothing(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders.v1"})
	s, _ := syncer(t, src, dst, func(o *Options) { o.Link.Topics.Include = []string{`order\.v1`, "orders.*"} })
	if _, err := s.runPass(within(t)); err != nil {
		t.Fatal(err)
	}
	if got := s.Unmatched(); len(got) != 0 {
		t.Errorf("after one pass: %v", got)
	}
	if _, err := s.runPass(within(t)); err != nil {
		t.Fatal(err)
	}
	if got := s.Unmatched(); len(got) != 1 || got[0] != (config.Unmatched{Pattern: `order\.v1`, Hint: `there is a topic "orders.v1"`}) {
		t.Errorf("after two passes: %+v", got)
	}
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "order.v1"})
	if _, err := s.runPass(within(t)); err != nil {
		t.Fatal(err)
	}
	if got := s.Unmatched(); len(got) != 0 {
		t.Errorf("after the topic came: %v", got)
	}
}

// A link that copies nothing says why at its first pass, which is the only one of run --once, and does not repeat it.
//
//lockstep:race
func TestSyncer_WarnsOfAnEmptySelection(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders"})
	var log strings.Builder
	s, _ := syncer(t, src, dst, func(o *Options) {
		o.Link.Topics.Include, o.Logger = []string{"order"}, slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	})
	for range 3 {
		if _, err := s.runPass(within(t)); err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{"no topic is selected", `topics.include \"order\" matches no topic`} {
			if strings.Count(log.String(), want) != 1 {
				t.Fatalf("want %q once in the log:\n%s", want, &log)
			}
		}
	}
}

// Only a topic that the link selects is a fault when its name on the target would be too long.
func TestSelect_LongNameThatIsNotSelected(t *testing.T) {
	t.Parallel()
	link := config.Link{Topics: config.Topics{Include: []string{"a.*"}, Rename: "dr.{topic}"}}
	for letter, want := range map[string]bool{"a": true, "b": false} {
		if why, fault := skipReason(link, kafka.TopicMeta{Name: strings.Repeat(letter, config.MaxTopicName)}, nil); fault != want || why == "" {
			t.Errorf("a name of %s: fault %t, %q", letter, fault, why)
		}
	}
}
