package config

import (
	"math"
	"strings"
	"time"
)

// Type is the form of a key's value.
type Type string

// The types. A map has names of the operator's choice below it, a list has numbered entries.
const (
	TypeSection  Type = "section"
	TypeMap      Type = "map"
	TypeSeq      Type = "list of sections"
	TypeText     Type = "text"
	TypeEnum     Type = "one of"
	TypeBool     Type = "true or false"
	TypeInt      Type = "number"
	TypeFraction Type = "fraction" // a float64 above 0, at most 1
	TypeSize     Type = "size"     // an int64 of bytes, or bytes per second
	TypeSpan     Type = "duration"
	TypeList     Type = "list of texts"
	TypeSecret   Type = "secret"
)

// Key is one row of the table that all of this package follows.
type Key struct {
	// Path is the place in the file: "*" stands for a name of the operator's choice, "[]" for an entry of a list.
	Path      string
	Type      Type
	Default   string // as in an environment variable; sections have none
	Required  bool   // has no default; always to be given where its section is
	Optional  bool   // a section that means something by being there; left out it is off
	Unit      string
	Help      string // one sentence
	Values    []string
	Allowed   string // for people, where Type and Values do not say it
	Example   string // what the reference shows instead of the default
	Min, Max  int64  // for numbers and sizes; of a duration in nanoseconds
	Reload    Reload // how a changed value is taken over; "" is as in the section around it
	addresses bool   // the value holds host:port, and is not shown if it has a login in it
	pairs     bool   // a list of name=value, which a file may also write as a section

	check func(text string) string // what is wrong with a text, or with one entry of a list of texts; "" is nothing
	// mayBeEmpty says that an empty text is a value of its own, although the default is another.
	mayBeEmpty bool
	multiline  bool // the text may have line breaks and tabs
}

const patternsAllowed = "a list of RE2 patterns, each for whole names"

const namesAllowed = "letters, digits, dots, underscores and hyphens, at most 100 characters"

// Keys returns the table, sections before what is in them. Every key of the product has exactly one row.
func Keys() []Key {
	var rows []Key
	for _, part := range [][]Key{nodeKeys(), apiKeys(), processKeys(), memberKeys(), clusterKeys(), linkKeys(), renameKeys(), ruleKeys(), schemasKeys(), groupKeys(), mirrorMakerKeys(), limitKeys(), mergeKeys(), failoverKeys(), drillKeys(), verifyKeys(), archiveKeys(), snapshotKeys()} {
		rows = append(rows, part...)
	}
	return rows
}

func nodeKeys() []Key {
	return []Key{
		{Path: "node", Reload: ReloadRestart, Type: TypeSection, Help: "This process."},
		{Path: "node.id", Type: TypeText, Default: "n1", Allowed: namesAllowed, check: checkName,
			Help: "Name of this node, unique in its cluster."},
		{Path: "node.data_dir", Type: TypeText, Default: "./data", Allowed: "a folder",
			Help: "Directory for this node's files, created if missing."},
	}
}

func processKeys() []Key {
	return []Key{
		{Path: "metrics", Reload: ReloadRestart, Type: TypeSection, Help: "A second listener, for monitoring."},
		{Path: "metrics.listen", Type: TypeText, Default: "", check: checkListen, addresses: true,
			Allowed: "host:port, or empty for off; port 0 takes a free one",
			Help:    "Address that serves only /metrics, /healthz and /readyz."},
		{Path: "metrics.per_lane", Type: TypeBool, Default: "true",
			Help: "Export series per partition; false sums them per link."},

		{Path: "log", Type: TypeSection, Help: "Logging, to standard error."},
		{Path: "log.level", Reload: ReloadLive, Type: TypeEnum, Default: "info", Values: []string{"debug", "info", "warn", "error"},
			Help: "Lowest level that is logged."},
		{Path: "log.format", Reload: ReloadRestart, Type: TypeEnum, Default: "text", Values: []string{"text", "json"},
			Help: "Format of log lines."},

		{Path: "limits", Type: TypeSection, Help: "Limits for the entire process."},
		{Path: "limits.buffer_bytes", Reload: ReloadLive, Type: TypeSize, Default: "256MiB", Unit: "bytes", Min: 16 << 20, Max: math.MaxInt64,
			Help: "Memory for records in transit; half is reserved for garbage collection."},
	}
}

