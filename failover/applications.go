package failover

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/checkpoint"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/ownership"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/model"
	"lockstep/topicsync/drift"
)

// applicationFindings warns of applications that a planned failover or a wave would disturb: those that still consume on the
// source, would process input again, or need topics on both clusters. Without a fresh listing it uses the stored groups and topics.
func (s *Standby) applicationFindings(p *Picture, o model.FailoverOptions, listed listing) []model.Finding {
	if !o.Planned && len(o.Topics) == 0 {
		return nil
	}
	v := newVerdict(Picture{Link: s.Link, Source: p.Source, FailedOver: p.FailedOver, scope: p.scope}, o)
	withOffsets := xslices.Set(p.Groups, func(r checkpoint.Row) string { return r.Topic }) // those of an opposite link's mirrors move too
	moves := func(topic string) bool { return v.covers(topic) && (v.selects(topic) || withOffsets[topic]) }
	groups, topics := checkpoint.LastSource(s.Bases.All(), nil).Groups, slices.Collect(maps.Keys(s.Inventory.Stored().Topics))
	if listed.groups != nil && listed.meta != nil {
		groups, topics = maps.Clone(listed.groups.Groups), slices.Collect(maps.Keys(listed.meta.Topics))
	}
	checkpoint.MarkStreams(groups, slices.Values(topics))
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		v.checkApplication(name, groups[name], topics, moves)
	}
	for _, held := range heldOutcomes(p.Groups) {
		v.Add(finding.Draft{Kind: finding.GroupHeld, Key: held.Group, Noun: "pipeline", Text: "would process input again: " + held.Detail,
			Remedy: model.Say("let that topic copy again before the failover")}, model.OfGroup(held.Group))
	}
	if len(o.Topics) > 0 && s.Applications != nil {
		v.checkProducers(s.Applications(o.Topics), s.mirrorNames(linkstate.Scope{}))
		v.checkStillSynced(p.Promotes)
	}
	return v.Findings()
}

// checkApplication reports a group that uses one of the failover's topics, if it also uses topics that stay on the source, or
// still has members there in a planned failover. topics are all topics of the source.
func (v *verdict) checkApplication(name string, g checkpoint.Group, topics []string, moves func(topic string) bool) {
	used := xslices.SortedKeys(slices.Collect(maps.Keys(g.Offsets)), func(k checkpoint.Key) string { return k.Topic })
	if g.Streams {
		used = slices.Sorted(xslices.Union(slices.Values(used), slices.Values(internalTopics(name, topics))))
	}
	used = slices.DeleteFunc(used, func(topic string) bool { return slices.Contains(v.FailedOver, topic) })
	if !slices.ContainsFunc(used, moves) {
		return
	}
	if hasMembers(g) && v.options.Planned {
		v.Add(finding.Draft{Kind: finding.GroupOnSource, Text: "with members on the source: what they read after the failover is read again on the target",
			Remedy: model.Say("stop them after the producers; the run waits up to " + consumersTimeout.String() + " for them to read the rest")}, model.OfGroup(name))
	}
	if left := slices.DeleteFunc(used, v.covers); len(left) > 0 && len(v.options.Topics) > 0 {
		v.addLeftBehind("group", model.OfGroup(name), "also using", left)
	}
}

// internalTopics returns the changelog and repartition topics of a Kafka Streams application.
func internalTopics(application string, topics []string) []string {
	return xslices.Filter(topics, func(topic string) bool {
		return strings.HasPrefix(topic, application+"-") && (strings.HasSuffix(topic, "-changelog") || strings.HasSuffix(topic, "-repartition"))
	})
}

// checkProducers names the users of a wave's topics that may write to topics which stay on the source.
func (v *verdict) checkProducers(wave ownership.Applications, mirrors map[string]string) {
	staying := make(map[string]string, len(mirrors))
	for topic, mirror := range mirrors {
		if !slices.Contains(v.FailedOver, topic) {
			staying[mirror] = topic
		}
	}
	writes := wave.AlsoWrites()
	for _, user := range slices.Sorted(maps.Keys(writes)) {
		left := xslices.Filter(writes[user], func(mirror string) bool { return staying[mirror] != "" })
		if len(left) > 0 {
			v.addLeftBehind("principal", model.Subject{Principal: user}, "also allowed to write to", xslices.SortedKeys(left, func(mirror string) string { return staying[mirror] }))
		}
	}
}

func (v *verdict) addLeftBehind(noun string, user model.Subject, verb string, topics []string) {
	v.Add(finding.Draft{Kind: finding.LeftBehind, Key: noun + strings.Join(topics, ","), Noun: noun,
		Text:   fmt.Sprintf("%s %s that this wave leaves on the source (%s)", verb, phrase.Count(len(topics), "topic"), phrase.ListUpTo(namedItems, topics)),
		Remedy: model.Say("if one application needs them all, add them to --topics")}, user)
}

// checkStillSynced names the ACLs and quotas of a wave's applications that the link keeps comparing with the source.
func (v *verdict) checkStillSynced(promotes map[drift.Kind]drift.Outcome) {
	for _, of := range []struct {
		kind drift.Kind
		noun string
	}{{drift.ACL, "ACL"}, {drift.Quota, "quota"}} {
		for _, i := range promotes[of.kind].Items {
			if i.State == drift.InSync {
				v.Add(finding.Draft{Kind: finding.FollowsSource, Key: of.noun, Noun: of.noun,
					Text: "still compared with the source after this wave: a change there that could take access from its applications is held"}, model.Subject{Name: i.Name})
			}
		}
	}
}
