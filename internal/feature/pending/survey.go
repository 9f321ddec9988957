package pending

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/checkpoint"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/cut"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
)

const (
	surveyTimeout = 30 * time.Second
	// The time between two surveys grows with the source's partitions, all of which a metadata response describes.
	shortestPace     = 200 * time.Millisecond
	longestPace      = 5 * time.Second
	pacePerPartition = 500 * time.Microsecond
)

// survey is an observation of the source, with what else is read between its last stable offsets and its high watermarks. A cut
// whose limits reach those high watermarks includes every transaction that any of it stems from.
type survey struct {
	cut.Observation
	at    time.Time
	scope Scope
	parts []kafka.Part // of the link and of __consumer_offsets, in order; nil if they could not be listed
	pace  time.Duration
	err   error

	wantsGroups bool
	groups      []cut.Commit // all committed offsets

	names     names
	open      map[kafka.Part]int64 // to name
	uncovered []int64              // to name

	passed *position // what the lanes had passed when it began; may be nil
}

// errNewPartitions says that a survey found other partitions than it was given.
var errNewPartitions = errors.New("topics or partitions have changed")

// take fills in the survey, given the partitions of the one before. After an error, Stable has those that could be listed.
func (v *survey) take(ctx context.Context, src *kafka.Cluster, known []kafka.Part) {
	ctx, cancel := context.WithTimeout(kafka.SkipSilent(ctx), surveyTimeout)
	defer cancel()
	v.err = v.listStable(ctx, src, known)
	if v.err == nil && v.wantsGroups {
		v.err = v.readGroups(ctx, src)
	}
	if v.err == nil && v.wantsGroups { // their transactions may have written to a partition that is new since
		v.err = v.listPartitions(ctx, src, known)
	}
	if v.err == nil {
		v.High, v.err = list(ctx, src, known, kafka.AtEnd, false)
	}
	if v.err == nil {
		v.names = v.names.renewed(ctx, src, v.open, v.uncovered)
	}
}

// listStable lists the last stable offsets, and then the partitions.
func (v *survey) listStable(ctx context.Context, src *kafka.Cluster, known []kafka.Part) error {
	stable, listErr := list(ctx, src, known, kafka.AtEnd, true)
	err := v.listPartitions(ctx, src, known)
	if err == nil { // otherwise the offsets may be those of other topics
		v.Stable = stable
	}
	return cmp.Or(err, listErr)
}

func (v *survey) listPartitions(ctx context.Context, src *kafka.Cluster, known []kafka.Part) error {
	meta, err := src.Metadata(ctx)
	if err != nil {
		return err
	}
	if v.scope.Cluster != "" && meta.ClusterID != v.scope.Cluster {
		return errOtherCluster
	}
	parts := []kafka.Part{}
	v.pace = shortestPace
	for _, name := range slices.Sorted(maps.Keys(meta.Topics)) {
		topic := meta.Topics[name]
		v.pace = min(v.pace+time.Duration(len(topic.Parts))*pacePerPartition, longestPace)
		switch {
		case name != cut.OffsetsTopic && (topic.Internal || !v.scope.copies(name)):
		case topic.Err != nil:
			return fmt.Errorf("describe topic %s: %w", name, topic.Err)
		default:
			parts = append(parts, logscan.PartsOf(topic)...)
		}
	}
	v.parts = parts
	if !slices.Equal(parts, known) {
		return errNewPartitions
	}
	return nil
}

var errOtherCluster = errors.New("the source is not the cluster that was copied")

func isOffsets(p kafka.Part) bool { return p.Topic == cut.OffsetsTopic }

// list returns the offsets that could be listed, and the first error.
func list(ctx context.Context, src *kafka.Cluster, parts []kafka.Part, at int64, committed bool) (_ cut.Offsets, first error) {
	out := make(cut.Offsets, len(parts))
	if len(parts) == 0 {
		return out, nil
	}
	got := src.ListOffsets(ctx, parts, at, committed)
	for _, p := range parts {
		if err := got[p].Err; err == nil {
			out[nameOf(p)] = max(got[p].Offset, 0)
		} else if first == nil {
			first = fmt.Errorf("list the offsets of %s: %w", p, err)
		}
	}
	return out, first
}

// readGroups reads the last committed offsets of the link's groups, also where a transaction is about to change them.
func (v *survey) readGroups(ctx context.Context, src *kafka.Cluster) error {
	all, err := checkpoint.Observe(ctx, src, v.scope.Syncs)
	if err := cmp.Or(err, all.Incomplete()); err != nil {
		return fmt.Errorf("read the groups: %w", err)
	}
	if len(all.Groups) > 0 && !slices.ContainsFunc(v.parts, isOffsets) {
		return whyHidden(ctx, src)
	}
	names := xslices.Filter(slices.Collect(maps.Keys(all.Groups)), func(name string) bool {
		return len(all.Groups[name].Offsets)+len(all.Groups[name].Unstable) > 0
	})
	return kafka.EachLastOffset(ctx, src, names, func(group string, p kafka.Part, offset int64, metadata string) {
		v.groups = append(v.groups, cut.Commit{Key: cut.Key{Group: group, Partition: nameOf(p)}, Offset: offset, Metadata: metadata})
	})
}

// whyHidden is for a source that has groups, and did not list __consumer_offsets. Cuts would lack their offsets.
func whyHidden(ctx context.Context, src *kafka.Cluster) error {
	meta, err := src.Metadata(ctx, cut.OffsetsTopic)
	switch cause := meta.Topics[cut.OffsetsTopic].Err; {
	case errors.Is(cause, kerr.TopicAuthorizationFailed), errors.Is(cause, kerr.UnknownTopicOrPartition):
		return giveUp("the source has groups, but does not show %s: %v", cut.OffsetsTopic, cause)
	default: // the first group has just created it
		return cmp.Or(err, cause, errNewPartitions)
	}
}
