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

// Key defines one configuration key. It is a row of the table that Keys returns.
type Key struct {
	// Path locates the key in the file: "*" is a name of the operator's choice, "[]" an entry of a list.
	Path      string
	Type      Type
	Default   string // as in an environment variable; sections have none
	Required  bool   // has no default, and must be given wherever its section is
	Optional  bool   // a section whose presence enables a feature
	Unit      string
	Help      string // what it does, in one sentence
	Advice    string // when to set or change it; every key with a value has it
	Values    []string
	Allowed   string // for people, where Type and Values do not say it
	Example   string // what the reference shows instead of the default
	Min, Max  int64  // for numbers and sizes; of a duration in nanoseconds
	Reload    Reload // how a changed value is applied; "" inherits from the enclosing section
	addresses bool   // the value holds host:port, and is not shown if it has a login in it
	pairs     bool   // a list of name=value, which a file may also write as a section

	check func(text string) string // validates a text, or one entry of a list; returns the problem or ""
	// mayBeEmpty allows an empty text as a value, although the default is not empty.
	mayBeEmpty bool
	multiline  bool // the text may have line breaks and tabs
	Single     bool // a list of one entry may be written as that entry
}

const patternsAllowed = "a list of RE2 patterns, each for whole names"

const namesAllowed = "letters, digits, dots, underscores and hyphens, at most 100 characters"

// Keys returns the table, each section before its keys. Every key of the product has exactly one row.
func Keys() []Key {
	var rows []Key
	for _, part := range [][]Key{nodeKeys(), apiKeys(), processKeys(), memberKeys(), clusterKeys(), linkKeys(), syncKeys(), renameKeys(), ruleKeys(), repartitionKeys(), schemasKeys(), groupKeys(), mirrorMakerKeys(), limitKeys(), mergeKeys(), failoverKeys(), drillKeys(), verifyKeys(), archiveKeys(), snapshotKeys()} {
		rows = append(rows, part...)
	}
	return rows
}

func nodeKeys() []Key {
	return []Key{
		{Path: "node", Reload: ReloadRestart, Type: TypeSection,
			Help: "The name and the files of this process."},
		{Path: "node.id", Type: TypeText, Default: "n1", Allowed: namesAllowed, check: checkName,
			Help:   "Name of this node in status, logs and cluster.peers.",
			Advice: "Give each node its own if you run several."},
		{Path: "node.data_dir", Type: TypeText, Default: "./data", Allowed: "a directory",
			Help:   "Directory for this node's files, created if missing.",
			Advice: "It identifies the instance that owns the links: in production, give it an absolute path on a disk that survives restarts, and never copy it."},
	}
}

func processKeys() []Key {
	return []Key{
		{Path: "metrics", Reload: ReloadRestart, Type: TypeSection,
			Help: "A second listener for monitoring, which needs no token."},
		{Path: "metrics.listen", Type: TypeText, Default: "", check: checkListen, addresses: true,
			Allowed: "host:port, or empty for off; port 0 takes a free one",
			Help:    "Address that serves only /metrics, /healthz and /readyz.",
			Advice:  "Set it so that Prometheus and health checks reach the node without TLS or a token."},
		{Path: "metrics.per_lane", Type: TypeBool, Default: "true",
			Help:   "Export series per partition; false sums them per link.",
			Advice: "Turn it off if the links have more partitions than you want series in Prometheus."},

		{Path: "log", Type: TypeSection,
			Help: "The log, which goes to standard error."},
		{Path: "log.level", Reload: ReloadLive, Type: TypeEnum, Default: "info", Values: []string{"debug", "info", "warn", "error"},
			Help:   "Lowest level of the messages that are logged.",
			Advice: "Use debug while you look into a problem; audit lines are logged at every level."},
		{Path: "log.format", Reload: ReloadRestart, Type: TypeEnum, Default: "text", Values: []string{"text", "json"},
			Help:   "Format of log lines: key=value pairs, or one JSON object each.",
			Advice: "Use json if a collector parses the log."},

		{Path: "limits", Type: TypeSection,
			Help: "Limits that all links of this process share."},
		{Path: "limits.buffer_bytes", Reload: ReloadLive, Type: TypeSize, Default: "256MiB", Unit: "bytes", Min: 16 << 20, Max: math.MaxInt64,
			Help:   "Memory for records in transit; half is reserved for garbage collection.",
			Advice: "Raise it, with the process's memory limit, if lockstep status names buffer as the bottleneck."},
	}
}

