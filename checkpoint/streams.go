package checkpoint

import (
	"context"
	"iter"
	"maps"
	"strings"
	"time"
)

// streamsProtocol is the protocol type of a group with group.protocol=streams.
const streamsProtocol = "streams"

// MarkStreams sets Streams in the groups that are Kafka Streams applications, which makes them pipelines. It recognises them
// by their type or protocol, or by internal topics named after the group. topics are those of the groups' cluster.
func MarkStreams(groups map[string]Group, topics iter.Seq[string]) {
	markStreams(groups, applicationIDs(topics))
}

func markStreams(groups map[string]Group, ids map[string]bool) {
	for name, g := range groups {
		if g.Supported() && ids[name] || g.Type == TypeStreams || g.Protocol == streamsProtocol {
			g.Streams = true
			groups[name] = g
		}
	}
}

// applicationIDs returns every id for which one of the topics is named <id>-…-changelog or <id>-…-repartition. Ids and store
// names may both contain hyphens, so a topic can stand for several.
func applicationIDs(topics iter.Seq[string]) map[string]bool {
	ids := make(map[string]bool)
	for topic := range topics {
		rest, ok := strings.CutSuffix(topic, "-changelog")
		if !ok {
			rest, ok = strings.CutSuffix(topic, "-repartition")
		}
		for i := 1; ok && i < len(rest)-1; i++ {
			if rest[i] == '-' {
				ids[rest[:i]] = true
			}
		}
	}
	return ids
}

// topicList is the source's topics as they were last listed.
type topicList struct {
	byName map[string]sourceTopic
	apps   map[string]bool // see applicationIDs
	lanes  int             // how many lanes the link had then
	at     time.Time
}

// listTopics lists the source's topics, at most once per pass.
func (run *passRun) listTopics(ctx context.Context) error {
	if run.topicsListed {
		return nil
	}
	topics := make(map[string]sourceTopic)
	if logs, ok := run.syncer.opt.Sides.(sourceLogs); ok {
		var err error
		if topics, err = logs.sourceTopics(ctx); err != nil {
			return wrapPassError(StateSourceUnreadable, "list the source's topics", err)
		}
	} else {
		for k := range run.lanes {
			topics[k.Topic] = sourceTopic{partitions: max(topics[k.Topic].partitions, k.Partition+1)}
		}
	}
	run.cache.topics = topicList{topics, applicationIDs(maps.Keys(topics)), len(run.lanes), run.startedAt}
	run.topicsListed = true
	return nil
}

// findStreams marks the source's Kafka Streams applications. An application creates its topics before its first commit, so the
// topics are listed again when a group commits in more partitions or the number of lanes changes, and otherwise every recheckInterval.
func (run *passRun) findStreams(ctx context.Context) error {
	due := run.startedAt.Sub(run.cache.topics.at) >= recheckInterval || len(run.lanes) != run.cache.topics.lanes
	for name, g := range run.source.Groups {
		due = due || len(g.Offsets) > len(run.cache.source[name].Offsets)
	}
	if due {
		if err := run.listTopics(ctx); err != nil {
			return err
		}
	}
	markStreams(run.source.Groups, run.cache.topics.apps)
	return nil
}
