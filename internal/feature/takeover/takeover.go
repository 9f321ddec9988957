// Package takeover decides whether a lane may resume after another program's copy, and where. It checks that the program has
// stopped, finds how far back the link's groups need the offset map, and has package adopt compare the records. It only reads.
package takeover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/base/phrase"
	"lockstep/internal/feature/adopt"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
	"lockstep/replicator/batch"
)

// requestTimeout bounds one round of requests, or the reading of one of Kafka Connect's topics.
const requestTimeout = 30 * time.Second

// ErrRules refuses to match the lanes of a link with rules.
var ErrRules = errors.New("a link with rules adopts no existing copy, because that copy was not masked by them")

// Options are what a matcher needs to know of the link's lanes.
type Options struct {
	// Started reports whether the link has stored state for a lane.
	Started func(model.Lane) bool
	// Adopting says that an operator asked for a take-over. Without it an empty partition waits only for a program that is seen to copy it.
	Adopting bool
}

// Matcher matches the lanes of one link. Its methods may be called by many goroutines at once.
type Matcher struct {
	Options
	src, dst *kafka.Cluster
	link     func() config.Link
	codecs   func() (*batch.Codecs, error)
	quiet    time.Duration // see checkWriters

	groups recent[groupOffsets]
	stored recent[map[checkpoint.Key]int64]
}

// New returns a matcher. link returns the link's current configuration.
func New(src, dst *kafka.Cluster, link func() config.Link, o Options) *Matcher {
	codecs := sync.OnceValues(func() (*batch.Codecs, error) { return batch.NewCodecs(batch.MaxDecompressed) })
	return &Matcher{Options: o, src: src, dst: dst, link: link, codecs: codecs, quiet: quietFor}
}

// Prepare checks the targets of lanes, with requests that all of them share, and returns one result for each.
func (m *Matcher) Prepare(ctx context.Context, reqs []replicator.MatchRequest) []replicator.PreparedMatch {
	out := make([]replicator.PreparedMatch, len(reqs))
	if m.link().HasRules() {
		for i := range out {
			out[i].Err = ErrRules
		}
		return out
	}
	compacted := sync.OnceValue(func() map[string]bool { return m.compacted(ctx, reqs) })
	targets, unchecked := m.checkWriters(ctx, reqs)
	for i, t := range targets {
		out[i].Err, out[i].Unchecked = t.err, unchecked
		if t.end >= 0 && !reqs[i].Empty {
			out[i].Run = func(ctx context.Context) (replicator.Match, error) {
				return m.match(ctx, reqs[i], t.end, compacted()[reqs[i].Lane.Topic])
			}
		}
	}
	m.resumeEmpty(ctx, reqs, targets, out)
	return out
}

// resumeEmpty sets where the lanes with an empty target resume, if MirrorMaker 2's stored offsets say so.
func (m *Matcher) resumeEmpty(ctx context.Context, reqs []replicator.MatchRequest, targets []target, out []replicator.PreparedMatch) {
	link := m.link()
	var parts []kafka.Part
	var at []int
	for i, r := range reqs {
		if r.Empty && out[i].Err == nil && (link.Start == "latest" || m.Adopting && link.StartsEarliest() && targets[i].end > 0) {
			parts, at = append(parts, srcPart(r)), append(at, i)
		}
	}
	if len(parts) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	stored, err := m.readStoredOffsets(ctx) // not a recent result: MirrorMaker 2 stores them as it stops
	for n, s := range logscan.Spans(ctx, m.src, parts, false) {
		o := &out[at[n]]
		offset, ok := stored[checkpoint.Key{Topic: s.Topic, Partition: s.Partition}]
		o.Err = err
		if ok {
			o.Err = s.Err
			o.ResumeAt = adopt.Request{Source: adopt.Log{Start: s.Start, End: s.End}, Stored: offset}.StoredResume()
		}
	}
}

func srcPart(r replicator.MatchRequest) kafka.Part {
	return kafka.Part{Topic: r.Lane.Topic, ID: r.Identity.Src, Partition: r.Lane.Partition}
}

func dstPart(r replicator.MatchRequest) kafka.Part {
	return kafka.Part{Topic: r.Identity.DstTopic, ID: r.Identity.Dst, Partition: r.Lane.Partition}
}

// compacted returns the source topics of which either side is compacted. A topic whose configs cannot be read counts as not
// compacted: its missing records are then listed.
func (m *Matcher) compacted(ctx context.Context, reqs []replicator.MatchRequest) map[string]bool {
	mirrors := make(map[string]string)
	for _, r := range reqs {
		mirrors[r.Lane.Topic] = r.Identity.DstTopic
	}
	src, dst := m.src.Cleanups(ctx, slices.Collect(maps.Keys(mirrors))), m.dst.Cleanups(ctx, slices.Collect(maps.Values(mirrors)))
	out := make(map[string]bool, len(mirrors))
	for topic, mirror := range mirrors {
		out[topic] = src[topic].Compacted || dst[mirror].Compacted
	}
	return out
}

