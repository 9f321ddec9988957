package mm2config

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"lockstep/internal/base/input"
)

const mirrorPackage = "org.apache.kafka.connect.mirror."

// Why keys have no effect.
const (
	unused         = "another key overrides it, or no enabled flow uses it"
	forConnect     = "it configures Kafka Connect, which Lockstep does not use"
	forClient      = "it tunes the Java client"
	forTasks       = "Lockstep copies all partitions in parallel"
	forDiscovery   = "Lockstep finds changes by its own schedule"
	forMetrics     = "Lockstep serves Prometheus metrics on metrics.listen"
	forInternal    = "Lockstep chooses the replication factor of internal topics"
	forExactlyOnce = "Lockstep always copies exactly once"
	forDefault     = "Lockstep does what the default class does"
	forBytes       = "Lockstep copies the bytes of records unchanged"
	forErrors      = "Lockstep retries, and stops a lane instead of dropping a record"
	forKubernetes  = "it configures the deployment on Kubernetes"
)

// connectorKeys are the keys that the three connectors define or once defined, which are valid without a prefix in a properties
// file. Each has the reason why it has no effect if no link uses it.
var connectorKeys = func() map[string]string {
	all := map[string]string{}
	for reason, names := range map[string]string{
		unused: `enabled source.cluster.alias target.cluster.alias topics topics.exclude topics.blacklist groups groups.exclude groups.blacklist
			config.properties.exclude config.properties.blacklist replication.factor replication.policy.class replication.policy.separator
			replication.policy.internal.topic.separator.enabled offset-syncs.topic.location heartbeats.replication.enabled
			emit.offset-syncs.enabled emit.checkpoints.enabled emit.checkpoints.interval.seconds emit.heartbeats.enabled
			sync.group.offsets.enabled sync.group.offsets.interval.seconds sync.topic.acls.enabled sync.topic.configs.enabled transforms`,
		forDiscovery: `refresh.topics.enabled refresh.topics.interval.seconds refresh.groups.enabled refresh.groups.interval.seconds
			sync.topic.acls.interval.seconds sync.topic.configs.interval.seconds`,
		forConnect: `name connector.class connector.plugin.version config.action.reload predicates key.converter.plugin.version
			value.converter.plugin.version header.converter.plugin.version`,
		forTasks:    `tasks.max tasks.max.enforce`,
		forClient:   `admin.timeout.ms consumer.poll.timeout.ms`,
		forMetrics:  `metric.reporters metric.names.formats add.source.alias.to.metrics auto.include.jmx.reporter`,
		forInternal: `checkpoints.topic.replication.factor heartbeats.topic.replication.factor offset-syncs.topic.replication.factor`,
		forDefault:  `topic.filter.class group.filter.class config.property.filter.class forwarding.admin.class`,
		forBytes:    `key.converter value.converter header.converter`,
		forErrors:   `errors.retry.timeout errors.retry.delay.max.ms errors.tolerance errors.log.enable errors.log.include.messages`,

		"Lockstep emits a heartbeat every second":         `emit.heartbeats.interval.seconds`,
		"Lockstep translates every offset exactly":        `offset.lag.max`,
		"Lockstep always alters topic configs one by one": `use.incremental.alter.configs`,
	} {
		for _, name := range strings.Fields(names) {
			all[name] = reason
		}
	}
	return all
}()

// otherKeys are the starts of the other keys of connectors, workers and clients, with the reason why they have no effect.
var otherKeys = []struct{ reason, starts string }{
	{"variables such as ${file:PATH:KEY} are resolved as it says", `config.providers`},
	{forExactlyOnce, `exactly.once. transaction. transactional.id enable.idempotence`},
	{"Lockstep always writes with acks=all", `acks`},
	{"batches keep the compression that they have on the source", `compression.`},
	{"Lockstep fits batches to the mirror's max.message.bytes", `max.request.size`},
	{"Lockstep's client ids start with clusters.NAME.client_id", `client.id`},
	{"Lockstep syncs the configs that are set on a topic", `use.defaults.from`},
	{"no transform is enabled", `transforms. predicates.`},
	{forBytes, `key.converter. value.converter. header.converter. internal.key.converter internal.value.converter`},
	{forMetrics, `metrics. metric. prometheus.`},
	{forErrors, `errors.`},
	{"MirrorMaker 2 takes its group only from the keys of a flow's target cluster", `group.id`},
	{"another key overrides it, or no source connector reads it from here", `config.storage.topic offset.storage.topic offsets.storage.topic`},
	{forConnect, `offset.storage. offsets.storage. config.storage. status.storage. offset.flush. plugin. rest. listeners admin.listeners
		access.control. response.http. dedicated.mode. connect.protocol connector.client. scheduled.rebalance. rebalance.timeout.ms worker.
		task.shutdown. topic.creation. topic.tracking. inter.worker. internal.topics. session.timeout.ms heartbeat.interval.ms`},
	{forClient, `batch.size linger.ms buffer.memory max.block.ms max.in.flight. max.poll. max.partition. fetch. retries retry.backoff. reconnect.
		request.timeout.ms delivery.timeout.ms default.api.timeout.ms connections.max.idle.ms metadata. send.buffer.bytes receive.buffer.bytes
		socket. client.dns.lookup client.rack enable.auto.commit enable.metrics.push auto.commit. partitioner. partition.assignment. check.crcs
		allow.auto.create.topics exclude.internal.topics interceptor.classes key.serializer value.serializer key.deserializer value.deserializer
		group.instance.id group.protocol group.remote.assignor`},
}

