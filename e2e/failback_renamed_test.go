package e2e

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"lockstep/api"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// renamedTrip is a link that prefixes topics and groups, with a reverse link that has no naming keys.
type renamedTrip struct {
	t          *testing.T
	src, dst   *kafkatest.Cluster
	forth      *service
	back       *service // the same process, asked about the reverse link
	base       string   // what the topics' names on src start with
	topics     []string // on src
	group      string   // on src
	groupThere string   // on dst
}

const tripPrefix = "primary."

func newRenamedTrip(t *testing.T, opposite bool) *renamedTrip {
	t.Helper()
	r := &renamedTrip{t: t, base: kafkatest.TopicName(t) + "-", group: groupName("trip")}
	r.src, r.dst = pair(t)
	for i, name := range []string{"plain", "txns", "keys"} {
		r.topics = append(r.topics, kafkatest.Topic(t, r.src, kafkatest.TopicOptions{Name: r.base + name, Partitions: int32(3 - i)}))
	}
	include, name, rename := []string{beginning(r.base)}, linkName(), "dr-{group}"
	r.groupThere = "dr-" + r.group
	if opposite {
		r.groupThere, rename = r.group, "{group}"
	}
	c := linkBetween(r.src, r.dst, nil)
	c.links = []linkConf{
		{name: name, include: include, rename: tripPrefix + "{topic}", more: []string{keeping(r.group, "rename: '"+rename+"'"), "acls: {sync: true}"}},
		{name: name + "-back", include: include, back: true, more: []string{keeping(r.group), "acls: {sync: true}", "reverse_of: " + name}},
	}
	if opposite {
		c.links = append(c.links, linkConf{include: include, back: true, rename: "backup.{topic}", more: []string{keeping(r.group)}})
	}
	r.forth = newService(t, c).start()
	r.back = r.asking(1)
	return r
}

// asking returns the same process, asked about another link.
func (r *renamedTrip) asking(link int) *service {
	s := *r.forth
	s.conf.links = s.conf.links[link : link+1]
	return &s
}

func (r *renamedTrip) mirrors() (names []string) {
	for _, t := range r.topics {
		names = append(names, tripPrefix+t)
	}
	return names
}

func (r *renamedTrip) run(args ...string) {
	r.t.Helper()
	r.forth.command(append(args, "--quiet", "0.5", "--yes")...).show(r.t).want(r.t, 0)
}

// equal waits until a link has copied its topics, and compares both clusters.
func (r *renamedTrip) equal(s *service, from *kafkatest.Cluster, topics []string) {
	t := r.t
	t.Helper()
	kafkatest.Eventually(t, copyPatience, func() (bool, string) {
		stable, all := stableEnds(t, from, topics...), logEnds(t, from, topics...)
		return maps.EqualFunc(stable, all, slices.Equal), fmt.Sprint("stable ends ", stable, " of ", all)
	})
	s.copied(from, topics...)
	var pairs []kafkatest.Pair
	for _, topic := range r.topics {
		pairs = append(pairs, kafkatest.Pair{Src: topic, Dst: tripPrefix + topic})
	}
	kafkatest.MustEqual(t, r.src, r.dst, pairs)
}

// groupFollows commits the offset of the newest record on one cluster, and waits for that of the same record on the other.
func (r *renamedTrip) groupFollows(onPrimary bool) {
	t, topic := r.t, r.topics[1]
	t.Helper()
	kafkatest.Eventually(t, groupPatience, func() (bool, string) {
		here, there := len(kafkatest.Read(t, r.src, topic, 0, true)), len(kafkatest.Read(t, r.dst, tripPrefix+topic, 0, true))
		return here > 0 && here == there, fmt.Sprintf("%d and %d records", here, there)
	})
	here, there := kafkatest.Read(t, r.src, topic, 0, true), kafkatest.Read(t, r.dst, tripPrefix+topic, 0, true)
	a, b := here[len(here)-1].Offset, there[len(there)-1].Offset
	if onPrimary {
		commitAt(t, r.src, r.group, topic, 0, a)
		awaitCommitted(t, r.dst, r.groupThere, tripPrefix+topic, 0, b, groupPatience)
	} else {
		commitAt(t, r.dst, r.groupThere, tripPrefix+topic, 0, b)
		awaitCommitted(t, r.src, r.group, topic, 0, a, groupPatience)
	}
}

// serve has applications write to one cluster while during runs, and compares both clusters and the group afterwards.
func (r *renamedTrip) serve(onPrimary bool, during func()) {
	r.t.Helper()
	s, c, topics := r.forth, r.src, r.topics
	if !onPrimary {
		s, c, topics = r.back, r.dst, r.mirrors()
	}
	x := startTraffic(r.t, c, topics[:3], seeded(r.t))
	during()
	x.rush()
	x.end()
	kafkatest.Produce(r.t, c, topics[1], 0, ofKeys("last", 3), kafkatest.ProduceOptions{Txn: kafkatest.Commit})
	r.equal(s, c, topics)
	r.groupFollows(onPrimary)
}

