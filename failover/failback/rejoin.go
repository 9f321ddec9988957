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
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
	"lockstep/topicsync/acl"
)

// makeTopics makes the topics, and those that somebody has made since as they were.
func (r *restorer) makeTopics(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	if err := r.loosen(ctx, run); err != nil {
		return failover.Result{}, err
	}
	meta, err := r.Forth.Src.Metadata(ctx, r.o.Topics...)
	if err != nil {
		return failover.Result{}, fmt.Errorf("describe the topics of cluster %s: %w", r.Forth.Src.Name(), err)
	}
	for _, t := range r.topics {
		if err := r.makeTopic(ctx, t, len(meta.Brokers)); err != nil {
			return failover.Result{}, fmt.Errorf("create topic %s on cluster %s: %w", t.name, r.Forth.Src.Name(), err)
		}
	}
	return failover.Result{Detail: phrase.Count(len(r.topics), "topic")}, r.led(ctx)
}

func (r *restorer) makeTopic(ctx context.Context, t restored, liveBrokers int) error {
	if t.copy.Err != nil {
		return fmt.Errorf("describe the topic's mirror: %w", t.copy.Err)
	}
	topic, err := r.create(ctx, false, t, liveBrokers)
	if !errors.Is(err, kerr.TopicAlreadyExists) {
		return err
	}
	grown, err := r.Forth.Src.CreatePartitions(ctx, controllerTimeout, map[string]int32{t.name: topic.Partitions})
	if err = cmp.Or(err, grown.Failed().Err); err != nil && !errors.Is(err, kerr.InvalidPartitions) { // it has as many, or more
		return err
	}
	return alterTopics(ctx, r.Forth.Src, setting(topic.Configs), t.name)
}

// create creates a topic as it was, or with validateOnly checks that it could.
func (r *restorer) create(ctx context.Context, validateOnly bool, t restored, liveBrokers int) (kafka.Fitted, error) {
	known := r.Forth.Settings(t.name)
	settings := make(map[string]string, len(known))
	maps.Copy(settings, known)
	maps.Copy(settings, whole(known))
	parts := int32(len(t.copy.Parts))
	replicas := len(t.copy.Parts[0].Replicas)
	if insync, err := strconv.Atoi(known["min.insync.replicas"]); err == nil {
		replicas = max(replicas, insync) // fewer would take no records
	}
	replicas, err := r.Forth.Src.ReplicationFor(ctx, t.name, replicas, liveBrokers)
	if err != nil {
		return kafka.Fitted{}, err
	}
	// The configs are those that this cluster had, so only the replication factor, which is a guess, may change.
	return r.Forth.Src.CreateFitted(ctx, validateOnly, kafka.TopicSpec{Required: slices.Collect(maps.Keys(settings)),
		NewTopic: kafka.NewTopic{Name: t.name, Partitions: parts, Replication: int16(replicas), Configs: settings}})
}

// controllerTimeout is how long a controller may take to create partitions.
const controllerTimeout = 15 * time.Second

// alterTopics makes the same change to the configs of several topics. A nil value deletes a config.
func alterTopics(ctx context.Context, c *kafka.Cluster, configs map[string]*string, topics ...string) error {
	changes := xslices.Map(topics, func(topic string) kafka.TopicChange { return kafka.TopicChange{Topic: topic, Configs: configs} })
	results, err := c.AlterTopics(ctx, false, changes...)
	return cmp.Or(err, results.Failed().Explained())
}

// setting returns the change that sets configs to values.
func setting(values map[string]string) map[string]*string {
	change := make(map[string]*string, len(values))
	for key, value := range values {
		change[key] = &value
	}
	return change
}

// permissions gives the new topics what their copies' permissions tell of them. Brokers keep those of a deleted topic, but whoever
// deleted it may have removed them too.
func (r *restorer) permissions(ctx context.Context, _ *model.FailoverRun) (failover.Result, error) {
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
		names[t.copy.Name] = t.name
	}
	for _, part := range r.Forth.Parts {
		if p, ok := part.(*acl.Part); ok {
			return p, names
		}
	}
	return nil, names
}

// led waits until every partition's leader answers: it refuses records before.
func (r *restorer) led(ctx context.Context) error {
	return awaitLeaders(ctx, r.Forth.Src, func() error {
		lanes, err := r.lanes(ctx)
		var parts []kafka.Part
		for _, m := range lanes {
			parts = append(parts, m.to)
		}
		for _, o := range r.Forth.Src.ListOffsets(ctx, parts, kafka.AtEnd, false) {
			err = cmp.Or(err, o.Err)
		}
		return err
	})
}

// leadersWithin bounds waiting for the leaders of new topics.
const leadersWithin = 30 * time.Second

// awaitLeaders repeats a request to the leaders of new topics until it succeeds.
func awaitLeaders(ctx context.Context, c *kafka.Cluster, request func() error) error {
	wait := waiting.Begin(ctx, "the leaders of new topics on cluster "+c.Name(), nil)
	defer wait.End(ctx)
	for began, poll := time.Now(), pause.NewPoll(watchEvery); ; {
		err := request()
		if err == nil || time.Since(began) > leadersWithin {
			return err
		}
		if wait.Because(err.Error()); !poll.Wait(ctx, err) {
			return context.Cause(ctx)
		}
	}
}

// joint is how the new partition and its copy belong together.
type joint struct {
	moved
	producers []int64
	spans     []model.Span // from the source to the target
	start     int64        // of the source's log
	alone     int64        // up to where the source holds nothing but those records
}

// behind is where the records end on the source.
func (j *joint) behind() int64 {
	if len(j.spans) == 0 {
		return j.start
	}
	last := j.spans[len(j.spans)-1]
	return last.Src + last.N
}