func linkKeys() []Key {
	return []Key{
		{Path: "links", Reload: ReloadLink, Type: TypeSeq, Allowed: "at least one link, unless there are archives",
			Help: "The links, each from one cluster to another; required unless there are archives."},
		{Path: "links[]", Type: TypeSection, Help: "One link from a source to a target."},
		{Path: "links[].name", Type: TypeText, Required: true, Example: "dr", Allowed: namesAllowed, check: checkName,
			Help: "Name of the link; changing it loses the link's state topic."},
		{Path: "links[].purpose", Type: TypeEnum, Default: PurposeStandby, Values: []string{PurposeStandby, PurposeStaging},
			Help: "A staging link may have rules, and refuses failover."},
		{Path: "links[].source", Type: TypeText, Required: true, Example: "primary", Allowed: "a name of clusters",
			Help: "Cluster to copy from."},
		{Path: "links[].target", Type: TypeText, Required: true, Example: "backup", Allowed: "a name of clusters, not the source",
			Help: "Cluster to copy to."},
		{Path: "links[].reverse_of", Type: TypeText, Default: "", Allowed: "the name of a link between the same clusters in the other direction, or empty",
			Help: "Makes this the reverse link of another, idle until a failback."},

		{Path: "links[].topics", Type: TypeSection, Help: "Which topics are copied, and under which names."},
		{Path: "links[].topics.include", Reload: ReloadLive, Type: TypeList, Required: true, Example: `[".*"]`, Allowed: patternsAllowed, check: checkInclude,
			Help: "Topics to copy; internal ones (__.*, lockstep\\..*, MirrorMaker 2's own, heartbeats) must be named literally."},
		{Path: "links[].topics.exclude", Reload: ReloadLive, Type: TypeList, Default: "", Allowed: patternsAllowed, check: checkPattern,
			Help: "Topics to skip; overrides include."},
		{Path: "links[].topics.rename", Type: TypeText, Default: topicVariable, check: checkRename,
			Allowed: "letters, digits, dots, underscores, hyphens and exactly one {topic}; not beginning with lockstep. or __",
			Help:    "Name of the mirror on the target."},

		{Path: "links[].start", Reload: ReloadLive, Type: TypeText, Default: "earliest", check: checkStart,
			Allowed: "earliest, latest, last 1000, or a time such as -24h, 2026-01-31T08:00:00Z or 1769846400s",
			Help:    "Where the first copy of a topic starts."},
		{Path: "links[].stop_at", Reload: ReloadLive, Type: TypeText, check: checkStopAt,
			Allowed: "now, or a time such as -24h or 2026-01-31T08:00:00Z",
			Help:    "Where copying ends."},
		{Path: "links[].isolation", Type: TypeEnum, Default: "read_committed", Values: []string{"read_committed", "read_uncommitted"},
			Help: "Isolation level for reading the source."},
		{Path: "links[].on_gap", Reload: ReloadLive, Type: TypeEnum, Default: "continue", Values: []string{"continue", "pause"},
			Help: "What a lane does if the source deleted unread records."},
		{Path: "links[].replication_factor", Reload: ReloadLive, Type: TypeInt, Default: "0", Unit: "replicas", Min: -1, Max: math.MaxInt16,
			Help: "For new mirrors; 0 uses the source's, up to the number of target brokers, and -1 the target's default."},

		{Path: "links[].configs", Reload: ReloadLive, Type: TypeSection, Help: "Topic configs."},
		{Path: "links[].configs.sync", Type: TypeBool, Default: "true",
			Help: "Sync topic configs to the mirrors."},
		{Path: "links[].configs.exclude", Type: TypeList, Default: "", Allowed: patternsAllowed, check: checkPattern,
			Help: "Configs to skip, such as retention\\..*"},
		{Path: "links[].configs.force", Type: TypeBool, Default: "false",
			Help: "Overwrite configs that another client set on the target."},
		{Path: "links[].configs.strict", Type: TypeBool, Default: "false",
			Help: "Do not create a mirror if the target rejects one of its configs."},
		{Path: "links[].configs.retention", Type: TypeEnum, Default: "open", Values: []string{"open", "source"},
			Help: "Retention of mirrors: open deletes only what the source deleted; source (staging's default) copies its limits."},

		{Path: "links[].acls", Reload: ReloadLive, Type: TypeSection, Help: "ACLs."},
		{Path: "links[].acls.sync", Type: TypeBool, Default: "false",
			Help: "Sync ACLs on the link's topics, groups and transactional ids."},
		{Path: "links[].acls.mode", Type: TypeEnum, Default: "dr", Values: []string{"dr", "migrate"},
			Help: "Grant write access at failover (dr) or immediately (migrate)."},
		{Path: "links[].acls.groups", Type: TypeBool, Default: "true",
			Help: "Include ACLs on consumer groups."},

		{Path: "links[].quotas", Reload: ReloadLive, Type: TypeSection, Help: "Client quotas."},
		{Path: "links[].quotas.sync", Type: TypeBool, Default: "false",
			Help: "Sync client quotas, except Lockstep's own."},
	}
}

