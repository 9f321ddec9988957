package failback

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/failover"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/input"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/handover"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
	"lockstep/replicator/batch"
)

// The steps that only a restore has: create the topics, restore their ACLs, copy the records, and store the offset maps.
const (
	StepMake        = "make"
	StepPermissions = "permissions"
	StepCopy        = "copy"
	StepJoin        = "join"
)

// restorer restores deleted source topics from their mirrors, while the link keeps copying the other topics. The link is not
// reversed: afterwards it resumes copying into the same mirrors.
type restorer struct {
	Options
	choices    model.FailoverOptions
	codecs     *batch.Codecs
	stopJob    *failover.Job // a failover of the topics, of which only the stop, seal and settle steps run
	topics     []restoredTopic
	hold       *failover.Hold                    // the right to write to the run's journal; nil in a plan
	partitions map[model.Lane]*restoredPartition // nil until mapPartitions
	copied     bool                              // this process has started the copy step, so orCopyAgain does not repeat it
}

// restoredTopic is a source topic to restore.
type restoredTopic struct {
	name       string // on the source
	mirror     kafka.TopicMeta
	recreated  bool // the source has a topic of this name again
	hasRecords bool // that topic has records
}

// planRestore plans the restore of the lost topics that match one of the patterns. It changes nothing.
func (o Options) planRestore(ctx context.Context, patterns []string) (*failover.Job, error) {
	if err := o.Forth.View.Barrier(ctx); err != nil {
		return nil, err
	}
	names, err := o.lostTopics(ctx, patterns)
	if err != nil {
		return nil, err
	}
	if err := o.refuseRewritten(names); err != nil {
		return nil, err
	}
	r, err := o.newRestorer(ctx, model.FailoverOptions{Topics: names})
	if err != nil {
		return nil, err
	}
	plan, err := r.plan(ctx)
	return &failover.Job{Plan: plan, Standby: o.Forth, Actions: r.actions}, err
}

// refuseRewritten rejects topics whose records the link has changed: they would be restored with the target's schema ids.
func (o Options) refuseRewritten(topics []string) error {
	for id, m := range o.Forth.View.Maps() {
		if fingerprint, from := m.Map.Rules(); slices.Contains(topics, id.Topic) && (fingerprint != 0 || from > 0) {
			return model.Refused(fmt.Errorf("link %s changed the records of topic %s, so its mirror cannot restore it; "+
				"copy the mirror back with a link that rewrites schema ids", o.Forth.Link.Name, id.Topic))
		}
	}
	return nil
}

// newRestorer describes the topics that c names, and their mirrors.
func (o Options) newRestorer(ctx context.Context, c model.FailoverOptions) (*restorer, error) {
	codecs, err := batch.NewCodecs(batch.MaxDecompressed)
	if err != nil {
		return nil, err
	}
	r := &restorer{Options: o, choices: model.FailoverOptions{Topics: c.Topics}, codecs: codecs}
	r.stopJob, err = o.Forth.New(ctx, r.choices)
	if err != nil {
		return nil, err
	}
	mirrors := o.mirrorNames()
	names := xslices.Map(c.Topics, func(topic string) string { return mirrors[topic] })
	dstMeta, err := o.Forth.Dst.Metadata(ctx, names...)
	if err != nil {
		return nil, fmt.Errorf("describe the topics of cluster %s: %w", o.Forth.Dst.Name(), err)
	}
	srcMeta, err := o.Forth.Src.Metadata(ctx, c.Topics...)
	if err != nil {
		return nil, fmt.Errorf("describe the topics of cluster %s: %w", o.Forth.Src.Name(), err)
	}
	for i, t := range c.Topics {
		r.topics = append(r.topics, restoredTopic{name: t, mirror: dstMeta.Topics[names[i]], recreated: srcMeta.Topics[t].Err == nil})
	}
	return r, nil
}

// existingTopics returns the names of the mirrors, and of the source topics that another client has recreated.
func (r *restorer) existingTopics() (mirrors, recreated []string) {
	for _, t := range r.topics {
		mirrors = append(mirrors, t.mirror.Name)
		if t.recreated {
			recreated = append(recreated, t.name)
		}
	}
	return mirrors, recreated
}

