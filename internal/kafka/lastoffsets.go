package kafka

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/xslices"
)

// OffsetFunc takes a group's committed offset.
type OffsetFunc func(group string, p Part, offset int64, metadata string)

// EachLastOffset passes on the committed offsets of groups, also those that an open transaction is about to change.
func EachLastOffset(ctx context.Context, c *Cluster, groups []string, take OffsetFunc) error {
	if len(groups) == 0 {
		return nil
	}
	coordinators, failed := c.Coordinators(ctx, groups)
	if len(failed) > 0 {
		return failed[slices.Min(slices.Collect(maps.Keys(failed)))]
	}
	for broker, left := range xslices.Group(groups, func(name string) int32 { return coordinators[name] }) {
		for len(left) > 0 {
			got, err := FetchLastOffsets(ctx, c, broker, left)
			if err != nil {
				return err
			}
			if len(got) == 0 {
				return fmt.Errorf("group %s is missing from its coordinator's response", left[0])
			}
			for _, g := range got {
				if err := eachOffset(g, take); err != nil {
					return fmt.Errorf("group %s: %w", g.Group, err)
				}
			}
			left = left[min(len(got), len(left)):]
		}
	}
	return nil
}

func eachOffset(g kmsg.OffsetFetchResponseGroup, take OffsetFunc) error {
	for _, t := range g.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return err
			}
			take(g.Group, Part{Topic: t.Topic, Partition: p.Partition}, p.Offset, *cmp.Or(p.Metadata, new(string)))
		}
	}
	return kerr.ErrorForCode(g.ErrorCode)
}
