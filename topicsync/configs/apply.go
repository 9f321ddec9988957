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

// altering is the changes of one topic, and what became of each.
type altering struct {
	topic   string // on the target
	changes []change
	errs    []error // by change
	send    []int   // changes that are to be sent, by their place
}

// alterer sends IncrementalAlterConfigs to a cluster. With validateOnly the cluster checks the changes and makes none.
type alterer struct {
	c            *kafka.Cluster
	validateOnly bool
}

// apply changes settings, and returns the keys that the target turned out not to know. A chunk that the target refuses as
// a whole is halved. A broker refuses all changes of a topic for one of them: keys that it does not know are left out of
// all topics and the others sent again, together; the changes of a topic that is refused for anything else are tried one
// by one.
func apply(ctx context.Context, c alterer, as []*altering) map[string]error {
	for _, a := range as {
		a.errs, a.send = make([]error, len(a.changes)), make([]int, len(a.changes))
		for i := range a.send {
			a.send[i] = i
		}
	}
	unknown := make(map[string]error)
	for left := as; len(left) > 0; { // each round takes a key at least out of each topic that goes on
		for chunk := range slices.Chunk(left, topicsPerAlter) {
			applyChunk(ctx, c, chunk)
		}
		left = slices.DeleteFunc(slices.Clone(left), func(a *altering) bool { return !a.learn(unknown) })
		left = slices.DeleteFunc(left, func(a *altering) bool { a.drop(unknown); return len(a.send) == 0 })
	}
	oneByOne(ctx, c, slices.DeleteFunc(slices.Clone(as), func(a *altering) bool { return len(a.send) < 2 || !kafka.Rejects(a.errs[a.send[0]]) }))
	return unknown
}

// learn adds the keys that the target said it does not know, and reports whether there were any.
func (a *altering) learn(unknown map[string]error) bool {
	if len(a.send) == 0 || !kafka.Rejects(a.errs[a.send[0]]) {
		return false
	}
	why := a.errs[a.send[0]]
	if !strings.Contains(strings.ToLower(why.Error()), "unknown") {
		return false
	}
	keys := xslices.Map(a.send, func(n int) string { return a.changes[n].key })
	named := Named(why.Error(), keys)
	for _, key := range named {
		unknown[key] = why
	}
	return len(named) > 0
}

// drop leaves out the changes of unknown keys.
func (a *altering) drop(unknown map[string]error) {
	a.send = slices.DeleteFunc(a.send, func(n int) bool {
		err, is := unknown[a.changes[n].key]
		if is {
			a.errs[n] = err
		}
		return is
	})
}

func applyChunk(ctx context.Context, c alterer, as []*altering) {
	errs, err := alter(ctx, c, as)
	if err == nil && len(as) > 1 && !slices.ContainsFunc(as, func(a *altering) bool { return !wholly(errs[a.topic]) }) && !refusedAlone(ctx, c, as[0], errs[as[0].topic]) {
		applyChunk(ctx, c, as[:len(as)/2])
		applyChunk(ctx, c, as[len(as)/2:])
		return
	}
	for _, a := range as {
		for _, n := range a.send {
			a.errs[n] = outcome(errs, a.topic, err)
		}
	}
}

// refusedAlone reports whether a topic gets the same error in a request of its own: then the errors are the topics', not the
// request's, and halving it would cost two requests per topic.
func refusedAlone(ctx context.Context, c alterer, a *altering, was error) bool {
	errs, err := alter(ctx, alterer{c: c.c, validateOnly: true}, []*altering{a})
	return err == nil && errs[a.topic] != nil && errs[a.topic].Error() == was.Error()
}

func outcome(errs map[string]error, topic string, err error) error {
	if err != nil {
		return err
	}
	answer, ok := errs[topic]
	if !ok {
		return fmt.Errorf("the topic is missing from the broker's response: %w", kerr.UnknownServerError)
	}
	return answer
}

// oneByOne sends the first change of every topic, then the second, and so on.
func oneByOne(ctx context.Context, c alterer, as []*altering) {
	for round := 0; ; round++ {
		var singles []*altering
		for _, a := range as {
			if round < len(a.send) {
				singles = append(singles, &altering{topic: a.topic, changes: a.changes, errs: a.errs, send: a.send[round : round+1]})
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

// wholly reports whether an error may be the fault of another topic in the same request.
func wholly(err error) bool {
	return errors.Is(err, kerr.PolicyViolation) || errors.Is(err, kerr.InvalidRequest)
}

// alter sends one request, and returns the errors by topic.
func alter(ctx context.Context, c alterer, as []*altering) (map[string]error, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	changes := make([]kafka.TopicChange, len(as))
	for i, a := range as {
		changes[i] = kafka.TopicChange{Topic: a.topic, Configs: make(map[string]*string, len(a.send))}
		for _, n := range a.send {
			changes[i].Configs[a.changes[n].key] = a.changes[n].value
		}
	}
	results, err := c.c.AlterTopics(ctx, c.validateOnly, changes...)
	errs := make(map[string]error, len(results))
	for _, r := range results {
		errs[r.Name] = r.Explained()
	}
	return errs, err
}