// markNonEmpty sets each topic's hasRecords from the source's current offsets.
func (r *restorer) markNonEmpty(ctx context.Context) error {
	src := r.Forth.Src
	return awaitLeaders(ctx, src, func() error {
		meta, err := src.Metadata(ctx, r.choices.Topics...)
		if err != nil {
			return fmt.Errorf("describe the topics of cluster %s: %w", src.Name(), err)
		}
		var parts []kafka.Part
		for _, t := range meta.Topics {
			parts = append(parts, logscan.PartsOf(t)...)
		}
		used := make(map[string]bool)
		for _, s := range logscan.Spans(ctx, src, parts, false) {
			if s.Err != nil {
				return fmt.Errorf("list the offsets of %s on cluster %s: %w", s.Part, src.Name(), s.Err)
			}
			used[s.Topic] = used[s.Topic] || s.Start < s.End
		}
		for i, t := range r.topics {
			r.topics[i].hasRecords = used[t.name]
		}
		return nil
	})
}

// mirrorNames returns the name of the mirror of each source topic that has lanes.
func (o Options) mirrorNames() map[string]string {
	out := make(map[string]string)
	for _, id := range o.Forth.View.Lanes() {
		if st, ok := o.Forth.View.Lane(id); ok {
			out[id.Topic] = st.Opening.Identity.DstTopic
		}
	}
	return out
}

// lostTopics returns the copied topics that match one of the patterns and were deleted or recreated on the source. Finding
// none is an error.
func (o Options) lostTopics(ctx context.Context, patterns []string) ([]string, error) {
	var names []string
	for _, p := range patterns {
		found, err := input.Matching(p, slices.Collect(maps.Keys(o.mirrorNames())))
		if err != nil {
			return nil, fmt.Errorf("--topics %s: %w", p, err)
		}
		names = append(names, found...)
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) == 0 {
		return nil, fmt.Errorf("link %s has copied no topic that matches %s", o.Forth.Link.Name, phrase.List(patterns))
	}
	state := o.Forth.State()
	refusal, moved := state.Check(linkstate.RunRestore, names...), state.WaveTopics()
	namesWave := slices.ContainsFunc(names, func(name string) bool { return moved[name] })
	srcMeta, err := o.Forth.Src.Metadata(ctx, names...)
	if err != nil {
		return nil, fmt.Errorf("describe the topics of cluster %s: %w", o.Forth.Src.Name(), err)
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		st, _ := o.Forth.View.Lane(model.Lane{Link: o.Forth.Link.Name, Topic: name})
		copiedID, current := st.Opening.Identity.Src, srcMeta.Topics[name]
		if errors.Is(current.Err, kerr.UnknownTopicOrPartition) || copiedID.Differs(current.ID) {
			return false
		}
		if copiedID.IsZero() { // without a topic id, only the records show a recreation
			return !o.recreated(ctx, name)
		}
		return true
	})
	if len(names) == 0 && namesWave {
		return nil, model.Refused(refusal)
	} else if len(names) == 0 {
		return nil, fmt.Errorf("cluster %s has every topic of link %s that matches %s: there is nothing to recreate", o.Forth.Src.Name(), o.Forth.Link.Name, phrase.List(patterns))
	}
	return names, nil
}

// recreated reports whether a partition of a source topic without an id holds other records than were copied.
func (o Options) recreated(ctx context.Context, topic string) bool {
	var copies []replicator.Copy
	for _, id := range o.Forth.View.Lanes() {
		if id.Topic == topic {
			st, _ := o.Forth.View.Lane(id)
			copies = append(copies, replicator.CopyOf(id, st).Under(o.Forth.Rules))
		}
	}
	return slices.ContainsFunc(replicator.CompareSources(ctx, o.Forth.Src, o.Forth.Dst, copies), func(c replicator.Comparison) bool { return c.Recreated != "" })
}

