package e2e

import (
	"encoding/binary"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
)

// pipe is a group that reads one topic and writes another. It has read 20 of 200 records, and its output so far is complete.
type pipe struct {
	src, dst       *kafkatest.Cluster
	group, in, out string
	conf           conf
}

func newPipe(t *testing.T, outPartitions int32) pipe {
	t.Helper()
	src, dst := pair(t)
	p := pipe{src: src, dst: dst, group: groupName("enrich"), in: kafkatest.Topic(t, src),
		out: kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: outPartitions})}
	kafkatest.Produce(t, src, p.in, 0, kafkatest.Records(200, 1))
	kafkatest.Produce(t, src, p.out, 0, kafkatest.Records(20, 2))
	stand(t, src, p.group, at(p.in, 0, 20))
	p.conf = groupsBetween(src, dst, p.group, []string{p.in, p.out}, fmt.Sprintf("pipelines: ['%s']", p.group))
	return p
}

// awaitHeld waits until the service has seen a committed offset, and checks that the target is still at the held one.
func (p pipe) awaitHeld(s *service, committed, held int64) api.GroupDetail {
	s.t.Helper()
	g := s.awaitGroup(p.group, groupPatience, func(g api.GroupDetail) bool {
		return len(g.Positions) == 1 && g.Positions[0].SourceOffset != nil && *g.Positions[0].SourceOffset == committed && g.Positions[0].TargetOffset != nil
	})
	stillStands(s.t, p.dst, p.group, at(p.in, 0, held))
	return g
}

// The lane of the output is paused. Everything that tells where the group resumes uses the held offset; its lag does not.
func TestPipelines_StoppedLaneHolds(t *testing.T) {
	t.Parallel()
	p := newPipe(t, 1)
	p.conf.links[0].more = append(p.conf.links[0].more, mirrorTopics)
	s := newService(t, p.conf).start()
	s.awaitStands(p.dst, p.group, at(p.in, 0, 20))
	s.command("topics", "pause", s.link()+":"+p.out, "--yes").want(t, 0)
	s.awaitLane(p.out, 0, groupPatience, func(l api.LaneDetail) bool { return l.State == "paused" })
	kafkatest.Produce(t, p.src, p.out, 0, kafkatest.Records(130, 3))
	stand(t, p.src, p.group, at(p.in, 0, 150))
	stand(t, p.src, p.group+"-plain", at(p.in, 0, 150))
	s.awaitStands(p.dst, p.group+"-plain", at(p.in, 0, 150))

	g := p.awaitHeld(s, 150, 20)
	if g.State != "synced" || g.Remedy != "" || len(g.Alarms) > 0 || g.LagRecords == nil || *g.LagRecords != 50 || *g.RecordsAgain != 130 {
		t.Errorf("the held group is shown as %s", s.groupText(p.group))
	}
	s.command("groups", "show", p.group).want(t, 0).says(t, "newer offsets wait for", p.out+"/0", "paused")
	if out := s.command("groups", "show", p.group, "-o", "json").want(t, 0).stdout; !strings.Contains(out, `"held_offset": 20`) || !strings.Contains(out, p.out+"/0") {
		t.Errorf("the JSON lacks the held offset or the partition that it waits for: %s", out)
	}
	awaitCheckpoint(t, p.dst, p.group, p.in, 20, 20)
	translatesToHeld := func() {
		t.Helper()
		if got := s.translateGroups("--group", p.group, "-c", s.file); len(got) != 1 || *got[0].TargetOffset != 20 {
			t.Errorf("translate gives %+v, want offset 20", got)
		}
	}
	if got := s.translateGroups("--group", p.group); len(got) != 1 || *got[0].TargetOffset != 20 {
		t.Errorf("the service translates to %+v, want offset 20", got)
	}
	s.command("groups", "accept", p.group, "--link", s.link(), "--yes").says(t, "held")
	s.kill()
	translatesToHeld()
	s.start()
	p.awaitHeld(s, 150, 20)

	s.command("topics", "resume", s.link()+":"+p.out, "--yes").want(t, 0)
	s.awaitStands(p.dst, p.group, at(p.in, 0, 150))
	awaitCheckpoint(t, p.dst, p.group, p.in, 150, 150)
	s.stop()

	kafkatest.Produce(t, p.src, p.out, 0, kafkatest.Records(30, 4), kafkatest.ProduceOptions{Txn: kafkatest.Commit})
	stand(t, p.src, p.group, at(p.in, 0, 180))
	s.once(0)
	stillStands(t, p.dst, p.group, at(p.in, 0, 180))
}

// A drill passes while a group is held. A planned failover waits for the output, and the group then resumes at its newest offset.
func TestPipelines_DrillAndPlannedFailover(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	p := newPipe(t, 1)
	s := newService(t, p.conf).start()
	s.awaitStands(p.dst, p.group, at(p.in, 0, 20))
	x := beginTxn(t, p.src)
	x.put(p.out, 0, kafkatest.Records(130, 3))
	stand(t, p.src, p.group, at(p.in, 0, 150))
	p.awaitHeld(s, 150, 20)
	s.drill(0)
	run := startProcess(t, s.logs+"/failover.log", nil, "failover", "run", s.link(), "--planned", "--quiet", "1", "--yes", "-c", s.file)
	kafkatest.Eventually(t, time.Minute, func() (bool, string) { return strings.Contains(run.log(), "drain: waits until"), run.log() })
	stillStands(t, p.dst, p.group, at(p.in, 0, 20))
	x.end(true)
	if code, ended := run.wait(kafkatest.Deadline(time.Minute)); !ended || code != 0 {
		t.Fatalf("the failover ended: %v, with exit code %d\n%s", ended, code, run.log())
	}
	stillStands(t, p.dst, p.group, at(p.in, 0, 150))
	if got := len(kafkatest.Read(t, p.dst, p.out, 0, true)); got != 150 {
		t.Errorf("the target has %d records of the output, want 150", got)
	}
}

