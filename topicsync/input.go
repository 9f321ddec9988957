package topicsync

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/topicsync/configs"
)

// Preview returns the actions that a link would apply to the target, with the errors that they would get. brokers is the
// number of live target brokers. It changes nothing: topics are only validated.
func Preview(ctx context.Context, link config.Link, src, dst *kafka.Cluster, wanted []Wanted, brokers int) []Result {
	in := Input{Link: link, Wanted: wanted, Brokers: brokers, Mirror: newMirrorPolicy(ctx, link, dst, configs.NewBrokerDefault(dst), true)}
	var missing []string
	for _, w := range wanted {
		if !w.Exists && w.Src.Err == nil {
			missing = append(missing, w.Src.Name)
		}
	}
	errs := in.readSourceConfigs(ctx, src, missing)
	if err := in.countBrokers(ctx, src, dst); err != nil {
		clear(in.Explicit) // so that nothing is created
		errs = make(map[string]error, len(missing))
		for _, name := range missing {
			errs[name] = err
		}
	}
	results := creator{dst: dst, batchSize: new(topicsPerRequest), validateOnly: true}.apply(ctx, Plan(in))
	for _, name := range missing {
		if errs[name] != nil {
			results = append(results, Result{Action: Action{Kind: Create, Topic: name, DstTopic: link.TargetTopic(name)}, Err: errs[name]})
		}
	}
	return results
}

// countBrokers reads DefaultReplicas, and adds the brokers that are down to Brokers if a new topic needs more than are up.
// Replicas that a reassignment is removing from the source topic do not count.
func (in *Input) countBrokers(ctx context.Context, src, dst *kafka.Cluster) (err error) {
	if in.Link.ReplicationFactor != 0 {
		return nil
	}
	var sources []*kafka.TopicMeta
	for i, w := range in.Wanted {
		if _, creates := in.Explicit[w.Src.Name]; creates {
			sources = append(sources, &in.Wanted[i].Src)
		}
	}
	if len(sources) == 0 {
		return nil
	}
	src.OmitLeavingReplicas(ctx, sources)
	in.DefaultReplicas = defaultReplicas(ctx, dst)
	most := in.DefaultReplicas
	for _, t := range sources {
		most = max(most, replicationFactor(*t))
	}
	if most > in.Brokers {
		in.Brokers, err = dst.ReplicationFor(ctx, in.Link.TargetTopic(sources[0].Name), most, in.Brokers)
	}
	return err
}

// newMirrorPolicy returns the rules for the configs of new mirrors. mayTrim says that DeleteRecords is not known to be denied.
func newMirrorPolicy(ctx context.Context, link config.Link, dst *kafka.Cluster, defaults *configs.BrokerDefault, mayTrim bool) configs.Mirror {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	initial := link.Configs
	initial.Sync = createsWithConfigs(link)
	follows, err := initial.Filter()
	m := configs.Mirror{Link: link.Name, Exclude: func(key string) bool { return initial.Sync && (err != nil || !follows(key)) }, MinISR: defaults.MinISR(ctx)}
	// Without DescribeConfigs, retention is unlimited (Open) although nothing is trimmed: no pass could give the mirror the
	// source's retention, and the target's default could be shorter.
	m.Open = link.Configs.Sync && link.Configs.Retention == "open" &&
		(mayTrim && configs.Trimming(ctx, dst) == nil || dst.Require(ctx, kmsg.DescribeConfigs) != nil)
	return m
}

// createsWithConfigs reports whether new mirrors get the source's configs. MirrorMaker 2 sets them even if it does not sync them.
func createsWithConfigs(link config.Link) bool {
	return link.Configs.Sync || link.MirrorMaker.HasPolicy()
}

// readSourceConfigs fills Explicit and Cleanup for the given source topics, and returns the errors by topic. If the source
// does not support DescribeConfigs, mirrors are still created, unless the link is strict.
func (in *Input) readSourceConfigs(ctx context.Context, src *kafka.Cluster, topics []string) map[string]error {
	in.Explicit, in.Cleanup = make(map[string]map[string]string, len(topics)), make(map[string]string)
	if !createsWithConfigs(in.Link) {
		for _, name := range topics {
			in.Explicit[name] = map[string]string{}
		}
		return nil
	}
	errs := make(map[string]error)
	for chunk := range slices.Chunk(topics, topicsPerRequest) { // few topics' effective configs are in memory at a time
		for name, s := range configs.Read(ctx, src, chunk, nil, true) {
			if !in.Link.Configs.Sync && errors.Is(s.Err, kerr.TopicAuthorizationFailed) { // such a link does not need the ACL
				in.Explicit[name] = map[string]string{}
				continue
			}
			if s.Err != nil && (in.Link.Configs.Strict || !kafka.Unsupported(s.Err)) {
				errs[name] = topicError("read configs of", name, src.Name(), "DescribeConfigs", s.Err)
				continue
			}
			in.Explicit[name] = s.Explicit // nil if not known
			if _, set := s.Explicit[configs.KeyCleanup]; !set && limitsOf(s.Effective).Compacted() {
				in.Cleanup[name] = s.Effective[configs.KeyCleanup]
			}
		}
	}
	return errs
}
