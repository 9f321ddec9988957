package topicsync

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/topicsync/configs"
)

// creator executes Actions on the target. It creates mirrors with as many of their configs as the target accepts.
type creator struct {
	dst       *kafka.Cluster
	batchSize *int // see Apply
	// validateOnly makes a dry run: the target validates the topics and changes nothing.
	validateOnly bool
	// recordIntent is called before topics are created with configs other than the planned ones. Optional.
	recordIntent func([]Action) error
}

// createAll creates topics. For each rejected topic, validate-only requests search for a form that the target accepts. The
// topic is then created in that form, unless it is strict and would lack a config of the source.
func (c creator) createAll(ctx context.Context, rs []*Result) {
	c.send(ctx, c.checkWritable(ctx, rs), c.validateOnly)
	rs = withErr(rs, kafka.Rejects)
	specs, errs := make([]kafka.TopicSpec, len(rs)), make([]error, len(rs))
	for i, r := range rs {
		specs[i], errs[i] = r.spec(), r.Err
	}
	var retries []*Result
	var actions []Action
	for i, f := range kafka.Fit(specs, errs, func(topics []kafka.NewTopic) []error { return c.validate(ctx, topics) }) {
		r := rs[i]
		r.Err = f.Err
		if r.Err != nil {
			continue
		}
		r.applyFitted(f)
		if !r.Strict || len(r.Refused) == 0 {
			retries = append(retries, r)
			actions = append(actions, r.Action)
		}
	}
	if c.validateOnly || len(retries) == 0 {
		return
	}
	if c.recordIntent != nil {
		if err := c.recordIntent(actions); err != nil {
			assignErrors(retries, nil, err)
			return
		}
	}
	c.send(ctx, retries, false)
}

// checkWritable returns the topics that would accept writes with their replication factor and min.insync.replicas. It sets Err
// on the others.
func (c creator) checkWritable(ctx context.Context, rs []*Result) (out []*Result) {
	type durability struct {
		replicas int16
		minISR   string
	}
	checked := make(map[durability]error)
	for _, r := range rs {
		t := r.newTopic()
		d := durability{t.Replication, t.Configs[configs.KeyMinISR]}
		if _, ok := checked[d]; !ok {
			checked[d] = c.dst.CheckWritable(ctx, t)
		}
		r.Err = checked[d]
		if r.Err == nil {
			out = append(out, r)
		}
	}
	return out
}

// validate returns for each topic why the target would not create it.
func (c creator) validate(ctx context.Context, topics []kafka.NewTopic) []error {
	rs := make([]*Result, len(topics))
	for i, t := range topics {
		rs[i] = &Result{Action: Action{DstTopic: t.Name, Partitions: t.Partitions, Replication: t.Replication, Settings: settingsOf(t.Configs)}}
	}
	c.send(ctx, rs, true)
	return xslices.Map(rs, func(r *Result) error { return r.Err })
}

func (c creator) send(ctx context.Context, rs []*Result, validateOnly bool) {
	for chunk := range slices.Chunk(rs, *c.batchSize) {
		sendBisecting(chunk, c.batchSize, func(rs []*Result) { createOnce(ctx, c.dst, rs, validateOnly) }, func(r *Result) bool { return c.rejectedAlone(ctx, r) })
	}
}

// rejectedAlone reports whether a topic gets the same error in a request of its own.
func (c creator) rejectedAlone(ctx context.Context, r *Result) bool {
	alone := &Result{Action: r.Action}
	createOnce(ctx, c.dst, []*Result{alone}, true)
	return alone.Err != nil && alone.Err.Error() == r.Err.Error()
}

func (a Action) newTopic() kafka.NewTopic {
	return kafka.NewTopic{Name: a.DstTopic, Partitions: a.Partitions, Replication: a.Replication, Configs: mapOf(a.Settings)}
}

// spec returns the topic with fallbacks for values that the target rejects: the source's retention instead of an unlimited
// one, and common caps for max.message.bytes, since the target's default is usually much lower.
func (a Action) spec() kafka.TopicSpec {
	s := kafka.TopicSpec{NewTopic: a.newTopic(), FixedReplication: a.FixedReplication, Fallbacks: make(map[string][]string)}
	for key, source := range a.Opened {
		if source != "" {
			s.Fallbacks[key] = []string{source}
		}
	}
	size, _ := strconv.Atoi(s.Configs[keyMaxMessage])
	s.Fallbacks[keyMaxMessage] = kafka.SizeCapsBelow(size)
	return s
}

// applyFitted changes the action to the form that the target accepts, and records the rejected configs.
func (r *Result) applyFitted(f kafka.Fitted) {
	r.Settings = settingsOf(f.Configs)
	r.Replication = f.Replication
	for _, x := range f.Rejected {
		if x.Key == kafka.KeyReplication {
			r.Reason += "; the target rejects " + x.String()
			continue
		}
		value, replaced := f.Configs[x.Key]
		source, opened := r.Opened[x.Key]
		isTimestampBound := x.Key == configs.KeyBeforeMax || x.Key == configs.KeyAfterMax
		if !isTimestampBound && !(opened && value == source) { // a rejected standby-only override loses no config of the source
			r.Refused = append(r.Refused, x.Key)
		}
		why := x.Err.Error()
		if strings.Contains(strings.ToLower(why), "unknown topic config") { // later topics omit the config, and need no validate-only requests for it
			if r.Unknown == nil {
				r.Unknown = make(map[string]string)
			}
			r.Unknown[x.Key] = why
			if isTimestampBound {
				continue
			}
		}
		why = "the target rejects it: " + why
		if replaced {
			why += "; set to " + value
		}
		r.Left = slices.DeleteFunc(slices.Clone(r.Left), func(l configs.Left) bool { return l.Key == x.Key })
		r.Left = append(r.Left, configs.Left{Key: x.Key, Value: x.Value, Why: why})
	}
}

func settingsOf(values map[string]string) (out []Setting) {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		out = append(out, Setting{key, values[key]})
	}
	return out
}

func createOnce(ctx context.Context, dst *kafka.Cluster, rs []*Result, validateOnly bool) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	topics := xslices.Map(rs, (*Result).newTopic)
	results, err := dst.CreateTopics(ctx, requestTimeout, validateOnly, topics...)
	byTopic := assignErrors(rs, results, err)
	for _, r := range rs {
		r.ID = byTopic[r.DstTopic].ID
	}
}
