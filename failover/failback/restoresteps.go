package failback

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/checkpoint"
	"lockstep/checkpoint/reset"
	"lockstep/failover"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
	"lockstep/topicsync/acl"
)

// makeTopics creates the topics to restore on the source. One that another client has recreated gets at least its mirror's
// partition count, and the configs with which it would have been created.
func (r *restorer) makeTopics(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	var f checks
	r.checkCompaction(ctx, &f) // a producer may have written to an empty topic since the plan
	if err := f.Err(); err != nil {
		return failover.Result{}, fmt.Errorf("%w; then resume", err)
	}
	if err := r.suspendRetention(ctx, run); err != nil {
		return failover.Result{}, err
	}
	meta, err := r.Forth.Src.Metadata(ctx, r.choices.Topics...)
	if err != nil {
		return failover.Result{}, fmt.Errorf("describe the topics of cluster %s: %w", r.Forth.Src.Name(), err)
	}
	for _, t := range r.topics {
		if err := r.makeTopic(ctx, t, len(meta.Brokers)); err != nil {
			return failover.Result{}, fmt.Errorf("create topic %s on cluster %s: %w", t.name, r.Forth.Src.Name(), err)
		}
	}
	return failover.Result{Detail: phrase.Count(len(r.topics), "topic")}, r.awaitTopicLeaders(ctx)
}

func (r *restorer) makeTopic(ctx context.Context, t restoredTopic, liveBrokers int) error {
	if t.mirror.Err != nil {
		return fmt.Errorf("describe the topic's mirror: %w", t.mirror.Err)
	}
	topic, err := r.create(ctx, false, t, liveBrokers)
	if !errors.Is(err, kerr.TopicAlreadyExists) {
		return err
	}
	grown, err := r.Forth.Src.CreatePartitions(ctx, controllerTimeout, map[string]int32{t.name: topic.Partitions})
	if err = cmp.Or(err, grown.Failed().Err); err != nil && !errors.Is(err, kerr.InvalidPartitions) { // the topic has enough partitions
		return err
	}
	return alterTopics(ctx, r.Forth.Src, setConfigs(topic.Configs), t.name)
}

// create creates a topic with its mirror's partition count and its stored configs, overridden by keepAllConfigs. With
// validateOnly it only checks that it could.
func (r *restorer) create(ctx context.Context, validateOnly bool, t restoredTopic, liveBrokers int) (kafka.Fitted, error) {
	known := r.Forth.Settings(t.name)
	topicConfigs := make(map[string]string, len(known))
	maps.Copy(topicConfigs, known)
	maps.Copy(topicConfigs, keepAllConfigs(known))
	parts := int32(len(t.mirror.Parts))
	replicas := len(t.mirror.Parts[0].Replicas)
	if insync, err := strconv.Atoi(known["min.insync.replicas"]); err == nil {
		replicas = max(replicas, insync) // with fewer, the topic would reject writes
	}
	replicas, err := r.Forth.Src.ReplicationFor(ctx, t.name, replicas, liveBrokers)
	if err != nil {
		return kafka.Fitted{}, err
	}
	// The configs are those that this cluster had, so only the replication factor, which is a guess, may change.
	return r.Forth.Src.CreateFitted(ctx, validateOnly, kafka.TopicSpec{Required: slices.Collect(maps.Keys(topicConfigs)),
		NewTopic: kafka.NewTopic{Name: t.name, Partitions: parts, Replication: int16(replicas), Configs: topicConfigs}})
}

// controllerTimeout is how long a controller may take to create partitions.
const controllerTimeout = 15 * time.Second

// alterTopics makes the same change to the configs of several topics. A nil value deletes a config.
func alterTopics(ctx context.Context, c *kafka.Cluster, configs map[string]*string, topics ...string) error {
	changes := xslices.Map(topics, func(topic string) kafka.TopicChange { return kafka.TopicChange{Topic: topic, Configs: configs} })
	results, err := c.AlterTopics(ctx, false, changes...)
	return cmp.Or(err, results.Failed().Explained())
}

// setConfigs returns the argument of alterTopics that sets configs to values.
func setConfigs(values map[string]string) map[string]*string {
	change := make(map[string]*string, len(values))
	for key, value := range values {
		change[key] = &value
	}
	return change
}

// restoreACLs creates the topics' missing ACLs from those of their mirrors. Brokers keep the ACLs of a deleted topic, but the
// client that deleted it may have removed them too.
func (r *restorer) restoreACLs(ctx context.Context, _ *model.FailoverRun) (failover.Result, error) {
	part, names := r.aclPart()
	if part == nil {
		return failover.Result{Detail: phrase.Count(0, "ACL"), Skipped: true}, nil
	}
	n, err := part.Restore(ctx, r.Forth.Fence, names)
	return failover.Result{Detail: phrase.Count(n, "ACL"), Skipped: n == 0}, err
}