func linkKeys() []Key {
	return []Key{
		{Path: "links", Reload: ReloadLink, Type: TypeSeq, Allowed: "at least one link, unless there are archives",
			Help: "The links, each of which copies from one cluster to another; required unless there are archives."},
		{Path: "links[]", Type: TypeSection, Help: "One link from a source to a target."},
		{Path: "links[].name", Type: TypeText, Required: true, Example: "dr", Allowed: namesAllowed, check: checkName,
			Help:   "Name of the link in commands and metrics, and of its state topic lockstep.NAME.state.",
			Advice: "Choose it once: under another name, the link does not find its stored progress."},
		{Path: "links[].purpose", Type: TypeEnum, Default: PurposeStandby, Values: []string{PurposeStandby, PurposeStaging},
			Help:   "What the copy is for: standby is an exact copy that you can fail over to, and staging a copy that rules may filter and mask.",
			Advice: "Set staging for a test environment; such a link rejects failovers and drills."},
		{Path: "links[].source", Type: TypeText, Required: true, Example: "primary", Allowed: "a name under clusters",
			Help:   "Cluster that the link copies from.",
			Advice: "Leave it after a failover: the reverse link copies the other way."},
		{Path: "links[].target", Type: TypeText, Required: true, Example: "backup", Allowed: "a name under clusters, not the source",
			Help:   "Cluster that the link copies to, which also holds its state topic.",
			Advice: "For another standby, add a link with a new name."},
		{Path: "links[].reverse_of", Type: TypeText, Default: "", Allowed: "the name of a link between the same clusters in the other direction, or empty",
			Help:   "Makes this link the reverse of the named one, idle until that link's failback.",
			Advice: "Give every standby link a reverse link, since a failback needs one."},

		{Path: "links[].topics", Type: TypeSection,
			Help: "Which topics are copied, and the names of their mirrors on the target."},
		{Path: "links[].topics.include", Reload: ReloadLive, Type: TypeList, Required: true, Example: `[".*"]`, Allowed: patternsAllowed, check: checkInclude,
			Help:   "Source topics to copy; internal ones (__.*, lockstep\\..*, MirrorMaker 2's own, heartbeats) must be named literally.",
			Advice: "Use .* for a complete standby; new topics that match are copied within seconds."},
		{Path: "links[].topics.exclude", Reload: ReloadLive, Type: TypeList, Default: "", Allowed: patternsAllowed, check: checkPattern,
			Help:   "Source topics that are not copied although include matches them.",
			Advice: "List what the standby does not need; the mirror of a topic that you exclude later stays as it is."},
		{Path: "links[].topics.rename", Type: TypeText, Default: topicVariable, check: checkRename,
			Allowed: "letters, digits, dots, underscores, hyphens and exactly one {topic}; not beginning with lockstep. or __",
			Help:    "Name of each mirror on the target, with {topic} for its name on the source.",
			Advice:  "Set a prefix, as in primary.{topic}, if the target has its own topics of the same names or your consumers expect MirrorMaker 2's."},

		{Path: "links[].start", Reload: ReloadLive, Type: TypeText, Default: "earliest", check: checkStart,
			Allowed: "earliest, latest, last 1000, a day such as yesterday or 2026-01-31, or a time such as -24h, 2026-01-31T08:00:00Z or 1769846400s",
			Help:    "Where the first copy of a topic starts; lanes that have started are not moved.",
			Advice:  "Set a later start if the target does not need the older records, which are then never copied."},
		{Path: "links[].stop_at", Reload: ReloadLive, Type: TypeText, check: checkStopAt,
			Allowed: "now, a last day such as yesterday or 2026-01-31, or a time such as -24h or 2026-01-31T08:00:00Z",
			Help:    "Time at which copying ends: each lane finishes at its first record that is not older.",
			Advice:  "Set it to copy a slice for staging; a failover of such a link is unsafe."},
		{Path: "links[].isolation", Type: TypeEnum, Default: "read_committed", Values: []string{"read_committed", "read_uncommitted"},
			Help:   "Whether only committed records are copied, or also those of open and aborted transactions.",
			Advice: "Use read_uncommitted only if consumers need those: they become ordinary records on the target."},
		{Path: "links[].on_gap", Reload: ReloadLive, Type: TypeEnum, Default: "continue", Values: []string{"continue", "pause"},
			Help:   "What a lane does if the source deleted records before they were copied: record the gap and continue, or stop until lockstep lanes retry.",
			Advice: "Use pause if an operator must see the loss before consumers get later records."},
		{Path: "links[].offsets", Type: TypeEnum, Default: "map", Values: []string{"map", "preserve"},
			Help:   "Whether records get the target's next offsets, or keep their source offsets where that is possible.",
			Advice: "Use preserve if consumers keep their offsets outside Kafka, as Flink and Spark do."},
		{Path: "links[].transactions", Type: TypeEnum, Default: TransactionsAll, Values: []string{TransactionsAll, TransactionsWhole},
			Help:   "Whether an unplanned failover leaves all copied records, or only whole transactions and the offsets that they committed.",
			Advice: "Choose whole for exactly-once applications; it needs Kafka 4.0 with transaction.version=2, and READ on __consumer_offsets."},
		{Path: "links[].markers", Type: TypeEnum, Default: MarkersAllow, Values: []string{MarkersAllow, MarkersNone},
			Help:   "Whether the link and its reverse link may write transaction markers: seals, and with offsets: preserve, holes and the reserve.",
			Advice: "Choose none only if a client library delivers markers as records: without a seal, a batch can be written twice after a crash."},
		{Path: "links[].replication_factor", Reload: ReloadLive, Type: TypeInt, Default: "0", Unit: "replicas", Min: -1, Max: math.MaxInt16,
			Help:   "Replicas of new mirrors; 0 uses the higher of the source topic's and the target's default, up to the number of target brokers, and -1 the target's default.",
			Advice: "Set it if the target should keep more or fewer replicas than the source."},
	}
}

