package mm2config

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
)

// linkBuilder makes the link of one source connector.
type linkBuilder struct {
	Section
	flow, back *flow
	k          *connector
	naming     naming
}

const mirrorMakerDefault = "MirrorMaker 2's default"

// set adds a setting that comes from an entry, which may be nil. The result is valid until the next setting is added.
func (b *linkBuilder) set(from *entry, key, value string) *Setting {
	s := Setting{Place: b.Place, Key: key, Value: value}
	if from != nil {
		s.Place = from.Place
	}
	if key == "source" {
		from.mapTo("link " + b.Name)
	} else {
		b.uses(key, from)
	}
	b.Settings = append(b.Settings, s)
	return &b.Settings[len(b.Settings)-1]
}

func (b *linkBuilder) setList(from *entry, key string, list []string) *Setting {
	s := b.set(from, key, "")
	s.List = append([]string{}, list...)
	return s
}

// uses notes that entries decide a setting.
func (b *linkBuilder) uses(key string, entries ...*entry) {
	for _, e := range entries {
		e.mapTo("links[" + b.Name + "]." + key)
	}
}

// unlessGiven comments on a setting that the input leaves to the default.
func (s *Setting) unlessGiven(e *entry, comment string) {
	if e == nil {
		s.Comment = comment
	}
}

func (b *linkBuilder) build() {
	b.k.checkPlugins()
	if k := b.flow.checkpoint; k != nil {
		k.checkPlugins()
		b.compareCheckpoint(k)
	}
	passesHeartbeats := b.topics()
	b.reading()
	b.metadata()
	b.groups()
	b.mirrorMaker(passesHeartbeats)
	b.worker()
}

var (
	defaultTopicExclude = []string{`mm2.*\.internal`, `.*\.replica`, `__.*`}
	defaultGroupExclude = []string{`console-consumer-.*`, `connect-.*`, `__.*`}
	// defaultConfigExclude leaves out the configs for timestamps and throttling, which Lockstep never syncs to a mirror.
	defaultConfigExclude = []string{`min\.insync\.replicas`, `unclean\.leader\.election\.enable`}

	internalName = regexp.MustCompile(`^__[\w-]+$`)
	beforeKafka4 = regexp.MustCompile(`^[23]\.`)
)

// nothing is a pattern that matches no name.
const nothing = "^$"

// topics sets the selection and the names, and reports whether the user's filter passes the topic heartbeats.
func (b *linkBuilder) topics() (passesHeartbeats bool) {
	k := b.k
	from, without := k.config["topics"], k.first("topics.exclude", "topics.blacklist")
	include, exclude := k.filter(from, without, defaultTopicExclude)
	passesHeartbeats = matches(include, "heartbeats") && !matches(exclude, "heartbeats")
	include = slices.DeleteFunc(include, func(item string) bool {
		if internalName.MatchString(item) {
			from.warn("MirrorMaker 2 never copies %s, and Lockstep does not either", item)
		}
		return internalName.MatchString(item)
	})
	if len(include) == 0 {
		include = []string{nothing}
		from.warn("selects no topic")
	}
	b.setList(from, "topics.include", include).unlessGiven(from, mirrorMakerDefault)
	comment := "if MirrorMaker 2 is older than 4.0, add '.*[-.]internal'"
	if k.version != nil && beforeKafka4.MatchString(k.version.value) {
		exclude, comment = append(exclude, `.*[-.]internal`), "with the internal topics of MirrorMaker 2 before 4.0"
		b.uses("topics.exclude", k.version)
	}
	b.setList(without, "topics.exclude", union(exclude, b.naming.internal())).Comment = comment
	if n := b.naming; b.renames() {
		b.set(cmp.Or(n.classKey, n.separatorKey), "topics.rename", n.source+n.separator+"{topic}").unlessGiven(n.classKey, mirrorMakerDefault)
	}
	return passesHeartbeats
}

// renames reports whether topics get a prefix on the target.
func (b *linkBuilder) renames() bool {
	return !b.naming.identity && b.naming.source+b.naming.separator != ""
}

