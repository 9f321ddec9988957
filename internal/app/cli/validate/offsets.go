package validate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/shifts"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/topicsync"
)

// paddedPerSecond is about how many offsets one node pads on one target broker.
const paddedPerSecond = 6_000_000

// outlook is what to expect of a topic's offsets. The highest value of its partitions is the topic's.
type outlook int

const (
	canBeEqual outlook = iota
	notChecked
	mirrorAhead
	mirrorNotEmpty
	cannotPad
	tooManyHoles
	compacted
	transactional
	needsMarkers
)

// partitionFacts decide the outlook of a partition that is not shifted yet.
type partitionFacts struct {
	started, padding         bool
	compacted, transactional bool
	noDeleteRecords          bool  // the target or the cleanup.policy allows no padding
	fills, overBudget        bool  // markers are allowed, and the holes need too many
	off, holes               bool  // the link has markers: none, and a sample or a lane has found a hole
	from                     int64 // the highest source offset at which the copy may start
	dstStart, dstEnd         int64
	err                      error
}

func (f partitionFacts) outlook() outlook {
	switch {
	case f.off && (f.transactional || f.holes):
		return needsMarkers
	case f.transactional && !f.fills:
		return transactional
	case f.compacted && !f.fills:
		return compacted
	case f.overBudget:
		return tooManyHoles
	case f.err != nil:
		return notChecked
	case f.started, f.padding:
		return canBeEqual
	case f.dstEnd > f.dstStart:
		return mirrorNotEmpty
	case f.dstEnd > f.from:
		return mirrorAhead
	case f.noDeleteRecords && f.dstEnd < f.from && (!f.fills || f.from-f.dstEnd > model.MaxMarkers):
		return cannotPad
	}
	return canBeEqual
}

// toPad returns at most how many offsets are left to pad.
func (f partitionFacts) toPad() int64 {
	if f.started || f.noDeleteRecords || f.dstEnd > f.dstStart && !f.padding {
		return 0
	}
	return max(0, f.from-f.dstEnd)
}

// offsets says which topics of a link with offsets: preserve can keep their offsets, and how long the padding takes. It fails only for
// topics whose holes the link's own markers: none would leave unfilled.
func (c *mirrorCheck) offsets(ctx context.Context, wanted []topicsync.Wanted) {
	if !c.link.PreservesOffsets() || len(wanted) == 0 {
		return
	}
	what, all := "link "+c.link.Name+" offsets", len(wanted)
	wanted = c.withoutShifted(what, wanted)
	fills := !c.pair.dst.RefusesMarkers(ctx)
	facts := c.partitionFacts(ctx, wanted, fills)
	topics := make(map[outlook][]string)
	var padding []int64
	var unknown error
	for _, w := range wanted {
		worst := canBeEqual
		for _, f := range facts[w.Src.Name] {
			worst, unknown = max(worst, f.outlook()), cmp.Or(unknown, f.err)
			if n := f.toPad(); n > 0 {
				padding = append(padding, n)
			}
		}
		topics[worst] = append(topics[worst], w.Src.Name)
	}
	detail := fmt.Sprintf("%d of %s can have equal offsets", len(topics[canBeEqual]), phrase.Count(all, "topic"))
	if len(topics[canBeEqual]) > 0 {
		detail += " (" + phrase.List(topics[canBeEqual]) + ")"
		if !fills {
			detail += ", while no producer uses transactions"
		}
	}
	c.found = append(c.found, finding{What: what, Result: resultOK, Detail: phrase.Clauses(detail, paddingText(padding, len(c.dst.Brokers))), main: true})
	if !fills && c.link.Allows().Failover {
		c.add(what, resultWarning, c.withoutMarkers()+", so an unplanned failover has no reserve", c.markersAdvice())
	}
	for _, o := range slices.Sorted(maps.Keys(topics)) {
		if why, remedy := c.explain(o, unknown); why != "" {
			c.add(what, o.result(), phrase.ListUpTo(namedTopics, topics[o])+": "+why, remedy)
		}
	}
}