// Some of the output is always in an open transaction, so the link is never up to date. The offset advances all the same, one
// transaction behind, also when the leader is replaced.
func TestPipelines_SteadyLagAndNewLeader(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	p := newPipe(t, sharedLanes)
	c := &trio{t: t, src: p.src, dst: p.dst, topics: []string{p.in, p.out}, steady: p.out}
	p.conf.links[0].name = linkName()
	c.filesOf(p.conf)
	c.start(0, 1, 2)
	leader := c.leader(0, 1, 2)
	c.nodes[leader].awaitStands(p.dst, p.group, at(p.in, 0, 20))
	var open *txn
	for next := int64(30); next <= 70; next += 10 {
		x := beginTxn(t, p.src)
		x.put(p.out, 0, kafkatest.Records(10, uint64(next)))
		stand(t, p.src, p.group, at(p.in, 0, next))
		if open != nil {
			p.awaitHeld(c.nodes[leader], next, next-20)
			open.end(next != 50) // an abort ends the wait too
			c.nodes[leader].awaitStands(p.dst, p.group, at(p.in, 0, next-10))
		}
		open = x
		if next == 50 {
			c.nodes[leader].kill()
			leader = c.leader(others(leader)...)
		}
		p.awaitHeld(c.nodes[leader], next, next-10)
	}
	open.end(true)
	c.nodes[leader].awaitStands(p.dst, p.group, at(p.in, 0, 70))
}

// countingApp is a Kafka Streams application that counts the records of each key.
type countingApp struct {
	*tally
	java          *kafkatest.Java
	id, changelog string
	kill          func()
}

// awaitRead waits until the application has committed the end of its input.
func (a countingApp) awaitRead(c *kafkatest.Cluster) (ends stands) {
	a.t.Helper()
	ends = stands{laneKey(a.topic, 0): kafkatest.End(a.t, c, a.topic, 0), laneKey(a.topic, 1): kafkatest.End(a.t, c, a.topic, 1)}
	kafkatest.Eventually(a.t, 3*time.Minute, func() (bool, string) {
		got := standing(a.t, c, a.id)
		return maps.Equal(got, ends), fmt.Sprintf("application %s has committed %v of %v", a.id, got, ends)
	})
	return ends
}

// The source dies under Kafka Streams applications of both protocols, which no setting names. Their input is copied, their
// changelogs lag. On the target no count is too low.
func TestPipelines_StreamsLosesNoCount(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	_, dst := pair(t)
	src := kafkatest.Start(t, kafkatest.Options{})
	prefix := groupName("count")
	var apps []countingApp
	var inputs []string
	for _, protocol := range []string{"classic", "streams"} {
		a := countingApp{tally: newTally(t, src), java: kafkatest.NewJavaCounterOf(t, protocol), id: prefix + "-" + protocol}
		a.changelog, a.kill = a.id+"-counts-changelog", a.java.StartCounting(t, src, a.id, a.topic)
		a.write(src, 100)
		apps, inputs = append(apps, a), append(inputs, a.topic)
	}
	c := groupsBetween(src, dst, prefix, inputs)
	c.links[0].include = append(c.links[0].include, beginning(prefix))
	s := newService(t, c).start()
	for _, a := range apps {
		a.awaitRead(src)
		s.awaitStands(dst, a.id, stands{laneKey(a.topic, 0): 100, laneKey(a.topic, 1): 100})
	}

	lag := beginTxn(t, src) // a read_committed link cannot copy past it
	for _, a := range apps {
		a.write(src, 50)
		for p := range int32(2) {
			lag.put(a.changelog, p, []*kgo.Record{{Key: []byte("never committed"), Value: make([]byte, 8)}})
		}
		a.write(src, 150)
	}
	for _, a := range apps {
		ends := a.awaitRead(src)
		s.equal(src, dst, a.topic)
		s.awaitGroup(a.id, groupPatience, func(g api.GroupDetail) bool {
			seen := make(stands)
			for _, p := range g.Positions {
				if p.SourceOffset != nil {
					seen[laneKey(p.Topic, p.Partition)] = *p.SourceOffset
				}
			}
			return maps.Equal(seen, ends)
		})
	}
	src.Kill(t, 1)
	for _, a := range apps {
		a.kill()
	}
	s.command("failover", "run", s.link(), "--yes").want(t, 0)

	for _, a := range apps {
		a.write(dst, 7)
		a.java.StartCounting(t, dst, a.id, a.topic)
	}
	for _, a := range apps {
		a.awaitRead(dst)
		counts := make(map[string]int)
		for p := range int32(2) {
			for _, r := range kafkatest.Read(t, dst, a.changelog, p, true) {
				counts[string(r.Key)] = int(binary.BigEndian.Uint64(r.Value))
			}
		}
		for key, want := range a.kinds {
			if counts[key] < want {
				t.Errorf("application %s has counted %d records of %s, want at least %d", a.id, counts[key], key, want)
			}
		}
	}
}
