package failover

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/topicsync"
)

// Inventory lists the source's topics and consumer groups. The verdict starts from it, so that it also names what never reached
// the target.
type Inventory struct {
	// Topics are all topics of the source but the brokers' own. It is nil when they were never listed.
	Topics map[string]SourceTopic
	// Groups leaves out the groups that the stored committed offsets (checkpoint.Bases) describe completely. An excluded or
	// unreadable group has an empty entry. Groups is nil when the groups were never listed.
	Groups map[string]SourceGroup
	// GroupsError says why the last attempt to read the groups failed although the source was reachable.
	GroupsError string
	// Members has the groups whose members do not use the classic protocol; nil if there is none.
	Members  map[string]MemberKind
	Evidence Evidence
}

// SourceTopic is one topic of the source.
type SourceTopic struct {
	Partitions int `json:"partitions,omitempty"`
	// Grown is when the topic appeared or last gained partitions; zero if that was before the first listing.
	Grown time.Time `json:"grown,omitzero"`
	// Problem says why the link cannot copy a topic that it selects, and Remedy what to do about it.
	Problem string `json:"problem,omitempty"`
	Remedy  string `json:"remedy,omitempty"`
}

// SourceGroup is one consumer group of the source.
type SourceGroup struct {
	// Type is set for a group that keeps no committed offsets.
	Type    checkpoint.GroupType `json:"type,omitempty"`
	Streams bool                 `json:"streams,omitempty"` // a Kafka Streams application
	// Unsynced are its committed offsets that lockstep does not commit on the target.
	Unsynced []SourceOffset `json:"unsynced,omitempty"`
}

// SourceOffset is a committed offset on the source, and why it is not synced.
type SourceOffset struct {
	Topic     string           `json:"t"`
	Partition int32            `json:"p"`
	Offset    int64            `json:"o"`
	State     checkpoint.State `json:"s,omitempty"` // "" for one that the running link has not seen yet
	Resume    ResumeOffset     `json:"r,omitzero"`  // lets a failover commit the offset without the source
}

func (o SourceOffset) key() checkpoint.Key {
	return checkpoint.Key{Topic: o.Topic, Partition: o.Partition}
}

func (g SourceGroup) equal(o SourceGroup) bool {
	return g.Type == o.Type && g.Streams == o.Streams && slices.Equal(g.Unsynced, o.Unsynced)
}

// WithTopics returns the inventory with the topics as the running link sees them at time now.
func (inv Inventory) WithTopics(topics []topicsync.TopicStatus, now time.Time) Inventory {
	next := make(map[string]SourceTopic, len(topics))
	for _, s := range topics {
		if s.State == topicsync.TopicSourceDeleted || isBrokerInternal(s.Topic) {
			continue
		}
		t := inv.topic(s.Topic, s.Partitions, now)
		if s.State == topicsync.TopicFailed || s.State == topicsync.TopicTargetLost {
			t.Problem, t.Remedy = s.Detail, s.Remedy
		}
		next[s.Topic] = t
	}
	inv.Topics = next
	return inv
}

// withMetadata returns the inventory with the topics that the source lists now. grown is the time to give to new partitions.
func (inv Inventory) withMetadata(meta kafka.Meta, grown time.Time) Inventory {
	next := make(map[string]SourceTopic, len(meta.Topics))
	for name, m := range meta.Topics {
		if m.Internal || errors.Is(m.Err, kerr.UnknownTopicOrPartition) {
			continue
		}
		t := inv.topic(name, len(m.Parts), grown)
		t.Problem, t.Remedy = inv.Topics[name].Problem, inv.Topics[name].Remedy
		next[name] = t
	}
	inv.Topics = next
	return inv
}

// topic returns the entry of a topic that has the given number of partitions at time now; 0 partitions is "not known".
func (inv Inventory) topic(name string, partitions int, now time.Time) SourceTopic {
	was, known := inv.Topics[name]
	t := SourceTopic{Partitions: partitions, Grown: was.Grown}
	switch {
	case known && partitions == 0:
		t.Partitions = was.Partitions
	case inv.Topics != nil && (!known || partitions > was.Partitions):
		t.Grown = now
	}
	return t
}

func isBrokerInternal(topic string) bool {
	return slices.Contains([]string{"__consumer_offsets", "__transaction_state", "__share_group_state"}, topic)
}

