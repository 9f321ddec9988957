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

// Preview returns what a link would create and grow on the target, which has that many brokers, and what the target would
// reject of it. It sends only validate-only requests.
func Preview(ctx context.Context, link config.Link, src, dst *kafka.Cluster, wanted []Wanted, brokers int) []Result {
	in := Input{Link: link, Wanted: wanted, Brokers: brokers, Mirror: newMirror(ctx, link, dst, configs.NewBrokerDefault(dst), true)}
	var missing []string
	for _, w := range wanted {
		if !w.Exists && w.Src.Err == nil {
			missing = append(missing, w.Src.Name)
		}
	}
	errs := in.readSource(ctx, src, missing)
	results := creator{dst: dst, batch: new(topicsPerRequest), validateOnly: true}.apply(ctx, Plan(in))
	for _, name := range missing {
		if errs[name] != nil {
			results = append(results, Result{Action: Action{Kind: Create, Topic: name, DstTopic: link.TargetTopic(name)}, Err: errs[name]})
		}
	}
	return results
}

// newMirror says what the configs of new topics depend on. mayTrim says that no deletion of records has been denied.
func newMirror(ctx context.Context, link config.Link, dst *kafka.Cluster, defaults *configs.BrokerDefault, mayTrim bool) configs.Mirror {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	initial := link.Configs
	initial.Sync = createsWithConfigs(link)
	follows, err := initial.Filter()
	m := configs.Mirror{Link: link.Name, Exclude: func(key string) bool { return initial.Sync && (err != nil || !follows(key)) }, MinISR: defaults.MinISR(ctx)}
	// Without DescribeConfigs no pass can give a mirror the source's retention, and the target's default could be shorter.
	m.Open = link.Configs.Sync && link.Configs.Retention == "open" &&
		(mayTrim && configs.Trimming(ctx, dst) == nil || dst.Require(ctx, kmsg.DescribeConfigs) != nil)
	return m
}

// createsWithConfigs reports whether new mirrors get the source's configs. MirrorMaker 2 sets them even if it does not sync them.
func createsWithConfigs(link config.Link) bool {
	return link.Configs.Sync || link.MirrorMaker.HasPolicy()
}

// readSource fills in the configs of source topics whose mirrors are to be created, and returns the errors by topic. A source that
// does not offer DescribeConfigs is copied all the same, unless the link is strict.
func (in *Input) readSource(ctx context.Context, src *kafka.Cluster, topics []string) map[string]error {
	in.Explicit, in.Cleanup = make(map[string]map[string]string, len(topics)), make(map[string]string)
	if !createsWithConfigs(in.Link) {
		for _, name := range topics {
			in.Explicit[name] = map[string]string{}
		}
		return nil
	}
	errs := make(map[string]error)
	for some := range slices.Chunk(topics, topicsPerRequest) { // few topics' effective configs are in memory at a time
		for name, s := range configs.Read(ctx, src, some, nil, true) {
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
