package configs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"lockstep/internal/base/grants"
	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// read describes the topics' configs on source and target, and returns the topics that can be planned. A promotion takes the
// source's configs from the journal.
func (r *pass) read(ctx context.Context, topics []drift.Topic) []topicState {
	src, dst := make([]string, len(topics)), make([]string, len(topics))
	for i, t := range topics {
		src[i], dst[i] = t.Src, t.Dst
	}
	var source, target map[string]Settings
	var wg sync.WaitGroup
	if !r.scope.Promotes() {
		wg.Go(func() { source = Read(ctx, r.o.Source, src, nil, true) })
	}
	wg.Go(func() { target = Read(ctx, r.o.Target, dst, nil, true) })
	wg.Wait()
	var out []topicState
	for _, t := range topics {
		if !r.scope.Promotes() {
			if err := source[t.Src].Err; err != nil {
				r.recordReadFailure(t, drift.Source, t.Src, r.o.Source.Name(), err)
				continue
			}
		}
		if err := target[t.Dst].Err; err != nil {
			r.recordReadFailure(t, drift.Target, t.Dst, r.o.Target.Name(), err)
			continue
		}
		state := r.newTopicState(ctx, t, source[t.Src], target[t.Dst])
		if state.srcExplicit == nil { // a promotion without stored source configs: nothing to change, and a retry cannot help
			i, _ := state.unknownSourceItem()
			r.items = append(r.items, i)
			continue
		}
		out = append(out, state)
	}
	return out
}

func (r *pass) recordReadFailure(t drift.Topic, side drift.Side, name, cluster string, err error) {
	var remedy model.Advice
	if drift.Denied(err) {
		remedy = grants.Advice("DescribeConfigs", "--topic "+name)
	}
	r.recordFailure(fmt.Errorf("read the configs of topic %q on cluster %s: %w", name, cluster, err), remedy, t)
	if !r.observesOnly() && !drift.Unsupported(err) && (r.scope.Order != nil || drift.Denied(err)) {
		r.items = append(r.items, drift.Item{Kind: drift.Config, Topic: t.Src, DstTopic: t.Dst, State: drift.Unavailable, Side: side,
			Why: fmt.Sprintf("read topic configs on cluster %s: %v", cluster, err), Remedy: remedy.String(), Advice: &remedy, Effect: "the topic may have other configs than on the source"})
	}
}

// newTopicState combines a topic's described configs with its journal record and the options of the pass.
func (r *pass) newTopicState(ctx context.Context, t drift.Topic, source, target Settings) topicState {
	rec := r.o.Journal.recordOf(t.Src, t.Dst, t.DstID, target.Explicit)
	handedOver := !rec.Made && r.scope.Order != nil && slices.Contains(r.scope.Order.Trim, t.Src)
	rec.Made = rec.Made || handedOver
	seen := rec.sourceConfigs()
	if !r.scope.Promotes() {
		seen = r.resolveSource(ctx, t, source, rec)
	}
	stored, ok := r.o.Journal.Of(t.Src)
	s := topicState{Topic: t, record: rec, srcExplicit: seen.explicit, upstream: seen.upstream, dstExplicit: target.Explicit, bootstrapServer: r.brokers.address}
	s.recordStale = !ok || stored.DstID != rec.DstID || stored.Intent != nil || handedOver
	s.overwrite = r.scope.Link.Configs.Force || r.scope.Order != nil && r.scope.Order.Takeover && r.scope.Order.Covers(t.Src)
	s.reverse = r.scope.Link.ReverseOf != ""
	s.adopted = handedOver || r.scope.Link.Configs.Sync && r.o.Adopted != nil && r.o.Adopted(t)
	s.recordRejected = r.trigger == afterRejectedRecord
	s.lookupRejection = func(key string, value *string) string { return r.rejections.reason(t.Dst, key, value) }
	s.mirror.existing = existing{
		inherited:    seen.inherited,
		dstEffective: target.Effective,
		fallback:     make(values),
		foreign:      !r.ownsRetention(rec) && !rec.Returned,
		syncDisabled: !r.scope.Link.Configs.Sync,
		rejections:   r.rejections,
		topic:        t.Dst,
		srcReplicas:  cmp.Or(t.Replicas, rec.Replicas),
		setsMinISR:   values(target.Explicit).has(KeyMinISR),
	}
	// A topic's explicit value hides its default, so where Lockstep set one, the fallback comes from the brokers.
	for key := range recordConfigs {
		from := values(target.Effective)
		if values(target.Explicit).has(key) {
			if !rec.owns(key, target.Explicit) {
				continue
			}
			from = r.brokers.defaults
		}
		if value, ok := from[key]; ok {
			s.mirror.fallback[key] = value
		}
	}
	s.mirror = r.mirror(s, r.scope.Promotes())
	s.retentionLimited = r.whyRetentionLimited(s)
	if s.retentionLimited != "" && r.retentionLimited == nil && (!r.scope.Promotes() || r.scope.DryRun()) {
		r.retentionLimited = errors.New(s.retentionLimited)
	}
	return s
}

