package configs

import (
	"cmp"
	"context"
	"log/slog"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/kafka"
	"lockstep/topicsync/drift"
)

// Options are the dependencies of a Part.
type Options struct {
	Source, Target *kafka.Cluster
	Journal        *Journal
	// CanTrim reports whether Lockstep may delete records from a target topic. Only then does the topic get unlimited retention.
	CanTrim func(dst string) bool
	// TrimForbidden returns the error by which the target forbids every user to trim a topic; nil if only an ACL is missing. Optional.
	TrimForbidden func(dst string) error
	// Copied reports whether the link has started to copy to a topic. Optional.
	Copied func(drift.Topic) bool
	// Adopted reports whether the link took a topic over from another program. Optional.
	Adopted func(drift.Topic) bool
	// Recreated compares source topics that have no id with their mirrors. It returns, by name, nil for those that were recreated and
	// the error for those that cannot be compared. Optional.
	Recreated func(context.Context, []drift.Topic) map[string]error
	Logger    *slog.Logger
}

// Part is the part of topic sync that syncs topic configs. It implements drift.Part.
type Part struct {
	o   Options
	log *slog.Logger

	rejections *rejectionCache
	defaults   *BrokerDefault

	compareLock chan struct{} // a cancellable lock, held while topics are compared; guards upstreams
	upstreams   *upstreams
}

// New returns a Part. It does no I/O.
func New(o Options) *Part {
	return &Part{o: o, log: cmp.Or(o.Logger, slog.New(slog.DiscardHandler)), rejections: newRejectionCache(), defaults: NewBrokerDefault(o.Target),
		compareLock: make(chan struct{}, 1), upstreams: &upstreams{c: o.Source}}
}

// Kind implements drift.Part.
func (p *Part) Kind() drift.Kind { return drift.Config }

// Pass implements drift.Part. With configs.sync false it changes nothing before a promotion, but still stores the source's
// configs and reports differences.
func (p *Part) Pass(ctx context.Context, s drift.Scope) drift.Outcome {
	p.rejections.expire(s.Now)
	if s.Order != nil && !s.Order.DryRun {
		p.rejections.reset() // the operator may have fixed the cause
	}
	if s.Order != nil && len(s.Order.Topics) > 0 {
		s.Topics = slices.DeleteFunc(slices.Clone(s.Topics), func(t drift.Topic) bool { return !s.Order.Covers(t.Src) })
	}
	r, err := p.run(ctx, s, regularPass)
	switch {
	case err != nil:
		return drift.Outcome{Condition: drift.Unreachable, Why: err.Error()}
	case r.observesOnly():
		return drift.Outcome{Condition: drift.Off, Items: r.items}
	}
	return r.outcome()
}

// Forget clears the cached rejections, so that the next pass retries those changes, for example after Lockstep's configuration
// has changed.
func (p *Part) Forget() { p.rejections.reset() }

// Trimming returns an error if a cluster lacks the APIs that trimming needs, so that no ACL would allow it.
func Trimming(ctx context.Context, dst *kafka.Cluster) error {
	return dst.Require(ctx, kmsg.DeleteRecords, kmsg.DescribeConfigs)
}
