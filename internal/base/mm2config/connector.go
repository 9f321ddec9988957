package mm2config

import (
	"cmp"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"lockstep/internal/base/properties"
)

// The connectors of MirrorMaker 2.
const (
	sourceConnector     = "MirrorSourceConnector"
	checkpointConnector = "MirrorCheckpointConnector"
	heartbeatConnector  = "MirrorHeartbeatConnector"
)

// keys is a configuration by the names that Kafka Connect knows.
type keys map[string]*entry

// below returns the keys with a prefix, without it.
func (k keys) below(prefix string) keys {
	found := keys{}
	for name, e := range k {
		if rest, ok := strings.CutPrefix(name, prefix); ok {
			found[rest] = e
		}
	}
	return found
}

func (k keys) names() []string { return slices.Sorted(maps.Keys(k)) }

// pair is the aliases of a flow's clusters.
type pair struct{ source, target string }

// connector is a connector as MirrorMaker 2 would run it.
type connector struct {
	pair
	class   string
	at      *entry // the key that makes it run
	config  keys
	worker  keys   // nil if the input does not have the configuration of the Connect worker
	stopped *entry // the key that stops or pauses it
	version *entry // Kafka's version, if the input has it

	declared  properties.File // the config.providers keys
	providers *properties.Providers
}

// addConnector completes a connector whose config and worker are set.
func (c *converter) addConnector(k *connector) {
	for _, config := range []keys{k.worker, k.config} {
		for name, e := range config.below("config.providers.") {
			if strings.HasSuffix(name, ".class") && !strings.HasSuffix(e.value, ".KubernetesSecretConfigProvider") {
				k.declared = append(k.declared, properties.Entry{Key: "config.providers." + name, Value: e.value, Line: e.Line})
			}
		}
	}
	for _, config := range []keys{k.worker, k.config} {
		for _, e := range config {
			e.value = c.withSecretFiles(e.value, k.declared)
		}
	}
	k.providers = properties.NewProviders(k.declared, c.lookupEnv, c.files)
	c.result.providers = append(c.result.providers, k.providers)
	c.connectors = append(c.connectors, k)
}

// kubernetesSecret matches a variable of Strimzi's provider for Secrets: ${provider:namespace/name:key}.
var kubernetesSecret = regexp.MustCompile(`\$\{(\w*secrets?):(?:[a-z0-9-]+/)?([a-z0-9][a-z0-9.-]*):([\w-][\w.-]*)\}`)

// strimziProviders replaces the providers that Strimzi declares by Kafka's.
var strimziProviders = strings.NewReplacer("${strimzienv:", "${env:", "${strimzifile:", "${file:", "${strimzidir:", "${directory:")

// withSecretFiles replaces references to Kubernetes Secrets by references to their files.
func (c *converter) withSecretFiles(value string, declared properties.File) string {
	if !strings.Contains(value, "${") {
		return value
	}
	return kubernetesSecret.ReplaceAllStringFunc(strimziProviders.Replace(value), func(match string) string {
		m := kubernetesSecret.FindStringSubmatch(match)
		if _, other := declared.Lookup("config.providers." + m[1] + ".class"); other {
			return match
		}
		return c.secretVariable(m[2], m[3])
	})
}

func (c *converter) secretDirectory(secret string) string {
	dir, _ := c.lookupEnv(SecretsVariable)
	return path.Join(cmp.Or(dir, DefaultSecrets), secret)
}

func (c *converter) secretVariable(secret, key string) string {
	return "${directory:" + c.secretDirectory(secret) + ":" + key + "}"
}

// first returns the entry of the first of the names that is given, or nil. It overrides the others.
func (k *connector) first(names ...string) (found *entry) {
	for _, name := range names {
		if e := k.config[name]; found == nil {
			found = e
		} else if e != nil && e != found {
			e.ignore("%s overrides it", found.where())
		}
	}
	return found
}

// expanded returns a value with the variables of config providers replaced. ok is false if there is no entry, or it is refused.
func (k *connector) expanded(e *entry) (value string, ok bool) {
	if e == nil || e.has(Refused) {
		return "", false
	}
	value, err := k.providers.Expand(e.value)
	if err != nil {
		e.refuse("%v", err)
	}
	return value, err == nil
}

// text returns a value that cannot have a comment in it.
func (k *connector) text(e *entry, otherwise string) string {
	value, ok := k.expanded(e)
	if ok && trailingComment.MatchString(value) {
		e.refuse(commentRemedy)
	} else if ok {
		return value
	}
	return otherwise
}

// oneOf returns one of the values, of which the first is the default.
func (k *connector) oneOf(e *entry, values ...string) string {
	value := strings.ToLower(k.text(e, values[0]))
	if !slices.Contains(values, value) {
		e.refuse("is none of %s; a value has no quotes", strings.Join(values, ", "))
		return values[0]
	}
	return value
}

