package config

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/go-viper/mapstructure/v2"
	"github.com/knadh/koanf/providers/confmap"
	"github.com/knadh/koanf/v2"
	"github.com/spf13/pflag"

	"lockstep/internal/base/input"
	"lockstep/internal/base/mm2config"
)

// Source is where the configuration comes from. Everything is optional, but a configuration needs clusters, and links
// or archives, from somewhere.
type Source struct {
	File  string         // path of the YAML file; "" reads none
	Text  []byte         // when not nil it is used instead of reading File, which then only names it in messages
	Env   []string       // NAME=value, normally os.Environ(); also for secrets from "env:NAME"
	Flags *pflag.FlagSet // parsed; see AddFlags

	// MM2 says that File and MoreFiles are a configuration of MirrorMaker 2, in any of its formats.
	MM2       bool
	MoreFiles []string

	// Running is set for a reload: the configuration that the process started with. Its keys that need a restart stay active.
	Running *Config
	// Client is set by commands that open no listener. They work without read access to the service's own keys and tokens.
	Client bool
	// ClustersOnly is set by commands that need neither links nor archives.
	ClustersOnly bool
	// Partly makes Load return what it could read beside its error. Invalid values are absent from that, and Config.Invalid only names parts.
	Partly bool
	// Isolate makes Load succeed if the errors concern only some links, archives and clusters. Those are then in Config.Invalid.
	Isolate bool
	// OpenRules accepts rules that would copy more in clear than they name. It is for drafting others in their place.
	OpenRules bool
	// ReadOnly promises that no entry of a link's lists is changed in place. Otherwise each match compares the whole list first.
	ReadOnly bool
}

// Load reads the configuration: defaults, then the file, then LOCKSTEP_ variables, then flags; the later one wins
// for each key, and lists are replaced as a whole. The error is an *Errors with every fault that was found; the
// configuration is then nil, unless Partly or Isolate is set.
func Load(s Source) (*Config, error) {
	l := &loader{reader: newReader(), source: s, lookup: lookupIn(s.Env)}
	readable := l.read()
	unread := slices.Clone(l.faults)
	if readable {
		l.complete()
	}
	if len(l.faults) > 0 {
		rest := l.isolate(unread)
		if s.Partly && rest != nil {
			l.config.Invalid = rest.Invalid
		}
		if s.Partly {
			return l.config, newErrors(l.faults)
		}
		if rest == nil || !s.Isolate {
			return nil, newErrors(l.faults)
		}
		l.config = rest
	}
	if !s.ReadOnly {
		for i := range l.config.Links {
			l.config.Links[i].compareEntries()
		}
	}
	return l.config, nil
}

// Listen returns api.listen, or its default if none can be read, even if the configuration has faults: a client needs only the
// address, and the service still runs with its last valid configuration. ok is false if the file cannot be read.
func Listen(s Source) (addr string, ok bool) {
	a, ok := Endpoint(s)
	return a.Listen, ok
}

// Contact is what a command needs to call the service.
type Contact struct {
	API
	DataDir string
}

// Contact returns how to call the service that runs with c.
func (c *Config) Contact() Contact { return Contact{c.API, c.Node.DataDir} }

// Endpoint is Listen with node.data_dir and with api.tls.cert_file, if there is one.
func Endpoint(s Source) (a Contact, ok bool) {
	l := &loader{reader: newReader(), source: s, lookup: lookupIn(s.Env)}
	if _, ok = l.text(); !ok {
		return a, false
	}
	l.read()
	if file := l.given.String(path{"api", "tls", "cert_file"}.key()); file != "" {
		a.TLS = &APITLS{CertFile: file}
	}
	a.Listen = l.given.String(path{"api", "listen"}.key())
	if a.Listen == "" || a.TLS == nil && !isLoopback(a.Listen) {
		a.Listen = l.schema.child("api").child("listen").Default
	}
	at := path{"node", "data_dir"}
	a.DataDir = l.locateDirectory(at, cmp.Or(l.given.String(at.key()), l.schema.at(at).Default), "", identityFile)
	return a, true
}

// loader merges the layers (file, environment and flags) into a Config, and checks it.
type loader struct {
	*reader
	source   Source
	lookup   func(string) (string, bool)
	given    *koanf.Koanf // the given values, without defaults
	clusters []string     // usable names, sorted
	links    int
	config   *Config

	secrets []Secret            // from properties files, by secretNumber
	sources map[string][]string // by cluster: its properties file, and the files that this names
	written map[string]string   // the paths of secrets as they were given, by their located references

	// For the files of MirrorMaker 2.
	imported  *mm2config.Result
	warnings  []Fault
	inline    []inlineSecret
	importing bool // secrets and certificates need not exist
}

