package config

import "slices"

// connectGroups is the pattern of groups.exclude from which groups.connect_sinks exempts sinks.
const connectGroups = "connect-.*"

// Why connectGroups excludes a group.
const (
	connectExcluded = `groups.exclude "` + connectGroups + `" matches; `

	sinksOff    = connectExcluded + "groups.connect_sinks: true syncs the sinks of Connect clusters whose topics the link copies"
	noSink      = connectExcluded + "the workers' own group needs no sync, and a sink's is synced if you copy its Connect cluster's topics without renaming them"
	renamedSink = connectExcluded + "the link renames the sink's config topic, so only groups.connect_sinks: true syncs it"
)

// sinkStatus is what a link knows of a source group as a sink's.
type sinkStatus int

const (
	sinkUnknown sinkStatus = iota // no selected config topic is known to have it
	sinkRenamed                   // it is a sink's, which the default of groups.connect_sinks leaves out
	sinkCopied
)

// sinkSet returns the status of a source group. Nil is the empty set.
type sinkSet func(group string) sinkStatus

func (s sinkSet) status(group string) sinkStatus {
	if s == nil {
		return sinkUnknown
	}
	return s(group)
}

// WithSinks returns the link with more known sink connectors. configTopic returns the source topic that configures the sink with a
// group, or ""; the link's group filters call it for each decision. A sink counts while [Link.CopiesSinksOf] holds for that topic.
func (l Link) WithSinks(configTopic func(group string) string) Link {
	with := l
	with.Groups.sinks = func(group string) sinkStatus { return max(l.sinksOf(configTopic(group)), l.Groups.sinks.status(group)) }
	return with
}

// CopiesSinksOf reports whether the sinks in a Connect config topic of the source would exist on the target: the link selects the
// topic and, unless groups.connect_sinks is given, keeps its name.
func (l Link) CopiesSinksOf(configTopic string) bool { return l.sinksOf(configTopic) == sinkCopied }

func (l Link) sinksOf(configTopic string) sinkStatus {
	if configTopic == "" {
		return sinkUnknown
	}
	switch selected, _ := l.Selects(configTopic); {
	case !selected:
		return sinkUnknown
	case l.Groups.sinksByDefault && l.TargetTopic(configTopic) != configTopic:
		return sinkRenamed
	}
	return sinkCopied
}

// excludesSink says why a group that only connectGroups would exclude is left out; "" is that it is not.
func (f *GroupFilter) excludesSink(group string) string {
	switch status := f.sinks.status(group); {
	case status == sinkRenamed:
		return renamedSink
	case !f.connectSinks:
		return sinksOff
	case status == sinkUnknown:
		return noSink
	}
	return ""
}

// NeedsSink reports whether a source group is excluded only because it is not known to be a sink's; see [Link.WithSinks].
func (f *GroupFilter) NeedsSink(group string) bool { return f.Excludes(group) == noSink }

// SyncsAsSink reports whether a source group is selected only because of groups.connect_sinks.
func (f *GroupFilter) SyncsAsSink(group string) bool {
	without := *f
	without.connectSinks = false
	return f.Excludes(group) == "" && without.Excludes(group) != ""
}

// RenamedSink reports whether a source group is a known sink's, and excluded only because its config topic is renamed.
func (f *GroupFilter) RenamedSink(group string) bool { return f.Excludes(group) == renamedSink }

// NeedsConnectSinks reports whether a source group stays excluded, even as a sink's, until groups.connect_sinks is set to true.
func (f *GroupFilter) NeedsConnectSinks(group string) bool {
	why := f.Excludes(group)
	return why == sinksOff || why == renamedSink
}

// defaultSinks turns groups.connect_sinks off where groups.exclude is given, so that such a list means what it says, and where
// every topic is renamed: a sink of the same name on the target then belongs to another Connect cluster.
func (l *loader) defaultSinks() {
	for i := range l.config.Links {
		topics, renamed := l.renamedWithoutSinks(i)
		if l.givesGroups(i, "exclude") && !l.givesGroups(i, "connect_sinks") || renamed && len(topics.Renames) == 0 {
			l.config.Links[i].Groups.ConnectSinks = false
		}
	}
}

// markDefaultSinks limits the default of groups.connect_sinks to config topics that keep their names. It follows relateLinks, whose
// copies of links [Link.Equal] compares as they are.
func (l *loader) markDefaultSinks() {
	for i := range l.config.Links {
		_, l.config.Links[i].Groups.sinksByDefault = l.renamedWithoutSinks(i)
	}
}

// renamedWithoutSinks reports whether a link renames topics and leaves groups.connect_sinks to its default, and returns the section
// that renames them. A reverse link has the names of its forward link, and follows its connect_sinks: true.
func (l *loader) renamedWithoutSinks(i int) (Topics, bool) {
	links := l.config.Links
	forward := slices.IndexFunc(links, func(o Link) bool { return o.Name == links[i].ReverseOf })
	if forward < 0 {
		forward = i
	}
	given := l.givesGroups(i, "connect_sinks") || l.givesGroups(forward, "connect_sinks") && links[forward].Groups.ConnectSinks
	t := links[forward].Topics
	return t, !given && (len(t.Renames) > 0 || apply(t.Rename, topicVariable, "t") != "t")
}

func (l *loader) givesGroups(link int, key string) bool {
	return l.given.Exists(path{"links", index(link), "groups", key}.key())
}

// sinksDefault notes that groups.connect_sinks was added or removed with the value of its default, which a link that renames
// treats differently.
func (d *differ) sinksDefault(link *node, at Change, old, next Groups) {
	if old.ConnectSinks != next.ConnectSinks || old.sinksByDefault == next.sinksByDefault {
		return
	}
	at.Key, at.Reload = at.Key+".groups.connect_sinks", link.child("groups").child("connect_sinks").Reload
	if old.sinksByDefault {
		at.New = shown(next.ConnectSinks)
	} else {
		at.Old = shown(old.ConnectSinks)
	}
	d.changes = append(d.changes, at)
}
