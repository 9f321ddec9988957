package kafka

import (
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/config"
	"lockstep/internal/test/simnet"
)

//lockstep:race
func TestLogAdapter_RepeatsAreCountedAndRanksLowered(t *testing.T) {
	t.Parallel()
	out := &lockedBuffer{}
	a := newLogAdapter(slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{Level: slog.LevelDebug})))
	now := time.Unix(1000, 0)
	a.now = func() time.Time { return now }
	for range 5 {
		a.Log(kgo.LogLevelWarn, "unable to open connection", "addr", "h:1")
	}
	a.Log(kgo.LogLevelError, "unable to initialize sasl")
	a.Log(kgo.LogLevelError, "unable to request api versions", "err", io.EOF)
	a.Log(kgo.LogLevelInfo, "metadata update triggered")
	now = now.Add(logEvery)
	a.Log(kgo.LogLevelWarn, "unable to open connection", "addr", "h:2")
	var got []string
	for line := range strings.Lines(out.String()) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), " ") // without the time
		got = append(got, rest)
	}
	want := []string{
		`level=INFO msg="unable to open connection" addr=h:1`,
		`level=WARN msg="unable to initialize sasl"`,
		`level=INFO msg="unable to request api versions" err=EOF`,
		`level=DEBUG msg="metadata update triggered"`,
		`level=INFO msg="unable to open connection" addr=h:2 repeated=4`,
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("logged:\n%s", strings.Join(got, "\n"))
	}
}

// A broker that is starting accepts connections and closes them.
//
//lockstep:race
func TestLogAdapter_ClosedConnectionsAreNotBlamedOnTLSOrSASL(t *testing.T) {
	t.Parallel()
	listener, err := simnet.Listen(t.Context(), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			_, _ = conn.Read(make([]byte, 1024))
			_ = conn.Close()
		}
	}()
	out := &lockedBuffer{}
	err = ping(t, config.Cluster{Name: "x", Brokers: []string{listener.Addr().String()}},
		Options{Timeout: time.Second, Logger: slog.New(slog.NewTextHandler(out, nil))})
	if log := out.String(); err == nil || strings.Contains(log, "TLS") || strings.Contains(log, "SASL") {
		t.Errorf("error %v, log:\n%s", err, log)
	}
}

func TestLogAdapter_Level(t *testing.T) {
	t.Parallel()
	for level, want := range map[slog.Level]kgo.LogLevel{
		slog.LevelDebug: kgo.LogLevelInfo, slog.LevelInfo: kgo.LogLevelWarn, slog.LevelWarn: kgo.LogLevelError, slog.LevelError: kgo.LogLevelNone,
	} {
		a := newLogAdapter(slog.New(slog.NewTextHandler(&lockedBuffer{}, &slog.HandlerOptions{Level: level})))
		if got := a.Level(); got != want {
			t.Errorf("%v: %v, want %v", level, got, want)
		}
	}
}
