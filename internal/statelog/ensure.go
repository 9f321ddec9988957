package statelog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

const (
	// MinReplicas is the state topic's replication factor, unless mirrors have more replicas or the target has fewer brokers.
	MinReplicas = 3
	// answerWait bounds one request.
	answerWait = 30 * time.Second
)

// Ensure creates the state topic, or checks the existing one. It returns a [*SettingsError] if the topic's configs would lose
// state. It repairs other configs that differ, or logs that it cannot.
func (l *Log) Ensure(ctx context.Context) error {
	return l.EnsureFor(ctx, func(context.Context) (Durability, error) { return Durability{}, nil })
}

// EnsureFor is Ensure for a topic that is to be as durable as the link's mirrors. mirrors is called only if the topic has to be created.
func (l *Log) EnsureFor(ctx context.Context, mirrors func(context.Context) (Durability, error)) error {
	t, ok, err := l.describe(ctx)
	if err != nil {
		return err
	}
	if !ok {
		d, err := mirrors(ctx)
		if err != nil {
			return l.errorf("create", err)
		}
		if t, err = l.create(ctx, t, d); err != nil {
			return err
		}
	}
	l.ensured.Store(&t)
	return l.check(ctx, t)
}

// found is the target's metadata about the state topic.
type found struct {
	kafka.TopicMeta
	cluster string // the cluster id
	brokers int    // how many are up
	address string // the bootstrap address in repair commands
}

func (t found) replicas() int {
	assigned, _ := t.Replicas()
	return assigned
}

// compare returns the configs that differ from those for the topic's replication factor. A higher min.insync.replicas is the
// mirrors' or the operator's choice, as long as one replica may fail.
func (t found) compare(is map[string]string) (vital, lesser []Wrong) {
	vital, lesser = compare(Durability{}.settingsFor(t.replicas()), is)
	return vital, slices.DeleteFunc(lesser, func(w Wrong) bool {
		return w.Setting == keyMinISR && lower(w.Want, w.Is) && lower(w.Is, strconv.Itoa(t.replicas()))
	})
}

// describe looks the topic up; false means that it does not exist.
func (l *Log) describe(ctx context.Context) (found, bool, error) {
	meta, err := l.dst.Metadata(ctx, l.topic)
	if err != nil {
		return found{}, false, l.errorf("look up", err)
	}
	f := found{TopicMeta: meta.Topics[l.topic], cluster: meta.ClusterID, brokers: len(meta.Brokers), address: l.bootstrap(meta)}
	switch {
	case errors.Is(f.Err, kerr.UnknownTopicOrPartition):
		return f, false, nil
	case f.Err != nil:
		return f, false, l.errorf("look up", f.Err)
	case len(f.Parts) == 0:
		return f, false, nil
	}
	return f, true, nil
}

// bootstrap returns the --bootstrap-server address for repair commands.
func (l *Log) bootstrap(meta kafka.Meta) string {
	if l.opts.Bootstrap != "" {
		return l.opts.Bootstrap
	}
	addrs := slices.Sorted(maps.Values(meta.Brokers))
	return cmp.Or(strings.Join(addrs[:min(len(addrs), MinReplicas)], ","), "HOST:PORT")
}

// create makes the topic and waits until brokers know it. Losing the race against another instance is success.
func (l *Log) create(ctx context.Context, f found, mirrors Durability) (found, error) {
	created, err := l.fit(ctx, false, f, mirrors)
	switch {
	case errors.Is(err, kerr.TopicAlreadyExists):
	case err != nil:
		return f, l.createError(f, mirrors, created, err)
	case len(created.Rejected) > 0:
		l.log.Info("state topic created with what the cluster allows", "replication_factor", created.Replication, "partitions", Partitions,
			"configs", created.Configs, "rejected", fmt.Sprint(created.Rejected))
	default:
		l.log.Info("state topic created", "replication_factor", created.Replication, "partitions", Partitions)
	}
	return l.awaitTopic(ctx)
}

// fit creates the topic with what the cluster allows, or with validateOnly finds out what that is.
func (l *Log) fit(ctx context.Context, validateOnly bool, f found, mirrors Durability) (kafka.Fitted, error) {
	replicas, err := l.dst.ReplicationFor(ctx, l.topic, mirrors.StateReplicas(f.brokers), f.brokers)
	if err != nil {
		return kafka.Fitted{}, err
	}
	if mirrors.StateMinISR(replicas) > f.brokers && mirrors.Replicas <= f.brokers {
		replicas = f.brokers // the topic would accept no writes, and no mirror needs the other brokers
	}
	return l.dst.CreateFitted(ctx, validateOnly, mirrors.specFor(l.topic, replicas))
}

