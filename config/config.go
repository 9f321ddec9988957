package config

import "reflect"

// Config is the effective configuration: fully defaulted and checked. It is safe to print in any form, since
// secrets show as [redacted].
type Config struct {
	Node     Node               `yaml:"node" json:"node"`
	API      API                `yaml:"api" json:"api"`
	Metrics  Metrics            `yaml:"metrics" json:"metrics"`
	Log      Log                `yaml:"log" json:"log"`
	Limits   Limits             `yaml:"limits" json:"limits"`
	Members  Members            `yaml:"cluster" json:"cluster"`
	Hooks    Hooks              `yaml:"hooks" json:"hooks"`
	Clusters map[string]Cluster `yaml:"clusters" json:"clusters"`
	Links    []Link             `yaml:"links" json:"links"`
	Archives []Archive          `yaml:"archives,omitempty" json:"archives,omitempty"`

	Snapshots Snapshots `yaml:"snapshots" json:"snapshots"`

	// Warnings are about keys that probably do not do what was meant.
	Warnings []Fault `yaml:"-" json:"-"`
	// Invalid is what errors keep out of Clusters, Links and Archives; see Source.Isolate.
	Invalid Invalid `yaml:"-" json:"-"`
}

// Link returns the link of a name.
func (c *Config) Link(name string) (Link, bool) {
	for _, l := range c.Links {
		if l.Name == name {
			return l, true
		}
	}
	return Link{}, false
}

// Node says who this process is and where it keeps its files.
type Node struct {
	ID      string `yaml:"id" json:"id"`
	DataDir string `yaml:"data_dir" json:"data_dir"`
}

// Metrics is the separate listener for /metrics, /healthz and /readyz.
type Metrics struct {
	Listen  string `yaml:"listen" json:"listen"` // host:port, "" is off
	PerLane bool   `yaml:"per_lane" json:"per_lane"`
}

// Log is what is logged, and how.
type Log struct {
	Level  string `yaml:"level" json:"level"`   // debug, info, warn, error
	Format string `yaml:"format" json:"format"` // text, json
}

// Limits bounds the whole process.
type Limits struct {
	BufferBytes int64 `yaml:"buffer_bytes" json:"buffer_bytes"`
}

// Hooks are programs that a failover runs, each as a list of arguments; no shell reads them. An empty list is none.
type Hooks struct {
	BeforeFailover []string `yaml:"before_failover" json:"before_failover"`
	AfterFailover  []string `yaml:"after_failover" json:"after_failover"`
	Timeout        Duration `yaml:"timeout" json:"timeout"`
}

// Link is a one-way flow from the cluster Source to the cluster Target.
type Link struct {
	Name              string       `yaml:"name" json:"name"`
	Purpose           string       `yaml:"purpose" json:"purpose"` // PurposeStandby or "", PurposeStaging
	Source            string       `yaml:"source" json:"source"`
	Target            string       `yaml:"target" json:"target"`
	ReverseOf         string       `yaml:"reverse_of" json:"reverse_of"` // "" is none
	Topics            Topics       `yaml:"topics" json:"topics"`
	Start             string       `yaml:"start" json:"start"`                           // earliest, latest, a time, a relative time or "last N"
	StopAt            string       `yaml:"stop_at" json:"stop_at"`                       // a time or a relative time; "" is none
	Isolation         string       `yaml:"isolation" json:"isolation"`                   // read_committed, read_uncommitted
	OnGap             string       `yaml:"on_gap" json:"on_gap"`                         // continue, pause
	Offsets           string       `yaml:"offsets" json:"offsets"`                       // map, preserve
	Transactions      string       `yaml:"transactions" json:"transactions"`             // TransactionsAll or "", TransactionsWhole
	Markers           string       `yaml:"markers" json:"markers"`                       // MarkersAllow or "", MarkersNone
	ReplicationFactor int          `yaml:"replication_factor" json:"replication_factor"` // 0 is the source's but at least the target's default, -1 that default
	Configs           Configs      `yaml:"configs" json:"configs"`
	ACLs              ACLs         `yaml:"acls" json:"acls"`
	Quotas            Quotas       `yaml:"quotas" json:"quotas"`
	Schemas           Schemas      `yaml:"schemas" json:"schemas"`
	Groups            Groups       `yaml:"groups" json:"groups"`
	MirrorMaker       MirrorMaker  `yaml:"mirrormaker" json:"mirrormaker"`
	Drill             Drill        `yaml:"drill" json:"drill"`
	Verify            Verify       `yaml:"verify" json:"verify"`
	Limits            LinkLimits   `yaml:"limits" json:"limits"`
	Merge             string       `yaml:"merge" json:"merge"` // MergeAuto or "", MergeOff, or a size
	MergeTopics       []TopicMerge `yaml:"merge_topics,omitempty" json:"merge_topics,omitempty"`
	MergeIgnores      []string     `yaml:"merge_ignores" json:"merge_ignores"` // patterns of users, client ids and share groups
	Failover          Failover     `yaml:"failover" json:"failover"`
	MaskKey           Secret       `yaml:"mask_key,omitempty" json:"mask_key,omitzero"`
	Unmasked          []string     `yaml:"unmasked" json:"unmasked"` // patterns of topics that need no rule
	Rules             []Rule       `yaml:"rules,omitempty" json:"rules,omitempty"`
	Repartition       []string     `yaml:"repartition,omitempty" json:"repartition,omitempty"` // patterns of source topics

	// ChosenMinISR marks the source topics whose min.insync.replicas the operator of a restore has given.
	ChosenMinISR map[string]bool `yaml:"-" json:"-"`

	selector     *selector     // compiled patterns; nil on a Link that Load did not make
	ruleSelector *ruleSelector // the same for Rules and Unmasked
	repartition  patternList   // the same for Repartition
	clusters     []string      // the names of all clusters, for a link with mirrormaker.policy
	// forward is the link whose names a reverse link inverts, nil if that one keeps all names. upstream are the links that
	// write to the reverse link's target.
	forward  *Link
	upstream []Link
}

