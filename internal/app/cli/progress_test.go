package cli

import (
	"crypto/rand"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/ui"
	"lockstep/internal/base/pause"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/simnet"
)

// slowListener's connections send half a megabyte a second, so that one fetch of all records would time out.
type slowListener struct {
	net.Listener
	t    *testing.T
	slow *atomic.Bool
}

func (l slowListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if !l.slow.Load() {
		return conn, err
	}
	return slowConn{conn, l.t}, err
}

type slowConn struct {
	net.Conn
	t *testing.T
}

func (c slowConn) Write(p []byte) (written int, err error) {
	for part := range slices.Chunk(p, 50_000) {
		pause.For(c.t.Context(), time.Duration(len(part))*2*time.Microsecond)
		n, err := c.Conn.Write(part)
		if written += n; err != nil {
			return written, err
		}
	}
	return written, nil
}

//lockstep:race
func TestVerify_ShowsProgressFromADistantSource(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		var slow atomic.Bool
		src := kafkatest.NewFake(t, kfake.ClusterID("far"), kfake.SeedTopics(1, "orders"), kfake.ListenFn(func(network, addr string) (net.Listener, error) {
			l, err := simnet.Listen(t.Context(), addr)
			return slowListener{l, t, &slow}, err
		}))
		records := make([]*kgo.Record, 70)
		for i := range records {
			records[i] = &kgo.Record{Value: make([]byte, 100_000)}
			rand.Read(records[i].Value)
		}
		kafkatest.Produce(t, src, "orders", 0, records)
		file := configFor(t, src, kafkatest.NewFake(t))
		lockstep(t).Want(ui.ExitOK, "run", "--once", "-c", file)
		slow.Store(true)
		_, errs, code := lockstep(t).Run("verify", "-c", file)
		if code != ui.ExitOK || !regexp.MustCompile(`working for \d+s: comparing .* %`).MatchString(errs) || strings.Contains(errs, " for cluster primary\n") {
			t.Errorf("exit code %d: %s", code, errs)
		}
	})
}