// syncKeys are the keys of a link's topic configs, ACLs and quotas.
func syncKeys() []Key {
	return []Key{
		{Path: "links[].configs", Reload: ReloadLive, Type: TypeSection,
			Help: "How topic configs are synced to the mirrors."},
		{Path: "links[].configs.sync", Type: TypeBool, Default: "true",
			Help:   "Sync the source's topic configs to the mirrors, every 30 seconds.",
			Advice: "Turn it off only if you manage all configs of the mirrors yourself."},
		{Path: "links[].configs.exclude", Type: TypeList, Default: "", Allowed: patternsAllowed, check: checkPattern,
			Help:   "Names of topic configs that are not synced.",
			Advice: "List those that should differ on the target, such as retention\\..* to keep records longer there."},
		{Path: "links[].configs.force", Type: TypeBool, Default: "false",
			Help:   "Overwrite topic configs that another client set on the target.",
			Advice: "Turn it on to undo manual changes automatically; leave it off if a tool such as Strimzi's Topic Operator declares the mirrors."},
		{Path: "links[].configs.strict", Type: TypeBool, Default: "false",
			Help:   "Do not create a mirror if the target rejects one of its configs.",
			Advice: "Turn it on if a mirror without those configs is worse for you than none."},
		{Path: "links[].configs.retention", Type: TypeEnum, Default: "open", Values: []string{"open", "source"},
			Help:   "Retention of mirrors: open is unlimited, and Lockstep deletes what the source has deleted; source copies the source's limits, and is the default for staging without stop_at.",
			Advice: "Use source if the target must limit its disks while Lockstep is not running; it may then delete a record before the source does."},

		{Path: "links[].acls", Reload: ReloadLive, Type: TypeSection,
			Help: "How the source's ACLs are synced to the target."},
		{Path: "links[].acls.sync", Type: TypeBool, Default: "false",
			Help:   "Sync the ACLs on the link's topics and groups, and on their users' transactional ids.",
			Advice: "Turn it on if the clusters have an authorizer, so that applications have access after a failover."},
		{Path: "links[].acls.mode", Type: TypeEnum, Default: "dr", Values: []string{"dr", "migrate"},
			Help:   "When synced ACLs grant write access on the target: at the failover (dr) or immediately (migrate).",
			Advice: "Use migrate if applications must write there without a failover, as in staging."},
		{Path: "links[].acls.groups", Type: TypeBool, Default: "true",
			Help:   "Also sync the ACLs on consumer groups, if groups.sync is true.",
			Advice: "Turn it off if you manage those on the target yourself."},

		{Path: "links[].quotas", Reload: ReloadLive, Type: TypeSection,
			Help: "How the source's client quotas are synced to the target."},
		{Path: "links[].quotas.sync", Type: TypeBool, Default: "false",
			Help:   "Sync client quotas to the target, except Lockstep's own.",
			Advice: "Turn it on if applications should have the same limits after a failover."},
	}
}

