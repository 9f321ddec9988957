package topicsync

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

const (
	// topicsPerRequest bounds one CreateTopics or CreatePartitions request.
	topicsPerRequest = 200
	// requestTimeout bounds one request, including the client's retries.
	requestTimeout = 15 * time.Second
)

// Result is the outcome of an Action. Its Left also lists the topic configs that the target rejected.
type Result struct {
	Action
	// Existed says that another client created the topic first, with its own partition count and configs.
	Existed bool
	// ID is the id of the created topic; zero if the target reports none.
	ID model.TopicID
	// Refused lists the source's topic configs that the target rejects.
	Refused []string
	// Unknown holds the broker's error message for each config name that the target does not know.
	Unknown map[string]string
	Err     error // a *TopicError
}

// Apply executes a plan and returns one result per action, in order. A request that a broker rejects as a whole is bisected to
// isolate the offending topics. A topic with rejected configs is created without them, unless it is Strict. One topic's error
// does not block the others.
//
// batch is the most topics to send in one request. Apply lowers it if the target accepts only fewer.
func Apply(ctx context.Context, dst *kafka.Cluster, actions []Action, batch *int) []Result {
	return creator{dst: dst, batchSize: batch}.apply(ctx, actions)
}

func (c creator) apply(ctx context.Context, actions []Action) []Result {
	results := make([]Result, len(actions))
	var creates, grows []*Result
	for i, a := range actions {
		results[i].Action = a
		if a.Kind == Create {
			creates = append(creates, &results[i])
		} else {
			grows = append(grows, &results[i])
		}
	}
	c.createAll(ctx, creates)
	for chunk := range slices.Chunk(grows, *c.batchSize) {
		if c.validateOnly {
			err := c.dst.Require(ctx, kmsg.CreatePartitions)
			for _, r := range chunk {
				r.Err = err
			}
			continue
		}
		sendBisecting(chunk, c.batchSize, func(rs []*Result) { growOnce(ctx, c.dst, rs) }, func(*Result) bool { return false })
	}
	c.explainShortage(ctx, withErr(slices.Concat(creates, grows), kafka.LacksBrokers))
	for i := range results {
		results[i].finalizeError(c.dst.Name())
	}
	return results
}

// explainShortage adds to each error the brokers that the topic is waiting for.
func (c creator) explainShortage(ctx context.Context, rs []*Result) {
	if len(rs) == 0 {
		return
	}
	all, err := c.dst.AllBrokers(ctx)
	if err != nil {
		return // the broker's own message stays
	}
	for _, r := range rs {
		r.Err = all.ExplainShortage(r.Err, int(r.Replication))
	}
}

// finalizeError wraps Err in a TopicError. TOPIC_ALREADY_EXISTS becomes a success, and a strict topic with rejected configs a failure.
func (r *Result) finalizeError(cluster string) {
	if r.Err == nil && r.Strict && len(r.Refused) > 0 {
		r.Err = &TopicError{Op: "create", Topic: r.DstTopic, Cluster: cluster, Hint: "exclude them with configs.exclude, or set configs.strict to false",
			Err: fmt.Errorf("%w: the target rejects %s, and configs.strict is set", kerr.InvalidConfig, strings.Join(r.Refused, ", "))}
		return
	}
	switch {
	case errors.Is(r.Err, kerr.TopicAlreadyExists):
		r.Existed, r.Err = true, nil
	case r.Err != nil && r.Kind == Create:
		r.Err = r.addHint(topicError("create", r.DstTopic, cluster, "Create", r.Err))
	case r.Err != nil:
		r.Err = r.addHint(topicError("grow", r.DstTopic, cluster, "Alter", r.Err))
	}
}

// addHint adds the remedy if brokers are down, the target does not support the request, or its policy rejects the topic.
func (r *Result) addHint(e *TopicError) *TopicError {
	policy := errors.Is(e.Err, kerr.PolicyViolation)
	switch {
	case errors.Is(e.Err, kafka.ErrBrokersDown) && r.Kind == Create:
		e.Hint = kafka.UnregisterAdvice.String() + "; or set a lower replication_factor on the link"
	case errors.Is(e.Err, kafka.ErrBrokersDown):
		e.Hint = "start the brokers"
	case kafka.Unsupported(e.Err) && r.Kind == Create:
		e.Hint = fmt.Sprintf("create it with the cluster's own tools, with %d partitions", r.Partitions)
	case kafka.Unsupported(e.Err):
		e.Hint = fmt.Sprintf("raise its partition count to %d with the cluster's own tools", r.Partitions)
	case policy && r.FixedReplication && r.Replication > 0:
		e.Hint = "if the policy forbids the link's replication_factor, remove that key; otherwise ask the cluster's administrator to allow the topic"
	case policy:
		e.Hint = "ask the cluster's administrator to allow the topic's name and partition count, or exclude it with topics.exclude"
	}
	return e
}

// sendBisecting sends the topics in one request, and retries each half if all were rejected: some brokers limit the topics per
// request without stating the limit. If a smaller request is accepted, batch is lowered to match. It returns false if every
// topic stays rejected.
//
// If the first and the last topic are also rejected alone, the errors are taken for the topics' own, since bisecting would
// only cost two requests per topic.
func sendBisecting(rs []*Result, batch *int, send func([]*Result), rejectedAlone func(*Result) bool) bool {
	send(rs)
	if !slices.Equal(rs, withErr(rs, mayBeRequestError)) {
		return true
	}
	if len(rs) < 2 || rejectedAlone(rs[0]) && rejectedAlone(rs[len(rs)-1]) {
		return false
	}
	half := len(rs) / 2
	firstAccepted := sendBisecting(rs[:half], batch, send, rejectedAlone)
	secondAccepted := sendBisecting(rs[half:], batch, send, rejectedAlone)
	accepted := firstAccepted || secondAccepted
	if accepted {
		*batch = min(*batch, half)
	}
	return accepted
}

// mayBeRequestError reports whether an error may be caused by the request's size or by another topic in it.
func mayBeRequestError(err error) bool {
	return errors.Is(err, kerr.PolicyViolation) || errors.Is(err, kerr.InvalidRequest)
}

// withErr returns the results that have a matching error.
func withErr(rs []*Result, is func(error) bool) []*Result {
	return slices.DeleteFunc(slices.Clone(rs), func(r *Result) bool { return r.Err == nil || !is(r.Err) })
}

func growOnce(ctx context.Context, dst *kafka.Cluster, rs []*Result) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	counts := make(map[string]int32, len(rs))
	for _, r := range rs {
		counts[r.DstTopic] = r.Partitions
	}
	results, err := dst.CreatePartitions(ctx, requestTimeout, counts)
	assignErrors(rs, results, err)
}

// assignErrors gives each result its topic's error, or the error of the whole request. It returns the response by topic.
func assignErrors(rs []*Result, response kafka.Results, err error) map[string]kafka.Result {
	byTopic := make(map[string]kafka.Result, len(response))
	for _, r := range response {
		byTopic[r.Name] = r
	}
	for _, r := range rs {
		got, ok := byTopic[r.DstTopic]
		switch {
		case err != nil:
			r.Err = err
		case !ok:
			r.Err = fmt.Errorf("the topic is missing from the broker's response: %w", kerr.UnknownServerError)
		default:
			r.Err = got.Explained()
		}
	}
	return byTopic
}
