package connect

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/replicator/batch"
)

// FullSearch lets a search read every topic that may be Connect's.
const FullSearch = math.MaxInt

// Found has the config topic of each sink's group.
type Found map[string]string

// Apply returns the link with these sinks.
func (f Found) Apply(link config.Link) config.Link {
	return link.WithSinks(func(group string) string { return f[group] })
}

// Finder finds sinks in the config topics that a link selects. It reads no record twice. The zero value is ready, for one goroutine
// at a time.
type Finder struct {
	topics map[kafka.Part]*configTopic
}

// configTopic is what was read of a topic that may be a config topic.
type configTopic struct {
	next       int64
	recognised bool
	rejected   bool
	others     sample
	// groups includes those of deleted connectors: Kafka keeps their offsets, and a connector of the same name resumes there.
	groups map[string]bool
	// external has the existing sinks that store offsets outside Kafka, by name.
	external map[string]properties
}

// Undecided returns the groups that the link would sync if it knew them as sinks.
func Undecided(link config.Link, groups []string) []string {
	filter, err := link.Groups.Filter()
	if err != nil {
		return nil // a loaded configuration has valid patterns
	}
	return slices.DeleteFunc(slices.Clone(groups), func(g string) bool { return !filter.NeedsSink(g) })
}

// Search lists the groups of the link's source, and finds the sinks among them. It ignores a failed listing, which the
// caller's next read of the groups reports. The second result is nil unless an error has left groups undecided.
func Search(ctx context.Context, src *kafka.Cluster, link config.Link) (Found, *Unsearched) {
	if !link.Groups.ConnectSinks {
		return Found{}, nil
	}
	groups, _ := src.GroupNames(ctx)
	found, err := new(Finder).Find(ctx, src, link, groups, FullSearch)
	left := Undecided(found.Apply(link), groups)
	if err == nil || len(left) == 0 {
		return found, nil
	}
	slices.Sort(left)
	return found, &Unsearched{Groups: left, Err: err}
}

// Unsearched are groups that may be sinks', and stay excluded because a search has failed.
type Unsearched struct {
	Groups []string
	Err    error
}

// Find returns the sinks among the Undecided groups, and sends no request if there is no such group. It reads at most limit topics.
// With an error, it returns what the other topics showed.
func (f *Finder) Find(ctx context.Context, src *kafka.Cluster, link config.Link, groups []string, limit int) (Found, error) {
	found := Found{}
	if groups = Undecided(link, groups); len(groups) == 0 {
		return found, nil
	}
	meta, err := src.Metadata(ctx)
	if err == nil {
		f.track(meta, link)
		err = f.read(ctx, src, limit)
	}
	for part, t := range f.topics {
		for group := range t.groups {
			if slices.Contains(groups, group) {
				found[group] = part.Topic
			}
		}
	}
	if err != nil {
		err = fmt.Errorf("find Kafka Connect's sinks on cluster %s: %w", src.Name(), err)
	}
	return found, err
}

// track keeps an entry for each topic whose sinks would count, if it has one partition, as Connect requires of its config topic.
func (f *Finder) track(meta kafka.Meta, link config.Link) {
	next := make(map[kafka.Part]*configTopic, len(f.topics))
	for name, t := range meta.Topics {
		if len(t.Parts) != 1 {
			continue
		}
		if link.CopiesSinksOf(name) {
			part := kafka.Part{Topic: name, ID: t.ID}
			next[part] = cmp.Or(f.topics[part], &configTopic{})
		}
	}
	f.topics = next
}

// read reads the new records of the topics that are not rejected yet.
func (f *Finder) read(ctx context.Context, src *kafka.Cluster, limit int) error {
	open := slices.DeleteFunc(slices.Collect(maps.Keys(f.topics)), func(p kafka.Part) bool { return f.topics[p].rejected })
	all, err := spans(ctx, src, open)
	changed, partitions := make(map[string]logscan.Span), make(map[string]int)
	for _, s := range all {
		if t := f.topics[s.Part]; s.End != t.next {
			changed[s.Topic], partitions[s.Topic] = s, 1
			t.rejected = true // unless it is compacted
		}
	}
	topics := compacted(ctx, src, partitions, "config")
	for _, topic := range topics {
		f.topics[changed[topic].Part].rejected = false
	}
	return cmp.Or(err, readEach(ctx, topics[:min(len(topics), limit)], func(topic string, codecs *batch.Codecs) error {
		s := changed[topic]
		return f.topics[s.Part].read(ctx, logscan.Log{Cluster: src, Part: s.Part, Codecs: codecs}, s)
	}))
}

func (t *configTopic) read(ctx context.Context, log logscan.Log, s logscan.Span) error {
	if t.groups == nil || s.End < t.next { // the second: truncated, or recreated on brokers without topic ids
		*t = configTopic{groups: make(map[string]bool), external: make(map[string]properties)}
	}
	for r, err := range log.Records(ctx, max(s.Start, t.next), s.End) {
		if err != nil {
			return err
		}
		connector, p, ok := parseConfig(r.Key, r.Value)
		if connector != "" {
			t.configure(connector, p)
		}
		t.next, t.recognised = r.Offset+1, t.recognised || ok
		if t.recognised {
			continue
		}
		if t.others.add(r); t.others.full() {
			t.rejected = true
			break
		}
	}
	t.next = s.End
	return nil
}

// configure applies a connector's new config, which is empty if the connector was deleted.
func (t *configTopic) configure(connector string, p properties) {
	for _, group := range p.groups(connector) {
		t.groups[group] = true
	}
	delete(t.external, connector)
	if p.dependsOnOffsets() {
		t.external[connector] = p
	}
}