// joinsOf finds out where the copied records stand.
func (r *restorer) joinsOf(ctx context.Context, run *model.FailoverRun) error {
	if r.joins != nil {
		return nil
	}
	lanes, err := r.lanes(ctx)
	if err != nil {
		return err
	}
	a := r.appender(run)
	tries, err := a.tries()
	if err != nil {
		return err
	}
	joins := make(map[model.Lane]*joint, len(lanes))
	for id, m := range lanes {
		j := &joint{moved: m}
		for _, t := range tries {
			j.producers = append(j.producers, t.Producer)
		}
		if err := r.stranger(ctx, j); err != nil {
			return err
		}
		there, err := a.standing(ctx, m, tries)
		if err != nil {
			return err
		}
		j.spans, err = a.joined(ctx, m, there)
		if err != nil {
			return err
		}
		joins[id] = j
	}
	r.joins = joins
	return nil
}

// stranger finds the first record in the new partition that somebody else wrote.
func (r *restorer) stranger(ctx context.Context, j *joint) error {
	begin := r.Forth.Src.ListOffsets(ctx, []kafka.Part{j.to}, kafka.AtStart, false)[j.to]
	end := r.Forth.Src.ListOffsets(ctx, []kafka.Part{j.to}, kafka.AtEnd, false)[j.to]
	if err := cmp.Or(begin.Err, end.Err); err != nil {
		return err
	}
	j.start = begin.Offset // somebody who made the topic again may have deleted records
	j.alone = end.Offset
	for h, err := range replicator.Headers(ctx, r.Forth.Src, j.to, j.start, end.Offset) {
		if err != nil {
			return err
		}
		if !h.Control() && !slices.Contains(j.producers, h.PID) {
			j.alone = h.BaseOffset
			return nil
		}
	}
	return nil
}

// back is the way from the target to the source.
func (j *joint) back() (*offsetsync.Map, error) {
	m := offsetsync.NewMap(j.first, 0)
	for _, s := range j.spans {
		if err := m.Append(model.Span{Src: s.Dst, Dst: s.Src, N: s.N}); err != nil {
			return nil, err
		}
	}
	return m, m.SetEnd(j.end, max(j.alone, j.behind()))
}

// join tells the link where every record stands. What somebody else has written to the new topic is copied from its beginning.
func (r *restorer) join(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	r.joins = nil
	if err := r.joinsOf(ctx, run); err != nil {
		return failover.Result{}, err
	}
	var lanes []offsetsync.Turned
	for id, j := range r.joins {
		t := offsetsync.Turned{Lane: id, Identity: model.Identity{DstTopic: j.from.Topic, Src: j.to.ID, Dst: j.from.ID}, At: model.Cursor{Src: j.alone, Dst: j.end}}
		t.Recreated = j.to.ID.IsZero() || r.Forth.View.Mapped(id).Identity.Src.IsZero()
		var err error
		if j.alone >= j.behind() {
			t.Forth, err = j.back()
		} else {
			t.At.Src = j.start
			t.Prior, err = offsetsync.NewPrior(j.producers, j.start, j.spans)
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

// positions returns where groups stood in the topics, as the link followed them, and the groups that have members on the source.
func (r *restorer) positions(ctx context.Context) (rows []checkpoint.Row, active []string, err error) {
	of := make(map[string]map[checkpoint.Key]checkpoint.Base)
	for name, bases := range r.Forth.Bases.All() {
		for k, b := range bases {
			if !slices.Contains(r.o.Topics, k.Topic) {
				continue
			}
			if of[name] == nil {
				of[name] = make(map[checkpoint.Key]checkpoint.Base)
			}
			of[name][k] = b
		}
	}
	if len(of) == 0 {
		return nil, nil, nil
	}
	names := slices.Sorted(maps.Keys(of))
	now := reset.Cluster{C: r.Forth.Src}.Reread(ctx, names)
	for _, name := range names {
		if err := now.Failed[name]; err != nil {
			return nil, nil, fmt.Errorf("read group %s of cluster %s: %w", name, r.Forth.Src.Name(), err)
		}
		g, there := now.Groups[name]
		if there && !g.Idle() {
			active = append(active, name)
		}
		for _, k := range slices.SortedFunc(maps.Keys(of[name]), checkpoint.Key.Compare) {
			row := checkpoint.Row{Group: name, DstGroup: name, Key: k, DstTopic: k.Topic, Target: -1, Base: of[name][k]}
			if c, ok := g.Offsets[k]; ok {
				row.Target = c.Offset
			}
			rows = append(rows, row)
		}
	}
	return rows, active, nil
}

// groups puts groups on the source where they stood, and has the link know those positions as what it has followed already.
func (r *restorer) groups(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	if err := r.joinsOf(ctx, run); err != nil {
		return failover.Result{}, err
	}
	rows, active, err := r.positions(ctx)
	if err != nil {
		return failover.Result{}, err
	}
	for i := range rows {
		row := &rows[i]
		j := r.joins[model.Lane{Link: r.Forth.Link.Name, Topic: row.Topic, Partition: row.Partition}]
		if j == nil {
			continue
		}
		back, err := j.back()
		if err != nil {
			return failover.Result{}, err
		}
		// Somebody else's records were read by nobody yet.
		row.Translated = min(back.Translate(row.Base.Next).Offset, j.alone)
		row.Write = true
		row.Save = true
		row.Base = checkpoint.Base{Source: row.Translated, Next: row.Base.Next, At: time.Now(), DstGroup: row.Base.DstGroup}
	}
	if err := r.keepOwnCommits(ctx, run, rows); err != nil {
		return failover.Result{}, err
	}
	if len(active) > 0 {
		return failover.Result{}, errors.New(activeText(r.Forth.Src.Name(), active) + "; then resume")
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
