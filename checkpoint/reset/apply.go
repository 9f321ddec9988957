package reset

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"lockstep/checkpoint"
	"lockstep/internal/base/parallel"
	"lockstep/internal/base/xslices"
)

// Offsets reads and writes the committed offsets of one cluster's groups. [Cluster] implements it.
type Offsets interface {
	Reread(ctx context.Context, groups []string) checkpoint.Picture
	Commit(ctx context.Context, group string, offsets map[checkpoint.Key]checkpoint.Committed) (map[checkpoint.Key]error, error)
	Delete(ctx context.Context, group string, keys []checkpoint.Key) error
}

// Counts are the totals of one Apply.
type Counts struct {
	Written  int // commits and deletions that the cluster acknowledged
	Verified int // of those: read back from the cluster as they were written
}

// commitsAtOnce bounds how many groups are written at the same time.
const commitsAtOnce = 16

// Apply carries out the moves that are not refused. It reads the groups again, and refuses moves whose offset has changed or
// whose group is now active. It passes the rest to keep, which stores the old offsets; if keep fails, nothing is written. Then
// it writes the offsets and reads them back. The returned moves have the outcomes.
func Apply(ctx context.Context, o Offsets, cluster string, moves []Move, keep func([]Move) error) ([]Move, Counts, error) {
	out := append([]Move(nil), moves...)
	refuseChanged(ctx, o, cluster, out)
	refuseWholeGroups(out)
	todo := xslices.Filter(out, Move.viable)
	if len(todo) == 0 {
		return out, Counts{}, nil
	}
	if err := keep(todo); err != nil {
		return nil, Counts{}, fmt.Errorf("store the old offsets: %w", err)
	}
	writeMoves(ctx, o, out)
	return out, verify(ctx, o, out), nil
}

// viable reports whether a move has neither been refused nor failed.
func (m Move) viable() bool { return m.Refused == "" && m.Error == "" }

// refuseChanged reads the groups again, and refuses the moves whose group or committed offset has changed since the plan.
func refuseChanged(ctx context.Context, o Offsets, cluster string, moves []Move) {
	now := Input{Cluster: cluster, Groups: o.Reread(ctx, viableGroups(moves))}
	for i := range moves {
		m := &moves[i]
		if !m.viable() {
			continue
		}
		m.Refused = now.refusal(m.Group)
		if m.Refused != "" {
			continue
		}
		g := now.Groups.Groups[m.Group]
		if err := g.Unstable[m.Key]; err != nil {
			m.Refused = fmt.Sprintf("an open transaction is about to change the offset: %v", err)
		} else if current := committedOffset(g, m.Key); current != m.Old {
			m.Refused = fmt.Sprintf("the committed offset changed to %s since the plan was made: %s", offsetText(current), memberlessCommits)
		}
	}
}

func viableGroups(moves []Move) []string {
	names := make(map[string]bool)
	for _, m := range moves {
		if m.viable() {
			names[m.Group] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

func committedOffset(g checkpoint.Group, k checkpoint.Key) int64 {
	if c, ok := g.Offsets[k]; ok {
		return c.Offset
	}
	return -1
}

func offsetText(off int64) string {
	if off < 0 {
		return "no offset"
	}
	return fmt.Sprint(off)
}

// writeMoves writes the viable moves, several groups at a time. It sets Error or Refused on those that fail.
func writeMoves(ctx context.Context, o Offsets, moves []Move) {
	byGroup := make(map[string][]*Move)
	for i := range moves {
		if moves[i].viable() {
			byGroup[moves[i].Group] = append(byGroup[moves[i].Group], &moves[i])
		}
	}
	groups := slices.Collect(maps.Keys(byGroup))
	parallel.For(len(groups), commitsAtOnce, func(i int) {
		commitOffsets(ctx, o, groups[i], byGroup[groups[i]])
		deleteOffsets(ctx, o, groups[i], byGroup[groups[i]])
	})
}

func commitOffsets(ctx context.Context, o Offsets, group string, ms []*Move) {
	offsets := make(map[checkpoint.Key]checkpoint.Committed)
	for _, m := range ms {
		if m.New >= 0 {
			offsets[m.Key] = checkpoint.Committed{Offset: m.New, LeaderEpoch: -1, Metadata: m.Metadata}
		}
	}
	if len(offsets) == 0 {
		return
	}
	denied, err := o.Commit(ctx, group, offsets)
	for _, m := range ms {
		if m.New < 0 {
			continue
		}
		switch why := errors.Join(err, denied[m.Key]); {
		case why == nil:
		case checkpoint.RefusedForMembers(why):
			m.Refused = fmt.Sprintf("the group became active: stop its members first (%v)", why)
		default:
			m.Error = why.Error()
		}
	}
}

func deleteOffsets(ctx context.Context, o Offsets, group string, ms []*Move) {
	var keys []checkpoint.Key
	for _, m := range ms {
		if m.New < 0 && m.Old >= 0 {
			keys = append(keys, m.Key)
		}
	}
	if len(keys) == 0 {
		return
	}
	if err := o.Delete(ctx, group, keys); err != nil {
		for _, m := range ms {
			if m.New < 0 {
				m.Error = err.Error()
			}
		}
	}
}

// verify reads the written offsets back. A failover relies on them, so an acknowledgement is not enough.
func verify(ctx context.Context, o Offsets, moves []Move) (c Counts) {
	observed := o.Reread(ctx, viableGroups(moves))
	for i := range moves {
		m := &moves[i]
		if !m.viable() {
			continue
		}
		c.Written++
		g, ok := observed.Groups[m.Group]
		current := committedOffset(g, m.Key)
		switch {
		case observed.Failed[m.Group] != nil:
			m.Error = fmt.Sprintf("written, but not read back: %v", observed.Failed[m.Group])
		case !ok && observed.Partial != nil:
			m.Error = fmt.Sprintf("written, but not read back: %v", observed.Partial)
		case current != m.New:
			m.Error = fmt.Sprintf("written, but read back as %s; probably %s", offsetText(current), memberlessCommits)
		default:
			m.Done = true
			c.Verified++
		}
	}
	return c
}
