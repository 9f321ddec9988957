package validate

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
)

func TestSocketConfigs_FollowTheRoles(t *testing.T) {
	t.Parallel()
	links := []config.Link{{Source: "a", Target: "b"}, {Source: "a", Target: "c"}, {Source: "b", Target: "c"}}
	if a, b, unused := socketConfigs(links, "a"), socketConfigs(links, "b"), socketConfigs(links, "d"); len(a) != 1 || len(b) != 2 || len(unused) != 0 {
		t.Fatalf("sides of a: %v, of b: %v, of an unused cluster: %v", a, b, unused)
	}
}

func TestValidate_FailedRoundTripIsNoFailure(t *testing.T) {
	t.Parallel()
	proxy := kafkatest.NewProxy(t, kafkatest.NewFake(t).Brokers()[0])
	proxy.Refuse(true)
	c := linktest.DialWith(t, config.Cluster{Name: "a", Brokers: []string{proxy.Addr()}}, kafka.Options{Logger: slog.New(slog.DiscardHandler), Timeout: 200 * time.Millisecond})
	v := &validator{cfg: &config.Config{Links: []config.Link{{Source: "a"}}}, clusters: map[string]*kafka.Cluster{"a": c}}
	found := v.distance(t.Context(), "a", finding{Result: resultOK})
	if len(found) != 1 || found[0].Result != resultOK || found[0].RoundTripSeconds != 0 || !strings.Contains(found[0].Detail, "round trip unknown") {
		t.Errorf("%+v", found)
	}
}