func (k *connector) flag(name string, otherwise bool) bool {
	return k.oneOf(k.config[name], strconv.FormatBool(otherwise), strconv.FormatBool(!otherwise)) == "true"
}

func (k *connector) number(name string, otherwise int) int {
	n, err := strconv.Atoi(k.text(k.config[name], strconv.Itoa(otherwise)))
	if err != nil {
		k.config[name].refuse("is not a whole number")
		return otherwise
	}
	return n
}

// task reports whether a periodic task runs, and returns the key that says so, if any. A negative interval disables a task too.
func (k *connector) task(name string, otherwise bool) (bool, *entry) {
	on := k.flag(name+".enabled", otherwise)
	if k.number(name+".interval.seconds", 0) < 0 && on {
		return false, k.config[name+".interval.seconds"]
	}
	return on, k.config[name+".enabled"]
}

var className = regexp.MustCompile(`^[a-z]\w*(\.[A-Za-z_][\w$]*)+$`)

func shownClass(class string) string {
	if className.MatchString(class) {
		return "the class " + class
	}
	return "a class"
}

func simpleName(class string) string { return class[strings.LastIndexByte(class, '.')+1:] }

// monitoring matches interceptors that only observe records, or add a header for tracing.
var monitoring = regexp.MustCompile(`^io\.(opentelemetry|opentracing|confluent\.monitoring)\.`)

// checkPlugins refuses the Java classes and settings with which MirrorMaker 2 would copy other records, or change them.
func (k *connector) checkPlugins() {
	for _, name := range k.config.names() {
		e := k.config[name]
		switch {
		case e.value == "":
		case name == "transforms", strings.HasPrefix(name, "transforms.") && k.config["transforms"] != nil && k.config["transforms"].value != "":
			e.refuse("Lockstep copies records unchanged and cannot apply a transform: keep these topics on MirrorMaker 2, or remove the transform")
		case slices.Contains([]string{"topic.filter.class", "group.filter.class", "config.property.filter.class"}, name):
			if class := k.text(e, ""); !strings.HasPrefix(class, mirrorPackage+"Default") {
				e.refuse("names %s, and Lockstep cannot run Java classes: remove the key, and select by patterns", shownClass(e.value))
			}
		case name == "forwarding.admin.class" && simpleName(e.value) != "ForwardingAdmin":
			e.warn("Lockstep cannot run %s, and sends its admin requests to the brokers itself", shownClass(e.value))
		case name == "errors.tolerance" && strings.EqualFold(e.value, "all"):
			e.warn("Lockstep never drops a record: it stops the lane, and lockstep status names the record")
		case name == "use.defaults.from" && strings.EqualFold(e.value, "source"):
			e.warn("Lockstep syncs the configs that are set on a topic, and reports other differences in lockstep topics diff")
		}
	}
	if k.class != sourceConnector {
		return
	}
	k.checkConverters()
	producer := k.producer()
	for _, e := range []*entry{k.consumer("interceptor.classes"), producer["interceptor.classes"]} {
		for _, class := range splitList(k.text(e, "")) {
			if !monitoring.MatchString(class) {
				e.refuse("names %s, which may change records, and Lockstep cannot run Java classes: remove it", shownClass(class))
			}
			e.warn("Lockstep runs no interceptors, so tracing and monitoring by them end")
		}
	}
	if acks := k.text(producer["acks"], "all"); acks != "all" && acks != "-1" {
		producer["acks"].refuse("Lockstep always writes with acks=all, since anything less can lose records: remove the key")
	}
}

func (k *connector) checkConverters() {
	for _, name := range []string{"key.converter", "value.converter", "header.converter"} {
		e := cmp.Or(k.config[name], k.worker[name])
		if class := k.text(e, "ByteArray"); !strings.HasPrefix(simpleName(class), "ByteArray") {
			e.refuse("names %s, which changes the bytes of records; Lockstep copies them unchanged, as ByteArrayConverter does", shownClass(class))
		}
	}
	if k.worker == nil && k.config["value.converter"] == nil {
		k.at.warn("has no value.converter; unless the worker's is ByteArrayConverter, existing mirrors hold other bytes than Lockstep will write")
	}
}

// consumer returns a key of the consumer that reads the source.
func (k *connector) consumer(name string) *entry {
	return k.first("source.consumer."+name, "consumer."+name)
}

// producer returns the keys of the worker's producer, which writes the mirrors.
func (k *connector) producer() keys {
	producer := k.worker.below("producer.")
	maps.Copy(producer, k.config.below("producer.override."))
	return producer
}
