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

// MarkStreams sets Streams in the groups that are Kafka Streams applications. topics are those of the groups' cluster.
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
func (a *attempt) listTopics(ctx context.Context) error {
	if a.topicsListed {
		return nil
	}
	topics := make(map[string]sourceTopic)
	if logs, ok := a.s.opt.Sides.(sourceLogs); ok {
		var err error
		if topics, err = logs.sourceTopics(ctx); err != nil {
			return sideFault(StateSourceUnreadable, "list the source's topics", err)
		}
	} else {
		for k := range a.lanes {
			topics[k.Topic] = sourceTopic{partitions: max(topics[k.Topic].partitions, k.Partition+1)}
		}
	}
	a.m.topics = topicList{topics, applicationIDs(maps.Keys(topics)), len(a.lanes), a.began}
	a.topicsListed = true
	return nil
}

// findStreams marks the source's Kafka Streams applications. An application creates its topics before its first commit, so the
// list of topics is refreshed when a group has its first offsets, when the lanes change, and otherwise every lookAtEach.
func (a *attempt) findStreams(ctx context.Context) error {
	due := a.began.Sub(a.m.topics.at) >= lookAtEach || len(a.lanes) != a.m.topics.lanes
	for name, g := range a.source.Groups {
		due = due || len(g.Offsets) > len(a.m.source[name].Offsets)
	}
	if due {
		if err := a.listTopics(ctx); err != nil {
			return err
		}
	}
	markStreams(a.source.Groups, a.m.topics.apps)
	return nil
}