// createError adds the remedy to an error of CreateTopics.
func (l *Log) createError(f found, mirrors Durability, tried kafka.Fitted, err error) error {
	needs := fmt.Sprintf("%d partitions and compaction as its only cleanup policy", Partitions)
	switch {
	case errors.Is(err, kerr.TopicAuthorizationFailed), errors.Is(err, kerr.ClusterAuthorizationFailed):
		err = model.Command{Line: mirrors.createLine(f.address, l.topic, int(tried.Replication))}.In("create it manually (only the partition count and cleanup.policy are required): ", "").Wrap(err)
	case errors.Is(err, kafka.ErrBrokersDown):
		err = kafka.UnregisterAdvice.And(model.Say(fmt.Sprintf("or set replication_factor: %d on the link", f.brokers))).Wrap(err)
	case kafka.Unsupported(err):
		err = fmt.Errorf("%w; create it with the cluster's own tools, with %s", err, needs)
	case kafka.Rejects(err):
		err = fmt.Errorf("%w; the cluster also rejects it without optional configs and with its default replication factor: "+
			"ask its administrator to allow this topic, which needs %s", err, needs)
	}
	return l.errorf("create", err)
}

// Preview is EnsureFor by validate-only requests. It returns the topic that would be created, or nothing if the topic exists.
func (l *Log) Preview(ctx context.Context, mirrors Durability) (kafka.Fitted, error) {
	t, ok, err := l.describe(ctx)
	if err != nil {
		return kafka.Fitted{}, err
	}
	if ok {
		_, err = l.judge(ctx, t)
		return kafka.Fitted{}, err
	}
	fitted, err := l.fit(ctx, true, t, mirrors)
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return fitted, l.createError(t, mirrors, fitted, err)
	}
	return fitted, nil
}

// awaitTopic polls until metadata lists the topic and all its leaders respond.
func (l *Log) awaitTopic(ctx context.Context) (found, error) {
	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	backoff := pause.Backoff{First: metadataAge / 10, Max: metadataAge} // a small cluster needs only milliseconds
	for {
		f, ok, err := l.describe(ctx)
		if ok && err == nil {
			err = l.answering(ctx)
		}
		if ok && err == nil {
			return f, nil
		}
		if !backoff.Wait(ctx) {
			return f, cmp.Or(err, l.errorf("create", errors.New("the topic was created, but no broker lists it yet; start again")))
		}
	}
}

// answering checks that every leader serves ListOffsets: until then, a new partition's leader rejects all requests.
func (l *Log) answering(ctx context.Context) error {
	for p, o := range l.dst.ListOffsets(ctx, l.parts(), kafka.AtEnd, false) {
		if o.Err != nil {
			return l.errorf("wait for", fmt.Errorf("partition %d: %w", p.Partition, o.Err))
		}
	}
	return nil
}

// Check is a read-only Ensure: it neither creates nor repairs anything, and a missing topic is not an error.
func (l *Log) Check(ctx context.Context) error {
	t, ok, err := l.describe(ctx)
	if err != nil || !ok {
		return err
	}
	_, err = l.judge(ctx, t)
	return err
}

// check rejects a topic that would lose state, and otherwise repairs its non-vital configs.
func (l *Log) check(ctx context.Context, t found) error {
	lesser, err := l.judge(ctx, t)
	if err != nil {
		return err
	}
	if is, want := t.replicas(), min(MinReplicas, t.brokers); is < want && l.dst.ReassignsReplicas(ctx) {
		l.log.Warn("the state topic has fewer replicas than it should", "is", is, "want", want, "remedy", "lockstep topics repair "+l.link)
	}
	l.repair(ctx, t, slices.DeleteFunc(lesser, t.blocksWrites))
	return nil
}

// judge compares the topic's configs and partition count with the wanted ones. It returns the non-vital differences, and a
// SettingsError for those that would lose state.
func (l *Log) judge(ctx context.Context, t found) (lesser []Wrong, err error) {
	is, err := l.configs(ctx)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		l.log.Warn("the state topic's configs cannot be checked: DESCRIBE_CONFIGS on it is missing", "error", err)
	} else if kafka.Unsupported(err) {
		l.log.Warn("the state topic's configs cannot be checked: make sure that its cleanup.policy is compact", "error", err)
	} else if err != nil {
		return nil, l.errorf("read configs of", err)
	}
	vital, lesser := t.compare(is)
	for i, w := range vital {
		vital[i].Repair = alterConfig(t.address, l.topic, w.Setting, w.Want)
		if kafka.Rejects(l.alter(ctx, true, w.Setting, w.Want)) { // some services fix cleanup.policy at creation
			vital[i].Repair = deleteAdvice(t.address, l.topic)
		}
	}
	if n := len(t.Parts); n != Partitions {
		vital = append(vital, partitionsWrong(t.address, l.topic, n))
	}
	if len(vital) > 0 {
		return lesser, &SettingsError{Topic: l.topic, Cluster: l.dst.Name(), Wrong: vital}
	}
	return lesser, nil
}

// configs returns the topic's effective configs.
func (l *Log) configs(ctx context.Context) (map[string]string, error) {
	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	got, err := l.dst.DescribeTopic(ctx, l.topic)
	if err = cmp.Or(err, withMessage(got.Result)); err != nil {
		return nil, err
	}
	return got.Values(), nil
}

// withMessage returns a result's error with the broker's message in parentheses, because a remedy may follow it.
func withMessage(r kafka.Result) error {
	if r.Err == nil || r.Message == "" {
		return r.Err
	}
	return fmt.Errorf("%w (%s)", r.Err, r.Message)
}
