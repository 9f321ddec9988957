package mm2config

import (
	"cmp"
	"slices"
	"strings"
)

// flow is the connectors between two clusters.
type flow struct {
	pair
	sources               []*connector // those that run; several share the topics among them
	checkpoint, heartbeat *connector   // nil if there is none
}

// flows groups the connectors, in the order of the input.
func (c *converter) flows() (flows []*flow) {
	// The connectors are stopped for a takeover. One that is stopped beside running ones is meant to copy nothing.
	anyRuns := slices.ContainsFunc(c.connectors, func(k *connector) bool { return k.class == sourceConnector && k.stopped == nil })
	byPair := map[pair]*flow{}
	for _, k := range c.connectors {
		if k.class != heartbeatConnector && !k.flag("enabled", true) {
			k.config["enabled"].ignore("the flow is disabled")
			continue
		}
		if k.stopped != nil && anyRuns {
			k.stopped.warn("the connector is stopped while others run, so Lockstep does not do its work")
			continue
		}
		k.stopped.warn("all source connectors are stopped, as for a takeover; Lockstep does their work regardless")
		f := byPair[k.pair]
		if f == nil {
			f = &flow{pair: k.pair}
			byPair[k.pair], flows = f, append(flows, f)
		}
		switch {
		case k.class == sourceConnector:
			f.sources = append(f.sources, k)
		case k.class == heartbeatConnector:
			f.heartbeat = cmp.Or(f.heartbeat, k)
		case f.checkpoint == nil:
			f.checkpoint = k
		case !sameValues(k.config, f.checkpoint.config, "groups", "sync.group.", "emit."):
			k.at.refuse("%s is a checkpoint connector of the same flow with other groups or settings: merge them into one", f.checkpoint.at.where())
		}
	}
	return flows
}

// sameValues reports whether the keys that start with one of the prefixes are equal.
func sameValues(a, b keys, prefixes ...string) bool {
	return !slices.ContainsFunc(slices.Concat(a.names(), b.names()), func(name string) bool {
		return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(name, p) }) &&
			(a[name] == nil || b[name] == nil || a[name].value != b[name].value)
	})
}

// links adds a link for each flow with a source connector.
func (c *converter) links() {
	if len(c.connectors) > 4*maxFlows {
		c.connectors[4*maxFlows].at.refuse("there are more than the limit of %d flows", maxFlows)
		return
	}
	flows := c.flows()
	for _, f := range flows {
		back := &flow{}
		if i := slices.IndexFunc(flows, func(o *flow) bool { return o.pair == pair{f.target, f.source} }); i >= 0 {
			back = flows[i]
		}
		switch {
		case len(f.sources) > 0 && len(c.result.Links) == maxFlows:
			f.sources[0].at.refuse("there are more than the limit of %d flows", maxFlows)
		case len(f.sources) > 0:
			c.addLink(f, back)
		case f.checkpoint != nil:
			f.checkpoint.at.refuse("has no MirrorSourceConnector from %q to %q: give its file too, and check that the aliases are the same", f.source, f.target)
		case len(back.sources) == 0:
			f.heartbeat.at.ignore("heartbeats are written only between clusters that a link joins")
		}
	}
	c.reverseLinks()
}

// reverseLinks adds the links for a failback, or only offers them.
func (c *converter) reverseLinks() {
	value, _ := c.lookupEnv(FailbackVariable)
	if len(c.result.Links) > 0 && !slices.Contains([]string{"", "true", "false"}, strings.ToLower(value)) {
		c.add(c.result.Links[0].Place, "", "").warn("the flow gets no reverse link, since %s is neither true nor false", FailbackVariable)
	}
	for _, link := range c.result.Links {
		c.result.reverse = append(c.result.reverse, link.reverse())
	}
	if WantsFailback(c.lookupEnv) {
		c.result.Links, c.result.reverse = append(c.result.Links, c.result.reverse...), nil
	}
}

// WantsFailback reports whether FailbackVariable is true.
func WantsFailback(lookupEnv func(string) (string, bool)) bool {
	value, _ := lookupEnv(FailbackVariable)
	return strings.EqualFold(value, "true")
}

// reverse returns the link that a failback uses.
func (s Section) reverse() Section {
	back := Section{Place: s.Place, Name: s.Name + reverseSuffix, Settings: []Setting{{Place: s.Place, Key: "reverse_of", Value: s.Name}}}
	for _, setting := range s.Settings {
		setting.Comment = ""
		switch {
		case setting.Key == "source":
			setting.Value = s.find("target").Value
		case setting.Key == "target":
			setting.Value = s.find("source").Value
		case setting.Key == "start", setting.Key == "topics.rename", strings.HasPrefix(setting.Key, "mirrormaker."):
			continue
		}
		back.Settings = append(back.Settings, setting)
	}
	return back
}

func (c *converter) addLink(f, back *flow) {
	var link Section
	for i, k := range f.sources {
		b := &linkBuilder{flow: f, back: back, k: k, naming: k.naming()}
		p := b.naming.clusters(f.pair)
		b.Section = Section{Place: k.at.Place, Name: linkName(p)}
		b.set(k.at, "source", clusterName(p.source))
		b.set(nil, "target", clusterName(p.target))
		c.addClusters(k, p)
		b.build()
		if i == 0 {
			link = b.Section
		} else if other := link.merge(b.Section); other != "" {
			k.at.refuse("%s is a source connector of the same flow with another %s; one link serves both, so only their topics may differ",
				f.sources[0].at.where(), other)
		}
		compareWorker(link, b.Section, f.sources[0], k)
	}
	c.result.Links = append(c.result.Links, link)
}

// merge adds the topics of another source connector, or returns the key in which it differs.
func (s *Section) merge(o Section) (differs string) {
	for _, setting := range slices.Concat(s.Settings, o.Settings) {
		a, b := s.find(setting.Key), o.find(setting.Key)
		mayDiffer := setting.Key == "topics.include" || setting.Key == "mirrormaker.skip" || strings.HasPrefix(setting.Key, workerPrefix)
		if !mayDiffer && (a.Value != b.Value || !slices.Equal(a.List, b.List)) {
			return setting.Key
		}
	}
	for i := range s.Settings {
		switch setting := &s.Settings[i]; setting.Key {
		case "topics.include":
			setting.List = union(setting.List, o.find(setting.Key).List)
		case "mirrormaker.skip":
			setting.List = slices.DeleteFunc(setting.List, func(part string) bool { return !slices.Contains(o.find(setting.Key).List, part) })
		}
	}
	return ""
}

func union(a, b []string) []string {
	for _, item := range b {
		if !slices.Contains(a, item) {
			a = append(a, item)
		}
	}
	return a
}
