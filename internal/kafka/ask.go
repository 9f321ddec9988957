package kafka

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/base/xslices"
)

// located is a partition, as the caller named it, with its leader and topic id from the metadata.
type located struct {
	Part
	leader leaderInfo
}

// rounds is how often a request to partition leaders is tried. The second try covers leaders that moved, and connections that
// were closed while idle.
const rounds = 2

// askLeaders queries the leaders of many partitions: it fetches fresh metadata, then runs call once per broker, concurrently.
// Partitions whose error fresh metadata may resolve are retried once. Every partition is in the result, with its response or
// with failed(err).
func askLeaders[T any](ctx context.Context, c *Cluster, parts []Part, call func(ctx context.Context, broker int32, parts []located) (map[Part]T, error), failed func(error) T, errOf func(T) error) map[Part]T {
	ctx, cancel := c.deadline(ctx)
	defer cancel()
	out := make(map[Part]T, len(parts))
	todo := parts
	for range rounds {
		byBroker, lost := c.locate(ctx, c.admin, todo)
		for p, err := range lost {
			out[p] = failed(err)
		}
		for broker, answers := range askBrokers(ctx, c, byBroker, call) {
			for _, l := range byBroker[broker] {
				if t, ok := answers.parts[l.Part]; ok {
					out[l.Part] = t
				} else {
					out[l.Part] = failed(fmt.Errorf("query %s about %s: %w", c.BrokerName(broker), l.Part, answers.reason()))
				}
			}
		}
		if todo = unsettled(parts, out, errOf); len(todo) == 0 || ctx.Err() != nil {
			break
		}
	}
	return out
}

// unsettled returns the partitions whose error a retry with fresh metadata may resolve.
func unsettled[T any](parts []Part, out map[Part]T, errOf func(T) error) []Part {
	return slices.DeleteFunc(slices.Clone(parts), func(p Part) bool {
		err := errOf(out[p])
		if err == nil {
			return true
		}
		action, _ := Classify(err)
		return action != Refresh && action != Retry
	})
}

// locate groups partitions by their leader, and returns an error for each partition that has none.
func (c *Cluster) locate(ctx context.Context, cl *kgo.Client, parts []Part) (map[int32][]located, map[Part]error) {
	lost := map[Part]error{}
	byBroker := map[int32][]located{}
	meta, err := c.metadata(ctx, cl, topicsOf(parts))
	for _, p := range parts {
		if err != nil {
			lost[p] = err
			continue
		}
		l, lerr := meta.leaderOf(p)
		if lerr != nil {
			lost[p] = fmt.Errorf("find leader of %s: %w", p, lerr)
			continue
		}
		byBroker[l.Broker] = append(byBroker[l.Broker], located{p, l})
	}
	return byBroker, lost
}

func topicsOf(parts []Part) []string {
	names := map[string]struct{}{}
	for _, p := range parts {
		names[p.Topic] = struct{}{}
	}
	return slices.AppendSeq(make([]string, 0, len(names)), maps.Keys(names))
}

type brokerAnswer[T any] struct {
	parts map[Part]T
	err   error
}

func (a brokerAnswer[T]) reason() error {
	return cmp.Or(a.err, errOmitted)
}

func askBrokers[T any](ctx context.Context, c *Cluster, byBroker map[int32][]located, call func(context.Context, int32, []located) (map[Part]T, error)) map[int32]brokerAnswer[T] {
	var (
		wg  sync.WaitGroup
		mu  sync.Mutex
		out = make(map[int32]brokerAnswer[T], len(byBroker))
	)
	for broker, parts := range byBroker {
		wg.Go(func() {
			var answers map[Part]T
			err := c.whileLeader(ctx, broker, parts, func(ctx context.Context) (err error) {
				answers, err = call(ctx, broker, parts)
				return err
			})
			if err != nil {
				err = withCause(ctx, err)
			}
			mu.Lock()
			defer mu.Unlock()
			out[broker] = brokerAnswer[T]{answers, err}
		})
	}
	wg.Wait()
	return out
}

// byTopic groups partitions by the name of their topic, for requests that nest them.
func byTopic(parts []located) map[string][]located {
	return xslices.Group(parts, func(p located) string { return p.Topic })
}
