package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/failover"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/archive"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// targetState holds the target's topics and earlier restores, as read before a restore.
type targetState struct {
	meta     kafka.Meta
	restores map[string]earlierRestore // by link
}

// earlierRestore is a restore whose state topic exists on the target.
type earlierRestore struct {
	claims   []string
	nonEmpty []string // the topics that the restore has written, and that still have records or are half padded
	finished bool
	ended    time.Time // when it finished
	// promotion has the options of its failover, once that has begun.
	promotion *model.FailoverOptions
	// schemaConflict says that the restore stopped at a conflict of schemas, before it claimed a topic.
	schemaConflict bool
}

func (r *Restore) readTarget(ctx context.Context) (t targetState, err error) {
	t.meta, err = r.dst.Metadata(ctx)
	if err != nil {
		return t, err
	}
	t.restores = make(map[string]earlierRestore)
	for topic := range t.meta.Topics {
		link, ok := statelog.LinkOf(topic)
		prefix, _, isRestore := archive.ParseRestoreLink(link)
		if !ok || !isRestore {
			continue
		}
		sameCommand := prefix == r.linkPrefixOf(false) || prefix == r.linkPrefixOf(true)
		read := r.readOtherRestore
		if sameCommand {
			read = r.readEarlierRestore
		}
		switch e, err := read(ctx, t.meta, link); {
		case err == nil:
			t.restores[link] = e
		case r.isDeleted(ctx, topic):
		case sameCommand || ctx.Err() != nil:
			return t, fmt.Errorf("read %s, the state of an earlier restore: %w", topic, err)
		default: // checkTopics still refuses a topic that has its records
			r.o.Log.Warn("ignoring another restore, whose state cannot be read", "state_topic", topic, "error", err)
		}
	}
	return t, nil
}

// otherRestoreTimeout bounds reading the state of a restore that has other flags.
const otherRestoreTimeout = 15 * time.Second

func (r *Restore) readOtherRestore(ctx context.Context, meta kafka.Meta, link string) (earlierRestore, error) {
	ctx, done := waiting.Optional(ctx, otherRestoreTimeout)
	defer done()
	return r.readEarlierRestore(ctx, meta, link)
}

// isDeleted reports whether fresh metadata lacks a topic.
func (r *Restore) isDeleted(ctx context.Context, topic string) bool {
	meta, err := r.dst.Metadata(ctx, topic)
	return err == nil && errors.Is(meta.Topics[topic].Err, kerr.UnknownTopicOrPartition)
}

// openOffline gives access to the state topic of any restore on the target. The caller closes the result.
func (r *Restore) openOffline(ctx context.Context, link string) *standby.Offline {
	return standby.NewOffline(ctx, &config.Config{Clusters: map[string]config.Cluster{r.o.Target.Name: r.o.Target},
		Links: []config.Link{{Name: link, Target: r.o.Target.Name}}}, r.o.Log)
}

func (r *Restore) readEarlierRestore(ctx context.Context, meta kafka.Meta, link string) (earlierRestore, error) {
	offline := r.openOffline(ctx, link)
	defer offline.Close()
	s, err := offline.Open(ctx, link)
	if err != nil {
		return earlierRestore{}, err
	}
	written := make(map[string]bool)
	for _, id := range s.View.Lanes() {
		lane, _ := s.Known(id)
		if now, ok := meta.Topics[lane.DstTopic]; ok && !now.ID.Differs(lane.Dst) {
			written[now.Name] = true
		}
	}
	runs := s.Runs.Runs()
	nonEmpty, err := r.nonEmptyTopics(ctx, meta, slices.Collect(maps.Keys(written)))
	nonEmpty = append(nonEmpty, halfPaddedTopics(s, meta)...)
	slices.Sort(nonEmpty)
	claims := slices.Collect(maps.Values(s.Claims.Held()))
	var promotion *model.FailoverOptions
	var ended time.Time
	if len(runs) > 0 {
		promotion = &runs[0].Plan.Options
		ended = runs[0].Ended
	}
	return earlierRestore{
		promotion:      promotion,
		claims:         claims,
		nonEmpty:       slices.Compact(nonEmpty),
		finished:       len(runs) > 0 && len(failover.OpenRuns(runs)) == 0,
		ended:          ended,
		schemaConflict: len(claims) == 0 && s.Schemas.Status().Refused > 0,
	}, err
}

