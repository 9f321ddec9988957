package config

import (
	"fmt"
	"slices"
	"strings"
)

// checkLoops rejects links whose patterns collide on a sample topic name, whether or not that topic exists. Collisions that
// depend on the real topics are found by Collisions at run time.
func (l *loader) checkLoops() {
	links := l.wholeLinks()
	routes, reported, followed := newRoutes(links), map[string]bool{}, map[spot]bool{}
	states := map[spot]string{}
	for _, link := range links {
		states[spot{link.Target, "lockstep." + link.Name + ".state"}] = link.Name
	}
	for _, link := range links {
		for _, topic := range samples(link) {
			l.checkState(link, topic, states)
			if followed[spot{link.Source, topic}] {
				continue
			}
			followed[spot{link.Source, topic}] = true
			for _, c := range routes.collisions(map[string][]string{link.Source: {topic}}) {
				l.collision(c, reported)
			}
		}
		if len(link.Topics.Renames) > 0 { // topics that are named literally are meant to exist together
			for _, c := range routes.collisions(map[string][]string{link.Source: spelledOut(link)}) {
				l.collision(c, reported)
			}
		}
	}
}

// spelledOut returns the topics that topics.include names literally.
func spelledOut(l Link) (names []string) {
	for name := range l.selector.literals {
		if legalTopic(name) {
			names = append(names, name)
		}
	}
	return names
}

// checkReverse checks that a reverse link connects its forward link's clusters in the other direction, and has no renames of its own.
func (l *loader) checkReverse(i int) {
	back, at := l.config.Links[i], path{"links", index(i), "reverse_of"}
	if back.ReverseOf == "" || !l.ok(at) {
		return
	}
	wrong := ""
	j := slices.IndexFunc(l.config.Links, func(o Link) bool { return o.Name == back.ReverseOf })
	twice := slices.IndexFunc(l.config.Links, func(o Link) bool { return o.ReverseOf == back.ReverseOf })
	switch {
	case j < 0:
		wrong = "there is no link " + quote(back.ReverseOf)
	case l.config.Links[j].ReverseOf != "":
		wrong = fmt.Sprintf("link %s is itself a reverse link", back.ReverseOf)
	case l.config.Links[j].Source != back.Target || l.config.Links[j].Target != back.Source:
		wrong = fmt.Sprintf("link %s leads from %s to %s", back.ReverseOf, l.config.Links[j].Source, l.config.Links[j].Target)
		if slices.Contains(l.clusters, back.Source) && slices.Contains(l.clusters, back.Target) {
			l.disagreeing[at.key()] = []string{back.ReverseOf}
		}
	case !l.config.Links[j].Allows().Failover:
		wrong = fmt.Sprintf("link %s is a staging link, and nothing is copied back from staging", back.ReverseOf)
	case !back.Allows().Failover:
		wrong = "a staging link cannot be a reverse link"
	case twice < i:
		wrong = fmt.Sprintf("link %s is already its reverse link", l.config.Links[twice].Name)
	case (Link{Topics: back.Topics, Groups: back.Groups}).Renames():
		wrong = fmt.Sprintf("a reverse link restores the names that link %s changed: remove its %s and groups.rename", back.ReverseOf, Link{Topics: back.Topics}.RenameKey())
	case l.config.Links[j].Irreversible() != "":
		wrong = l.config.Links[j].Irreversible()
	}
	if wrong != "" {
		l.fault(Fault{Place: l.place(at, l.whole()), What: wrong, Allowed: l.schema.at(at).allowed()}, at)
	}
}

// checkState rejects copying a topic onto a state topic. states has the name of the link that owns each.
func (l *loader) checkState(link Link, topic string, states map[spot]string) {
	owner, taken := states[spot{link.Target, link.TargetTopic(topic)}]
	if !taken {
		return
	}
	i := slices.IndexFunc(l.config.Links, link.Equal)
	at := path{"links", index(i), "topics", "include"}
	l.fault(Fault{Place: l.place(at, l.whole()), What: fmt.Sprintf("%s would overwrite the state topic of link %s", quote(topic), owner), Allowed: "any other topic"}, at)
}

// wholeLinks returns the links whose name, source, target and topics are valid, with their patterns compiled.
func (l *loader) wholeLinks() []Link {
	var links []Link
	for i := range l.config.Links {
		link, at := &l.config.Links[i], path{"links", index(i)}
		parts := []path{{"name"}, {"source"}, {"target"}, {"topics", "include"}, {"topics", "exclude"}, {"topics", "rename"}, {"topics", "renames"}}
		if slices.ContainsFunc(parts, func(p path) bool { return !l.ok(at.add(p...)) }) {
			continue
		}
		if s, err := link.patterns(); err == nil {
			link.selector = s
			links = append(links, *link)
		}
	}
	return links
}

// collision reports c once per kind and set of links, at topics.include of the link that is last in the file. A staging
// link comes before that, so that its error stops no standby.
func (l *loader) collision(c Collision, reported map[string]bool) {
	names := slices.Sorted(slices.Values(c.Links()))
	key := string(c.Kind) + " " + strings.Join(names, " ")
	if reported[key] {
		return
	}
	reported[key] = true
	last, staging := 0, false
	for i, link := range l.config.Links {
		if slices.Contains(names, link.Name) && (link.Staging() || !staging) {
			last, staging = i, link.Staging()
		}
	}
	at := path{"links", index(last), "topics", "include"}
	l.disagreeing[at.key()] = append(l.disagreeing[at.key()], names...)
	l.fault(Fault{Place: l.place(at, l.whole()), What: "for example, " + c.String()}, at)
}
