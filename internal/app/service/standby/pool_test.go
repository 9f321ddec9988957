package standby

import (
	"log/slog"
	"testing"

	"lockstep/config"
	"lockstep/internal/kafka"
)

// The clients of a cluster are shared while its configuration is unchanged, and closed with the last link that uses them.
func TestClients_AreSharedUntilTheClusterChanges(t *testing.T) {
	t.Parallel()
	cs := NewPool(slog.New(slog.DiscardHandler))
	cfg := config.Cluster{Name: "a", Brokers: []string{"127.0.0.1:1"}}
	take := func() *kafka.Cluster {
		t.Helper()
		s, err := cs.Take(cfg)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	ended := func(s *kafka.Cluster) bool { return s.Admin().Context().Err() != nil }
	one, two := take(), take()
	if one != two {
		t.Error("two links of one cluster have different clients")
	}
	cfg.ClientID = "other"
	three := take()
	if three == one {
		t.Error("a changed cluster has the clients of before")
	}
	cs.Give(one)
	if ended(two) {
		t.Error("clients were closed while a link uses them")
	}
	cs.Give(two)
	if !ended(two) || ended(three) {
		t.Errorf("closed: old %v, new %v; want only the old ones", ended(two), ended(three))
	}
	cs.Give(three)
	if !ended(three) || len(cs.open) > 0 {
		t.Error("clients that nobody uses are kept")
	}
	cs.Give(nil)
	if _, err := cs.Take(config.Cluster{Name: "b"}); err == nil {
		t.Error("a cluster without brokers has clients")
	}
}