// aclPart returns the link's ACL sync, or nil, and the topics' names by those of their mirrors.
func (r *restorer) aclPart() (*acl.Part, map[string]string) {
	names := make(map[string]string, len(r.topics))
	for _, t := range r.topics {
		names[t.mirror.Name] = t.name
	}
	for _, part := range r.Forth.Parts {
		if p, ok := part.(*acl.Part); ok {
			return p, names
		}
	}
	return nil, names
}

// awaitTopicLeaders waits until the leader of every restored partition responds. Until then, produce requests would fail.
func (r *restorer) awaitTopicLeaders(ctx context.Context) error {
	return awaitLeaders(ctx, r.Forth.Src, func() error {
		ranges, err := r.listRanges(ctx)
		parts := xslices.Map(ranges, func(m appendRange) kafka.Part { return m.to })
		for _, o := range r.Forth.Src.ListOffsets(ctx, parts, kafka.AtEnd, false) {
			err = cmp.Or(err, o.Err)
		}
		return err
	})
}

// leadersTimeout bounds waiting for the leaders of new topics.
const leadersTimeout = 30 * time.Second

// awaitLeaders repeats a request to the leaders of new topics until it succeeds or leadersTimeout has passed.
func awaitLeaders(ctx context.Context, c *kafka.Cluster, request func() error) error {
	wait := waiting.Begin(ctx, "the leaders of new topics on cluster "+c.Name(), nil)
	defer wait.End(ctx)
	for began, poll := time.Now(), pause.NewPoll(pollInterval); ; {
		err := request()
		if err == nil || time.Since(began) > leadersTimeout {
			return err
		}
		wait.Because(err.Error())
		if !poll.Wait(ctx, err) {
			return context.Cause(ctx)
		}
	}
}

// restoredPartition maps the records that a restore has appended to a source partition to their offsets in the mirror.
type restoredPartition struct {
	appendRange
	producers    []int64      // the producer ids of the restore's attempts
	spans        []model.Span // Src on the source, Dst in the mirror
	srcStart     int64        // the source's log start offset
	firstForeign int64        // source offset of the first record of another producer; the end offset if there is none
}

// restoredEnd returns the source offset after the last restored record, or srcStart if there is none.
func (p *restoredPartition) restoredEnd() int64 {
	if len(p.spans) == 0 {
		return p.srcStart
	}
	last := p.spans[len(p.spans)-1]
	return last.Src + last.N
}

// mapPartitions fills r.partitions from the logs of both clusters, unless it is filled already.
func (r *restorer) mapPartitions(ctx context.Context, run *model.FailoverRun) error {
	if r.partitions != nil {
		return nil
	}
	ranges, err := r.listRanges(ctx)
	if err != nil {
		return err
	}
	a := r.appender(run)
	attempts, err := a.attempts()
	if err != nil {
		return err
	}
	partitions := make(map[model.Lane]*restoredPartition, len(ranges))
	for _, m := range ranges {
		p := &restoredPartition{appendRange: m}
		for _, t := range attempts {
			p.producers = append(p.producers, t.Producer)
		}
		if err := r.findFirstForeign(ctx, p); err != nil {
			return err
		}
		appended, err := a.findAppended(ctx, m, attempts)
		if err != nil {
			return err
		}
		p.spans, err = a.mapAppended(ctx, m, appended)
		if err != nil {
			return err
		}
		partitions[model.Lane{Link: r.Forth.Link.Name, Topic: m.to.Topic, Partition: m.to.Partition}] = p
	}
	r.partitions = partitions
	return nil
}

// findFirstForeign sets p.srcStart and p.firstForeign.
func (r *restorer) findFirstForeign(ctx context.Context, p *restoredPartition) error {
	log := logscan.Spans(ctx, r.Forth.Src, []kafka.Part{p.to}, false)[0]
	if log.Err != nil {
		return log.Err
	}
	p.srcStart = log.Start // the client that recreated the topic may have deleted records
	p.firstForeign = log.End
	for h, err := range replicator.Headers(ctx, r.Forth.Src, p.to, p.srcStart, log.End) {
		if err != nil {
			return err
		}
		if !h.Control() && !slices.Contains(p.producers, h.PID) {
			p.firstForeign = h.BaseOffset
			return nil
		}
	}
	return nil
}

// mirrorToSource returns the offset map from the mirror to the restored partition.
func (p *restoredPartition) mirrorToSource() (*offsetsync.Map, error) {
	m := offsetsync.NewMap(p.first, 0)
	for _, s := range p.spans {
		if err := m.Append(model.Span{Src: s.Dst, Dst: s.Src, N: s.N}); err != nil {
			return nil, err
		}
	}
	return m, m.SetEnd(p.end, max(p.firstForeign, p.restoredEnd()))
}

