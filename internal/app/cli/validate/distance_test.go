package validate

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
)

func TestSocketSide_Warning(t *testing.T) {
	t.Parallel()
	links := []config.Link{{Source: "a", Target: "b"}, {Source: "a", Target: "c"}, {Source: "b", Target: "c"}}
	if a, b, unused := socketSides(links, "a"), socketSides(links, "b"), socketSides(links, "d"); len(a) != 1 || len(b) != 2 || len(unused) != 0 {
		t.Fatalf("sides of a: %v, of b: %v, of an unused cluster: %v", a, b, unused)
	}
	target := socketSides(links, "c")[0]
	if f, slow := target.warning("c", 10*time.Millisecond, kafka.DefaultSocketBuffer, true); slow {
		t.Errorf("10.2 MB/s is no reason to warn: %+v", f)
	}
	want := finding{What: "cluster c socket buffers", Result: resultWarning,
		Detail: "one connection to this target, and so one partition, is limited to about 1.5 MB/s of compressed data: the round trip is 70 ms and socket.receive.buffer.bytes is 102400",
		Remedy: "if a partition needs more, set socket.receive.buffer.bytes=-1 (the kernel sizes it) on the brokers of c and restart them; or set it to 7340032 and raise net.core.rmem_max to match"}
	got, _ := target.warning("c", 70*time.Millisecond, kafka.DefaultSocketBuffer, true)
	if d := cmp.Diff(want, got, cmp.AllowUnexported(finding{})); d != "" {
		t.Error(d)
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
