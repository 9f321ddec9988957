package cluster

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"lockstep/internal/model"
)

// View is the cluster's replicated state as of one entry of the Raft log. It is immutable, so it may be kept and read without a lock.
type View struct {
	Cluster string // the Lockstep cluster's id; "" until the first leader sets it
	Index   uint64 // the Raft index of the latest entry that changed the view
	Members map[string]Member
	// Topics holds the lanes of all links, by link and source topic.
	Topics map[TopicKey]*Topic
	// Stopped maps stopped links to who stopped them. The leader does not assign their unowned lanes.
	Stopped map[string]string
	// Config is the active configuration, in the form of Member.Config. It is nil until a leader activates one.
	Config map[string]string
}

// Member is one node's entry in the view.
type Member struct {
	ID       string `json:"id"`
	Raft     string `json:"raft"`          // host:port of cluster.listen
	API      string `json:"api,omitempty"` // the member's api.listen
	Version  string `json:"version,omitempty"`
	Draining bool   `json:"draining,omitempty"` // set by an operator: the member's lanes move away, and it gets no new ones
	Leaving  bool   `json:"leaving,omitempty"`  // the process is stopping: like Draining, until the member restarts
	// Config holds a hash of each setting that the member runs with, by configuration key, and File the same for its configuration
	// file. They differ while the member waits for the others to get the same file. Per-node keys and secrets are excluded.
	Config map[string]string `json:"config,omitempty"`
	File   map[string]string `json:"file,omitempty"`
	// Boot is the id of the member's process, and Request the sequence number of its latest applied command. A command that is
	// resent after a lost response has no higher number, and is ignored.
	Boot    string `json:"boot,omitempty"`
	Request uint64 `json:"request,omitempty"`
}

// TopicKey names a source topic of a link.
type TopicKey struct {
	Link, Topic string
}

// Topic is one topic of a link, with the assignments of its lanes.
type Topic struct {
	Identity model.Identity  `json:"identity"`
	Limits   json.RawMessage `json:"limits,omitempty"` // the mirror's limits on batches; opaque to this package
	Lanes    []Lane          `json:"lanes"`            // indexed by partition
	Target   string          `json:"target,omitempty"` // the id of the target cluster that Identity refers to; "" if unknown
}

// Outdated reports whether the topic was offered for another target than the cluster with this id.
func (t *Topic) Outdated(target string) bool { return t.Target != "" && t.Target != target }

// Lane is the assignment of one lane.
type Lane struct {
	// Offered is true if the lane should have an owner. Other lanes only fill Topic.Lanes up to a higher partition.
	Offered bool `json:"f,omitempty"`
	// Owner copies the lane, and Next gets it after a planned move; "" means none. Release asks Owner to stop the lane.
	Owner   string `json:"o,omitempty"`
	Next    string `json:"n,omitempty"`
	Release bool   `json:"r,omitempty"`
	// Epoch is the Raft index of the entry that assigned the lane to Owner. It grows with each assignment, even if the lane was
	// withdrawn in between. A worker with an older epoch no longer opens the lane.
	Epoch uint64 `json:"e,omitempty"`
	Born  bool   `json:"b,omitempty"` // the partition is newer than the link, so it is copied from its first record, whatever the link's start is
	// Gone is the reason why the lane has nothing more to copy, or "". It is opaque to this package; Owner shows it in the lane's status.
	Gone string `json:"g,omitempty"`
	Why  Why    `json:"w,omitempty"` // why the lane last moved, was planned to move, or lost its owner
}

// Why is the reason for a lane's move.
type Why string

// The reasons for a move.
const (
	WhyNew     Why = "new"     // the lane had no owner
	WhyLost    Why = "lost"    // the owner's lease expired, or the owner was removed
	WhyDrain   Why = "drain"   // the owner is draining, leaving, or has a conflicting configuration
	WhyBalance Why = "balance" // the owner had more load than other members
	WhyStopped Why = "stopped" // the owner stopped cleanly
)

// Lane returns a lane's assignment, and whether the view has the lane.
func (v *View) Lane(l model.Lane) (Lane, bool) {
	t := v.Topics[TopicKey{l.Link, l.Topic}]
	if t == nil || int(l.Partition) >= len(t.Lanes) {
		return Lane{}, false
	}
	return t.Lanes[l.Partition], true
}

// Each calls fn with every lane, sorted by link, topic and partition.
func (v *View) Each(fn func(model.Lane, *Topic, Lane)) {
	for _, k := range v.topicKeys() {
		t := v.Topics[k]
		for p, l := range t.Lanes {
			fn(model.Lane{Link: k.Link, Topic: k.Topic, Partition: int32(p)}, t, l)
		}
	}
}

func (v *View) topicKeys() []TopicKey {
	return slices.SortedFunc(maps.Keys(v.Topics), TopicKey.compare)
}

// compare orders topics by link and name.
func (k TopicKey) compare(o TopicKey) int {
	return cmp.Or(cmp.Compare(k.Link, o.Link), cmp.Compare(k.Topic, o.Topic))
}