// storeOffsetMaps stores each restored lane's offset map and cursor under a new term. If another producer wrote before the
// last restored record, the lane resumes at the log start offset and skips the restored batches.
func (r *restorer) storeOffsetMaps(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	r.partitions = nil
	if err := r.mapPartitions(ctx, run); err != nil {
		return failover.Result{}, err
	}
	var lanes []offsetsync.Turned
	for id, p := range r.partitions {
		t := offsetsync.Turned{Lane: id, Identity: model.Identity{DstTopic: p.from.Topic, Src: p.to.ID, Dst: p.from.ID}, At: model.Cursor{Src: p.firstForeign, Dst: p.end}}
		t.TargetStart = p.first
		// Without both topic ids, only this flag shows that the lane's stored state is of the deleted topic.
		t.Recreated = p.to.ID.IsZero() || r.Forth.View.Mapped(id).Identity.Src.IsZero()
		var err error
		if p.firstForeign >= p.restoredEnd() {
			t.Forth, err = p.mirrorToSource()
		} else {
			t.At.Src = p.srcStart
			t.Prior, err = offsetsync.NewPrior(p.producers, p.srcStart, p.spans)
		}
		if err != nil {
			return failover.Result{}, fmt.Errorf("join %s/%d: %w", id.Topic, id.Partition, err)
		}
		lanes = append(lanes, t)
	}
	slices.SortFunc(lanes, func(a, b offsetsync.Turned) int { return a.Lane.Compare(b.Lane) })
	t, err := failover.TakeTerm(ctx, r.Forth.Dst, r.Forth.Link.Name, r.Forth.View, r.Forth.Store, replicator.FailbackOwner+run.ID)
	if err != nil {
		return failover.Result{}, err
	}
	return failover.Result{Detail: phrase.Count(len(lanes), "lane")}, r.Forth.Store.Turn(ctx, t, lanes)
}

// syncedOffsets returns a row for each offset that group sync has committed in the topics' mirrors, and those of their groups
// that have members on the source. A row's Target is the committed offset on the source now, or -1.
func (r *restorer) syncedOffsets(ctx context.Context) (rows []checkpoint.Row, active []string, err error) {
	bases := r.Forth.Bases.All()
	byGroup := make(map[string][]checkpoint.Key)
	for name, groupBases := range bases {
		for k := range groupBases {
			if slices.Contains(r.choices.Topics, k.Topic) {
				byGroup[name] = append(byGroup[name], k)
			}
		}
	}
	if len(byGroup) == 0 {
		return nil, nil, nil
	}
	names := slices.Sorted(maps.Keys(byGroup))
	current := reset.Cluster{C: r.Forth.Src}.Reread(ctx, names)
	for _, name := range names {
		if err := current.Failed[name]; err != nil {
			return nil, nil, fmt.Errorf("read group %s of cluster %s: %w", name, r.Forth.Src.Name(), err)
		}
		g, exists := current.Groups[name]
		if exists && !g.Idle() {
			active = append(active, name)
		}
		for _, k := range slices.SortedFunc(slices.Values(byGroup[name]), checkpoint.Key.Compare) {
			row := checkpoint.Row{Group: name, DstGroup: name, Key: k, DstTopic: k.Topic, Target: -1, Base: bases[name][k]}
			if c, ok := g.Offsets[k]; ok {
				row.Target = c.Offset
			}
			rows = append(rows, row)
		}
	}
	return rows, active, nil
}

// restoreOffsets translates the synced offsets back and commits them on the source. It stores them as bases first, so that
// group sync treats them as already synced.
func (r *restorer) restoreOffsets(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	if err := r.mapPartitions(ctx, run); err != nil {
		return failover.Result{}, err
	}
	rows, active, err := r.syncedOffsets(ctx)
	if err != nil {
		return failover.Result{}, err
	}
	for i := range rows {
		row := &rows[i]
		p := r.partitions[model.Lane{Link: r.Forth.Link.Name, Topic: row.Topic, Partition: row.Partition}]
		if p == nil {
			continue
		}
		back, err := p.mirrorToSource()
		if err != nil {
			return failover.Result{}, err
		}
		// A group must not skip the records of other producers, which it has not read.
		row.Translated = min(back.Translate(row.Base.Next).Offset, p.firstForeign)
		row.Write = true
		row.Save = true
		row.Base = checkpoint.Base{Source: row.Translated, Next: row.Base.Next, At: time.Now(), DstGroup: row.Base.DstGroup}
	}
	if err := r.keepOwnCommits(ctx, run, rows); err != nil {
		return failover.Result{}, err
	}
	if len(active) > 0 {
		var f checks
		r.checkActive(active, &f)
		return failover.Result{}, fmt.Errorf("%w; then resume", f.Err())
	}
	if err := r.Forth.Bases.Save(ctx, rows); err != nil {
		return failover.Result{}, err
	}
	for _, row := range checkpoint.Apply(ctx, r.Forth.Src, rows) {
		if row.State != "" && row.State != checkpoint.StateSynced {
			return failover.Result{}, fmt.Errorf("commit the offset of group %s in %s/%d of cluster %s: %s", row.Group, row.Topic, row.Partition, r.Forth.Src.Name(), row.Detail)
		}
	}
	return failover.Result{Detail: phrase.Count(len(rows), "committed offset"), Skipped: len(rows) == 0}, nil
}
