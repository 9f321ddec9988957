package mm2config

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"lockstep/internal/base/properties"
)

// readProperties reads the file of connect-mirror-maker.sh, or that of one connector for connect-standalone.sh.
func (c *converter) readProperties(f File) error {
	parsed, written, err := properties.ParseWritten(f.Data)
	if err != nil {
		return err
	}
	first, all := len(c.entries), keys{}
	for i, p := range parsed[:min(len(parsed), maxKeys+1)] {
		e := c.add(Place{f.Name, p.Line}, p.Key, p.Value)
		e.written, e.scope = written[i], connectorScope
		checkContinuation(e)
		if before := all[p.Key]; before != nil && before.value == e.value {
			before.scope = unscoped
			before.ignore("line %d repeats it", e.Line)
			before.hideOddName()
		} else if before != nil {
			before.warn("line %d gives it again, and the last value counts", e.Line)
			before.hideOddName()
		}
		all[p.Key] = e
	}
	switch {
	case len(c.entries) > maxKeys:
	case all["clusters"] != nil:
		c.readDedicated(all, c.entries[first:])
	case all["connector.class"] != nil:
		c.readConnector(all["connector.class"], all)
	case slices.ContainsFunc(parsed, func(p properties.Entry) bool { return Recognize(p.Key) }):
		c.entries = c.entries[:first]
		c.add(Place{f.Name, 1}, "", "").refuse("lacks the key clusters, which lists the aliases of its flows: add a line such as clusters = primary, backup")
	default:
		c.entries = c.entries[:first]
		return errNotMirrorMaker
	}
	return nil
}

var (
	blankAfterBackslash = regexp.MustCompile(`\\[ \t]+\n`)
	holdsSecret         = regexp.MustCompile(`(password|secret|jaas\.config|keystore\.key|certificates|certificate\.chain)$`)
	joinedSecret        = regexp.MustCompile(`(?i)(password|secret|jaas\.config|keystore\.key)\s*[=:]`)
)

// checkContinuation refuses lines that are joined by mistake, and those that only Lockstep would join.
func checkContinuation(e *entry) {
	switch {
	case holdsSecret.MatchString(e.name) || !strings.Contains(e.written, "\n"):
		return
	case blankAfterBackslash.MatchString(e.written):
		e.refuse("has blanks after the backslash at the end of a line, so Java does not read the next line as part of it: remove the blanks")
	case joinedSecret.MatchString(e.value):
		e.refuse("ends in a backslash, which makes the next key part of its value: remove the backslash")
	}
	if joinedSecret.MatchString(e.value) {
		e.value = ""
	}
}

// padded reports whether blanks follow the value in a properties file.
func (e *entry) padded() bool { return e != nil && strings.TrimRight(e.written, " \t") != e.written }

// dedicated is the file of connect-mirror-maker.sh. Its methods follow MirrorMakerConfig.
type dedicated struct {
	all      keys
	clusters map[string]keys
}

func (c *converter) readDedicated(all keys, entries []*entry) {
	list := all["clusters"]
	declared := &connector{config: all}
	for name, e := range all.below("config.providers.") {
		declared.declared = append(declared.declared, properties.Entry{Key: "config.providers." + name, Value: e.value, Line: e.Line})
	}
	declared.providers = properties.NewProviders(declared.declared, c.lookupEnv, c.files)
	c.result.providers = append(c.result.providers, declared.providers)
	var aliases []string
	for _, alias := range splitList(declared.text(list, "")) {
		if !slices.Contains(aliases, alias) && len(aliases) <= maxClusters {
			aliases = append(aliases, alias)
		}
	}
	quoted := func(alias string) bool {
		return strings.ContainsAny(alias, `"'[]`) && all[alias+".bootstrap.servers"] == nil
	}
	switch {
	case len(aliases) > maxClusters:
		list.refuse("has more than the limit of %d clusters", maxClusters)
	case slices.ContainsFunc(aliases, quoted):
		list.refuse("has quotes or brackets, which Java reads as part of the aliases: remove them, also around other values")
	case len(aliases) < 2 && !list.has(Refused):
		list.refuse("needs two aliases or more, separated by commas")
	}
	if list.mapTo("clusters"); list.has(Refused) {
		c.entries = append(c.entries[:len(c.entries)-len(entries)], list) // no other key can be read without the aliases
		return
	}
	for _, e := range entries {
		e.setScope(aliases)
	}
	d := dedicated{all: all, clusters: map[string]keys{}}
	for _, alias := range aliases {
		d.clusters[alias] = d.cluster(alias)
	}
	for _, source := range aliases {
		for _, target := range aliases {
			if source != target && len(c.connectors) <= 4*maxFlows {
				c.readFlow(d, pair{source, target})
			}
		}
	}
}

