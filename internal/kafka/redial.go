package kafka

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/base/pause"
)

// The client library serves a broker's requests from one queue, and each of up to five produce requests tries twice to connect. With
// a frozen broker, the metadata request that would name the new leaders waits behind all those timeouts.

const (
	// redialAfter is how long attempts to connect to an address fail early after one has timed out. The queue empties within it.
	redialAfter = time.Second
	// skippedDialTakes paces the library, which retries without a pause.
	skippedDialTakes = 50 * time.Millisecond
)

// errDialSkipped is a timeout, because the library fails buffered records after errors of other kinds.
var errDialSkipped = fmt.Errorf("the previous attempt to connect got no response: %w", os.ErrDeadlineExceeded)

// NewProducer is NewClient for the library's idempotent producer, which retries until it finds the leader.
func (c *Cluster) NewProducer(role string, extra ...kgo.Opt) (*kgo.Client, error) {
	return c.newClient(role, &timedOutDials{at: map[string]time.Time{}}, extra)
}

// timedOutDials remembers when a client's attempts to connect timed out. A nil one remembers nothing.
type timedOutDials struct {
	mu sync.Mutex // guards at
	at map[string]time.Time
}

// OnBrokerConnect implements kgo.HookBrokerConnect. err includes a timeout of the connection's first requests.
func (d *timedOutDials) OnBrokerConnect(meta kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if d == nil || !isTimeout(err) || errors.Is(err, errDialSkipped) {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.at[net.JoinHostPort(meta.Host, strconv.Itoa(int(meta.Port)))] = time.Now()
}

// skip returns errDialSkipped if an attempt to connect to addr has just timed out.
func (d *timedOutDials) skip(ctx context.Context, addr string) error {
	if d == nil || !d.recent(addr) {
		return nil
	}
	pause.For(ctx, skippedDialTakes)
	return errDialSkipped
}

func (d *timedOutDials) recent(addr string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return time.Since(d.at[addr]) < redialAfter
}
