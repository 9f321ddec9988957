package checkpoint

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/internal/model"
)

// unknownMark stands for a high watermark that could not be read, or that is below the lane's cursor. It never counts as copied.
const unknownMark = -1

// logTimeout bounds a request about the source's logs, so that one unreachable leader does not delay all groups.
const logTimeout = 5 * time.Second

// watermarks are the source's high watermarks of all selected partitions at one time, ordered by topic. A pipeline's offsets
// that were read before them may be committed once the lanes have copied up to them.
type watermarks []topicMarks

type topicMarks struct {
	topic string
	id    model.TopicID
	ends  []int64 // by partition
}

// readWatermarks reads the high watermarks of the selected topics, including partitions without a lane. The lanes must have
// been read before: a cursor beyond a high watermark then shows that the log was truncated or replaced, and that the two
// cannot be compared yet.
func readWatermarks(ctx context.Context, sides Sides, topics map[string]sourceTopic, selects func(string) bool, lanes map[Key]Lane) watermarks {
	var marks watermarks
	var keys []Key
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		if !selects(name) {
			continue
		}
		t := topics[name]
		marks = append(marks, topicMarks{name, t.id, make([]int64, t.partitions)})
		for p := range t.partitions {
			keys = append(keys, Key{name, p})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	ends := sides.Ends(ctx, keys)
	for _, t := range marks {
		for p := range t.ends {
			k := Key{t.topic, int32(p)}
			end, ok := ends[k]
			if !ok || end > 0 && end < mapEnd(lanes[k]) {
				end = unknownMark
			}
			t.ends[p] = end
		}
	}
	return marks
}

// complete fills in unknown high watermarks from later ones, which cover at least the same records.
func (w watermarks) complete(later watermarks) {
	for _, t := range w {
		if !slices.Contains(t.ends, unknownMark) {
			continue
		}
		i := slices.IndexFunc(later, func(l topicMarks) bool { return l.topic == t.topic && l.id == t.id })
		for p, end := range t.ends {
			if i >= 0 && end == unknownMark && p < len(later[i].ends) {
				t.ends[p] = later[i].ends[p]
			}
		}
	}
}

// copied reports whether the partition never had a record, or the lane's stored cursor has reached its high watermark. On a
// read_committed link the cursor stops at the first open transaction and moves over markers, so every transaction that was
// open has then ended.
func (t topicMarks) copied(partition int, l Lane) bool {
	end := t.ends[partition]
	return end == 0 || end > 0 && l.Held == "" && !t.id.Differs(l.SrcID) && mapEnd(l) >= end
}

// copied reports whether everything below the high watermarks is on the target.
func (w watermarks) copied(lanes map[Key]Lane) bool {
	for _, t := range w {
		for p := range t.ends {
			if !t.copied(p, lanes[Key{t.topic, int32(p)}]) {
				return false
			}
		}
	}
	return true
}

// missing describes the partitions that are not copied far enough. It names one, preferably a stopped one, and counts the others.
func (w watermarks) missing(lanes map[Key]Lane) string {
	text := ""
	stopped := false
	n := 0
	for _, t := range w {
		for p := range t.ends {
			l := lanes[Key{t.topic, int32(p)}]
			if t.copied(p, l) {
				continue
			}
			n++
			if stops := l.Held != "" || l.Waits != ""; text == "" || stops && !stopped {
				text, stopped = t.missing(p, l), stops
			}
		}
	}
	switch {
	case n == 2:
		text += ", and 1 more partition"
	case n > 2:
		text += fmt.Sprintf(", and %d more partitions", n-1)
	}
	return text
}

func (t topicMarks) missing(partition int, l Lane) string {
	k, end := Key{t.topic, int32(partition)}, t.ends[partition]
	if end == unknownMark {
		return fmt.Sprintf("the high watermark of %s on the source", k)
	}
	why := fmt.Sprintf("copied up to %d", mapEnd(l))
	switch {
	case l.Held != "":
		why = "its lane is stopped: " + string(l.Held)
	case l.Waits != "":
		why = l.Waits
	case l.Map == nil:
		why = "its lane has not started"
	case t.id.Differs(l.SrcID):
		why = "the topic was recreated"
	}
	return fmt.Sprintf("%s to be copied up to offset %d (%s)", k, end, why)
}