// match compares one partition whose target ends at dstEnd.
func (m *Matcher) match(ctx context.Context, r replicator.MatchRequest, dstEnd int64, compacted bool) (replicator.Match, error) {
	codecs, err := m.codecs()
	if err != nil {
		return replicator.Match{}, fmt.Errorf("set up codecs: %w", err)
	}
	req := adopt.Request{Codecs: codecs, Compacted: compacted, Uncommitted: m.link().Isolation == "read_uncommitted", FromStart: m.link().StartsEarliest(), Stored: -1}
	req.Source, req.Target, err = m.logs(ctx, r, dstEnd)
	if err != nil {
		return replicator.Match{}, err
	}
	groups, err := m.groups.get(ctx, m.readGroups)
	if err != nil {
		return replicator.Match{}, err
	}
	key, notes := checkpoint.Key{Topic: r.Lane.Topic, Partition: r.Lane.Partition}, []model.MatchNote{}
	req.From = req.Source.Start
	if !r.Whole {
		req.From, notes = max(req.From, groups.oldest(key, req.Source.End)), groups.notes(key)
	}
	stored, _ := m.stored.get(ctx, m.readStoredOffsets) // only a hint
	if offset, ok := stored[key]; ok {
		req.Stored = offset
	}
	res, more, err := compare(ctx, req)
	if errors.Is(err, adopt.ErrNoMatch) || errors.Is(err, adopt.ErrAmbiguous) {
		return replicator.Match{}, fmt.Errorf("target %s %w: %w", req.Target.Part, replicator.ErrUnmatched, err)
	}
	if err != nil {
		return replicator.Match{}, fmt.Errorf("compare records: %w", err)
	}
	match := matchOf(req, res, append(notes, more...))
	groups.target.judge(key, &match)
	return match, nil
}

// logs lists the bounds of both logs just before they are read, since retention moves them.
func (m *Matcher) logs(ctx context.Context, r replicator.MatchRequest, dstEnd int64) (src, dst adopt.Log, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	src = adopt.Log{Cluster: kafka.Bulk{Cluster: m.src}, Part: srcPart(r), Partitions: partitionsOf(m.src, r.Lane.Topic)}
	dst = adopt.Log{Cluster: kafka.Bulk{Cluster: m.dst}, Part: dstPart(r), End: dstEnd, Partitions: partitionsOf(m.dst, r.Identity.DstTopic)}
	list := func(l adopt.Log, at int64) int64 {
		o := l.Cluster.ListOffsets(ctx, []kafka.Part{l.Part}, at, false)[l.Part]
		if o.Err != nil {
			err = cmp.Or(err, fmt.Errorf("list the offsets of %s on cluster %s: %w", l.Part, l.Cluster.Name(), o.Err))
		}
		return o.Offset
	}
	dst.Start, src.Start, src.End = min(list(dst, kafka.AtStart), dstEnd), list(src, kafka.AtStart), list(src, kafka.AtEnd)
	return src, dst, err
}

func partitionsOf(c *kafka.Cluster, topic string) func(context.Context) int {
	return func(ctx context.Context) int {
		meta, _ := c.Metadata(ctx, topic) // only for a hint
		return len(meta.Topics[topic].Parts)
	}
}

func matchOf(req adopt.Request, res adopt.Result, notes []model.MatchNote) replicator.Match {
	srcFrom, dstFrom := res.Map.Start()
	out := replicator.Match{Map: res.Map,
		Match: model.Match{ResumeAt: res.Next, SourceEnd: req.Source.End, TargetEnd: req.Target.End, MappedFrom: srcFrom, BytesRead: res.Bytes, Notes: notes}}
	for _, n := range res.Notes {
		out.Notes = append(out.Notes, model.MatchNote{Kind: string(n.Kind), Source: [2]int64{n.Source.From, n.Source.To},
			Target: [2]int64{n.Target.From, n.Target.To}, Records: n.Records, Text: n.String()})
	}
	if res.Misplaced != "" {
		out.Notes = append(out.Notes, model.MatchNote{Kind: "misplaced", Text: res.Misplaced})
	}
	if res.Absent > 0 {
		out.Notes = append(out.Notes, model.MatchNote{Kind: "compacted", Records: res.Absent,
			Text: phrase.GroupedCount(res.Absent, "record") + " without a copy, which compaction may have removed; after the take-over, lockstep verify checks the latest record of each key"})
	}
	nothingOlder := slices.ContainsFunc(res.Notes, func(n adopt.Note) bool { return n.Kind == adopt.Older })
	if req.Target.Start < dstFrom && !nothingOlder {
		out.Unmapped = &offsetsync.Unmapped{SrcFrom: req.Source.Start, SrcTo: srcFrom, DstFrom: req.Target.Start}
	}
	if surplus := (dstFrom - req.Target.Start) - (srcFrom - req.Source.Start); out.Unmapped != nil && surplus > 0 {
		out.Notes = append(out.Notes, model.MatchNote{Kind: "not_compared", Target: [2]int64{req.Target.Start, dstFrom},
			Text: fmt.Sprintf("target offsets %d to %d were not compared; they are %s more than the source has before offset %d, so they may hold duplicates or records that it has deleted",
				req.Target.Start, dstFrom-1, phrase.Grouped(surplus), srcFrom)})
	}
	return out
}