// Equal reports whether both links have the same settings.
func (l Link) Equal(o Link) bool {
	sameKey := l.MaskKey.Equal(o.MaskKey)
	l.MaskKey, o.MaskKey, l.ruleSelector, o.ruleSelector = Secret{}, Secret{}, nil, nil
	l.selector, o.selector, l.Groups.sinks, o.Groups.sinks = nil, nil, nil, nil
	l.Groups.sinksByDefault, o.Groups.sinksByDefault = false, false // a printed configuration gives every key
	l.repartition, o.repartition = patternList{}, patternList{}
	return sameKey && reflect.DeepEqual(l, o)
}

// StartsEarliest reports whether the first copy of a topic starts at the source's log start.
func (l Link) StartsEarliest() bool { return l.Start == "" || l.Start == "earliest" }

// Topics says which topics a link copies, and under which names. Patterns are RE2 and match whole names.
type Topics struct {
	Include []string `yaml:"include" json:"include"`
	Exclude []string `yaml:"exclude" json:"exclude"`
	Rename  string   `yaml:"rename" json:"rename"` // template with one {topic}; "" is "{topic}"
	// Renames come before Rename: the first whose pattern matches gives the name.
	Renames []TopicRename `yaml:"renames,omitempty" json:"renames,omitempty"`
}

// Configs says which topic settings follow the source. Patterns in Exclude are RE2 and match whole names.
type Configs struct {
	Sync    bool     `yaml:"sync" json:"sync"`
	Exclude []string `yaml:"exclude" json:"exclude"`
	Force   bool     `yaml:"force" json:"force"`   // overwrite what others set on the target
	Strict  bool     `yaml:"strict" json:"strict"` // do not create a topic without one of its settings
	// Retention of a mirror that lockstep created: open (it keeps records until the source drops them), source.
	Retention string `yaml:"retention" json:"retention"`
}

// ACLs says whether permissions follow the source, and which.
type ACLs struct {
	Sync   bool   `yaml:"sync" json:"sync"`
	Mode   string `yaml:"mode" json:"mode"`     // dr, migrate
	Groups bool   `yaml:"groups" json:"groups"` // permissions of consumer groups too
}

// Quotas says whether client quotas follow the source.
type Quotas struct {
	Sync bool `yaml:"sync" json:"sync"`
}

// Groups says which consumer groups are kept on the target, under which names and how. Patterns are RE2 and match whole
// names.
type Groups struct {
	Include    []string `yaml:"include" json:"include"`
	Exclude    []string `yaml:"exclude" json:"exclude"`
	Rename     string   `yaml:"rename" json:"rename"` // template with one {group}; "" is "{group}"
	Interval   Duration `yaml:"interval" json:"interval"`
	Sync       bool     `yaml:"sync" json:"sync"`
	MaxRewind  int      `yaml:"max_rewind" json:"max_rewind"` // records
	RewindHold Duration `yaml:"rewind_hold" json:"rewind_hold"`
	// Pipelines are patterns of groups that write to Kafka what they derive from what they read.
	Pipelines []string `yaml:"pipelines" json:"pipelines"`
	// ConnectSinks exempts from the pattern connect-.* of Exclude the sinks whose Connect config topic the link copies.
	ConnectSinks bool `yaml:"connect_sinks" json:"connect_sinks"`
	// Alarms reports the groups that are behind or stalled on the source.
	Alarms bool `yaml:"alarms" json:"alarms"`

	forwardRename string  // in a reverse link, the forward link's Rename
	sinks         sinkSet // see Link.WithSinks
	// sinksByDefault says that the link renames topics, and that connect_sinks is not given; see Link.CopiesSinksOf.
	sinksByDefault bool
}

// Failover says how this link's source is left.
type Failover struct {
	// FenceAs names a cluster of the configuration that is the source under a user who may change permissions or quotas
	// there; "" is the source as it is.
	FenceAs string `yaml:"fence_as" json:"fence_as"`
}

// LinkLimits bounds one link.
type LinkLimits struct {
	BytesPerSecond int64 `yaml:"bytes_per_second" json:"bytes_per_second"` // 0 is no limit
}
