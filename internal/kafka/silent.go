package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"lockstep/internal/base/pause"
)

// A frozen broker, or one behind a network that drops packets, keeps its connections open. A request to it would wait for its
// whole deadline, long after Kafka has moved the partition.

const (
	// leaderCheckEvery is how often the leader is looked up again while a request to it has no response.
	leaderCheckEvery = time.Second
	// leaderCheckTopics bounds the topics of one lookup, which take turns. The response may only be late because the cluster is
	// busy, and a broker that Kafka fences loses all its partitions at once.
	leaderCheckTopics = 100
)

var (
	errLeaderMoved = fmt.Errorf("%w, and the broker is no longer the leader", errNoAnswer)
	errSilent      = silentError{}
)

// silentError is errNoAnswer for one broker.
type silentError struct{}

func (silentError) Error() string { return "the broker does not respond" }
func (silentError) Unwrap() error { return errNoAnswer }

type skipSilentKey struct{}

// SkipSilent returns a context under which requests to partition leaders do not wait for a broker that responds to nothing.
// They fail after a few seconds, and at once while the broker stays silent. It is for loops that retry, and that have work for
// other brokers meanwhile.
func SkipSilent(ctx context.Context) context.Context {
	return context.WithValue(ctx, skipSilentKey{}, true)
}

// whileLeader runs call, a request to the leader of parts, and cancels it when another broker has become the leader.
func (c *Cluster) whileLeader(ctx context.Context, broker int32, parts []located, call func(context.Context) error) error {
	if c.roster.size() < 2 {
		return call(ctx)
	}
	skip := ctx.Value(skipSilentKey{}) != nil
	if skip && c.staysSilent(ctx, broker) {
		return errSilent
	}
	request, cancel := context.WithCancelCause(ctx)
	watched := make(chan struct{})
	watch := time.AfterFunc(leaderCheckEvery, func() {
		defer close(watched)
		cancel(c.watchLeader(request, broker, parts, skip))
	})
	err := call(request)
	if err != nil && request.Err() != nil && ctx.Err() == nil {
		err = context.Cause(request)
	}
	if cancel(nil); !watch.Stop() {
		<-watched
	}
	return err
}

// watchLeader returns why a request to a broker is no longer worth waiting for, or nil when ctx ends. parts is not empty.
func (c *Cluster) watchLeader(ctx context.Context, broker int32, parts []located, skipSilent bool) error {
	turns := slices.Collect(slices.Chunk(slices.Sorted(maps.Keys(byTopic(parts))), leaderCheckTopics))
	for turn := 0; ; turn++ {
		meta, err := c.metadata(ctx, c.admin, turns[turn%len(turns)])
		_, listed := meta.Brokers[broker]
		moved := func(p located) bool {
			now, err := meta.leaderOf(p.Part)
			return err == nil && now.Broker != broker
		}
		switch {
		case err != nil: // no broker responds, so none is held up by this one
		case !listed || slices.ContainsFunc(parts, moved):
			return errLeaderMoved
		case skipSilent && c.isSilent(ctx, broker):
			return errSilent
		}
		if !pause.For(ctx, leaderCheckEvery) {
			return nil
		}
	}
}

// isSilent probes a broker. The request needs no work by the broker, and goes over a connection that carries no
// slow ones, so a slow read or a quota is not taken for silence.
func (c *Cluster) isSilent(ctx context.Context, broker int32) (silent bool) {
	BrokerOf(ctx, c.read, broker) // a lookup is not the broker's silence
	began := time.Now()
	request, cancel := context.WithTimeout(ctx, BrokerPatience)
	defer cancel()
	_, err := c.metadataOf(request, c.read, broker, []string{})
	if ctx.Err() != nil {
		return false
	}
	silent = isTimeout(err) && !c.ThrottledSince(began)
	c.roster.update(broker, func(m *member) {
		m.silent = (time.Time{})
		if silent {
			m.silent, m.avoided = time.Now(), time.Now()
		}
	})
	return silent
}

// staysSilent reports whether a recent probe got no response. It then starts another one, which ends within seconds.
func (c *Cluster) staysSilent(ctx context.Context, broker int32) (silent bool) {
	c.roster.update(broker, func(m *member) {
		if silent = time.Since(m.silent) < avoidFor; !silent || m.probing {
			return
		}
		m.probing = true
		go func() {
			c.isSilent(context.WithoutCancel(ctx), broker)
			c.roster.update(broker, func(m *member) { m.probing = false })
		}()
	})
	return silent
}

// fencedPatience is how long a connection may take to a broker that Kafka has fenced.
const fencedPatience = 2 * time.Second

// dialUnlessFenced connects, but gives up on a slow broker once Kafka has fenced it. A frozen broker never completes a TLS
// handshake, and the client library keeps choosing it for the metadata that would name the new leaders.
func (c *Cluster) dialUnlessFenced(ctx context.Context, network, addr string) (net.Conn, error) {
	dialing, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel(nil)
	watching.Go(func() {
		for pause.For(dialing, fencedPatience) {
			if c.roster.fenced(addr) {
				cancel(errSilent)
			}
		}
	})
	conn, err := c.auth.dial(dialing, network, addr)
	if err != nil && errors.Is(context.Cause(dialing), errSilent) { // the library retries after a timeout, but not after a cancellation
		return nil, fmt.Errorf("connect to %s, which the cluster no longer lists: %w", addr, context.DeadlineExceeded)
	}
	return conn, err
}