// whole returns the place of the configuration as a whole, for faults that have no line of their own.
func (l *loader) whole() Place {
	if l.source.File != "" || l.source.Text != nil {
		return Place{File: l.fileName(), Line: 1}
	}
	return Place{Name: "configuration"}
}

func (l *loader) fileName() string {
	return cmp.Or(l.source.File, "configuration")
}

// read gathers the three layers. ok is false when the file cannot be used at all.
func (l *loader) read() (ok bool) {
	text, ok := l.text()
	fileLayer := layer{}
	if ok && l.source.MM2 {
		fileLayer, ok = l.readMM2(text)
	} else if ok && text != nil {
		fileLayer, ok = l.readFile(l.fileName(), text)
	}
	l.given = koanf.New(delim)
	l.load(confmap.Provider(fileLayer, delim))
	l.load(l.readEnv(l.source.Env, l.names(fileLayer)))
	if l.source.Flags != nil {
		l.load(l.readFlags(l.source.Flags))
	}
	l.locateFiles()
	return ok
}

func (l *loader) text() ([]byte, bool) {
	if l.source.Text != nil || l.source.File == "" {
		return l.source.Text, true
	}
	text, err := input.ReadFile(l.source.File, input.MaxConfig)
	if err != nil {
		l.faults = append(l.faults, Fault{Place: Place{File: l.source.File}, What: "cannot be read: " + input.Cause(err).Error()})
		return nil, false
	}
	return text, true
}

// load adds a layer. koanf's providers that are used here return no errors of their own; one would be a bug.
func (l *loader) load(p koanf.Provider) {
	if err := l.given.Load(p, nil); err != nil {
		l.faults = append(l.faults, Fault{Place: l.whole(), What: fmt.Sprintf("read configuration: %v", err)})
	}
}

// names lists the clusters, links and archives of the file.
func (l *loader) names(file layer) names {
	known := names{entries: map[string][]string{}}
	for key := range l.places {
		if rest, ok := strings.CutPrefix(key, "clusters"+delim); ok && !strings.Contains(rest, delim) {
			known.clusters = append(known.clusters, rest)
		}
	}
	slices.Sort(known.clusters)
	for _, list := range []string{"links", "archives"} {
		for i := range l.entries(path{list}) {
			name, _ := file[path{list, index(i), "name"}.key()].(string)
			known.entries[list] = append(known.entries[list], name)
		}
	}
	return known
}

// complete finds the clusters and links, adds the defaults, checks everything that needs more than one value and
// makes the Config.
func (l *loader) complete() {
	l.clusters = l.names(nil).clusters
	l.readProperties()
	l.locateFiles() // those that the properties name
	l.readInlineSecrets()
	l.links = l.entries(path{"links"})
	l.refuseHoles()
	l.missing()
	settings := koanf.New(delim)
	defaults := confmap.Provider(l.defaults(), delim)
	if err := errors.Join(settings.Load(defaults, nil), settings.Merge(l.given)); err != nil {
		l.faults = append(l.faults, Fault{Place: l.whole(), What: fmt.Sprintf("merge configuration: %v", err)})
		return
	}
	if err := l.decode(settings); err != nil {
		l.faults = append(l.faults, Fault{Place: l.whole(), What: fmt.Sprintf("decode configuration: %v", err)})
		return
	}
	l.locateDirectories()
	l.defaultSinks()
	l.check()
	l.markDefaultSinks()
}

// entries returns the number of entries of the list of sections at a path.
func (l *loader) entries(list path) (n int) {
	for l.has(list.add(index(n))) {
		n++
	}
	return n
}

// refuseHoles reports and drops the entries of lists that follow a hole, which only numbers in variables can make.
func (l *loader) refuseHoles() {
	counts := map[string]int{}
	for key, place := range l.places {
		p := path(strings.Split(key, delim))
		n, isEntry := isIndex(p[len(p)-1])
		if !isEntry {
			continue
		}
		list, noun := p[:len(p)-1], "entry"
		count, known := counts[list.key()]
		if !known {
			count = l.entries(list)
			counts[list.key()] = count
		}
		if len(list) == 1 {
			noun = strings.TrimSuffix(list[0], "s")
		}
		if n >= count {
			l.fault(Fault{Place: place, What: "is too high a number", Allowed: fmt.Sprintf("0 to %d, or %d for one %s more", max(0, count-1), count, noun)}, p)
			l.given.Delete(key)
		}
	}
}

