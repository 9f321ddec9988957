package failback

import (
	"fmt"

	"lockstep/internal/feature/linkstate"
	"lockstep/topicsync"
)

// blockers lists what rules the restore out in the link's state, and the mirrors that are missing.
func (r *restorer) blockers(state linkstate.State) []string {
	out := []string{}
	if refusal := state.Check(linkstate.RunRestore, r.choices.Topics...); refusal != nil {
		out = append(out, refusal.Error())
	}
	for _, t := range r.topics {
		if t.mirror.Err != nil {
			out = append(out, fmt.Sprintf("cluster %s does not have topic %s either: %v", state.Link.Target, t.mirror.Name, t.mirror.Err))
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