// nonEmptyTopics returns those of the topics that exist on the target and have records, sorted.
func (r *Restore) nonEmptyTopics(ctx context.Context, meta kafka.Meta, topics []string) (out []string, _ error) {
	var parts []kafka.Part
	for _, topic := range topics {
		for _, p := range meta.Topics[topic].Parts {
			parts = append(parts, kafka.Part{Topic: topic, Partition: p.Partition})
		}
	}
	deleted := make(map[string]bool) // since meta was read
	for _, s := range logscan.Spans(ctx, r.dst, parts, false) {
		switch {
		case s.Err != nil && (deleted[s.Topic] || r.isDeleted(ctx, s.Topic)):
			deleted[s.Topic] = true
		case s.Err != nil:
			return nil, fmt.Errorf("list the offsets of %s on %s: %w", s.Part, r.dst.Name(), s.Err)
		case s.Start < s.End:
			out = append(out, s.Topic)
		}
	}
	slices.Sort(out)
	return slices.Compact(out), nil
}

// unfinished returns the commit time of an interrupted restore that has written records, and whose link has this prefix.
func (t targetState) unfinished(prefix string) (time.Time, bool) {
	for _, link := range slices.Sorted(maps.Keys(t.restores)) {
		if p, at, _ := archive.ParseRestoreLink(link); p == prefix && !t.restores[link].finished && len(t.restores[link].nonEmpty) > 0 {
			return at, true
		}
	}
	return time.Time{}, false
}

func (p Plan) targetTopics() []string {
	return xslices.Map(p.Topics, func(t Topic) string { return t.As })
}

// checkTarget refuses a restore that would mix its records with others, or could not commit its groups' offsets. It sets
// Plan.Resumes, Plan.Ended and staleLinks.
func (r *Restore) checkTarget(ctx context.Context, t targetState) error {
	topics := r.Plan.targetTopics()
	own := t.restores[r.Plan.Link]
	r.Plan.Ended = nil
	r.Plan.Resumes = len(own.nonEmpty) > 0
	stale, err := t.staleRestores(r.Plan, r.linkPrefix())
	r.staleLinks = append(r.staleLinks, stale...)
	if err != nil {
		return err
	}
	nonEmpty, err := r.nonEmptyTopics(ctx, t.meta, slices.DeleteFunc(topics, func(topic string) bool { return slices.Contains(own.nonEmpty, topic) }))
	if err != nil {
		return err
	}
	if err := t.checkTopics(r.Plan, nonEmpty); err != nil {
		return err
	}
	if r.Plan.Resumes && own.finished {
		return r.planEnded(ctx, t.meta, own)
	}
	if r.Plan.Resumes {
		return nil
	}
	_, err = r.requireIdleGroups(ctx)
	return err
}

// staleRestores returns the links of the earlier restores that have no records and whose state topics must be deleted. It refuses
// the plan if another restore has records, is unfinished and claims one of the plan's topics. ownPrefix is the plan's linkPrefix.
func (t targetState) staleRestores(p Plan, ownPrefix string) (stale []string, _ error) {
	topics := p.targetTopics()
	for link, e := range t.restores {
		prefix, at, _ := archive.ParseRestoreLink(link)
		overlaps := slices.ContainsFunc(e.claims, func(topic string) bool { return slices.Contains(topics, topic) })
		earlierAttempt := link == p.Link || len(e.claims) == 0 && prefix == ownPrefix
		switch {
		case len(e.nonEmpty) == 0 && (overlaps || e.schemaConflict || earlierAttempt):
			stale = append(stale, link)
		case overlaps && !e.finished && link != p.Link:
			return stale, refusedf("an unfinished restore to %s uses these topics: repeat its command, with the same flags and rules and that time as --at, or delete %s on %s",
				archive.TimeText(at), phrase.List(e.nonEmpty), p.Target)
		}
	}
	return stale, nil
}

// checkTopics refuses a plan whose target topics have other records or too many partitions. nonEmpty are those of the topics that
// have records and that this restore has not written.
func (t targetState) checkTopics(p Plan, nonEmpty []string) error {
	if len(nonEmpty) > 0 {
		return refusedf("%s already has records in %s%s; restore under other names with --rename 'restored.{topic}', leave the topics out with --topics, or delete them first",
			p.Target, phrase.List(nonEmpty), t.endedIn(nonEmpty))
	}
	for _, topic := range p.Topics {
		if has := len(t.meta.Topics[topic.As].Parts); has > topic.Partitions && !p.Resumes {
			return refusedf("the empty topic %s has %d partitions and the archived one %d, so keys would change their partitions: delete it first", topic.As, has, topic.Partitions)
		}
	}
	return nil
}

// endedIn returns a clause about the last finished restore that has written one of the topics, or "".
func (t targetState) endedIn(topics []string) (clause string) {
	var last time.Time
	for link, e := range t.restores {
		if e.finished && e.ended.After(last) && slices.ContainsFunc(e.nonEmpty, func(topic string) bool { return slices.Contains(topics, topic) }) {
			_, at, _ := archive.ParseRestoreLink(link)
			last = e.ended
			clause = fmt.Sprintf(": a restore as of %s ended at %s, and no later one adds to it (its command with the former time as --at verifies it)", archive.TimeText(at), archive.TimeText(e.ended))
		}
	}
	return clause
}

