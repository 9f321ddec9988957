package mm2config

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"lockstep/internal/base/properties"
)

var (
	notInName  = regexp.MustCompile(`[^A-Za-z0-9._-]`)
	notInPlain = regexp.MustCompile(`[^A-Za-z0-9_-]`)
	notInWord  = regexp.MustCompile(`[^A-Za-z0-9]`)

	loginInAddress = regexp.MustCompile(`@|client_secret`)
)

// maxName is the longest name of a cluster or link, with room for the suffix of a reverse link.
const maxName = 90

// hashed returns a valid name that is unique for the key.
func hashed(readable, key string) string {
	readable = notInPlain.ReplaceAllString(readable, "_")
	sum := sha256.Sum256([]byte(key))
	return fmt.Sprintf("%s.%x", readable[:min(len(readable), maxName-13)], sum[:6])
}

// clusterName is the alias itself, if that is valid in a topic's name.
func clusterName(alias string) string {
	if notInName.MatchString(alias) || len(alias) > maxName {
		return hashed(alias, alias)
	}
	return alias
}

// linkName is SOURCE-to-TARGET, with a hash of the aliases wherever two flows could get one name, or Kafka would take their state
// topics for the same. It names the link's state topic, so it must never change.
func linkName(p pair) string {
	name := p.source + "-to-" + p.target
	if notInPlain.MatchString(name) || len(name) > maxName || strings.Index(name, "-to-") != strings.LastIndex(name, "-to-") || strings.HasSuffix(name, reverseSuffix) {
		return hashed(name, p.source+"\x00"+p.target)
	}
	return name
}

const reverseSuffix = "-back"

// connection returns the connection keys of the layers, of which the later one wins.
func connection(layers ...keys) keys {
	found := keys{}
	for _, layer := range layers {
		maps.Copy(found, layer)
	}
	maps.DeleteFunc(found, func(name string, _ *entry) bool { return !isConnectionKey(name) })
	return found
}

// addClusters adds the source as the connector's consumer reaches it, and the target as the producer of its mirrors does.
func (c *converter) addClusters(k *connector, p pair) {
	of := k.config.below
	source := connection(of("source.cluster."), of("consumer."), of("source.consumer."))
	target := connection(of("target.cluster."), k.producer())
	rack := k.consumer("client.rack")
	c.addCluster(k, p.source, source, rack, connection(of("admin."), of("source.admin.")))
	c.addCluster(k, p.target, target, nil, connection(of("target.cluster."), of("admin."), of("target.admin.")))
}

// addCluster adds a cluster, or checks that it is the one that another flow has added. admin is the connection of the admin client.
func (c *converter) addCluster(k *connector, alias string, client keys, rack *entry, admin keys) {
	s := Section{Place: k.at.Place, Name: clusterName(alias)}
	brokers := client["bootstrap.servers"]
	if brokers == nil || brokers.value == "" {
		k.at.refuse("cluster %q has no bootstrap.servers", alias)
		return
	}
	if k.text(brokers, ""); brokers.has(Refused) {
		return
	}
	for name, e := range admin {
		if used := client[name]; used != nil && used.value != e.value {
			e.warn("Lockstep connects to a cluster in one way, and uses %s for admin requests too", used.where())
		}
	}
	s.Place = brokers.Place
	s.Settings = c.clientSettings(k, s.Name, client)
	i := slices.IndexFunc(c.result.Clusters, func(o Section) bool { return o.Name == s.Name })
	if i < 0 {
		for j := range s.Settings {
			c.nameVariable(s.Name, &s.Settings[j])
		}
		i, c.result.Clusters = len(c.result.Clusters), append(c.result.Clusters, s)
	}
	first := &c.result.Clusters[i]
	if !slices.ContainsFunc(s.find("brokers").List, func(b string) bool { return slices.Contains(first.find("brokers").List, b) }) && !brokers.has(Refused) {
		brokers.refuse("cluster %q has other brokers in %s: one alias must mean one cluster", alias, first.Place)
	} else if !sameLogin(s, *first) {
		brokers.warn("flows connect to cluster %q in different ways; Lockstep has one login for a cluster, and uses that of its first flow", alias)
	}
	if value := k.text(rack, ""); value != "" && first.find("rack").Key == "" {
		first.Settings = append(first.Settings, Setting{Place: rack.Place, Key: "rack", Value: value})
		rack.mapTo("clusters." + s.Name + ".rack")
	}
}

func (s Section) find(key string) Setting {
	if i := slices.IndexFunc(s.Settings, func(o Setting) bool { return o.Key == key }); i >= 0 {
		return s.Settings[i]
	}
	return Setting{}
}

