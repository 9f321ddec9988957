package connect

import (
	"context"
	"slices"
	"testing"

	"lockstep/internal/statelog"
)

// stateTopic is a state topic in memory.
type stateTopic struct {
	read    func(statelog.Entry) error
	entries []statelog.Entry
}

func (s *stateTopic) Handle(_ string, read func(statelog.Entry) error) { s.read = read }

func (s *stateTopic) Put(_ context.Context, entries ...statelog.Entry) error {
	s.entries = append(s.entries, entries...)
	return nil
}

func TestSinks_AnotherNodeReadsTheStoredForm(t *testing.T) {
	t.Parallel()
	var topic stateTopic
	leader, other := NewSinks(&stateTopic{}, &topic), NewSinks(&topic, nil).Apply(defaultLink())
	for range 2 {
		if err := leader.Store(t.Context(), Found{"connect-a": "configs"}); err != nil {
			t.Fatal(err)
		}
	}
	if e := topic.entries; len(e) != 1 || e[0].Key != "sink/connect-a" || string(e[0].Value) != `{"v":1,"config_topic":"configs"}` {
		t.Fatalf("stored %+v", e)
	}
	if err := topic.read(topic.entries[0]); err != nil {
		t.Fatal(err)
	}
	if got := Undecided(other, []string{"connect-a", "connect-b"}); !slices.Equal(got, []string{"connect-b"}) {
		t.Errorf("undecided: %v", got)
	}
}
