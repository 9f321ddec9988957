package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/slicelog"
	"lockstep/topicsync/claims"
	"lockstep/topicsync/configs"
)

// RefreshStep is the plan for one topic of a refresh, which empties a staging link's mirrors and copies them again.
type RefreshStep struct {
	model.OrderStep
	Topic string // on the source
	// Compacted holds the configs to restore if the mirror's cleanup.policy is compact, under which Kafka rejects DeleteRecords.
	Compacted *slicelog.Configs
}

// Steps returns the OrderStep of each step, for display.
func Steps(plan []RefreshStep) []model.OrderStep {
	return xslices.Map(plan, func(s RefreshStep) model.OrderStep { return s.OrderStep })
}

// Deletable returns the change by which a compacted mirror accepts DeleteRecords, and still deletes nothing by retention.
func Deletable(mirror string) kafka.TopicChange {
	return kafka.TopicChange{Topic: mirror, Configs: map[string]*string{configs.KeyCleanup: new("compact,delete"),
		configs.KeyRetention: new(configs.Forever), configs.KeyRetentionBytes: new(configs.Forever)}}
}

// PlanRefresh is [State.PlanRefresh] for a link of the configuration.
func (o *Offline) PlanRefresh(ctx context.Context, name string, order model.Order) ([]RefreshStep, error) {
	if link, ok := o.cfg.Link(name); ok && !link.Allows().Refresh {
		return nil, notStaging(name)
	}
	state, src, err := o.openWithSource(ctx, name)
	if _, missing := errors.AsType[noStateError](err); missing && !order.Period.IsZero() {
		return nil, fmt.Errorf("%w; %s", err, firstCopyHint)
	} else if err != nil {
		return nil, err
	}
	return state.PlanRefresh(ctx, src, o.LinkConfig(name), order)
}

const firstCopyHint = "for the first copy, give --from and --to to lockstep run --once"

func notStaging(link string) error {
	return model.Refused(fmt.Errorf("link %s is a standby link; only a link with purpose: staging can be refreshed", link))
}