// mirror returns the Mirror of a topic, as a standby or as a promoted topic.
func (r *pass) mirror(s topicState, promoted bool) Mirror {
	m := Mirror{Link: r.scope.Link.Name, Exclude: r.exclude, Replicas: s.DstReplicas, MinISR: r.minISR, Promoted: promoted, existing: s.mirror.existing}
	m.DropsMinISR = DropsMinISR(r.scope.Link, s.Src, m.srcReplicas)
	if !promoted && !m.syncDisabled && r.ownsRetention(s.record) && r.scope.Link.Configs.Retention == "open" {
		m.Open = r.canTrim(s.Topic)
	}
	if promoted && m.syncDisabled { // only Lockstep's own standby values are replaced
		m.Exclude = func(key string) bool {
			return key != KeyMinISR && !(isStandbyKey(key) && s.record.owns(key, s.dstExplicit))
		}
	}
	return m
}

// isStandbyKey reports whether a config of a mirror may differ on purpose until promotion.
func isStandbyKey(key string) bool {
	return isTimestampKey(key) || key == KeyRetention || key == KeyRetentionBytes
}

// ownsRetention reports whether Lockstep may set a mirror's retention freely. A restore writes only into topics that were
// empty, so it has no other records to protect.
func (r *pass) ownsRetention(rec Record) bool { return rec.Made || r.o.Source.IsArchive() }

// canTrim reports whether a mirror that Lockstep created may be trimmed. If not, it records the reason for the outcome.
func (r *pass) canTrim(t drift.Topic) bool {
	if r.o.CanTrim == nil {
		return false
	}
	err := r.trimUnsupported
	if err == nil && r.o.CanTrim(t.Dst) {
		return true
	}
	if err == nil && r.o.TrimForbidden != nil {
		err = r.o.TrimForbidden(t.Dst)
	}
	if err == nil {
		r.deleteDenied = append(r.deleteDenied, t.Dst)
	}
	r.retentionLimited = cmp.Or(r.retentionLimited, err)
	return false
}

// whyRetentionLimited returns why the target's policy prevents unlimited retention on a mirror, or "". A promotion tries
// neither that config nor DeleteRecords, so it uses the reason that the running link stored.
func (r *pass) whyRetentionLimited(s topicState) string {
	switch link := r.scope.Link.Configs; {
	case !link.Sync || link.Retention != "open" || !r.ownsRetention(s.record):
		return ""
	case r.scope.Promotes():
		return s.record.Limited
	}
	if r.o.TrimForbidden != nil {
		if err := r.o.TrimForbidden(s.Dst); err != nil {
			return err.Error()
		}
	}
	for _, key := range []string{KeyRetention, KeyRetentionBytes} {
		if why := s.mirror.rejection(key, Forever); why != "" && s.mirror.Open {
			return fmt.Sprintf("cluster %s rejects %s=%s for topic %s: %s", r.o.Target.Name(), key, Forever, s.Dst, why)
		}
	}
	return ""
}
