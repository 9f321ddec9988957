package topicsync

import (
	"fmt"
	"maps"

	"lockstep/config"
	"lockstep/internal/model"
	"lockstep/topicsync/configs"
)

// Kind is the type of an Action.
type Kind string

// The kinds. There is none that shrinks or deletes.
const (
	Create Kind = "create" // a topic that the target lacks
	Grow   Kind = "grow"   // a topic that has fewer partitions than the source's
)

// Action is one planned change to a target topic, with its reason.
type Action struct {
	Kind        Kind
	Topic       string // on the source
	DstTopic    string
	From        int32 // partitions before; 0 for Create
	Partitions  int32 // partitions afterwards
	Replication int16 // Create only; -1 lets the target choose
	Settings    []Setting
	Left        []configs.Left // the source's topic configs that are omitted or changed
	Strict      bool           // fail rather than omit a config that the target rejects
	Reason      string
	// FixedReplication says that the operator chose Replication, so that no other is tried if the target rejects it.
	FixedReplication bool
	// Opened holds the retention configs that Settings makes unlimited for the standby, each with the source's explicit value or "".
	Opened map[string]string
}

// Input holds everything that Plan depends on.
type Input struct {
	Link   config.Link
	Wanted []Wanted
	// Brokers is the number of the target's brokers, those that are down included. It may be lower if no new topic needs as many.
	Brokers int
	// DefaultReplicas is the target's default.replication.factor; 0 if it is not known.
	DefaultReplicas int
	// Explicit holds the explicit configs of source topics. No mirror is created for a topic without an entry.
	Explicit map[string]map[string]string
	// Cleanup holds the cleanup.policy of source topics that are compacted by their brokers' default. It is set at creation,
	// since some services allow no change later.
	Cleanup map[string]string
	// Mirror holds the rules for new topics' configs. Plan sets its Replicas and DropsMinISR for each topic.
	Mirror configs.Mirror
	// Refused holds the broker's error message for each config name that the target does not know.
	Refused map[string]string
	// Lost marks the target topics that must be neither created nor grown, such as deleted mirrors.
	Lost map[string]bool
}

// Plan returns the actions that give every wanted topic a mirror with enough partitions. It is pure. Once all actions have
// succeeded, the next plan is empty.
func Plan(in Input) []Action {
	var actions []Action
	for _, w := range in.Wanted {
		if a, ok := planTopic(in, w); ok {
			actions = append(actions, a)
		}
	}
	return actions
}

func planTopic(in Input, w Wanted) (Action, bool) {
	want, have := int32(len(w.Src.Parts)), int32(len(w.Dst.Parts))
	switch {
	case w.Src.Err != nil, w.Dst.Err != nil, want == 0, in.Lost[w.Dst.Name]:
		return Action{}, false
	case !w.Exists:
		return planCreate(in, w)
	case have < want:
		return Action{
			Kind: Grow, Topic: w.Src.Name, DstTopic: w.Dst.Name, From: have, Partitions: want,
			Reason: fmt.Sprintf("the source has %d partitions, the target %d", want, have),
		}, true
	}
	return Action{}, false
}

func planCreate(in Input, w Wanted) (Action, bool) {
	explicit, ok := in.Explicit[w.Src.Name]
	if !ok {
		return Action{}, false
	}
	if policy, ok := in.Cleanup[w.Src.Name]; ok {
		explicit = maps.Clone(explicit)
		explicit[configs.KeyCleanup] = policy
	}
	replication, why := planReplication(in.Link.ReplicationFactor, replicationFactor(w.Src), in.DefaultReplicas, in.Brokers)
	mirror := in.Mirror
	mirror.Replicas = max(0, int(replication))
	mirror.DropsMinISR = configs.DropsMinISR(in.Link, w.Src.Name, replicationFactor(w.Src))
	refused := in.Refused
	if in.Link.Configs.Strict {
		refused = nil // send unknown configs too, so that their rejection fails the topic
	}
	settings, left := planSettings(explicit, mirror, refused)
	return Action{
		Kind: Create, Topic: w.Src.Name, DstTopic: w.Dst.Name,
		Partitions: int32(len(w.Src.Parts)), Replication: replication, Settings: settings, Left: left, Strict: in.Link.Configs.Strict,
		Reason: "the target does not have it" + why, FixedReplication: in.Link.ReplicationFactor != 0, Opened: openedRetention(explicit, mirror),
	}, true
}

// planReplication returns a new topic's replication factor, and a suffix for Action.Reason. A configured factor is used
// unchanged (-1 is the target's default). Otherwise it is the higher of the source's and the target's default, capped at the target's
// broker count.
func planReplication(configured, src, dstDefault, brokers int) (int16, string) {
	switch {
	case configured == -1:
		return -1, "; the replication factor is the target's default"
	case configured > 0:
		return int16(configured), ""
	case src == 0 || brokers == 0:
		return -1, "; the replication factor is the target's default, since the source's is not known"
	case src > brokers:
		return int16(brokers), fmt.Sprintf("; replication factor %d instead of the source's %d, since the target has %[1]d brokers", brokers, src)
	case src < min(dstDefault, brokers):
		n := min(dstDefault, brokers)
		return int16(n), fmt.Sprintf("; replication factor %d instead of the source's %d, since the target's default is %d", n, src, dstDefault)
	}
	return int16(src), ""
}

// Identity returns the identity of a wanted topic's lanes. An id is zero on a cluster without ids. ok is false while a topic is
// missing or cannot be described.
func (w Wanted) Identity() (id model.Identity, ok bool) {
	id = model.Identity{DstTopic: w.Dst.Name, Src: w.Src.ID, Dst: w.Dst.ID}
	return id, w.Exists && w.Src.Err == nil && w.Dst.Err == nil
}
