package failback

import (
	"fmt"
	"slices"

	"lockstep/failover"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/topicsync"
)

// restoreFacts are the topics of a restore, and the runs and stops of their link.
type restoreFacts struct {
	link, dst  string // the names of the link and of its target cluster
	topics     []restoredTopic
	unfinished *model.FailoverRun // nil if no run is open
	stops      []offsetsync.Stop
	failedOver bool            // the whole link is stopped
	restoring  map[string]bool // by id: the stops that a restore wrote
}

// blockers lists the unfinished run, the stops and the missing mirrors that rule out the restore.
func (f restoreFacts) blockers() []string {
	out := []string{}
	if f.unfinished != nil && f.unfinished.State != model.RunPartly {
		out = append(out, (&failover.UnderwayError{Run: *f.unfinished}).Error())
	}
	for _, s := range f.stops {
		overlaps := slices.ContainsFunc(f.topics, func(t restoredTopic) bool { return slices.Contains(s.Topics, t.name) })
		switch {
		case s.Lifted:
		case len(s.Topics) == 0:
			out = append(out, fmt.Sprintf("link %s was failed over: lockstep failback run %[1]s without --topics recreates the missing topics", f.link))
		case overlaps && f.restoring[s.ID]:
			out = append(out, fmt.Sprintf("run %s is already restoring %s", s.ID, phrase.List(s.Topics)))
		case overlaps:
			out = append(out, wavesText(f.link, f.dst, s.Topics, f.failedOver))
		}
	}
	for _, t := range f.topics {
		if t.mirror.Err != nil {
			out = append(out, fmt.Sprintf("cluster %s does not have topic %s either: %v", f.dst, t.mirror.Name, t.mirror.Err))
		}
	}
	return out
}

// compactionBlocker returns why a topic that has new records cannot be restored, or "". limits and readErr are its mirror's.
func (t restoredTopic) compactionBlocker(dst string, limits topicsync.TopicLimits, readErr error) string {
	switch {
	case readErr != nil:
		return fmt.Sprintf("the configs of topic %s on cluster %s are not known: %v", t.mirror.Name, dst, readErr)
	case limits.Compacted():
		return fmt.Sprintf("topic %s is compacted, and another client has recreated it and written to it: old values would overwrite newer ones; stop its producers, and delete the topic again", t.name)
	}
	return ""
}