// actions returns the steps of a restore, in order. The link does not copy the topics between the first step and the last.
// They store their data through h, which is nil in a plan.
func (r *restorer) actions(h *failover.Hold) []failover.Action {
	r.hold = h
	src := r.Forth.Src.Name()
	dst := r.Forth.Dst.Name()
	link := r.Forth.Link.Name
	out := xslices.Filter(r.stopJob.Actions(h), func(a failover.Action) bool {
		return slices.Contains([]string{failover.StepStop, failover.StepSeal, failover.StepSettle}, a.Name)
	})
	topics := phrase.Count(len(r.topics), "topic")
	parts := 0
	for _, t := range r.topics {
		parts += len(t.mirror.Parts)
	}
	out = append(out,
		failover.Action{Name: StepMake, Do: r.makeTopics, Does: fmt.Sprintf("makes %s with %s on %s, as they were", topics, phrase.Count(parts, "partition"), src)})
	if r.Forth.Link.ACLs.Sync {
		out = append(out, failover.Action{Name: StepPermissions, Do: r.restoreACLs, Does: "restores their missing ACLs"})
	}
	return append(out,
		failover.Action{Name: StepCopy, Lanes: parts, Do: r.copyRecords, Does: fmt.Sprintf("copies their records from %s to %s", dst, src)},
		failover.Action{Name: StepJoin, Lanes: parts, Do: r.orCopyAgain(r.storeOffsetMaps), Does: fmt.Sprintf("tells link %s where every record stands on both clusters", link)},
		failover.Action{Name: StepGroups, Do: r.orCopyAgain(r.restoreOffsets), Does: "puts groups on " + src + " where they stood in these topics"},
		failover.Action{Name: StepRelease, Do: r.release, Does: fmt.Sprintf("lets link %s go on with the topics", link)})
}

// listRanges returns the current offset range of each of the mirrors' partitions, in the order of the source partitions to append to.
func (r *restorer) listRanges(ctx context.Context) (ranges []appendRange, _ error) {
	meta, err := r.Forth.Src.Metadata(ctx, r.choices.Topics...)
	if err != nil {
		return nil, fmt.Errorf("describe the topics of cluster %s: %w", r.Forth.Src.Name(), err)
	}
	for _, t := range r.topics {
		srcTopic := meta.Topics[t.name]
		if srcTopic.Err != nil {
			return nil, fmt.Errorf("describe topic %s of cluster %s: %w", t.name, r.Forth.Src.Name(), srcTopic.Err)
		}
		for _, p := range logscan.PartsOf(t.mirror) {
			ranges = append(ranges, appendRange{from: p, to: kafka.Part{Topic: t.name, ID: srcTopic.ID, Partition: p.Partition}})
		}
	}
	slices.SortFunc(ranges, func(a, b appendRange) int { return kafka.CompareParts(a.to, b.to) })
	for i, s := range logscan.Spans(ctx, r.Forth.Dst, xslices.Map(ranges, func(m appendRange) kafka.Part { return m.from }), false) {
		if s.Err != nil {
			return nil, fmt.Errorf("list the offsets of %s on cluster %s: %w", s.Part, r.Forth.Dst.Name(), s.Err)
		}
		ranges[i].first, ranges[i].end = s.Start, s.End
	}
	return ranges, nil
}

func (r *restorer) appender(run *model.FailoverRun) *appender {
	return &appender{from: r.Forth.Dst, to: r.Forth.Src, codecs: r.codecs, readCommitted: true, isRestore: true, journal: r.Forth.Journal, runID: run.ID, hold: r.hold, log: r.Forth.Log, progress: r.Progress}
}

// copyRecords appends the mirrors' records to the source topics.
func (r *restorer) copyRecords(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	r.copied = true
	if err := r.prepare(ctx, run); err != nil {
		return failover.Result{}, err
	}
	ranges, err := r.listRanges(ctx)
	if err != nil {
		return failover.Result{}, err
	}
	n, err := r.appender(run).appendAll(ctx, ranges)
	return failover.Result{Detail: phrase.Count(n, "record")}, err
}

// release restores the topics' retention and lifts the run's stop, so that the link resumes copying them.
func (r *restorer) release(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	if err := r.restoreRetention(ctx, run); err != nil {
		return failover.Result{}, err
	}
	if err := r.Forth.Store.PutStop(ctx, offsetsync.Stop{ID: run.ID, At: time.Now().UTC(), Lifted: true}); err != nil {
		return failover.Result{}, fmt.Errorf("release the topics: %w", err)
	}
	if r.Forth.Link.PreservesOffsets() {
		doubts := handover.Doubts{model.DoubtAppended: finding.Topics(r.choices.Topics)}
		run.StoredOffsets = doubts.Report(r.Forth.Src.Name(), len(r.choices.Topics), "")
	}
	return failover.Result{Detail: "the service that runs link " + r.Forth.Link.Name + " resumes copying the topics"}, r.Forth.View.Barrier(ctx)
}
