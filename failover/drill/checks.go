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

// checkTranslation translates every group's committed offsets, and saves the translatable ones for later checks.
func (d *drill) checkTranslation(ctx context.Context, f *findings) (string, error) {
	if d.opts.NoGroups {
		return "groups.sync is false for this link", d.useLaneEnds(ctx)
	}
	groups, err := d.observer.Groups(ctx)
	if err != nil {
		return "", fmt.Errorf("read the groups of the source: %w", err)
	}
	ps, elsewhere := committedOffsets(groups, d.opts.Copied, f)
	want := make(map[checkpoint.Key]int64)
	for _, p := range ps {
		want[p.Key] = max(want[p.Key], p.src)
	}
	if len(want) == 0 {
		return "", errors.Join(errNoGroups, d.useLaneEnds(ctx))
	}
	d.lanes, err = d.observer.Lanes(ctx, want)
	if err != nil {
		return "", err
	}
	began := time.Now()
	translatable, n := translate(ps, d.lanes, f)
	d.translateTime = time.Since(began)
	d.offsets = translatable
	d.groupCount = len(byGroup(ps))
	text := fmt.Sprintf("%s of %s: %d exact", phrase.Count(len(ps), "committed offset"), phrase.Count(d.groupCount, "group"), n.exact)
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

// errNoGroups keeps an empty list of groups from passing: brokers also return one to a user without DESCRIBE on groups.
var errNoGroups = errors.New("no group has a committed offset in a topic of the link, or lockstep may not describe the source's groups")

// useLaneEnds uses the end of each lane's offset map in place of committed offsets, so that records are compared even without groups.
func (d *drill) useLaneEnds(ctx context.Context) (err error) {
	d.lanes, err = d.observer.Lanes(ctx, nil)
	if err != nil {
		return err
	}
	for k, l := range d.lanes {
		if l.Fault != nil {
			continue
		}
		end, _ := l.Map.End()
		d.offsets = append(d.offsets, groupOffset{Key: k, src: end})
	}
	sortOffsets(d.offsets)
	return nil
}

// maxCompareBytes bounds the bytes that checkRecords fetches from source and target together.
const maxCompareBytes = 128 << 20

// checkRecords compares the records around a sample of the committed offsets on both clusters.
func (d *drill) checkRecords(ctx context.Context, f *findings) (string, error) {
	if len(d.offsets) == 0 {
		return "", errors.New("there is no committed offset to check")
	}
	chosen := sample(d.offsets, d.opts.Seed, d.opts.Positions)
	var compared, equal int
	var bytesRead int64
	for _, p := range chosen {
		if bytesRead >= maxCompareBytes || ctx.Err() != nil {
			break
		}
		a, err := d.compare(ctx, p)
		if err != nil {
			f.add(NotRun, p.group, p.String(), err.Error())
			continue
		}
		compared++
		equal += a.equal
		bytesRead += a.bytes
		if len(a.differences) > 0 {
			f.add(Failed, p.group, p.String(), fmt.Sprintf("at source offset %d: %s", p.src, strings.Join(a.differences, "; ")))
		}
	}
	text := fmt.Sprintf("%s equal on both clusters, around %d of %s", phrase.Count(equal, "record"), compared, phrase.Count(len(d.offsets), "committed offset"))
	if compared < len(d.offsets) {
		text += fmt.Sprintf(" (seed %d)", d.opts.Seed)
	}
	if equal == 0 && len(*f) == 0 {
		return "", errors.New("no committed offset has records around it that both clusters hold")
	}
	return text, ctx.Err()
}

// comparison is the result of comparing the records around one offset.
type comparison struct {
	equal       int
	differences []string
	bytes       int64
}

// compare compares the records around an offset. It tries once more after a difference, since the logs change while they are read.
func (d *drill) compare(ctx context.Context, p groupOffset) (a comparison, err error) {
	for range 2 {
		latest, err := d.compareOnce(ctx, p)
		if err != nil {
			return a, err
		}
		latest.bytes += a.bytes
		a = latest
		if len(a.differences) == 0 {
			break
		}
	}
	return a, nil
}

// compareOnce reads the mirror first, so that the offset map and the source, which are read later, cover all of its records.
func (d *drill) compareOnce(ctx context.Context, p groupOffset) (comparison, error) {
	l := d.lanes[p.Key]
	srcFrom, dstFrom, at := l.around(p.src, recordsAround)
	dst, err := d.observer.Read(ctx, Target, checkpoint.Key{Topic: l.DstTopic, Partition: p.Partition}, dstFrom, at, recordsAround)
	if err != nil {
		return comparison{}, fmt.Errorf("read the target: %w", err)
	}
	if l, err = d.observer.Lane(ctx, p.Key); err != nil {
		return comparison{}, err
	}
	src, err := d.observer.Read(ctx, Source, p.Key, max(srcFrom, l.SrcStart), p.src, recordsAround)
	if err != nil {
		return comparison{}, fmt.Errorf("read the source: %w", err)
	}
	if src, err = l.asCopied(ctx, p.Topic, src); err != nil {
		return comparison{}, err
	}
	a := comparison{bytes: src.Bytes + dst.Bytes}
	a.equal, a.differences = l.compareWindows(src, dst)
	return a, nil
}