// groupKeys are the keys of a link's consumer groups.
func groupKeys() []Key {
	return []Key{
		{Path: "links[].groups", Reload: ReloadLive, Type: TypeSection, Help: "Consumer groups."},
		{Path: "links[].groups.include", Type: TypeList, Default: ".*", Allowed: patternsAllowed, check: checkPattern,
			Help: "Groups to sync; Lockstep's own never are."},
		{Path: "links[].groups.exclude", Type: TypeList, Default: "console-consumer-.*,connect-.*,__.*", Allowed: patternsAllowed, check: checkPattern,
			Help: "Groups to skip; overrides include, and replaces the default list."},
		{Path: "links[].groups.rename", Type: TypeText, Default: groupVariable, check: checkGroupRename,
			Allowed: "text with exactly one {group}; names that start with lockstep. are rejected",
			Help:    "Name of the group on the target."},
		{Path: "links[].groups.interval", Type: TypeSpan, Default: "2s", Min: int64(500 * time.Millisecond), Max: int64(time.Hour),
			Help: "How often committed offsets are synced."},
		{Path: "links[].groups.sync", Type: TypeBool, Default: "true",
			Help: "Commit translated offsets on the target; false only shows them."},
		{Path: "links[].groups.max_rewind", Type: TypeInt, Default: "10000", Unit: "records", Min: 0, Max: math.MaxInt64,
			Help: "A source offset that rewinds by more than this is held back."},
		{Path: "links[].groups.rewind_hold", Type: TypeSpan, Default: "5m", Min: 0, Max: int64(30 * 24 * time.Hour),
			Help: "How long it is held, unless lockstep groups accept confirms it."},
		{Path: "links[].groups.pipelines", Type: TypeList, Default: "", Allowed: patternsAllowed, check: checkPattern,
			Help: "Groups whose offsets are committed only after their output is copied; Kafka Streams applications are detected."},
		{Path: "links[].groups.connect_sinks", Type: TypeBool, Default: "true",
			Help: "Sync sinks whose Connect config topic is copied, although exclude has connect-.*; the default is false if you set exclude."},
	}
}

