package shifts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

var explanations = map[model.ShiftCause]string{
	model.ShiftMapped:       "the link mapped offsets earlier",
	model.ShiftNotPadded:    "a mirror whose records cannot be deleted gets no padding",
	model.ShiftAhead:        "the mirror already ended above the source's start",
	model.ShiftAdopted:      "the mirror already held records",
	model.ShiftHoles:        "transactions or compaction left offsets without a record, and no markers took them",
	model.ShiftTooManyHoles: "more offsets have no record than a lane may fill with markers",
	model.ShiftTakenAhead:   "the markers of a backlog, or another producer, took offsets ahead of the records",
	model.ShiftGap:          "source records were skipped or deleted before they were copied",
	model.ShiftTruncated:    "the source lost records that were copied",
	model.ShiftSeal:         "a seal or a reserve took offsets",
	model.ShiftForeign:      "another producer wrote to the mirror",
	model.ShiftFailback:     "the two logs had different ends at a failback",
}

// Explain returns a cause as a clause that can follow "because".
func Explain(c model.ShiftCause) string { return cmp.Or(explanations[c], "of "+string(c)) }

// Curable reports whether a new mirror would not be shifted for the same cause.
func Curable(c model.ShiftCause) bool {
	return c != model.ShiftHoles && c != model.ShiftTooManyHoles && c != model.ShiftNotPadded
}

// Cause returns why a topic is shifted. A cause that a new mirror would not cure comes first.
func Cause(t model.TopicOffsets) model.ShiftCause {
	if i := slices.IndexFunc(t.Partitions, func(p model.PartitionShift) bool { return !Curable(p.Cause) }); i >= 0 {
		return t.Partitions[i].Cause
	}
	return Worst(t).Cause
}

// RecreateAdvice returns the steps that give a topic equal offsets. It names the target cluster, since a failback swaps the roles.
func RecreateAdvice(link, target string) model.Advice {
	return model.CmdRebuildAll.With(link).In("to make a topic equal, delete its mirror on cluster "+target+" (kafka-topics.sh --delete), "+
		"which loses the records that only the mirror has; when its lanes have stopped as target_lost, run ", "")
}

// MarkersAdvice says what hole markers and the reserve need on a cluster. off says that the link has markers: none.
func MarkersAdvice(cluster string, off bool) model.Advice {
	if off {
		return model.Say("remove markers: none from the configuration if all consumers skip markers")
	}
	return model.Say("markers need WriteTxnMarkers, and ALTER on the cluster resource of " + cluster + " (CLUSTER_ACTION before Kafka 3.8)")
}

// AcknowledgeAdvice returns the command that acknowledges topics: by name if they are few, and otherwise all of the link.
func AcknowledgeAdvice(link string, topics []string) model.Advice {
	const before = "if no consumer needs the same offsets, "
	if len(topics) > 3 {
		return model.CmdAcceptShift.With(link).In(before, " lists all shifted topics and accepts them")
	}
	c := model.CmdAcceptShift.On(model.Lane{Link: link, Topic: topics[0]})
	c.Action.Order.Topics = topics
	for _, topic := range topics[1:] {
		c.Line += " " + link + ":" + topic
	}
	return c.In(before, " accepts the shift")
}

// Worst returns the partition that skips most records, or else repeats most, or else became equal at the highest offset.
func Worst(t model.TopicOffsets) (w model.PartitionShift) {
	for _, p := range t.Partitions {
		if cmp.Or(cmp.Compare(min(w.Shift, 0), min(p.Shift, 0)), cmp.Compare(p.Shift, w.Shift), cmp.Compare(p.EqualFrom, w.EqualFrom)) > 0 {
			w = p
		}
	}
	return w
}

// Amount returns the numbers of a topic's worst partition: "by -40 in partition 2", or "from offset 17 in partition 0".
func Amount(t model.TopicOffsets) string {
	w := Worst(t)
	amount := fmt.Sprintf("by %+d", w.Shift)
	if w.Shift == 0 {
		amount = fmt.Sprintf("from offset %d", w.EqualFrom)
	}
	switch {
	case len(t.Partitions) == 1:
		return fmt.Sprintf("%s in partition %d", amount, w.Partition)
	case w.Shift == 0:
		return fmt.Sprintf("%s or earlier in %d partitions", amount, len(t.Partitions))
	}
	return fmt.Sprintf("by up to %+d in %d partitions", w.Shift, len(t.Partitions))
}

func describe(t model.TopicOffsets, pending int) string {
	switch {
	case t.Acknowledged != nil:
		return fmt.Sprintf("shifted %s (%s), acknowledged", Amount(t), Cause(t))
	case t.State == model.OffsetsShifted:
		return fmt.Sprintf("shifted %s (%s)", Amount(t), Cause(t))
	case t.State == model.OffsetsPending:
		return "pending in " + phrase.Count(pending, "partition")
	case t.State == model.OffsetsEqualFrom:
		return "equal " + Amount(t)
	}
	return "equal"
}

// Summary counts the topics in one line: "12 topics equal, 1 topic shifted".
func Summary(o *model.Offsets) string {
	var parts []string
	count := func(n int, state string) {
		if n > 0 {
			parts = append(parts, phrase.GroupedCount(n, "topic")+" "+state)
		}
	}
	count(o.Equal, "equal")
	count(o.EqualFrom, "equal from an offset on")
	count(o.Shifted, "shifted")
	count(o.Acknowledged, "shifted and acknowledged")
	count(o.Pending, "pending")
	return cmp.Or(strings.Join(parts, ", "), "no topics yet")
}