func (b *linkBuilder) reading() {
	k := b.k
	reset := k.consumer("auto.offset.reset")
	switch k.oneOf(reset, "earliest", "latest", "none") {
	case "latest":
		b.set(reset, "start", "latest")
	case "none":
		b.set(reset, "on_gap", "pause")
	default:
		b.uses("start", reset)
	}
	isolation := k.consumer("isolation.level")
	b.set(isolation, "isolation", k.oneOf(isolation, "read_committed", "read_uncommitted")).
		unlessGiven(isolation, "unlike MirrorMaker 2 by default, aborted records are not copied; read_uncommitted copies them")
}

// metadata sets what is synced beside records.
func (b *linkBuilder) metadata() {
	k := b.k
	from, factor := k.config["replication.factor"], k.number("replication.factor", 2)
	if factor == 1 {
		from.warn("with replication factor 1, the loss of one broker loses mirrored records")
	} else if factor == 0 || factor < -1 {
		from.refuse("is neither -1, for the target's default, nor a number of replicas")
	}
	b.set(from, "replication_factor", strconv.Itoa(factor)).unlessGiven(from, mirrorMakerDefault)

	on, from := k.task("sync.topic.configs", true)
	b.set(from, "configs.sync", strconv.FormatBool(on))
	from = k.first("config.properties.exclude", "config.properties.blacklist")
	b.setList(from, "configs.exclude", k.patterns(from, defaultConfigExclude...)).unlessGiven(from, mirrorMakerDefault)
	b.set(nil, "configs.retention", "source").Comment = "as MirrorMaker 2 does; with open, mirrors keep each record as long as the source does"

	on, from = k.task("sync.topic.acls", true)
	if s := b.set(from, "acls.sync", strconv.FormatBool(on)); on {
		s.Comment = "does nothing without an authorizer"
		b.set(nil, "acls.mode", "dr").Comment = "write access is granted only at a failover"
		b.set(nil, "acls.groups", "false").Comment = "as MirrorMaker 2 does; consumers need their group ACLs after a failover"
	}
	for _, name := range []string{"refresh.topics", "refresh.groups"} {
		if on, from := k.task(name, true); !on {
			from.warn("MirrorMaker 2 then finds new ones only when it restarts; Lockstep finds them while it runs")
		}
	}
}

// maxGroupInterval is the highest groups.interval, in seconds.
const maxGroupInterval = 3600

func (b *linkBuilder) groups() {
	k := b.flow.checkpoint
	if k == nil {
		b.set(nil, "groups.sync", "false").Comment = "there is no MirrorCheckpointConnector; true commits translated offsets on the target"
		if e := b.k.config["sync.group.offsets.enabled"]; e != nil {
			e.warn("has no effect without a MirrorCheckpointConnector")
		}
		return
	}
	from, without := k.config["groups"], k.first("groups.exclude", "groups.blacklist")
	include, exclude := k.filter(from, without, defaultGroupExclude)
	if len(include) == 0 {
		include = []string{nothing}
	}
	b.setList(from, "groups.include", include)
	b.setList(without, "groups.exclude", exclude)
	if without == nil && !b.renames() {
		b.set(nil, "groups.connect_sinks", "true").Comment = "unlike MirrorMaker 2: includes the sinks of Connect clusters whose topics are copied"
	}
	sync, from := k.task("sync.group.offsets", false)
	if e := b.k.config["sync.group.offsets.enabled"]; e != nil && from == nil {
		e.warn("has no effect in the source connector: it belongs to the MirrorCheckpointConnector")
	}
	if on, why := b.checkpoints(); sync && !on {
		from.warn("has no effect, since %s turns checkpoints off", why.where())
		sync = false
	}
	b.set(from, "groups.sync", strconv.FormatBool(sync)).unlessGiven(from, mirrorMakerDefault+"; true commits translated offsets on the target")

	from, seconds := nil, maxGroupInterval
	for _, name := range []string{"sync.group.offsets.interval.seconds", "emit.checkpoints.interval.seconds"} {
		if n := k.number(name, 0); n > 0 {
			from, seconds = k.config[name], min(seconds, n)
			b.uses("groups.interval", from)
		}
	}
	if from != nil {
		b.set(from, "groups.interval", fmt.Sprintf("%ds", seconds))
	}
}