// checkCoordinators refuses a target that cannot create one of Kafka's internal topics, as a single broker with the default configs
// cannot. The restore would wait for a coordinator until its timeout.
func (r *Restore) checkCoordinators(ctx context.Context, meta kafka.Meta) error {
	checkReplicas := func(topic, key string) error {
		if len(meta.Topics[topic].Parts) > 0 {
			return nil
		}
		value, _, _ := r.dst.BrokerConfig(ctx, key) // the check passes if the config cannot be read
		replicas, _ := strconv.Atoi(value)
		if replicas <= len(meta.Brokers) {
			return nil
		}
		if all, err := r.dst.AllBrokers(ctx); err != nil || replicas <= len(all) { // a broker may be restarting
			r.notef("with %s=%s, %s may need its brokers that are down to create %s", key, value, r.Plan.Target, topic)
			return nil
		}
		return fmt.Errorf("%s has %s, so it cannot create %s with %s=%s", r.Plan.Target, phrase.Count(len(meta.Brokers), "broker"), topic, key, value)
	}
	if why := checkReplicas("__transaction_state", "transaction.state.log.replication.factor"); why != nil {
		if _, err := r.dst.TransactionCoordinator(ctx, r.Plan.Link); errors.Is(err, kerr.CoordinatorNotAvailable) { // the topic may exist, hidden by ACLs
			return refusedf("%v, and a restore needs transactions; start more brokers, or set that config and transaction.state.log.min.isr to %d and restart",
				why, len(meta.Brokers))
		}
	}
	if len(r.Plan.Groups) == 0 {
		return nil
	}
	if why := checkReplicas("__consumer_offsets", "offsets.topic.replication.factor"); why != nil {
		if _, errs := r.dst.Coordinators(ctx, r.Plan.Groups[:1]); errors.Is(errs[r.Plan.Groups[0]], kerr.CoordinatorNotAvailable) {
			return refusedf("%v; start more brokers, set that config to %d and restart, or give --no-groups", why, len(meta.Brokers))
		}
	}
	return nil
}

// requireIdleGroups returns the restored groups that exist on the target. It refuses groups with members, for which Kafka
// accepts commits only from those members.
func (r *Restore) requireIdleGroups(ctx context.Context) (map[string]checkpoint.Group, error) {
	if len(r.groupPartitions) == 0 {
		return map[string]checkpoint.Group{}, nil
	}
	p, err := checkpoint.Observe(ctx, r.dst, func(group string) bool { return r.groupPartitions[group] != nil })
	if err != nil {
		return nil, err
	}
	active := slices.DeleteFunc(slices.Sorted(maps.Keys(p.Groups)), func(name string) bool { return p.Groups[name].Idle() })
	if len(active) > 0 {
		return nil, refusedf("groups with members on %s cannot be placed: %s; stop their consumers, or give --rename-groups 'restored.{group}' or --no-groups",
			r.Plan.Target, phrase.List(active))
	}
	return p.Groups, nil
}

// clearTarget deletes state that refers to deleted records: the state topics of staleLinks, and the groups' committed offsets
// in the empty topics, which a link would not overwrite.
func (r *Restore) clearTarget(ctx context.Context) error {
	for _, link := range r.staleLinks {
		topic := statelog.Topic(link) // an operator or another restore may be deleting it too
		if err := r.endImports(ctx, link); err != nil && !r.isDeleted(ctx, topic) {
			return err
		}
		if err := r.deleteTopic(ctx, topic); err != nil && !r.isDeleted(ctx, topic) {
			return fmt.Errorf("delete the state of an earlier restore: %w", err)
		}
	}
	if r.Plan.Resumes {
		return nil
	}
	groups, err := r.requireIdleGroups(ctx)
	for name, g := range groups {
		committed := slices.DeleteFunc(slices.Clone(r.groupPartitions[name]), func(k checkpoint.Key) bool { _, ok := g.Offsets[k]; return !ok })
		if len(committed) == 0 {
			continue
		}
		if err := checkpoint.DeleteOffsets(ctx, r.dst, name, committed); err != nil {
			return fmt.Errorf("delete the committed offsets that group %s has in the empty topics: %w", name, err)
		}
	}
	return err
}

// deleteTopic deletes a topic and waits until the target's metadata no longer lists it.
func (r *Restore) deleteTopic(ctx context.Context, topic string) error {
	if err := r.dst.DeleteTopic(ctx, topic); err != nil {
		return err
	}
	for pause.For(ctx, 200*time.Millisecond) {
		if meta, err := r.dst.Metadata(ctx, topic); err != nil || errors.Is(meta.Topics[topic].Err, kerr.UnknownTopicOrPartition) {
			return err
		}
	}
	return context.Cause(ctx)
}