// readingKeys decide which records the consumer of the source reads.
var readingKeys = []string{"isolation.level", "auto.offset.reset"}

// commonClientKeys are suggested for a misspelt key.
var commonClientKeys = slices.Concat(readingKeys, strings.Fields(`bootstrap.servers security.protocol sasl.mechanism sasl.jaas.config
	ssl.truststore.location ssl.truststore.password ssl.keystore.location ssl.keystore.password ssl.key.password`))

// mistakenKeys are wrong keys that are too far from the right one to be found by spelling.
var mistakenKeys = map[string]string{
	"max.tasks": "tasks.max", "topic.blacklist": "topics.exclude", "group.blacklist": "groups.exclude",
	"topics.whitelist": "topics", "topic.whitelist": "topics", "topics.include": "topics", "topics.regex": "topics",
	"groups.whitelist": "groups", "groups.include": "groups", "replication.policy": "replication.policy.class",
	"heartbeat.interval.seconds": "emit.heartbeats.interval.seconds", "heartbeats.interval.seconds": "emit.heartbeats.interval.seconds",
}

// scope says where a key is given.
type scope int

const (
	unscoped       scope = iota // not a key of Kafka's
	topScope                    // without a prefix in a properties file
	clusterScope                // after an alias, or in the config of a cluster
	connectorScope              // after a flow, or in the config of a connector
)

var (
	// clientOf matches the prefix that selects a client.
	clientOf    = regexp.MustCompile(`^((source|target)\.(cluster\.)?)?(consumer\.(override\.)?|producer\.(override\.)?|admin\.(override\.)?)?`)
	securityKey = regexp.MustCompile(`(^|\.)(ssl|sasl)\.`)
	// keyForm matches what can be shown of an unknown key. A forgotten backslash makes a key of the rest of a secret.
	keyForm = regexp.MustCompile(`^"?([\w-]+(->[\w-]+)?\.)?[a-z][a-z0-9-]*(\.[a-z][a-zA-Z0-9_-]*)+"?$`)
)

func isSecurityKey(name string) bool { return securityKey.MatchString(name) }

// isConnectionKey reports whether a key of a client says where or how it connects.
func isConnectionKey(name string) bool {
	return name == "bootstrap.servers" || name == "security.protocol" || name == "security.providers" || name == "https.ca.pem" ||
		strings.HasPrefix(name, "ssl.") || strings.HasPrefix(name, "sasl.")
}

func otherReason(key string) string {
	for _, group := range otherKeys {
		if slices.ContainsFunc(strings.Fields(group.starts), func(start string) bool { return strings.HasPrefix(key, start) }) {
			return group.reason
		}
	}
	return ""
}

func knows(key string) bool { return connectorKeys[key] != "" || otherReason(key) != "" }

// hideOddName keeps a name that is not formed like a key of Kafka's out of the notes.
func (e *entry) hideOddName() {
	if !keyForm.MatchString(e.key) && !keyForm.MatchString(e.prefix+e.key) && !knows(e.key) {
		e.name = ""
	}
}

// explain gives a verdict to a key that no link has used.
func (c *converter) explain(e *entry) {
	if len(e.mapped)+len(e.notes) > 0 {
		return
	}
	client := clientOf.FindString(e.key)
	name, reason := e.key[len(client):], connectorKeys[e.key]
	switch {
	case e.scope == unscoped:
		e.ignore(unused)
	case reason == unused && e.scope == clusterScope:
		e.warn("MirrorMaker 2 ignores it among the keys of a cluster, and so does Lockstep: it belongs to a flow or connector")
	case e.key == "enabled" && strings.EqualFold(e.value, "false"):
		e.ignore("the flow is disabled")
	case reason != "":
		e.ignore("%s", reason)
	case slices.Contains(readingKeys, name) && (e.scope == topScope || !strings.HasSuffix(client, "consumer.") || strings.Contains(client, "cluster.")):
		e.warn("MirrorMaker 2 ignores it here, and so does Lockstep: write ALIAS.consumer.%s, or consumer.%[1]s in a connector", name)
	case isConnectionKey(name) && e.scope == topScope && client != "":
		e.warn("MirrorMaker 2 ignores it without an alias from the key clusters before it, and so does Lockstep")
		e.hideOddName()
	case isConnectionKey(name), slices.Contains(readingKeys, name):
		e.ignore(unused)
		e.hideOddName()
	case otherReason(e.key) != "":
		e.ignore("%s", otherReason(e.key))
	case otherReason(name) != "":
		e.ignore("%s", otherReason(name))
	default:
		c.explainUnknown(e)
	}
}

