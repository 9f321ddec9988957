package soakcheck

import (
	"fmt"
	"slices"
	"time"
)

// History is what happened before the failover.
type History struct {
	Source, Target map[Lane][]Record
	Deleted        map[string]time.Time // when topics were deleted on the source
	Mirrored       map[Lane]time.Time   // when the target first had each partition
	Moments        []Moment             // in order
	Reports        []Report
	CutTopic       string // its lanes wait for cuts, and so for every lane that a Loss has stopped
	// HoleTopics have lanes that write markers for each hole, and so may take holeTime for each record of a backlog.
	HoleTopics []string
	Losses     []Loss
	Wave       Wave // zero if there was none
}

// Wave is a failover of one topic.
type Wave struct {
	Topic        string
	Began, Ended time.Time
}

// Copies reports whether the link should still copy a topic.
func (h *History) Copies(topic string) bool {
	_, deleted := h.Deleted[topic]
	return !deleted && topic != h.Wave.Topic
}

// Damaged reports whether an unclean election, or its repair, has changed the logs of a lane since a time.
func (h *History) Damaged(lane Lane, since time.Time) bool {
	return slices.ContainsFunc(h.Losses, func(l Loss) bool { return l.changed(lane) && l.Ended.After(since) })
}

// Moment is what really was at one poll of both clusters.
type Moment struct {
	At time.Time
	// Disturbed says that lanes may have to wait: Kafka still counts on a broker that is away, a leader has just moved, or a
	// node has just left or returned.
	Disturbed  bool
	TargetDown bool // a failover could not finish
	// BelowMinISR says that a partition of the target has fewer than two replicas in sync that respond.
	BelowMinISR bool
	// NoController says that a target broker cannot forward requests to the active controller, so no topic may be created.
	NoController bool
	Leaderless   bool // a broker that responds names no leader for some partition
	NodeAway     bool
	Routine      bool // nothing but a rolling restart of brokers or an election is under way
}

// wait is the time for which a record certainly was readable on the source and not on the target.
type wait struct {
	offset      int64
	from, until time.Time
}

// waits returns one for each record that the source had. A record that compaction removed waits until a later one arrives.
func (h *History) waits(lane Lane) []wait {
	end := h.Moments[len(h.Moments)-1].At
	if deleted, ok := h.Deleted[lane.Topic]; ok {
		end = deleted
	}
	absent := map[int]time.Time{}
	for _, r := range slices.Backward(h.Target[lane]) {
		absent[r.ID] = r.Absent
	}
	waits := make([]wait, len(h.Source[lane]))
	for i, r := range slices.Backward(h.Source[lane]) {
		if at, ok := absent[r.ID]; ok && at.Before(end) {
			end = at
		}
		waits[i] = wait{offset: r.Offset, from: r.Seen, until: end}
	}
	return waits
}

// between returns the moments from one time to another, both included.
func (h *History) between(from, until time.Time) []Moment {
	search := func(t time.Time) int {
		i, _ := slices.BinarySearchFunc(h.Moments, t, func(m Moment, t time.Time) int { return m.At.Compare(t) })
		return i
	}
	i := search(from)
	return h.Moments[i:max(i, search(until.Add(1)))]
}

// undisturbed returns the longest run of moments between two times in which nothing kept a lane from copying.
func (h *History) undisturbed(lane Lane, from, until time.Time) (longest []Moment) {
	ms, start := h.between(from, until), 0
	mirrored, ok := h.Mirrored[lane]
	for i, m := range ms {
		if m.Disturbed || h.waitsForCut(lane, m.At) || m.NoController && (!ok || m.At.Before(mirrored)) {
			start = i + 1
		} else if run := ms[start : i+1]; span(run) > span(longest) {
			longest = run
		}
	}
	return longest
}

func (h *History) waitsForCut(lane Lane, at time.Time) bool {
	return lane.Topic == h.CutTopic && slices.ContainsFunc(h.Losses, func(l Loss) bool { return l.OnTarget && at.After(l.Began) && at.Before(l.Ended) })
}

func span(ms []Moment) time.Duration {
	if len(ms) == 0 {
		return 0
	}
	return ms[len(ms)-1].At.Sub(ms[0].At)
}

// Stall is a time in which a lane did not copy a record although both clusters were ready for it.
type Stall struct {
	Lane     Lane
	Offset   int64
	From     time.Time
	Duration time.Duration
}

func (s Stall) String() string {
	return fmt.Sprintf("%s did not copy offset %d for %s from %s", s.Lane, s.Offset, s.Duration.Round(100*time.Millisecond), clock(s.From))
}

// holeTime is what two round trips to a busy target may take.
const holeTime = 400 * time.Millisecond

// LongestStalls returns the longest stall while all nodes ran, and the longest while one was away. Each can be too short by two
// intervals between polls.
func (h *History) LongestStalls() (allNodes, nodeAway Stall) {
	for lane := range h.Source {
		waits := h.waits(lane)
		for i, w := range waits {
			run := h.undisturbed(lane, w.from, w.until)
			stalled := span(run)
			if stalled > 0 && slices.Contains(h.HoleTopics, lane.Topic) {
				stalled -= holeTime * time.Duration(len(pending(waits[:i], run[0].At)))
			}
			longest := &allNodes
			if slices.ContainsFunc(run, func(m Moment) bool { return m.NodeAway }) {
				longest = &nodeAway
			}
			if stalled > longest.Duration {
				*longest = Stall{Lane: lane, Offset: w.offset, From: run[0].At, Duration: stalled}
			}
		}
	}
	return allNodes, nodeAway
}

func clock(t time.Time) string { return t.Format("15:04:05.000") }
