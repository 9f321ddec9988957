package slicelog

import (
	"os"
	"strings"
	"testing"
	"time"

	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

func TestLog_ReadsTheGoldenRecords(t *testing.T) {
	t.Parallel()
	golden, err := os.ReadFile("testdata/golden/v1.txt")
	if err != nil {
		t.Fatal(err)
	}
	log := statelog.New(nil, "staging", statelog.Options{})
	s := New(offsetsync.NewView(log), log)
	for line := range strings.Lines(string(golden)) {
		key, text, _ := strings.Cut(strings.TrimSpace(line), " ")
		if err := s.read(statelog.Entry{Key: key, Value: []byte(text)}); err != nil {
			t.Fatal(err)
		}
		if again := s.values.Set(key, s.get(key)).Value; string(again) != text {
			t.Errorf("%s is written as %s, want %s", key, again, text)
		}
	}
	for topic, want := range map[string]int64{"": 1769846400000, "orders": 1769932800000, "users": 1769846400000, "other": 1769846400000} {
		if now, ok := s.Now("stop_at-86400000", topic); !ok || now.UnixMilli() != want {
			t.Errorf("now of %q is %d, want the later of the link's and the topic's, %d", topic, now.UnixMilli(), want)
		}
	}
	if _, ok := s.Now("stop_at-1", "orders"); ok {
		t.Error("another setting has a time")
	}
	if end, ok := s.End(model.Lane{Topic: "orders", Partition: 3}); !ok || end.Src != 1200 || end.Stop != 1769760000000 {
		t.Errorf("the end is %+v", end)
	}
	if c := s.Configs()["users"]; c.Mirror != "staging.users" || len(c.Values) != 2 || c.Values["retention.ms"] != nil {
		t.Errorf("the configs are %+v", c)
	}
	if p := s.Period("other"); p.From.UnixMilli() != 1769817600000 || p.To.Sub(p.From) != 24*time.Hour || !s.Period("users").IsZero() {
		t.Errorf("the link's period is %v, and that of a topic which was refreshed without one %v", p, s.Period("users"))
	}
	if err := s.read(statelog.Entry{Key: "slice/configs/users"}); err != nil || len(s.Configs()) > 0 {
		t.Errorf("after a tombstone the configs are %v (%v)", s.Configs(), err)
	}
}