// instances returns every real path of a pattern: one for each cluster, one for each entry of a list.
func (l *loader) instances(n *node) []path {
	all := []path{nil}
	for _, segment := range n.path() {
		var longer []path
		for _, p := range all {
			for _, s := range l.fill(p, segment) {
				longer = append(longer, p.add(s))
			}
		}
		all = longer
	}
	return all
}

// fill expands one segment of a pattern below parent: "*" to the clusters' names, "[]" to the list's indexes.
func (l *loader) fill(parent path, segment string) []string {
	switch segment {
	case "*":
		return l.clusters
	case "[]":
		entries := make([]string, l.entries(parent))
		for i := range entries {
			entries[i] = index(i)
		}
		return entries
	default:
		return []string{segment}
	}
}

// on reports whether all optional sections of a path were given.
func (l *loader) on(n *node, p path) bool {
	for ; n.parent != nil; n, p = n.parent, p[:len(p)-1] {
		if n.Optional && !l.has(p) {
			return false
		}
	}
	return true
}

// defaults returns the value of every key that exists in this configuration and has a default.
func (l *loader) defaults() layer {
	values := layer{}
	l.schema.walk(func(n *node) {
		if n.parent == nil || n.container() || n.Required {
			return
		}
		for _, p := range l.instances(n) {
			if l.on(n, p) {
				values[p.key()], _ = n.parse(n.Default)
			}
		}
	})
	return values
}

// decode fills the Config. Invalid values are absent from settings.
func (l *loader) decode(settings *koanf.Koanf) error {
	l.config = &Config{Clusters: map[string]Cluster{}, Links: make([]Link, l.links), Warnings: l.warnings}
	var failed []error
	into := func(p path, out any) {
		if settings.Exists(p.key()) {
			failed = append(failed, settings.UnmarshalWithConf(p.key(), out, l.decoding()))
		}
	}
	into(path{"node"}, &l.config.Node)
	into(path{"api"}, &l.config.API)
	into(path{"metrics"}, &l.config.Metrics)
	into(path{"cluster"}, &l.config.Members)
	into(path{"log"}, &l.config.Log)
	into(path{"limits"}, &l.config.Limits)
	into(path{"hooks"}, &l.config.Hooks)
	into(path{"archives"}, &l.config.Archives)
	into(path{"snapshots"}, &l.config.Snapshots)
	for _, name := range l.clusters {
		c := Cluster{Name: name, PropertiesFiles: l.sources[name]}
		if l.has(path{"clusters", name, "tls"}) {
			c.TLS = &TLS{}
		}
		into(path{"clusters", name}, &c)
		l.config.Clusters[name] = c
	}
	for i := range l.config.Links {
		into(path{"links", index(i)}, &l.config.Links[i])
	}
	return errors.Join(failed...)
}

// decoding is strict: the table has already made every value's type right, so that a mismatch is a bug.
func (l *loader) decoding() koanf.UnmarshalConf {
	return koanf.UnmarshalConf{Tag: "yaml", DecoderConfig: &mapstructure.DecoderConfig{
		ErrorUnused: true,
		DecodeHook: func(_, to reflect.Type, value any) (any, error) {
			if n, ok := value.(secretNumber); ok {
				return l.secrets[n], nil
			}
			if entries, ok := value.(map[string]any); ok && to.Kind() == reflect.Slice {
				return inOrder(entries), nil
			}
			text, ok := value.(string)
			switch {
			case !ok || to != reflect.TypeFor[Secret]():
				return value, nil
			case text == "":
				return Secret{}, nil
			}
			secret := newSecret(text, l.lookup)
			secret.ref.written = l.written[text]
			return secret, nil
		},
	}}
}

// inOrder turns the entries of a list of sections, which koanf keeps by their segments, into a list. An entry whose keys
// all have faults is empty.
func inOrder(entries map[string]any) (list []any) {
	for segment, entry := range entries {
		i, _ := isIndex(segment)
		for len(list) <= i {
			list = append(list, map[string]any{})
		}
		list[i] = entry
	}
	return list
}

// lookupIn finds variables in a list of NAME=value. Of equal names the last counts, as in a process's environment.
func lookupIn(environ []string) func(string) (string, bool) {
	values := make(map[string]string, len(environ))
	for _, e := range environ {
		if name, value, ok := strings.Cut(e, "="); ok {
			values[name] = value
		}
	}
	return func(name string) (string, bool) {
		v, ok := values[name]
		return v, ok
	}
}