// setScope splits a key into the alias or flow that it starts with, and the rest.
func (e *entry) setScope(aliases []string) {
	e.scope, e.aliases = topScope, aliases
	source, rest, isFlow := strings.Cut(e.name, "->")
	if _, defined := connectorKeys[e.name]; defined {
		return
	}
	for _, alias := range aliases {
		scope, prefix := clusterScope, alias+"."
		if isFlow && slices.Contains(aliases, source) && strings.HasPrefix(rest, prefix) && source != alias {
			scope, prefix = connectorScope, source+"->"+prefix
		}
		if key, ok := strings.CutPrefix(e.name, prefix); ok && len(prefix) > len(e.prefix) {
			e.scope, e.prefix, e.key = scope, prefix, key
		}
	}
}

// cluster returns the keys of an alias. Connection keys are the defaults of its clients, and those without an alias of all clusters.
func (d dedicated) cluster(alias string) keys {
	own := d.all.below(alias + ".")
	for _, defaults := range []keys{maps.Clone(own), d.all} {
		for name, e := range defaults {
			for _, client := range []string{"", "producer.", "consumer.", "admin."} {
				if isConnectionKey(name) && own[client+name] == nil {
					own[client+name] = e
				}
			}
		}
	}
	return own
}

func (p pair) prefix() string { return p.source + "->" + p.target + "." }

// isTrue reads a switch as MirrorMaker 2's main class does, which does not trim it.
func isTrue(e *entry) bool { return e != nil && strings.EqualFold(e.value, "true") && !e.padded() }

// starts reports whether MirrorMaker 2 starts a Connect worker for the pair.
func (d dedicated) starts(p pair) bool {
	heartbeats := cmp.Or(d.all[p.prefix()+"emit.heartbeats.enabled"], d.all["emit.heartbeats.enabled"])
	if heartbeats.padded() && strings.EqualFold(heartbeats.value, "true") {
		heartbeats.warn("has blanks after true, so MirrorMaker 2 emits heartbeats only for enabled flows, and so does Lockstep: remove the blanks")
	}
	return isTrue(d.all[p.prefix()+"enabled"]) || heartbeats == nil || isTrue(heartbeats)
}

// enabled returns the key that enables a flow, or disables it.
func (d dedicated) enabled(p pair) *entry {
	return cmp.Or(d.all[p.prefix()+"enabled"], d.all["enabled"])
}

func (c *converter) readFlow(d dedicated, p pair) {
	at := d.enabled(p)
	isOff := func(e *entry) bool { return e == nil || strings.EqualFold(e.value, "false") }
	if isOff(at) && isOff(d.enabled(pair{p.target, p.source})) {
		return
	}
	if !d.starts(p) {
		if !isOff(at) {
			at.warn("MirrorMaker 2 does not start this flow, and neither does Lockstep: without heartbeats it needs %senabled = true, "+
				"with no blanks or comment after true", p.prefix())
		}
		return
	}
	if at.padded() && !isOff(at) {
		at.warn("has blanks after its value; the flow runs, but MirrorMaker 2 would not start it with heartbeats disabled")
	}
	at = cmp.Or(at, d.all["clusters"])
	k := connector{pair: p, at: at, config: d.connector(p), worker: maps.Clone(d.clusters[p.target])}
	for _, name := range []string{"key.converter", "value.converter", "header.converter", "config.storage.topic", "offset.storage.topic"} {
		if d.all[name] != nil { // for these keys, the one without an alias wins
			k.worker[name] = d.all[name]
		}
	}
	classes := []string{heartbeatConnector}
	if k.config["enabled"] != nil {
		classes = append(classes, sourceConnector, checkpointConnector)
	}
	for _, class := range classes {
		one := k
		one.class = class
		c.addConnector(&one)
	}
}

var clientPrefix = regexp.MustCompile(`^(consumer|producer|admin)`)

// connector returns the configuration of a flow's connectors.
func (d dedicated) connector(p pair) keys {
	config := keys{}
	for name, e := range d.all {
		if _, defined := connectorKeys[name]; defined || strings.HasPrefix(name, "config.providers") || strings.HasPrefix(name, "replication.policy") {
			config[name] = e
		}
	}
	for side, alias := range map[string]string{"source.": p.source, "target.": p.target} {
		for name, e := range d.clusters[alias] {
			if !clientPrefix.MatchString(name) {
				name = "cluster." + name
			}
			config[side+name] = e
		}
	}
	maps.Copy(config, d.all.below(p.prefix()))
	return config
}
