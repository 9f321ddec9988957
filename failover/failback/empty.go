package failback

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/failover"
	"lockstep/internal/base/phrase"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// keyPolicy is the setting that tells whether a topic is compacted.
const keyPolicy = "cleanup.policy"

// canEmpty says why empty is certain to fail, so that a plan can say it before anything is changed.
func (j *job) canEmpty(ctx context.Context) error {
	topics, old := j.oldTopics(), j.Forth.Src
	if len(topics) == 0 {
		return nil
	}
	if err := old.Require(ctx, kmsg.DeleteRecords, kmsg.DescribeConfigs); err != nil {
		return err
	}
	described, _ := old.DescribeTopics(ctx, kafka.AnyBroker, topics, keyPolicy) // empty reports a failure
	var changes []kafka.TopicChange
	for _, d := range described {
		if policy, _ := d.Value(keyPolicy); policy == "compact" {
			changes = append(changes, kafka.TopicChange{Topic: d.Name, Configs: map[string]*string{keyPolicy: new("compact,delete")}})
		}
	}
	if len(changes) == 0 {
		return nil
	}
	results, _ := old.AlterTopics(ctx, true, changes...)
	if r := results.Failed(); kafka.Rejects(r.Err) || errors.Is(r.Err, kerr.TopicAuthorizationFailed) {
		return fmt.Errorf("topic %s is only compacted, and its %s cannot be changed: %w", r.Name, keyPolicy, r.Explained())
	}
	return nil
}

// empty deletes what the old source holds of the topics that are copied back.
func (j *job) empty(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
	before := make(map[kafka.Part]int64)
	for _, l := range j.turning() {
		if l.there && l.End > l.start {
			before[l.old] = l.End
		}
	}
	compacted, err := j.openCompacted(ctx, run)
	if err != nil {
		return failover.Result{}, err
	}
	for p, o := range j.Forth.Src.DeleteRecords(ctx, before) {
		if o.Err != nil {
			return failover.Result{}, fmt.Errorf("delete the records of %s on cluster %s: %w", p, j.Forth.Src.Name(), o.Err)
		}
	}
	if err := j.setPolicy(ctx, compacted, "compact"); err != nil {
		return failover.Result{}, err
	}
	return failover.Result{Detail: phrase.Count(len(before), "partition") + " emptied"}, nil
}

// openCompacted lets records be deleted from topics that are only compacted, which brokers refuse. The names are kept before, so
// that the next try closes what this one has opened.
func (j *job) openCompacted(ctx context.Context, run *model.FailoverRun) ([]string, error) {
	names, err := failover.KeptOf[string](j.Forth.Journal, run.ID, keptOpened)
	if err != nil {
		return nil, err
	}
	described, err := j.Forth.Src.DescribeTopics(ctx, kafka.AnyBroker, j.oldTopics(), keyPolicy)
	for _, d := range described {
		if errors.Is(d.Err, kerr.TopicAuthorizationFailed) {
			err = d.Err
		}
		if policy, _ := d.Value(keyPolicy); policy == "compact" && !slices.Contains(names, d.Name) {
			names = append(names, d.Name)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("read the topic configs of cluster %s: %w", j.Forth.Src.Name(), err)
	}
	if len(names) == 0 {
		return nil, nil
	}
	if err := failover.KeepAll(ctx, j.hold, keptOpened, names); err != nil {
		return nil, err
	}
	return names, j.setPolicy(ctx, names, "compact,delete")
}

func (j *job) setPolicy(ctx context.Context, topics []string, policy string) error {
	if len(topics) == 0 {
		return nil
	}
	if err := alterTopics(ctx, j.Forth.Src, map[string]*string{keyPolicy: &policy}, topics...); err != nil {
		return fmt.Errorf("set %s of %s on cluster %s to %s: %w", keyPolicy, phrase.List(topics), j.Forth.Src.Name(), policy, err)
	}
	return nil
}
