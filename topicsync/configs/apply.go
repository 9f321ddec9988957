package configs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
)

// topicsPerAlter bounds one IncrementalAlterConfigs request.
const topicsPerAlter = 200

// topicAlter holds the config changes of one topic and their results.
type topicAlter struct {
	topic   string // on the target
	changes []change
	errs    []error // indexed like changes
	toSend  []int   // indexes of the changes to send
}

// alterer sends IncrementalAlterConfigs to a cluster. With validateOnly the cluster checks the changes and makes none.
type alterer struct {
	cluster      *kafka.Cluster
	validateOnly bool
}

// apply sends config changes, stores each result in errs, and returns the keys that the cluster does not know.
// A broker rejects all changes of a topic if one is invalid. So unknown keys are dropped and the remaining changes are sent
// again together, and the changes of a topic that is rejected for another reason are retried one by one.
func apply(ctx context.Context, c alterer, alters []*topicAlter) map[string]error {
	for _, a := range alters {
		a.errs = make([]error, len(a.changes))
		a.toSend = make([]int, len(a.changes))
		for i := range a.toSend {
			a.toSend[i] = i
		}
	}
	unknown := make(map[string]error)
	for remaining := alters; len(remaining) > 0; { // terminates: each retried topic has lost at least one key
		for chunk := range slices.Chunk(remaining, topicsPerAlter) {
			applyChunk(ctx, c, chunk)
		}
		var retry []*topicAlter
		for _, a := range remaining {
			if a.collectUnknownKeys(unknown) {
				retry = append(retry, a)
			}
		}
		for _, a := range retry {
			a.dropKeys(unknown)
		}
		remaining = slices.DeleteFunc(retry, func(a *topicAlter) bool { return len(a.toSend) == 0 })
	}
	rejected := xslices.Filter(alters, func(a *topicAlter) bool { return len(a.toSend) > 1 && kafka.Rejects(a.errs[a.toSend[0]]) })
	applyOneByOne(ctx, c, rejected)
	return unknown
}

// collectUnknownKeys adds to unknown the keys that the topic's error calls unknown, and reports whether there were any.
func (a *topicAlter) collectUnknownKeys(unknown map[string]error) bool {
	if len(a.toSend) == 0 || !kafka.Rejects(a.errs[a.toSend[0]]) {
		return false
	}
	why := a.errs[a.toSend[0]]
	if !strings.Contains(strings.ToLower(why.Error()), "unknown") {
		return false
	}
	keys := xslices.Map(a.toSend, func(n int) string { return a.changes[n].key })
	named := Named(why.Error(), keys)
	for _, key := range named {
		unknown[key] = why
	}
	return len(named) > 0
}

// dropKeys fails the changes of unknown keys and removes them from toSend.
func (a *topicAlter) dropKeys(unknown map[string]error) {
	a.toSend = slices.DeleteFunc(a.toSend, func(n int) bool {
		err, isUnknown := unknown[a.changes[n].key]
		if isUnknown {
			a.errs[n] = err
		}
		return isUnknown
	})
}

// applyChunk sends one request and stores the results. It halves a request that the cluster rejects as a whole.
func applyChunk(ctx context.Context, c alterer, alters []*topicAlter) {
	errs, err := alter(ctx, c, alters)
	allRejected := err == nil && !slices.ContainsFunc(alters, func(a *topicAlter) bool { return !mayBeRequestWide(errs[a.topic]) })
	if allRejected && len(alters) > 1 {
		if first := alters[0]; !rejectedAlone(ctx, c, first, errs[first.topic]) {
			applyChunk(ctx, c, alters[:len(alters)/2])
			applyChunk(ctx, c, alters[len(alters)/2:])
			return
		}
	}
	for _, a := range alters {
		for _, n := range a.toSend {
			a.errs[n] = topicError(errs, a.topic, err)
		}
	}
}

// rejectedAlone reports whether a topic gets the same error in a validate-only request of its own. If so, the request's size
// is not the cause, and halving it would cost two requests per topic.
func rejectedAlone(ctx context.Context, c alterer, a *topicAlter, batchErr error) bool {
	errs, err := alter(ctx, alterer{cluster: c.cluster, validateOnly: true}, []*topicAlter{a})
	return err == nil && errs[a.topic] != nil && errs[a.topic].Error() == batchErr.Error()
}

func topicError(errs map[string]error, topic string, err error) error {
	if err != nil {
		return err
	}
	topicErr, ok := errs[topic]
	if !ok {
		return fmt.Errorf("the topic is missing from the broker's response: %w", kerr.UnknownServerError)
	}
	return topicErr
}

// applyOneByOne sends the first change of every topic, then the second, and so on.
func applyOneByOne(ctx context.Context, c alterer, alters []*topicAlter) {
	for round := 0; ; round++ {
		var singles []*topicAlter
		for _, a := range alters {
			if round < len(a.toSend) {
				singles = append(singles, &topicAlter{topic: a.topic, changes: a.changes, errs: a.errs, toSend: a.toSend[round : round+1]})
			}
		}
		if len(singles) == 0 {
			return
		}
		for chunk := range slices.Chunk(singles, topicsPerAlter) {
			applyChunk(ctx, c, chunk)
		}
	}
}

// mayBeRequestWide reports whether a topic's error may be caused by other topics in the same request.
func mayBeRequestWide(err error) bool {
	return errors.Is(err, kerr.PolicyViolation) || errors.Is(err, kerr.InvalidRequest)
}

// alter sends one request, and returns the errors by topic.
func alter(ctx context.Context, c alterer, alters []*topicAlter) (map[string]error, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	changes := make([]kafka.TopicChange, len(alters))
	for i, a := range alters {
		changes[i] = kafka.TopicChange{Topic: a.topic, Configs: make(map[string]*string, len(a.toSend))}
		for _, n := range a.toSend {
			changes[i].Configs[a.changes[n].key] = a.changes[n].value
		}
	}
	results, err := c.cluster.AlterTopics(ctx, c.validateOnly, changes...)
	errs := make(map[string]error, len(results))
	for _, r := range results {
		errs[r.Name] = r.Explained()
	}
	return errs, err
}