func sameLogin(a, b Section) bool {
	return !slices.ContainsFunc(slices.Concat(a.Settings, b.Settings), func(s Setting) bool {
		x, y := a.find(s.Key), b.find(s.Key)
		return s.Key != "rack" && (x.Key != y.Key || x.Secret == nil && y.Secret == nil && x.Value != y.Value)
	})
}

// clientSettings translates the connection keys of a client.
func (c *converter) clientSettings(k *connector, cluster string, client keys) (settings []Setting) {
	file := append(slices.Clone(k.declared), properties.Entry{Key: "security.protocol", Value: "PLAINTEXT", Line: k.at.Line})
	for _, name := range client.names() {
		file = append(file, properties.Entry{Key: name, Value: client[name].value, Line: client[name].Line})
	}
	found, read := properties.Client(file, properties.Overrides{KeepSecrets: true, Beside: c.files}, c.lookupEnv)
	c.result.read = append(c.result.read, read...)
	for _, p := range found {
		e := cmp.Or(client[p.Origin], client.inLine(p.Line), k.at)
		if p.Err != nil {
			if e.refuse("%v", p.Err); client[p.Origin] == nil {
				e.name = "" // Client does not show it either
			}
			continue
		}
		if (p.Key == "brokers" || p.Key == "sasl.token_url") && loginInAddress.MatchString(p.Value+strings.Join(p.List, "")) {
			e.refuse("has a login in an address, which is not shown: give the login in sasl.jaas.config")
			continue
		}
		if p.Warning != "" {
			e.warn("%s", p.Warning)
		}
		s := Setting{Place: e.Place, Key: p.Key, Value: p.Value, List: p.List}
		switch {
		case strings.HasSuffix(p.Key, properties.InFile):
			s.Key, s.Value = strings.TrimSuffix(p.Key, properties.InFile), "file:"+p.Value
		case properties.IsSecret(p.Key):
			s.Value = k.providers.Reference(p.Value)
			if s.Value == "" {
				s.Secret = func() (string, error) { return k.providers.Expand(p.Value) }
				s.Comment = "set this variable to the secret of " + e.where()
			}
		}
		e.mapTo("clusters." + cluster + "." + s.Key)
		settings = append(slices.DeleteFunc(settings, func(o Setting) bool { return o.Key == s.Key }), s)
	}
	explainClient(client, Section{Name: cluster, Settings: settings})
	return settings
}

func (k keys) inLine(line int) *entry {
	for _, name := range k.names() {
		if k[name].Line == line {
			return k[name]
		}
	}
	return nil
}

// explainClient says why connection keys gave no setting.
func explainClient(client keys, s Section) {
	for name, e := range client {
		section := map[string]string{"ssl": "tls", "sasl": "sasl"}[strings.Split(name, ".")[0]]
		switch {
		case name == "security.protocol":
			e.ignore("it is the default")
		case section == "" || len(e.mapped) > 0 || client["security.protocol"].has(Refused):
		case s.find(section).Key != "":
			e.ignore("Lockstep does not need it")
		case e.scope == topScope:
			e.ignore("security.protocol does not enable %s", strings.ToUpper(section))
			e.hideOddName()
		default:
			e.warn("has no effect, since security.protocol does not enable %s for cluster %s", strings.ToUpper(section), s.Name)
			e.hideOddName()
		}
	}
	mechanism, module := s.find("sasl.mechanism").Value, client["sasl.jaas.config"]
	if s.find("sasl").Key != "" && client["sasl.mechanism"] == nil && mechanism == "" {
		client["security.protocol"].refuse("without sasl.mechanism the login is by Kerberos, but there is no Krb5LoginModule in sasl.jaas.config: add one, or set sasl.mechanism")
	}
	if module != nil && (mechanism == "plain" && strings.Contains(module.value, ".ScramLoginModule") ||
		strings.HasPrefix(mechanism, "scram") && strings.Contains(module.value, ".PlainLoginModule")) {
		module.warn("its login module is not that of sasl.mechanism; Lockstep logs in with %s", mechanism)
	}
}

// nameVariable names the environment variable that replaces an inline secret in YAML. The name does not start with LOCKSTEP_,
// since Lockstep reads such variables as configuration keys.
func (c *converter) nameVariable(cluster string, s *Setting) {
	if s.Secret == nil {
		return
	}
	stem := "KAFKA_" + strings.ToUpper(notInWord.ReplaceAllString(cluster+"_"+s.Key, "_"))
	name := stem
	for n := 2; c.variables[name]; n++ {
		name = fmt.Sprintf("%s_%d", stem, n)
	}
	c.variables[name], s.Value = true, "env:"+name
}