func (o outlook) result() string {
	if o == needsMarkers {
		return resultFailed
	}
	return resultWarning
}

func (c *mirrorCheck) withoutMarkers() string {
	if !c.link.WritesMarkers() {
		return "the link writes no markers"
	}
	return "the target refuses markers"
}

func (c *mirrorCheck) markersAdvice() string {
	return shifts.MarkersAdvice(c.link.Target, !c.link.WritesMarkers()).String()
}

// namedTopics is how many topics a finding about offsets names.
const namedTopics = 10

// withoutShifted removes the topics whose mirrors are shifted already. It reports them only if no failover verdict does.
func (c *mirrorCheck) withoutShifted(what string, wanted []topicsync.Wanted) []topicsync.Wanted {
	partitions := make(map[string]int)
	for _, w := range wanted {
		if len(w.Dst.Parts) > 0 {
			partitions[w.Src.Name] = len(w.Src.Parts)
		}
	}
	shifted := xslices.Filter(c.shifts.Compare(c.link, partitions, nil).Topics, func(t model.TopicOffsets) bool { return t.State == model.OffsetsShifted })
	if len(shifted) > 0 && !c.link.Allows().Failover {
		texts := xslices.Map(shifted, func(t model.TopicOffsets) string { return t.Topic + " " + t.Detail })
		c.add(what, resultWarning, phrase.ListUpTo(namedTopics, texts), shifts.RecreateAdvice(c.link.Name, c.link.Target).String())
	}
	names := xslices.Set(shifted, func(t model.TopicOffsets) string { return t.Topic })
	return xslices.Filter(wanted, func(w topicsync.Wanted) bool { return !names[w.Src.Name] })
}

func (c *mirrorCheck) explain(o outlook, unknown error) (why, remedy string) {
	recreate := "for equal offsets, delete the mirror on cluster " + c.link.Target + " before the link starts (kafka-topics.sh --delete); its records are lost"
	accept := model.CmdAcceptShift.With(c.link.Name).In("translate the offsets that are stored outside Kafka; once a shift shows, ", " accepts it").String()
	allow := phrase.Clauses(c.markersAdvice(), "otherwise "+accept)
	switch o {
	case notChecked:
		return "not checked: " + unknown.Error(), ""
	case mirrorAhead:
		return "will be shifted, because the empty mirror already ends above the source's start offset", recreate
	case mirrorNotEmpty:
		return "the mirror holds records, so it gets no padding, and an adoption keeps its shift", recreate
	case cannotPad:
		return "will be shifted, because padding needs DeleteRecords on the target, and delete in cleanup.policy", accept
	case tooManyHoles:
		return "will probably be shifted: by a sample, compaction has removed more records than a lane may replace with markers", accept
	case compacted:
		return "compacted, and " + c.withoutMarkers() + ", so offsets are shifted if the source removes a record before it is copied, or if the copy starts above offset 0 and cleanup.policy lacks delete", allow
	case transactional:
		return "will be shifted, because transaction markers take offsets on the source, and the target refuses markers", allow
	case needsMarkers:
		return "offsets: preserve needs markers for the holes that transactions or compaction have left, and the link has markers: none",
			"remove one of the two keys, or copy these topics with a link of their own"
	}
	return "", ""
}

