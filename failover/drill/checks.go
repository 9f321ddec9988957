package drill

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/base/phrase"
)

// translation finds out where every group would go on.
func (d *drill) translation(ctx context.Context, f *findings) (string, error) {
	if d.o.NoGroups {
		return "groups.sync is false for this link", d.ends(ctx)
	}
	groups, err := d.see.Groups(ctx)
	if err != nil {
		return "", fmt.Errorf("read the groups of the source: %w", err)
	}
	ps, elsewhere := standing(groups, d.o.Copied, f)
	want := make(map[checkpoint.Key]int64)
	for _, p := range ps {
		want[p.Key] = max(want[p.Key], p.src)
	}
	if len(want) == 0 {
		return "", errors.Join(errNoGroups, d.ends(ctx))
	}
	d.lanes, err = d.see.Lanes(ctx, want)
	if err != nil {
		return "", err
	}
	began := time.Now()
	good, n := translate(ps, d.lanes, f)
	d.translates, d.positions, d.groups = time.Since(began), good, len(byGroup(ps))
	text := fmt.Sprintf("%s of %s: %d exact", phrase.Count(len(ps), "committed offset"), phrase.Count(d.groups, "group"), n.exact)
	for _, more := range []struct {
		n    int
		what string
	}{{n.holes, "resume at the next copied record"}, {n.before, "are before the first copied record"}, {elsewhere, "more in topics that the link does not copy"}} {
		if more.n > 0 {
			text += fmt.Sprintf(", %d %s", more.n, more.what)
		}
	}
	return text, nil
}

// errNoGroups is no success: a user that may not see groups is shown none.
var errNoGroups = errors.New("no group has a committed offset in a topic of the link, or lockstep may not describe the source's groups")

// ends takes the ends of all lanes for positions, where there are no groups: records can be compared all the same.
func (d *drill) ends(ctx context.Context) (err error) {
	d.lanes, err = d.see.Lanes(ctx, nil)
	if err != nil {
		return err
	}
	for k, l := range d.lanes {
		if l.Fault != nil {
			continue
		}
		end, _ := l.Map.End()
		d.positions = append(d.positions, position{Key: k, src: end})
	}
	sortPositions(d.positions)
	return nil
}

// maxBytes bounds what a drill reads of the topics' records, both sides together.
const maxBytes = 128 << 20

// records reads the records around positions on both clusters and compares them.
func (d *drill) records(ctx context.Context, f *findings) (string, error) {
	if len(d.positions) == 0 {
		return "", errors.New("there is no committed offset to check")
	}
	chosen := choose(d.positions, d.o.Seed, d.o.Positions)
	var looked, equal int
	var read int64
	for _, p := range chosen {
		if read >= maxBytes || ctx.Err() != nil {
			break
		}
		a, err := d.compare(ctx, p)
		if err != nil {
			f.add(NotRun, p.group, p.String(), err.Error())
			continue
		}
		looked, equal, read = looked+1, equal+a.equal, read+a.bytes
		if len(a.differences) > 0 {
			f.add(Failed, p.group, p.String(), fmt.Sprintf("at source offset %d: %s", p.src, strings.Join(a.differences, "; ")))
		}
	}
	text := fmt.Sprintf("%s equal on both clusters, around %d of %s", phrase.Count(equal, "record"), looked, phrase.Count(len(d.positions), "committed offset"))
	if looked < len(d.positions) {
		text += fmt.Sprintf(" (seed %d)", d.o.Seed)
	}
	if equal == 0 && len(*f) == 0 {
		return "", errors.New("no committed offset has records around it that both clusters hold")
	}
	return text, ctx.Err()
}

// answer is what a comparison found.
type answer struct {
	equal       int
	differences []string
	bytes       int64
}

// compare looks at a position, and once more where something differs: logs move meanwhile.
func (d *drill) compare(ctx context.Context, p position) (a answer, err error) {
	for range 2 {
		again, err := d.compareOnce(ctx, p)
		if err != nil {
			return a, err
		}
		again.bytes += a.bytes
		if a = again; len(a.differences) == 0 {
			break
		}
	}
	return a, nil
}

// compareOnce reads the copy first: what it holds, the source has had before.
func (d *drill) compareOnce(ctx context.Context, p position) (answer, error) {
	l := d.lanes[p.Key]
	srcFrom, dstFrom, at := l.around(p.src, nearby)
	dst, err := d.see.Read(ctx, Target, checkpoint.Key{Topic: l.DstTopic, Partition: p.Partition}, dstFrom, at, nearby)
	if err != nil {
		return answer{}, fmt.Errorf("read the target: %w", err)
	}
	if l, err = d.see.Lane(ctx, p.Key); err != nil {
		return answer{}, err
	}
	src, err := d.see.Read(ctx, Source, p.Key, max(srcFrom, l.SrcStart), p.src, nearby)
	if err != nil {
		return answer{}, fmt.Errorf("read the source: %w", err)
	}
	if src, err = l.asCopied(ctx, p.Topic, src); err != nil {
		return answer{}, err
	}
	a := answer{bytes: src.Bytes + dst.Bytes}
	a.equal, a.differences = l.agree(src, dst)
	return a, nil
}