// PlanRefresh plans the refresh of the source topics in o.Topics, or if that is empty, of all that the link has copied and
// still selects. It changes nothing. The caller runs View.
func (s *State) PlanRefresh(ctx context.Context, src *kafka.Cluster, link config.Link, o model.Order) ([]RefreshStep, error) {
	if !link.Allows().Refresh {
		return nil, notStaging(link.Name)
	}
	if err := CheckPeriod(link, o.Period); err != nil {
		return nil, err
	}
	link = WithPeriod(link, o.Period)
	mirrors, err := mirrorsToRefresh(link.Name, s.CopiedMirrors(link), o)
	if err != nil || len(mirrors) == 0 {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	found, err := s.describeMirrors(ctx, slices.Sorted(maps.Values(mirrors)))
	if err != nil {
		return nil, fmt.Errorf("describe the target topics: %w", err)
	}
	var plan []RefreshStep
	topics := slices.Sorted(maps.Keys(mirrors))
	for _, t := range topics {
		plan = append(plan, s.planTopic(link.ForTopic(t), t, mirrors[t], found[mirrors[t]]))
	}
	for _, lost := range (KeyCheck{Source: src, Slice: link.ForTopic}).Run(ctx, topics) {
		plan[slices.Index(topics, lost.Topic)].Warning = lost.Detail + ": " + lost.Remedy
	}
	return plan, nil
}

// mirrorsToRefresh returns those of the copied mirrors that o selects, by source topic, or why the whole refresh is refused.
func mirrorsToRefresh(link string, copied map[string]string, o model.Order) (map[string]string, error) {
	for _, t := range o.Topics {
		if copied[t] == "" {
			return nil, model.Refused(fmt.Errorf("link %s has not copied a source topic %q; lockstep topics list shows its topics", link, t))
		}
	}
	mirrors := maps.Clone(copied)
	maps.DeleteFunc(mirrors, func(t, _ string) bool { return len(o.Topics) > 0 && !slices.Contains(o.Topics, t) })
	if len(mirrors) == 0 && !o.Period.IsZero() {
		return nil, model.Refused(fmt.Errorf("link %s has copied no topic yet; %s", link, firstCopyHint))
	}
	return mirrors, nil
}

// CopiedMirrors returns the mirrors of the source topics that the link has copied and still selects. The caller runs View.
func (s *State) CopiedMirrors(link config.Link) map[string]string {
	mirrors := make(map[string]string)
	for _, id := range slices.Concat(s.View.Lanes(), s.RepartitionedLanes()) {
		ident, known := s.Known(id)
		if selected, _ := link.Selects(id.Topic); known && selected && ident.DstTopic == link.TargetTopic(id.Topic) {
			mirrors[id.Topic] = ident.DstTopic
		}
	}
	return mirrors
}

func (s *State) planTopic(link config.Link, topic, name string, m *mirrorInfo) RefreshStep {
	step := RefreshStep{Topic: topic, Compacted: m.compacted, OrderStep: model.OrderStep{Subject: link.Name + ":" + topic, State: "copied", Deletes: m.offsets}}
	step.Does = fmt.Sprintf("deletes all records of target topic %s, also those that other producers wrote, and copies again %s", name, SliceText(link))
	if m.missing {
		step.State, step.Does = string(model.ReasonTargetLost), fmt.Sprintf("recreates target topic %s, and copies again %s", name, SliceText(link))
	}
	if m.compacted != nil {
		step.Does += "; its cleanup.policy is compact,delete meanwhile"
	}
	claim, _ := s.Claims.Refused(topic)
	step.Refused = refreshRefusal(topic, name, claim, s.View.Pauses(), m.err)
	return step
}

// refreshRefusal returns why a source topic cannot be refreshed, or "". deleteErr is why its mirror cannot be emptied.
func refreshRefusal(topic, mirror string, claim *claims.Refusal, pauses []model.Pause, deleteErr error) string {
	paused := slices.ContainsFunc(pauses, func(p model.Pause) bool { return p.Topic == "" || p.Topic == topic })
	switch {
	case claim != nil:
		return "the target topic is not this link's: " + claim.Detail
	case paused:
		return "the topic or its link is paused; resume it first"
	case deleteErr != nil:
		return fmt.Sprintf("the records of target topic %s cannot be deleted: %v", mirror, deleteErr)
	}
	return ""
}

// mirrorInfo describes a target topic that a refresh would empty.
type mirrorInfo struct {
	missing   bool
	offsets   int64 // between the start and end offsets of its partitions
	compacted *slicelog.Configs
	err       error // why the topic cannot be emptied
}

func (s *State) describeMirrors(ctx context.Context, names []string) (map[string]*mirrorInfo, error) {
	meta, err := s.Dst.Metadata(ctx, names...)
	if err != nil {
		return nil, err
	}
	out := make(map[string]*mirrorInfo, len(names))
	var parts []kafka.Part
	probes := make(map[kafka.Part]int64)
	for _, name := range names {
		t := meta.Topics[name]
		if errors.Is(t.Err, kerr.UnknownTopicOrPartition) {
			out[name] = &mirrorInfo{missing: true}
			continue
		}
		out[name] = &mirrorInfo{err: t.Err}
		for _, p := range t.Parts {
			parts = append(parts, kafka.Part{Topic: name, ID: t.ID, Partition: p.Partition})
			probes[kafka.Part{Topic: name, ID: t.ID}] = 0 // deleting up to offset 0 only tests whether DeleteRecords is allowed
		}
	}
	starts := s.Dst.ListOffsets(ctx, parts, kafka.AtStart, false)
	ends := s.Dst.ListOffsets(ctx, parts, kafka.AtEnd, false)
	for _, p := range parts {
		m := out[p.Topic]
		m.offsets += max(0, ends[p].Offset-starts[p].Offset)
		m.err = cmp.Or(m.err, starts[p].Err, ends[p].Err)
	}
	var compacted []string
	for p, probed := range s.Dst.DeleteRecords(ctx, probes) {
		if errors.Is(probed.Err, kerr.PolicyViolation) {
			compacted = append(compacted, p.Topic)
		} else if m := out[p.Topic]; m.err == nil {
			m.err = probed.Err
		}
	}
	return out, s.describeCompacted(ctx, compacted, out)
}

// describeCompacted notes the configs of mirrors that reject DeleteRecords, and whether the target lets them be changed.
func (s *State) describeCompacted(ctx context.Context, names []string, mirrors map[string]*mirrorInfo) error {
	if len(names) == 0 {
		return nil
	}
	keys := slices.Sorted(maps.Keys(Deletable("").Configs))
	described, err := s.Dst.DescribeTopics(ctx, kafka.AnyBroker, names, keys...)
	if err != nil {
		return err
	}
	var changes []kafka.TopicChange
	for _, d := range described {
		m := mirrors[d.Name]
		if policy, _ := d.Value(configs.KeyCleanup); policy != "compact" {
			m.err = cmp.Or[error](d.Err, kerr.PolicyViolation)
			continue
		}
		m.compacted = &slicelog.Configs{Mirror: d.Name, Values: make(map[string]*string)}
		for _, key := range keys {
			m.compacted.Values[key] = nil
		}
		for _, e := range d.Entries {
			if slices.Contains(keys, e.Name) && e.Source == kmsg.ConfigSourceDynamicTopicConfig {
				m.compacted.Values[e.Name] = e.Value
			}
		}
		changes = append(changes, Deletable(d.Name))
	}
	if len(changes) == 0 {
		return nil
	}
	results, err := s.Dst.AlterTopics(ctx, true, changes...)
	for _, r := range results {
		if r.Err != nil {
			mirrors[r.Name].err = fmt.Errorf("it is compacted, and its cleanup.policy cannot be changed (%w); delete the topic, then run this command again", r.Explained())
		}
	}
	return err
}
