package mm2

import (
	"cmp"

	"lockstep/config"
)

// Names makes the topics' names as MirrorMaker 2's replication policies do: DefaultReplicationPolicy and
// IdentityReplicationPolicy name their own topics alike.
type Names struct {
	Source, Target string // the clusters' names, which are MirrorMaker's aliases
	Separator      string // replication.policy.separator; "" is a dot
	NoSeparator    bool   // the separator is the empty string
	// CheckpointsTopic and OffsetSyncsTopic replace the names that the policies make.
	CheckpointsTopic, OffsetSyncsTopic string
}

// NamesOf returns the names of a link's topics.
func NamesOf(l config.Link) Names {
	m := l.MirrorMaker
	return Names{Source: l.Source, Target: l.Target, Separator: m.Sep(), NoSeparator: m.Sep() == "", CheckpointsTopic: m.CheckpointsTopic, OffsetSyncsTopic: m.OffsetSyncsTopic}
}

func (n Names) sep() string {
	if n.NoSeparator {
		return ""
	}
	return cmp.Or(n.Separator, ".")
}

// Checkpoints is the name of the checkpoints topic, which is on the target.
func (n Names) Checkpoints() string {
	return cmp.Or(n.CheckpointsTopic, n.Source+n.sep()+"checkpoints"+n.sep()+"internal")
}

// OffsetSyncs is the topic of offset syncs. It carries the name of the cluster that it is not on.
func (n Names) OffsetSyncs(onSource bool) string {
	other := n.Source
	if onSource {
		other = n.Target
	}
	return cmp.Or(n.OffsetSyncsTopic, "mm2-offset-syncs"+n.sep()+other+n.sep()+"internal")
}

// Heartbeats is the name of the topic for the link's own heartbeats. It has no separator.
func (n Names) Heartbeats() string { return heartbeats }

// RemoteHeartbeats is the topic, on the target, by which Java's readers find out that the source is upstream of it: in
// MirrorMaker a copy of the source's own heartbeats.
func (n Names) RemoteHeartbeats() string { return n.Source + n.sep() + heartbeats }

const heartbeats = "heartbeats"
