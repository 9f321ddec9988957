package snapshot

import (
	"cmp"
	"slices"
	"time"
)

// Schema is the version of the document. Later versions may add fields; a reader of this version ignores them.
const Schema = 1

// Snapshot is one cluster's state at one time. Positions, the committed offsets, have the format of `offsets export`, so that
// `offsets import` can read a snapshot.
type Snapshot struct {
	Schema    int       `json:"schema"`
	Cluster   string    `json:"cluster"` // its name in the configuration
	ClusterID string    `json:"cluster_id"`
	TakenAt   time.Time `json:"taken_at"`
	Seconds   float64   `json:"took_seconds"`
	By        string    `json:"by,omitempty"`
	Reason    string    `json:"reason,omitempty"`
	// Missing lists the data that could not be read, and why. Such a part is null or incomplete.
	Missing []Missing `json:"missing"`

	Groups    []Group           `json:"groups"`
	Positions []Position        `json:"positions"`
	Topics    []Topic           `json:"topics"`
	Defaults  map[string]string `json:"defaults"` // the brokers' defaults for topic configs
	ACLs      []ACL             `json:"acls"`
	Quotas    []Quota           `json:"quotas"`
	Users     []User            `json:"users"`
	// Authorizer is false on a cluster that enforces no ACLs.
	Authorizer bool `json:"authorizer"`

	// Before is set only in a snapshot that was taken right before a restore.
	Before *Before `json:"before,omitempty"`
}

// Part is a section of a snapshot.
type Part string

// The parts.
const (
	Groups  Part = "groups"
	Topics  Part = "topics"
	Configs Part = "configs"
	ACLs    Part = "acls"
	Quotas  Part = "quotas"
	Users   Part = "users"
)

// Parts returns all parts, in the order in which they are reported.
func Parts() []Part { return []Part{Groups, Topics, Configs, ACLs, Quotas, Users} }

// Missing says what a snapshot lacks.
type Missing struct {
	Part Part   `json:"part"`
	Why  string `json:"why"`
	// Lasting is true if the cause is a missing ACL or the brokers' version, so that the next snapshot will lack the data too.
	Lasting bool `json:"lasting"`
}

// Group is a consumer group. Its committed offsets are in Snapshot.Positions.
type Group struct {
	Name     string `json:"name"`
	Type     string `json:"type"`
	Protocol string `json:"protocol,omitempty"`
	State    string `json:"state"` // "" where it is not known
}

// Position is a group's committed offset in one partition: the next offset that it reads.
type Position struct {
	Group     string `json:"group"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Metadata  string `json:"metadata,omitempty"`
}

func (p Position) compare(o Position) int {
	return cmp.Or(cmp.Compare(p.Group, o.Group), cmp.Compare(p.Topic, o.Topic), cmp.Compare(p.Partition, o.Partition))
}

// Topic is a topic with its configs. A config's effective value is the first one found in Settings, Inherited and the
// snapshot's Defaults.
type Topic struct {
	Name        string            `json:"name"`
	ID          string            `json:"id,omitempty"`
	Replication int               `json:"replication"`
	Partitions  []Partition       `json:"partitions"`
	Settings    map[string]string `json:"settings"`            // set on the topic itself; null where they may not be read
	Inherited   map[string]string `json:"inherited,omitempty"` // this topic's defaults, where they differ from Snapshot.Defaults
}

// Partition holds a partition's start and end offsets; null if no leader reported them.
type Partition struct {
	Partition int32  `json:"partition"`
	Start     *int64 `json:"start"`
	End       *int64 `json:"end"`
}

// ACL is one ACL binding, with Kafka's names for its values.
type ACL struct {
	Permission string `json:"permission"` // ALLOW, DENY
	Principal  string `json:"principal"`
	Host       string `json:"host"`
	Operation  string `json:"operation"`
	Resource   string `json:"resource"` // TOPIC, GROUP, …
	Name       string `json:"name"`
	Pattern    string `json:"pattern"` // LITERAL, PREFIXED
}

// Quota is one client quota.
type Quota struct {
	Of    []Client `json:"of"`
	Key   string   `json:"key"`
	Value float64  `json:"value"`
}

// Client is one component of a quota's entity. A nil Name is the default for all that have no quota of their own.
type Client struct {
	Type string  `json:"type"` // user, client-id, ip
	Name *string `json:"name"`
}

// User is a SCRAM user. Secrets are neither requested nor returned.
type User struct {
	Name       string   `json:"name"`
	Mechanisms []string `json:"mechanisms"`
}

// Lacks reports whether a part is missing or incomplete, and why.
func (s *Snapshot) Lacks(p Part) (why string, lacks bool) {
	i := slices.IndexFunc(s.Missing, func(m Missing) bool { return m.Part == p })
	if i < 0 {
		return "", false
	}
	return s.Missing[i].Why, true
}

// setting returns a topic config's effective value, and whether it is set on the topic itself.
func (s *Snapshot) setting(t Topic, key string) (value string, explicit, ok bool) {
	if value, ok = t.Settings[key]; ok {
		return value, true, true
	}
	if value, ok = t.Inherited[key]; ok {
		return value, false, true
	}
	value, ok = s.Defaults[key]
	return value, false, ok
}

// Partitions counts the partitions of all topics.
func (s *Snapshot) Partitions() (n int) {
	for _, t := range s.Topics {
		n += len(t.Partitions)
	}
	return n
}

// Explicit counts the configs that are set on topics themselves.
func (s *Snapshot) Explicit() (n int) {
	for _, t := range s.Topics {
		n += len(t.Settings)
	}
	return n
}

// Ends returns a function that looks up a partition's end offset.
func (s *Snapshot) Ends() func(topic string, partition int32) (int64, bool) {
	at := make(map[string][]Partition, len(s.Topics))
	for _, t := range s.Topics {
		at[t.Name] = t.Partitions
	}
	return func(topic string, partition int32) (int64, bool) {
		ps := at[topic]
		i := slices.IndexFunc(ps, func(p Partition) bool { return p.Partition == partition })
		if i < 0 || ps[i].End == nil {
			return 0, false
		}
		return *ps[i].End, true
	}
}
