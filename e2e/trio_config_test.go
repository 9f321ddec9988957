package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
)

// agreedWithin is how long it may take, after the last node has the new file, until all report the same.
const agreedWithin = 10 * time.Second

// A topic is added to the file of one node: that is a conflict with the others, which names the key, and the older file
// stays in force. When all nodes have been restarted with it, one after the other, they agree and copy the topic.
func TestTrio_IncludeListChanges(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	c := newTrio(t)
	late := kafkatest.Topic(t, c.src)
	kafkatest.Produce(t, c.src, late, 0, kafkatest.Records(100, 1))
	c.startAll()
	was := c.configHash(t)
	order := c.rand.Perm(3)
	for n, i := range order {
		c.rewrite(i, func(f *conf) {
			f.links = slices.Clone(f.links)
			f.links[0].include = append(slices.Clone(f.links[0].include), exactly(late))
		})
		c.nodes[i].stop()
		c.nodes[i].launch()
		if n < 2 {
			c.awaitConflictIn(t, i, "topics.include")
			if topicExists(t, c.dst, late) {
				t.Errorf("a topic that only %d of 3 files have is copied", n+1)
			}
			c.watch.awaitMoving(t, copyPatience)
		}
	}
	for _, s := range c.nodes {
		s.awaitReady(s.now())
	}
	kafkatest.Eventually(t, agreedWithin, func() (bool, string) {
		now := c.configHash(t)
		return now != was && now != "", fmt.Sprintf("hash is %q, was %q", now, was)
	})
	c.topics = append(c.topics[:len(c.topics):len(c.topics)], late)
	c.awaitShared(0, 1, 2)
	c.equal()
	c.end()
}

// configHash is what all nodes report as the hash of their files and of what is in force, "" while they differ.
func (c *trio) configHash(t *testing.T) (hash string) {
	t.Helper()
	for _, s := range c.nodes {
		a, err := s.cluster()
		if err != nil {
			t.Fatal(err)
		}
		if hash == "" {
			hash = a.Config
		}
		for _, m := range a.Members {
			if m.Config != hash || a.Config != hash || len(m.Conflict) > 0 || len(a.Members) != 3 {
				return ""
			}
		}
	}
	return hash
}

// awaitConflictIn waits until every node says that the file of one differs, and in which setting. That one has no lanes, and is
// not ready, which says the same.
func (c *trio) awaitConflictIn(t *testing.T, node int, setting string) {
	t.Helper()
	key := "links[" + c.nodes[node].link() + "]." + setting
	for _, s := range c.nodes {
		kafkatest.Eventually(t, startPatience, func() (bool, string) {
			a, err := s.cluster()
			m := memberOf(a, node)
			return m.State == api.MemberConflict && slices.Equal(m.Conflict, []string{key}) && m.Lanes == 0, fmt.Sprintf("no conflict of %s on %s: %+v, %v", nodeName(node), key, a, err)
		})
	}
	kafkatest.Eventually(t, startPatience, func() (bool, string) {
		err := c.nodes[node].client.Ready(t.Context())
		return err != nil && strings.Contains(err.Error(), "config_conflict") && strings.Contains(err.Error(), key),
			fmt.Sprint("a node whose file differs says of its being ready: ", err)
	})
}

// A link that no file has any more leaves no lanes behind: nobody would hand them over, and no node could be drained.
func TestTrio_RemovedLinkLeavesNoLanes(t *testing.T) {
	t.Parallel()
	src, dst := pair(t)
	size := kafkatest.TopicOptions{Partitions: sharedLanes}
	stays, goes := kafkatest.Topic(t, src, size), kafkatest.Topic(t, src, size)
	c := startQuietTrio(t, src, dst, stays, linkBetween(src, dst, []string{stays}))
	both := []linkConf{c.nodes[0].conf.links[0], {name: linkName(), include: []string{exactly(goes)}}}
	for _, links := range [][]linkConf{both, both[:1]} {
		for _, s := range c.nodes {
			s.conf.links = links
			s.put(s.conf.yaml())
		}
		kafkatest.Eventually(t, reloadPatience, func() (bool, string) {
			a, err := c.nodes[0].cluster()
			lanes := memberOf(a, 0).Lanes + memberOf(a, 1).Lanes + memberOf(a, 2).Lanes
			return lanes == len(links)*sharedLanes, fmt.Sprintf("%d lanes of %d links, %v", lanes, len(links), err)
		})
	}
	c.drain(0, true)
	c.awaitShared(1, 2)
}