func groupKeys() []Key {
	return []Key{
		{Path: "links[].groups", Reload: ReloadLive, Type: TypeSection,
			Help: "How the committed offsets of consumer groups are synced."},
		{Path: "links[].groups.include", Type: TypeList, Default: ".*", Allowed: patternsAllowed, check: checkPattern,
			Help:   "Source groups whose committed offsets are synced; Lockstep's own never are.",
			Advice: "Narrow it if only some applications move in a failover."},
		{Path: "links[].groups.exclude", Type: TypeList, Default: "console-consumer-.*,connect-.*,__.*", Allowed: patternsAllowed, check: checkPattern,
			Help:   "Source groups that are not synced although include matches them.",
			Advice: "Your list replaces the default one, so repeat the patterns that you want to keep."},
		{Path: "links[].groups.rename", Type: TypeText, Default: groupVariable, check: checkGroupRename,
			Allowed: "text with exactly one {group}; names that start with lockstep. are rejected",
			Help:    "Name of each group on the target, with {group} for its name on the source.",
			Advice:  "Set a prefix if the target has its own groups of the same names; consumers must then use the new name there."},
		{Path: "links[].groups.interval", Type: TypeSpan, Default: "2s", Min: int64(500 * time.Millisecond), Max: int64(time.Hour),
			Help:   "How often committed offsets are translated and committed on the target.",
			Advice: "Lower it so that consumers repeat less after a failover, or raise it for fewer requests to the coordinators."},
		{Path: "links[].groups.sync", Type: TypeBool, Default: "true",
			Help:   "Commit translated offsets on the target; false only shows them.",
			Advice: "Turn it off if consumers find their own offsets, for example in MirrorMaker 2's checkpoints."},
		{Path: "links[].groups.max_rewind", Type: TypeInt, Default: "10000", Unit: "records", Min: 0, Max: math.MaxInt64,
			Help:   "Records by which a source offset may move back before the target keeps its previous offset for rewind_hold.",
			Advice: "Raise it if applications rewind further on purpose."},
		{Path: "links[].groups.rewind_hold", Type: TypeSpan, Default: "5m", Min: 0, Max: int64(30 * 24 * time.Hour),
			Help:   "How long the target keeps its previous offset after a larger rewind, unless lockstep groups accept confirms it.",
			Advice: "Raise it for more time to notice a wrong reset."},
		{Path: "links[].groups.pipelines", Type: TypeList, Default: "", Allowed: patternsAllowed, check: checkPattern,
			Help:   "Groups whose offsets are committed on the target only after their output is copied.",
			Advice: "List the applications that read from Kafka and write to it, so that a failover loses none of their output; Kafka Streams is detected."},
		{Path: "links[].groups.connect_sinks", Type: TypeBool, Default: "true",
			Help:   "Sync the groups of Kafka Connect sinks whose config topic is copied, despite connect-.* in exclude; false by default if you set exclude or rename that topic.",
			Advice: "Set it to true if you need those sinks although you set exclude, or the link renames the config topic."},
		{Path: "links[].groups.alarms", Type: TypeBool, Default: "true",
			Help:   "Raise alarms for consumer groups that are behind or stalled on the source.",
			Advice: "Turn it off if you monitor consumer lag elsewhere; offsets are still synced, and lag is still shown."},
	}
}

