package standby

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/config"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/internal/when"
)

// WithPeriod returns a staging link with a period's times as its Start and StopAt.
func WithPeriod(link config.Link, p model.Period) config.Link {
	if link.Allows().Slices && !p.From.IsZero() {
		link.Start = when.Text(p.From)
	}
	if link.Allows().Slices && !p.To.IsZero() {
		link.StopAt = when.Text(p.To)
	}
	return link
}

// SliceOf returns the link with the Start and StopAt that apply to a source topic now. The caller runs View.
func (s *State) SliceOf(link config.Link, topic string) config.Link {
	return WithPeriod(link, s.Slices.Period(topic)).ForTopic(topic)
}

// periodOf resolves a link's Start and StopAt against the current time. A value that is not a time, such as earliest, gives zero.
func periodOf(link config.Link) model.Period {
	now := time.Now()
	start, _ := when.ParseStart(link.Start, time.UTC, now)
	stop, _ := when.ParseStop(link.StopAt, time.UTC, now)
	return model.Period{From: start.From(now), To: stop.From(now)}
}

// CheckPeriod returns why a link cannot copy a period.
func CheckPeriod(link config.Link, p model.Period) error {
	if p.IsZero() {
		return nil
	}
	if !link.Allows().Slices {
		return model.Refused(fmt.Errorf("link %s is a standby link, which must be an exact copy; --from and --to need purpose: staging", link.Name))
	}
	link = WithPeriod(link, p)
	if t := periodOf(link); !t.To.IsZero() && !t.From.Before(t.To) {
		return model.Refused(fmt.Errorf("link %s would copy nothing %s; give both --from and --to", link.Name, SliceText(link)))
	}
	return nil
}

// SliceText describes a link's Start and StopAt. A day is shown with the time that it resolves to.
func SliceText(link config.Link) string {
	resolved := func(text string, at time.Time) string {
		if _, err := when.ParseMoment(text, time.Now()); err != nil && !at.IsZero() {
			return when.Text(at) + " (" + text + ")"
		}
		return text
	}
	t := periodOf(link)
	if link.StopAt == "" {
		return "from " + resolved(link.Start, t.From)
	}
	return "from " + resolved(link.Start, t.From) + " to " + resolved(link.StopAt, t.To)
}

// LostKeys warns that a slice omits records of a compacted topic, and with them keys that other topics may refer to.
type LostKeys struct{ Topic, Detail, Remedy string }

// KeyCheck finds the compacted topics in which a staging link's start or stop_at omits records.
type KeyCheck struct {
	Source *kafka.Cluster
	// Slice returns the link with the Start and StopAt of a source topic.
	Slice func(topic string) config.Link
	// Started returns the source offset at which a lane has started. If it is nil, Start counts from now.
	Started func(kafka.Part) (int64, bool)
}

// Run checks source topics. It skips those that the source does not describe, since the lanes report such errors.
func (c KeyCheck) Run(ctx context.Context, topics []string) (found []LostKeys) {
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	topics = slices.DeleteFunc(slices.Clone(topics), func(topic string) bool {
		link := c.Slice(topic)
		return !link.Allows().Slices || link.StartsEarliest() && link.StopAt == ""
	})
	cleanups := c.Source.Cleanups(ctx, topics)
	maps.DeleteFunc(cleanups, func(_ string, c kafka.Cleanup) bool { return !c.Compacted })
	if len(cleanups) == 0 {
		return nil
	}
	topics = slices.Sorted(maps.Keys(cleanups))
	meta, _ := c.Source.Metadata(ctx, topics...)
	for _, topic := range topics {
		parts := xslices.Map(meta.Topics[topic].Parts, func(p kafka.PartMeta) kafka.Part { return kafka.Part{Topic: topic, Partition: p.Partition} })
		link := c.Slice(topic)
		older := c.omitsOlder(ctx, link, parts)
		newer := c.omitsNewer(ctx, link, parts)
		if older || newer {
			found = append(found, lostKeys(link, topic, older, newer))
		}
	}
	return found
}

func (c KeyCheck) omitsOlder(ctx context.Context, link config.Link, parts []kafka.Part) bool {
	if link.StartsEarliest() {
		return false
	}
	t := periodOf(link)
	at := kafka.AtEnd
	if !t.From.IsZero() {
		at = t.From.UnixMilli()
	} else if link.StartsLast() > 0 && !t.To.IsZero() {
		at = t.To.UnixMilli()
	}
	// Compaction does not move the log start offset, so the oldest record is found by its timestamp.
	oldest, _ := logscan.FirstAt(ctx, c.Source, parts, 0, false)
	starts, _ := logscan.FirstAt(ctx, c.Source, parts, at, false)
	ends := c.Source.ListOffsets(ctx, parts, kafka.AtEnd, false)
	return slices.ContainsFunc(parts, func(p kafka.Part) bool {
		start := starts[p]
		if start.Err == nil && start.Offset < 0 {
			start = ends[p]
		}
		from, known := start.Offset-link.StartsLast(), start.Err == nil
		if c.Started != nil {
			from, known = c.Started(p)
		}
		return known && oldest[p].Err == nil && 0 <= oldest[p].Offset && oldest[p].Offset < from
	})
}

func (c KeyCheck) omitsNewer(ctx context.Context, link config.Link, parts []kafka.Part) bool {
	if link.StopAt == "" {
		return false
	}
	stops, _ := logscan.FirstAt(ctx, c.Source, parts, periodOf(link).To.UnixMilli(), false)
	return slices.ContainsFunc(parts, func(p kafka.Part) bool { return stops[p].Err == nil && stops[p].Offset >= 0 })
}

func lostKeys(link config.Link, topic string, older, newer bool) LostKeys {
	which, keys := "older and newer", "start: earliest and stop_at: never"
	if !newer {
		which = "older"
	} else if !older {
		which = "newer"
	}
	if link.StopAt == "" {
		keys = "start: earliest"
	} else if link.StartsEarliest() {
		keys = "stop_at: never"
	}
	rule := "add a rule for the topic with " + keys
	if i := link.RuleIndex(topic); i >= 0 {
		rule = fmt.Sprintf("give rules[%d] %s", i, keys)
	}
	return LostKeys{Topic: topic, Remedy: rule + "; then refresh the link",
		Detail: fmt.Sprintf("topic %s is compacted, and the slice leaves out %s records, so keys that other topics refer to may be missing", topic, which)}
}
