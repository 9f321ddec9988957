package failback

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/failover"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/replicator/batch"
	"lockstep/topicsync/configs"
)

// errInexact says that records were removed or their timestamps replaced during a restore. A restore maps offsets by counting
// records, so it turns off retention, compaction and LogAppendTime, but a tool that manages topic configs can turn them on
// again at any time.

var errInexact = errors.New("the restore is not exact")

// inexactError returns the error for a partition that has to be restored from the start.
func (a *appender) inexactError(m appendRange, why string) error {
	return fmt.Errorf("%w in %s: %s; pause the tool that manages the topic's configs on both clusters, "+
		"delete topic %s on cluster %s (records that only it has are lost), then resume", errInexact, m.to, why, m.to.Topic, a.to.Name())
}

const whyRemoved = "the topic or its mirror has lost records since they were copied, as by retention or compaction"

// checkBatch fails if the broker has compacted a restored batch or replaced its timestamps.
func (a *appender) checkBatch(m appendRange, h batch.Header) error {
	switch {
	case a.isRestore && h.LogAppend():
		return a.inexactError(m, "message.timestamp.type was set to LogAppendTime, which replaced timestamps")
	case a.isRestore && !h.Dense():
		return a.inexactError(m, whyRemoved)
	}
	return nil
}

// checkLast checks that the last record of earlier attempts equals want, the mirror's record at the same count. A restore
// resumes by skipping that many records, which is wrong if either log has lost some.
func (a *appender) checkLast(ctx context.Context, m appendRange, appended appendedRecords, want batch.Record) error {
	last := appended.spans[len(appended.spans)-1]
	compared := logscan.Compared(want.Timestamp >= 0) &^ logscan.Headers
	for r, err := range records(ctx, a.to, a.codecs, m.to, last.Src+last.N-1, last.Src+last.N, false) {
		if err != nil || logscan.DigestOf(r).Differences(logscan.DigestOf(want), compared) == 0 {
			return err
		}
	}
	return a.inexactError(m, whyRemoved)
}

// prepare creates the topics and suspends their retention again, since another client may have undone either, and waits until
// the source's brokers apply that. It keeps other configs, such as a max.message.bytes that an operator has raised.
func (r *restorer) prepare(ctx context.Context, run *model.FailoverRun) error {
	if err := r.suspendRetention(ctx, run); err != nil {
		return err
	}
	src := r.Forth.Src
	meta, err := src.Metadata(ctx, r.choices.Topics...)
	if err != nil {
		return fmt.Errorf("describe the topics of cluster %s: %w", src.Name(), err)
	}
	written := make(map[string]map[string]string)
	for _, t := range r.topics {
		written[t.name] = keepAllConfigs(r.Forth.Settings(t.name))
		if len(meta.Topics[t.name].Parts) < len(t.mirror.Parts) {
			err = r.makeTopic(ctx, t, len(meta.Brokers))
		} else {
			err = alterTopics(ctx, src, setConfigs(written[t.name]), t.name)
		}
		if err != nil {
			return fmt.Errorf("prepare topic %s on cluster %s: %w", t.name, src.Name(), err)
		}
	}
	configs.Await(ctx, src, written)
	return r.awaitTopicLeaders(ctx)
}

// step is the Do of a failover.Action.
type step = func(context.Context, *model.FailoverRun) (failover.Result, error)

// orCopyAgain wraps a step that follows the copy. If a resumed run finds a topic inexact, or deleted as inexactError advises,
// it repeats the copy and join steps, and then do.
func (r *restorer) orCopyAgain(do step) step {
	return func(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {
		result, err := do(ctx, run)
		if r.copied || !errors.Is(err, errInexact) && !errors.Is(err, kerr.UnknownTopicOrPartition) {
			return result, err
		}
		for _, earlier := range []step{r.copyRecords, r.storeOffsetMaps} {
			if _, err := earlier(ctx, run); err != nil {
				return failover.Result{}, err
			}
		}
		return do(ctx, run)
	}
}