// WithGroups returns the inventory with the groups as the link's last pass over them saw them.
func (inv Inventory) WithGroups(pass checkpoint.Pass) Inventory {
	inv.GroupsError = ""
	if pass.Err != nil {
		inv.GroupsError = pass.Err.Error()
	}
	if pass.At.IsZero() || pass.Err != nil && len(pass.Rows) == 0 {
		return inv
	}
	next := make(map[string]SourceGroup)
	unread := make(map[string]bool)
	for _, r := range pass.Rows {
		if unreadable(r.State) {
			unread[r.Group] = true
		}
		if was, ok := inv.Groups[r.Group]; ok && r.Topic == "" && unreadable(r.State) {
			next[r.Group] = was // keep the entry from when the group was readable
			continue
		}
		seen := pass.Groups[r.Group]
		g := next[r.Group]
		g.Streams = seen.Streams && r.State != checkpoint.StateNoMirroredTopics
		switch {
		case r.State == checkpoint.StateUnsupportedType:
			g.Type = seen.Type
		case r.State == checkpoint.StateExcluded, r.Topic == "" && unreadable(r.State):
		case pass.OnHold && rewoundOnHold(r) && r.SuspectUnstored: // a failover does not commit it, but warns
			g.Unsynced = append(g.Unsynced, SourceOffset{r.Topic, r.Partition, r.Source, checkpoint.StateSuspectSource, ResumeOffset{Offset: -1}})
		case r.Topic != "" && r.Source >= 0 && !describedByBase(r, pass.OnHold):
			g.Unsynced = append(g.Unsynced, SourceOffset{r.Topic, r.Partition, r.Source, r.State, resumeOffsetOf(r)})
		case !g.Streams:
			continue
		}
		next[r.Group] = g
	}
	for name, was := range inv.Groups {
		if _, listed := pass.Groups[name]; !listed && pass.Partial != nil && next[name].equal(SourceGroup{}) {
			next[name] = was
		}
	}
	inv.Groups = next
	return inv.withMembers(pass.Groups, func(group string) bool { return unread[group] || pass.Partial != nil || pass.Err != nil })
}

func unreadable(s checkpoint.State) bool {
	return s == checkpoint.StateSourceUnreadable || s == checkpoint.StateNotAuthorized
}

// rewoundOnHold reports whether a row of a pass that may not write is below its base. The group would skip records if it resumed at that.
func rewoundOnHold(r checkpoint.Row) bool {
	waits := r.State == checkpoint.StateSyncOff || unreadable(r.State) || r.SuspectUnstored
	return waits && r.Source >= 0 && r.Source < syncedOffset(r.Base)
}

// describedByBase reports whether the row's stored base is enough to judge the committed offset without the source.
func describedByBase(r checkpoint.Row, onHold bool) bool {
	if onHold && rewoundOnHold(r) {
		return false
	}
	switch r.State {
	case checkpoint.StateFailedOver:
		return true
	case checkpoint.StateSynced: // an offset that was left to the opposite link has no base, and the target's may have been deleted
		return r.Target >= 0 || r.TargetUnknown || !r.Base.At.IsZero()
	case checkpoint.StateSyncOff:
		return !onHold || !r.Base.At.IsZero() // an offset that was first committed during a pause has no base
	case checkpoint.StateMovedOnTarget, checkpoint.StateActiveOnTarget, checkpoint.StateTypeConflict, checkpoint.StateTargetUnreadable:
		return false // the base is not updated while the source moves on
	default:
		return !r.Base.At.IsZero()
	}
}

// withObserved returns the inventory with the groups that the source lists now. excluded are the listed groups that the link does
// not sync, and copied says whether it copies a topic. Every committed offset in a copied topic is taken for unsynced.
func (inv Inventory) withObserved(now checkpoint.Picture, excluded []string, copied func(topic string) bool) Inventory {
	next := make(map[string]SourceGroup, len(now.Groups)+len(excluded))
	for name, g := range inv.Groups {
		if now.Failed[name] != nil || now.Partial != nil {
			next[name] = g
		}
	}
	for _, name := range excluded {
		next[name] = SourceGroup{}
	}
	for name, seen := range now.Groups {
		was := inv.Groups[name]
		states := make(map[checkpoint.Key]checkpoint.State, len(was.Unsynced))
		for _, o := range was.Unsynced {
			states[o.key()] = o.State
		}
		g := SourceGroup{Streams: was.Streams}
		if !seen.Supported() {
			g.Type = seen.Type
		}
		for _, k := range slices.SortedFunc(maps.Keys(seen.Offsets), checkpoint.Key.Compare) {
			if copied(k.Topic) || states[k] != "" {
				g.Unsynced = append(g.Unsynced, SourceOffset{Topic: k.Topic, Partition: k.Partition, Offset: seen.Offsets[k].Offset, State: states[k]})
			}
		}
		for _, o := range was.Unsynced {
			if _, read := seen.Offsets[o.key()]; !read && seen.Unstable[o.key()] != nil {
				g.Unsynced = append(g.Unsynced, o)
			}
		}
		delete(next, name)
		if !g.equal(SourceGroup{}) {
			next[name] = g
		}
	}
	inv.Groups = next
	return inv.withMembers(now.Groups, func(group string) bool { return now.Failed[group] != nil || now.Partial != nil })
}

// selector returns a function that reports whether the link selects a topic. The function caches results, and is for one goroutine.
func selector(link config.Link) func(topic string) bool {
	return xslices.Cached(func(topic string) bool {
		ok, _ := link.Selects(topic)
		return ok
	})
}