func mirrorMakerKeys() []Key {
	return []Key{
		{Path: "links[].mirrormaker", Type: TypeSection,
			Help: "Topics for programs that read MirrorMaker 2's, and how to find the MirrorMaker 2 that the link takes over."},
		{Path: "links[].mirrormaker.topics", Type: TypeBool, Default: "false",
			Help:   "Write MirrorMaker 2's checkpoints, offset syncs and heartbeats, in their original formats.",
			Advice: "Turn it on if RemoteClusterUtils, MirrorClient or a monitoring tool reads them; Lockstep does not need them."},
		{Path: "links[].mirrormaker.offset_syncs", Type: TypeEnum, Default: "target", Values: []string{"target", "source"},
			Help:   "Cluster on which the topic of offset syncs is written.",
			Advice: "Set source if its readers expect it there, which is MirrorMaker 2's default."},
		{Path: "links[].mirrormaker.separator", Type: TypeText, Default: ".", check: checkSeparator, mayBeEmpty: true,
			Allowed: "letters, digits, dots, underscores and hyphens, at most 20; empty only with mirrormaker.policy",
			Help:    "Text between the parts of these topics' names, like the first dot in primary.checkpoints.internal.",
			Advice:  "Set it to your replication.policy.separator if you had changed that."},
		{Path: "links[].mirrormaker.policy", Type: TypeText, Default: "", check: oneOf(PolicyDefault, PolicyIdentity), Allowed: "default, identity, or empty",
			Help:   "Apply the rules of MirrorMaker 2's DefaultReplicationPolicy or IdentityReplicationPolicy for cycles, heartbeats and the configs of new mirrors.",
			Advice: "Set it when the link replaces a flow of MirrorMaker 2; it renames nothing, so for default also put the source's prefix in topics.rename."},
		{Path: "links[].mirrormaker.skip", Type: TypeList, Default: "", check: oneOf(mirrorMakerParts...),
			Allowed: "a list of " + strings.Join(mirrorMakerParts, ", "),
			Help:    "Parts of mirrormaker.topics that are not written: heartbeats is the target's topic of that name, source_heartbeats the source's, and heartbeat_copies are topics such as primary.heartbeats.",
			Advice:  "List those that no program reads."},
		{Path: "links[].mirrormaker.checkpoints_topic", Type: TypeText, Default: "", check: checkMirrorMakerTopic,
			Allowed: "a name such as primary.checkpoints.internal, or empty",
			Help:    "Name of the checkpoints topic, in place of the one made from the source's name.",
			Advice:  "Set it if a custom replication policy gave the topic another name."},
		{Path: "links[].mirrormaker.offset_syncs_topic", Type: TypeText, Default: "", check: checkMirrorMakerTopic,
			Allowed: "a name such as mm2-offset-syncs.backup.internal, or empty",
			Help:    "Name of the topic of offset syncs, in place of the one made from a cluster's name.",
			Advice:  "Set it if a custom replication policy gave the topic another name."},
		{Path: "links[].mirrormaker.connect_group", Type: TypeText, Default: "", Allowed: "a group id such as primary-mm2, or empty",
			Help:   "The group.id, on the target, of the MirrorMaker 2 that this link takes over.",
			Advice: "Set it if that is not the default, so that Lockstep notices workers that still run."},
		{Path: "links[].mirrormaker.connect_config_topic", Type: TypeText, Default: "", check: checkMirrorMakerTopic,
			Allowed: "a name such as mm2-configs.primary.internal, or empty",
			Help:    "The config.storage.topic, on the target, of the MirrorMaker 2 that this link takes over.",
			Advice:  "Set it if that is not the default, as when the connectors ran on a Kafka Connect cluster."},
		{Path: "links[].mirrormaker.connect_offsets_topic", Type: TypeText, Default: "", check: checkMirrorMakerTopic,
			Allowed: "a name such as mm2-offsets.primary.internal, or empty",
			Help:    "The offset.storage.topic, on the target, of the MirrorMaker 2 that this link takes over.",
			Advice:  "Set it if that is not the default, as when the connectors ran on a Kafka Connect cluster."},
	}
}

func limitKeys() []Key {
	return []Key{
		{Path: "links[].limits", Reload: ReloadLive, Type: TypeSection,
			Help: "Limits that apply to this link alone."},
		{Path: "links[].limits.bytes_per_second", Type: TypeSize, Default: "0", Unit: "bytes per second", Min: 0, Max: math.MaxInt64,
			Help:   "Most that each node fetches from the source for this link, or all nodes together for a staging link; 0 is unlimited.",
			Advice: "Set it to protect the source or the network during a first copy; below the producers' rate, lag grows."},
	}
}

func failoverKeys() []Key {
	const program = "a program and its arguments, such as [/etc/lockstep/move-dns, backup], or empty for none"
	return []Key{
		{Path: "links[].failover", Reload: ReloadLive, Type: TypeSection,
			Help: "Options for a failover of this link."},
		{Path: "links[].failover.fence_as", Type: TypeText, Default: "", Allowed: "a name under clusters, or empty for the source itself",
			Help:   "Entry of clusters whose login --fence uses on the source.",
			Advice: "To keep the fence's ACLs from the everyday user, add the source a second time with other credentials, and name that entry here."},

		{Path: "hooks", Reload: ReloadLive, Type: TypeSection,
			Help: "Programs that a failover runs, without a shell and with the run as JSON on standard input."},
		{Path: "hooks.before_failover", Type: TypeList, Default: "", Allowed: program,
			Help:   "Program that a failover runs first; if it fails, nothing is changed.",
			Advice: "Use it to notify people or to stop applications."},
		{Path: "hooks.after_failover", Type: TypeList, Default: "", Allowed: program,
			Help:   "Program that a failover runs when the target is ready for clients.",
			Advice: "Use it to point the stopped applications at the target and start them."},
		{Path: "hooks.timeout", Type: TypeSpan, Default: "1m", Min: int64(time.Second), Max: int64(time.Hour),
			Help:   "Time after which a hook is stopped and its step fails.",
			Advice: "Raise it if a hook waits for applications to stop or start."},
	}
}
