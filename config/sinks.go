package config

// connectGroups is the pattern of groups.exclude from which groups.connect_sinks exempts sinks.
const connectGroups = "connect-.*"

// Why connectGroups excludes a group.
const (
	sinksOff = `groups.exclude "` + connectGroups + `" matches; groups.connect_sinks: true syncs the sinks of Connect clusters whose topics the link copies`
	noSink   = `groups.exclude "` + connectGroups + `" matches; the workers' own group needs no sync, and a sink's is synced if you copy its Connect cluster's topics`
)

// WithSinks returns the link with more known sink connectors. configTopic returns the source topic that configures the sink with a
// group, or ""; the link's group filters call it for each decision. A sink counts while the link selects that topic.
func (l Link) WithSinks(configTopic func(group string) string) Link {
	with := l
	with.Groups.sinks = func(group string) bool {
		topic := configTopic(group)
		if topic != "" {
			if selected, _ := l.Selects(topic); selected {
				return true
			}
		}
		return l.Groups.sinks.has(group)
	}
	return with
}

// sinkSet reports whether a source group is a sink's whose config topic is copied. Nil is the empty set.
type sinkSet func(group string) bool

func (s sinkSet) has(group string) bool { return s != nil && s(group) }

// NeedsSink reports whether a source group is excluded only because it is not known to be a sink's; see [Link.WithSinks].
func (f *GroupFilter) NeedsSink(group string) bool { return f.Excludes(group) == noSink }

// defaultSinks turns groups.connect_sinks off where only groups.exclude is given, so that such a list means what it says.
func (l *loader) defaultSinks() {
	for i := range l.config.Links {
		groups := path{"links", index(i), "groups"}
		if l.given.Exists(groups.add("exclude").key()) && !l.given.Exists(groups.add("connect_sinks").key()) {
			l.config.Links[i].Groups.ConnectSinks = false
		}
	}
}
