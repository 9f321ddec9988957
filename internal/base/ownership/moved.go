// Package ownership decides which cluster owns a topic, a committed offset, an ACL or a quota while a link keeps running after
// a wave: a failover of some topics. All code that writes to the target consults it. Read moved.go first.
//
// Ownership follows from the state topic alone, as package linkstate reads it. It does not depend on the state of a lane, on the old source's current
// contents, or on the configuration's selection.
package ownership

import (
	"maps"
	"slices"
)

// Moved are the topics that waves have failed over, by their names on the source. Their records, partitions, configs and schemas
// belong to the target, as do the committed offsets in them.
type Moved map[string]bool

// Topics returns the moved topics in order.
func (m Moved) Topics() []string { return slices.Sorted(maps.Keys(m)) }