// mirrorMakerKeys are the keys of what a link writes for MirrorMaker 2's readers.
func mirrorMakerKeys() []Key {
	return []Key{
		{Path: "links[].mirrormaker", Type: TypeSection, Help: "Compatibility with readers of MirrorMaker 2's topics."},
		{Path: "links[].mirrormaker.topics", Type: TypeBool, Default: "false",
			Help: "Write checkpoints, offset syncs and heartbeats."},
		{Path: "links[].mirrormaker.offset_syncs", Type: TypeEnum, Default: "target", Values: []string{"target", "source"},
			Help: "Cluster for the offset syncs; MirrorMaker 2 defaults to source."},
		{Path: "links[].mirrormaker.separator", Type: TypeText, Default: ".", check: checkSeparator, mayBeEmpty: true,
			Allowed: "letters, digits, dots, underscores and hyphens, at most 20; empty only with mirrormaker.policy",
			Help:    "Same as MirrorMaker 2's replication.policy.separator."},
		{Path: "links[].mirrormaker.policy", Type: TypeText, Default: "", check: oneOf(PolicyDefault, PolicyIdentity), Allowed: "default, identity, or empty",
			Help: "Replication policy whose rules for cycles, heartbeats and new mirrors' configs apply; default also needs topics.rename."},
		{Path: "links[].mirrormaker.skip", Type: TypeList, Default: "", check: oneOf(mirrorMakerParts...),
			Allowed: "a list of " + strings.Join(mirrorMakerParts, ", "), Help: "What not to write."},
		{Path: "links[].mirrormaker.checkpoints_topic", Type: TypeText, Default: "", check: checkMirrorMakerTopic,
			Allowed: "a name such as primary.checkpoints.internal, or empty", Help: "Overrides the topic's name."},
		{Path: "links[].mirrormaker.offset_syncs_topic", Type: TypeText, Default: "", check: checkMirrorMakerTopic,
			Allowed: "a name such as mm2-offset-syncs.backup.internal, or empty", Help: "Overrides the topic's name."},
		{Path: "links[].mirrormaker.connect_group", Type: TypeText, Default: "", Allowed: "a group id such as primary-mm2, or empty",
			Help: "For a takeover: MirrorMaker 2's group.id on the target, unless it is the default."},
		{Path: "links[].mirrormaker.connect_config_topic", Type: TypeText, Default: "", check: checkMirrorMakerTopic,
			Allowed: "a name such as mm2-configs.primary.internal, or empty", Help: "Likewise its config.storage.topic."},
		{Path: "links[].mirrormaker.connect_offsets_topic", Type: TypeText, Default: "", check: checkMirrorMakerTopic,
			Allowed: "a name such as mm2-offsets.primary.internal, or empty", Help: "Likewise its offset.storage.topic."},
	}
}

func limitKeys() []Key {
	return []Key{
		{Path: "links[].limits", Reload: ReloadLive, Type: TypeSection, Help: "Limits for this link."},
		{Path: "links[].limits.bytes_per_second", Type: TypeSize, Default: "0", Unit: "bytes per second", Min: 0, Max: math.MaxInt64,
			Help: "Fetch limit per node, or per staging link; 0 is unlimited."},
	}
}

func failoverKeys() []Key {
	const program = "a program and its arguments, such as [/etc/lockstep/move-dns, backup], or empty for none"
	return []Key{
		{Path: "links[].failover", Reload: ReloadLive, Type: TypeSection, Help: "Failover options."},
		{Path: "links[].failover.fence_as", Type: TypeText, Default: "", Allowed: "a name of clusters, or empty for the source itself",
			Help: "The source with other credentials, used by --fence."},

		{Path: "hooks", Reload: ReloadLive, Type: TypeSection, Help: "Programs that a failover runs, with the run as JSON on standard input."},
		{Path: "hooks.before_failover", Type: TypeList, Default: "", Allowed: program,
			Help: "Runs first; if it fails, nothing is changed."},
		{Path: "hooks.after_failover", Type: TypeList, Default: "", Allowed: program,
			Help: "Runs when the target is ready for clients."},
		{Path: "hooks.timeout", Type: TypeSpan, Default: "1m", Min: int64(time.Second), Max: int64(time.Hour),
			Help: "Time limit for each program."},
	}
}