// checkpoints reports whether the flow emits checkpoints, and else the key that turns them off; nil if there is no connector for them.
func (b *linkBuilder) checkpoints() (bool, *entry) {
	k := b.flow.checkpoint
	if k == nil {
		return false, nil
	}
	if !b.k.flag("emit.offset-syncs.enabled", true) {
		return false, b.k.config["emit.offset-syncs.enabled"]
	}
	return k.task("emit.checkpoints", true)
}

// heartbeats reports whether the flow emits heartbeats, and the key that says so.
func (f *flow) heartbeats() (bool, *entry) {
	if f.heartbeat == nil {
		return false, nil
	}
	return f.heartbeat.task("emit.heartbeats", true)
}

func (b *linkBuilder) mirrorMaker(passesHeartbeats bool) {
	k, n := b.k, b.naming
	b.set(nil, "mirrormaker.topics", "true")
	b.set(n.classKey, "mirrormaker.policy", map[bool]string{false: "default", true: "identity"}[n.identity])
	if n.separatorKey != nil {
		b.set(n.separatorKey, "mirrormaker.separator", n.separator)
	}
	from := k.config["offset-syncs.topic.location"]
	location := k.oneOf(from, "source", "target")
	b.set(from, "mirrormaker.offset_syncs", location).unlessGiven(from, mirrorMakerDefault+"; target needs no write access to the source")
	b.internalTopics(location)

	var skip []string
	part := func(name string, on bool, from *entry) {
		if b.uses("mirrormaker.skip", from); !on {
			skip = append(skip, name)
		}
	}
	on, from := b.checkpoints()
	part("checkpoints", on, from)
	part("offset_syncs", k.flag("emit.offset-syncs.enabled", true), k.config["emit.offset-syncs.enabled"])
	on, from = b.flow.heartbeats()
	part("heartbeats", on, from)
	on, from = b.back.heartbeats()
	part("source_heartbeats", on && len(b.back.sources) == 0, from)
	part("heartbeat_copies", k.flag("heartbeats.replication.enabled", true) || passesHeartbeats, k.config["heartbeats.replication.enabled"])
	b.setList(nil, "mirrormaker.skip", skip)

	for _, other := range []*connector{b.flow.checkpoint, b.flow.heartbeat, b.back.heartbeat} {
		if other != nil && other.at.scope != topScope && other.at.key != "enabled" && other.at != k.at {
			other.at.mapTo("link " + b.Name)
			other.explainClusters(k)
		}
	}
}

// explainClusters notes that a link connects as its source connector does, whatever the flow's other connectors say.
func (k *connector) explainClusters(source *connector) {
	for name, e := range k.config {
		rest := name[len(clientOf.FindString(name)):]
		if e.scope == connectorScope && source.config[name] != e && (rest == "alias" || rest == "bootstrap.servers" || rest == "security.protocol") {
			e.ignore("Lockstep connects as the source connector does")
		}
	}
}

// internalTopics names the topics for checkpoints and offset syncs where their names do not follow from those of the clusters.
func (b *linkBuilder) internalTopics(location string) {
	n := b.naming
	p := n.clusters(b.flow.pair)
	usual := naming{pair: pair{clusterName(p.source), clusterName(p.target)}, inner: n.separator}
	b.uses("mirrormaker.checkpoints_topic", n.innerKey)
	if name := n.checkpointsTopic(); name != usual.checkpointsTopic() && !notInName.MatchString(name) {
		b.set(n.innerKey, "mirrormaker.checkpoints_topic", name)
	}
	if name := n.offsetSyncsTopic(location); name != usual.offsetSyncsTopic(location) && !notInName.MatchString(name) {
		b.set(n.innerKey, "mirrormaker.offset_syncs_topic", name)
	}
}