// partitionFacts asks both clusters about the partitions of each source topic.
func (c *mirrorCheck) partitionFacts(ctx context.Context, wanted []topicsync.Wanted, fills bool) map[string][]partitionFacts {
	if len(wanted) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	var srcParts, dstParts []kafka.Part
	for _, w := range wanted {
		for p := range int32(len(w.Src.Parts)) {
			srcParts = append(srcParts, kafka.Part{Topic: w.Src.Name, Partition: p})
			if int(p) < len(w.Dst.Parts) {
				dstParts = append(dstParts, kafka.Part{Topic: w.Dst.Name, Partition: p})
			}
		}
	}
	src, dst, at := c.pair.src, c.pair.dst, kafka.AtEnd
	if c.link.StartsEarliest() {
		at = kafka.AtStart
	}
	from := src.ListOffsets(ctx, srcParts, at, false)
	var starts, ends map[kafka.Part]kafka.Offset
	if len(dstParts) > 0 {
		ends, starts = dst.ListOffsets(ctx, dstParts, kafka.AtEnd, false), dst.ListOffsets(ctx, dstParts, kafka.AtStart, false)
	}
	caps, capsErr := dst.Capabilities(ctx)
	cleanups := src.Cleanups(ctx, xslices.Map(wanted, func(w topicsync.Wanted) string { return w.Src.Name }))
	producers := src.DescribeProducers(ctx, srcParts) // only a hint, so errors are ignored
	off, budget := !c.link.WritesMarkers(), int64(model.MaxMarkers)
	if off {
		budget = 0
	}
	transactional := c.seen.TransactionalTopics()
	sampled := xslices.Filter(srcParts, func(p kafka.Part) bool { return (fills || off) && cleanups[p.Topic].Compacted })
	estimates := estimateHoles(ctx, src, sampled, budget, func(p kafka.Part) int64 {
		st, _ := c.view.Lane(model.Lane{Link: c.link.Name, Topic: p.Topic, Partition: p.Partition})
		return max(from[p].Offset, st.Cursor.Src)
	})
	out := make(map[string][]partitionFacts, len(wanted))
	for _, part := range srcParts {
		id, mirror := model.Lane{Link: c.link.Name, Topic: part.Topic, Partition: part.Partition}, kafka.Part{Topic: c.link.TargetTopic(part.Topic), Partition: part.Partition}
		_, exists := ends[mirror]
		_, started := c.view.Lane(id)
		holes := cmp.Or(estimates[part], &holeEstimate{})
		out[part.Topic] = append(out[part.Topic], partitionFacts{
			started: started && exists, padding: c.beingPadded(id, c.dst.Topics[mirror.Topic].ID, ends[mirror].Offset),
			compacted: cleanups[part.Topic].Compacted, transactional: !started && slices.ContainsFunc(producers[part].Active, usesTransactions),
			noDeleteRecords: capsErr == nil && !caps.Offers(kmsg.DeleteRecords) || cleanups[part.Topic].CompactedOnly,
			fills:           fills, overBudget: holes.overBudget(), off: off, holes: holes.found || transactional[part.Topic],
			from: from[part].Offset, dstStart: starts[mirror].Offset, dstEnd: ends[mirror].Offset,
			err: cmp.Or(from[part].Err, starts[mirror].Err, ends[mirror].Err, cleanups[part.Topic].Err, holes.err),
		})
	}
	return out
}

// usesTransactions also holds for the seal of a failover, so it says nothing about a lane that has started.
func usesTransactions(p kafka.Producer) bool {
	return p.TxnStart >= 0 || p.CoordinatorEpoch >= 0
}

// beingPadded reports whether the records of a lane's mirror, which has that id and end offset, can be its padding.
func (c *mirrorCheck) beingPadded(id model.Lane, mirror model.TopicID, end int64) bool {
	o, ok := c.view.Padding(id)
	return ok && o.Identity.DstTopic == c.link.TargetTopic(id.Topic) && !o.Identity.Dst.Differs(mirror) && end >= o.Origin.Dst
}

// paddingText estimates the time from the offsets of each partition. Brokers pad side by side, but a partition has one leader.
func paddingText(partitions []int64, brokers int) string {
	if len(partitions) == 0 {
		return "no padding is pending"
	}
	var total int64
	for _, n := range partitions {
		total += n
	}
	seconds := max(slices.Max(partitions), total/int64(max(1, brokers))) / paddedPerSecond
	return fmt.Sprintf("padding up to %s in %s takes about %s, and needs DELETE on the mirrors", phrase.GroupedCount(total, "offset"),
		phrase.GroupedCount(len(partitions), "partition"), time.Duration(max(1, seconds))*time.Second)
}
