// Package ownership decides which cluster owns a topic, a committed offset, an ACL or a quota while a link keeps running after
// a wave: a failover of some topics. All code that writes to the target consults it. Read moved.go first.
//
// Ownership follows from the state topic alone. It does not depend on the state of a lane, on the old source's current
// contents, or on the configuration's selection.
package ownership

import (
	"maps"
	"slices"
	"strings"

	"lockstep/internal/model"
)

// Moved are the topics that waves have failed over, by their names on the source. Their records, partitions, configs and schemas
// belong to the target, as do the committed offsets in them.
type Moved map[string]bool

// Of returns the moved topics among a link's pauses.
func Of(pauses []model.Pause) Moved { return stopped(pauses, IsWave) }

// Stopped returns the topics that the link must leave alone: the moved ones, and those that are being restored.
func Stopped(pauses []model.Pause) map[string]bool {
	return stopped(pauses, func(p model.Pause) bool { return p.Final })
}

// IsWave reports whether a pause marks a moved topic, as opposed to one that a restore has stopped in the same way.
func IsWave(p model.Pause) bool {
	return p.Final && !strings.HasPrefix(p.By, string(model.KindFailback))
}

func stopped(pauses []model.Pause, match func(model.Pause) bool) map[string]bool {
	topics := make(map[string]bool)
	for _, p := range pauses {
		if match(p) {
			topics[p.Topic] = true
		}
	}
	return topics
}

// Topics returns the moved topics in order.
func (m Moved) Topics() []string { return slices.Sorted(maps.Keys(m)) }