// Applications move to the backup, where topics and groups have a prefix, and back. Both failbacks run under traffic. Records,
// offsets, topic configs, ACLs and new topics arrive under the names of each cluster.
func TestFailback_RenamedRoundTrip(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	r := newRenamedTrip(t, false)
	plain, added, unprefixed := r.topics[0], r.base+"added", r.base+"unprefixed"
	r.serve(true, func() {})
	r.run("failover", "run", r.forth.link(), "--planned")

	kafkatest.Topic(t, r.dst, kafkatest.TopicOptions{Name: unprefixed})
	kafkatest.Produce(t, r.dst, kafkatest.Topic(t, r.dst, kafkatest.TopicOptions{Name: tripPrefix + added}), 0, ofKeys(added, 5))
	r.topics = append(r.topics, added)
	setTopic(t, r.dst, tripPrefix+plain, map[string]string{"max.message.bytes": "2000001"})
	grant(t, r.dst, mayWrite(tripPrefix+plain))
	r.serve(false, func() { r.run("failback", "run", r.forth.link()) })
	r.run("failover", "run", r.back.link(), "--planned")
	settings := settingsOf(t, r.src, []string{plain})
	if want := []string{plain + " has 3 partitions and 2 permissions", plain + " max.message.bytes=2000001"}; !slices.Equal(settings, want) {
		t.Errorf("the primary has %q, want %q", settings, want)
	}

	r.serve(true, func() { r.run("failback", "run", r.back.link()) })
	for _, stray := range []string{unprefixed, tripPrefix + plain} {
		if topicExists(t, r.src, stray) {
			t.Errorf("the primary has topic %s", stray)
		}
	}
	r.forth.stop()
}

// A prefixed link in the opposite direction commits a group's offsets in the original topics until the reverse link does, and again
// once the first link copies. It never treats the reverse link's mirrors as its own.
func TestFailback_RenamedBesideAnOppositeLink(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	r := newRenamedTrip(t, true)
	opposite, local := r.asking(2), kafkatest.Topic(t, r.dst, kafkatest.TopicOptions{Name: r.base + "local"})
	kafkatest.Produce(t, r.dst, local, 0, ofKeys(local, 5))
	commitAt(t, r.dst, r.group, local, 0, 2)
	synced := func(s *service) {
		t.Helper()
		s.awaitGroup(r.group, groupPatience, func(g api.GroupDetail) bool { return g.State == "synced" })
	}
	r.serve(true, func() {})
	r.run("failover", "run", r.forth.link(), "--planned")
	r.serve(false, func() { r.run("failback", "run", r.forth.link()) })
	for range 2 {
		r.serve(false, func() {})
		synced(r.back)
		synced(opposite)
	}
	r.run("failover", "run", r.back.link(), "--planned")
	r.serve(true, func() { r.run("failback", "run", r.back.link()) })
	synced(r.forth)
	kafkatest.Produce(t, r.src, r.topics[1], 0, ofKeys("again", 3), kafkatest.ProduceOptions{Txn: kafkatest.Commit})
	r.groupFollows(false) // through the opposite link again
	synced(r.forth)
	synced(opposite)
	awaitCommitted(t, r.src, r.group, "backup."+local, 0, 2, groupPatience)
	r.forth.stop()
}

// A deleted topic is restored from its prefixed mirror, in either direction.
func TestFailback_RestoresRenamedTopics(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	r := newRenamedTrip(t, false)
	restore := func(s *service, c *kafkatest.Cluster, group, topic string) {
		t.Helper()
		last := kafkatest.Read(t, c, topic, 0, true)
		settings := settingsOf(t, c, []string{topic})
		if _, err := c.Kadm().DeleteTopics(t.Context(), topic); err != nil {
			t.Fatal(err)
		}
		s.stopsAs(topic, 0, string(model.ReasonSourceDeleted))
		s.command("failback", "run", s.link(), "--topics", exactly(topic), "--yes").show(t).want(t, 0)
		kafkatest.AwaitApplied(t, c)
		if now := settingsOf(t, c, []string{topic}); !slices.Equal(now, settings) {
			t.Errorf("the settings were %q and are %q", settings, now)
		}
		if got := nextRead(t, c, group, topic); string(got.Key) != string(last[len(last)-1].Key) {
			t.Errorf("group %s resumes at record %s, want the last one", group, got.Key)
		}
		for p := range partitions(t, c, topic) { // the node sees the topic in its next metadata
			s.awaitLane(topic, p, copyPatience, func(l laneDetail) bool { return l.State == "copying" })
		}
	}
	setTopic(t, r.src, r.topics[1], map[string]string{"max.message.bytes": "2000001"})
	r.serve(true, func() {})
	r.forth.command("topics", "sync", r.forth.link(), "--yes").want(t, 0) // the link's first pass may have come before the change
	restore(r.forth, r.src, r.group, r.topics[1])
	r.serve(true, func() {})
	r.run("failover", "run", r.forth.link(), "--planned")
	r.serve(false, func() { r.run("failback", "run", r.forth.link()) })
	restore(r.back, r.dst, r.groupThere, tripPrefix+r.topics[1])
	r.serve(false, func() {})
	if log := r.forth.now().log(); strings.Contains(log, "split_brain") {
		t.Errorf("restored records count as another producer's:\n%s", log)
	}
	r.forth.stop()
}