// maxSuggestions bounds the searches for the nearest key.
const maxSuggestions = 200

func (c *converter) explainUnknown(e *entry) {
	right := ""
	c.unknown++
	if c.unknown <= maxSuggestions {
		right = e.nearest()
	}
	switch {
	case slices.Contains(e.aliases, e.name) && strings.HasPrefix(e.value, "->"), strings.HasSuffix(e.name, "->"):
		e.refuse("has a blank beside ->, which ends the key: write SOURCE->TARGET.KEY without blanks")
	case e.written != "" && strings.HasPrefix(e.name, `"`):
		e.warn("is a line of JSON; MirrorMaker 2 ignores it, and so does Lockstep: write KEY = VALUE without quotes and comma")
		e.key = strings.Trim(e.name, `"`)
		if !knows(e.key) {
			e.hideOddName()
		}
	case e.key == "clusters":
		e.warn("has no effect in a connector or flow: it belongs at the top of connect-mirror-maker.sh's file")
	case right != "":
		e.refuse("is not a key, and MirrorMaker 2 ignores it; did you mean %s? Correct it, or remove it to keep what MirrorMaker 2 did", right)
	case e.scope == topScope && strings.Contains(e.name, "->"):
		e.warn("is not a flow between two aliases of the key clusters; MirrorMaker 2 ignores it, and so does Lockstep")
		if _, key, _ := strings.Cut(e.name, "."); !knows(key) {
			e.hideOddName()
		}
	default:
		e.warnUnknown()
	}
}

// plainKey matches what can be shown of an unknown key in quotes.
var plainKey = regexp.MustCompile(`^[\w./#@$ -]{1,80}$`)

func (e *entry) warnUnknown() {
	const hidden = "is no key of MirrorMaker 2, and has no effect; it is not shown because it may be part of a secret"
	if !e.quoted || !plainKey.MatchString(e.key) {
		e.hideOddName()
	}
	switch {
	case e.written != "" && (e.name == "" || e.value == ""):
		e.name = ""
		e.warn(hidden + ": start a comment with #, and end a line that continues in a backslash")
	case e.name == "":
		e.warn(hidden)
	default:
		e.warn("is not a key that Lockstep knows, and has no effect")
	}
}

// nearest returns the key that a misspelt one probably means, or "".
func (e *entry) nearest() string {
	if right := nearestKey(e.key); right != "" {
		return e.prefix + right
	}
	head, key, _ := strings.Cut(e.name, ".")
	if e.scope != topScope || !knows(key) && !isConnectionKey(key) && nearestKey(key) == "" && clientOf.FindString(key) == "" {
		return ""
	}
	if !knows(key) && nearestKey(key) != "" {
		key = nearestKey(key)
	}
	if prefix := nearestPrefix(head, e.aliases); prefix != "" {
		return prefix + "." + key
	}
	return ""
}

func nearestKey(key string) string {
	client := clientOf.FindString(key)
	if right := input.Nearest(key[len(client):], commonClientKeys); right != "" {
		return client + right
	}
	stem := strings.TrimSuffix(strings.TrimSuffix(key, ".ms"), ".secs")
	for _, right := range []string{mistakenKeys[key], stem + ".seconds", key + ".enabled"} {
		if connectorKeys[right] != "" {
			return right
		}
	}
	return input.Nearest(key, slices.Sorted(maps.Keys(connectorKeys)))
}

// arrow matches what people write for ->.
var arrow = regexp.MustCompile(`^(-+>?|_|>|→|–>|—>|-&gt;|-to-)$`)

// nearestPrefix returns the alias or flow that the start of a key probably means. Another short alias, such as dc3 beside dc1, is no
// misspelling.
func nearestPrefix(head string, aliases []string) string {
	alias := func(word string) string {
		near := input.Nearest(word, aliases)
		digits := func(r rune) bool { return r >= '0' && r <= '9' }
		if strings.EqualFold(near, word) || len(word) >= 6 && !strings.ContainsFunc(word, digits) && len(near) != len(word) {
			return near
		}
		return ""
	}
	if source, target, ok := strings.Cut(head, "->"); ok {
		if source, target = alias(source), alias(target); source != "" && target != "" && source != target {
			return source + "->" + target
		}
	}
	for _, source := range aliases {
		for _, target := range aliases {
			if rest, ok := strings.CutPrefix(head, source); ok && source != target && strings.HasSuffix(rest, target) && arrow.MatchString(rest[:len(rest)-len(target)]) {
				return source + "->" + target
			}
		}
	}
	return alias(head)
}
