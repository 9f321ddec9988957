package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// round is a link and its way back, between two clusters that take turns.
type round struct {
	t        *testing.T
	src, dst *kafkatest.Cluster
	topic    string
	groups   string // what the names of its groups begin with
	prefix   string // of the names of the topic and the groups on dst
	s        *service
	made     int
}

// newRound makes a topic, and returns the configuration by which the caller makes the round's service.
func newRound(t *testing.T, src, dst *kafkatest.Cluster, partitions int32) (*round, conf) {
	t.Helper()
	r := &round{t: t, src: src, dst: dst, topic: kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: partitions})}
	r.groups = groupName("round")
	c := linkBetween(src, dst, []string{r.topic}, keeping(r.groups))
	c.links[0].name = linkName()
	c.links = append(c.links, linkConf{name: c.links[0].name + "-back", include: c.links[0].include, back: true, more: []string{keeping(r.groups), "reverse_of: " + c.links[0].name}})
	return r, c
}

// back asks the same process about the way back.
func (r *round) back() *service {
	s := *r.s
	s.conf.links = []linkConf{s.conf.links[1], s.conf.links[0]}
	return &s
}

// on returns the name that the round's topic, or one of its groups, has on a cluster.
func (r *round) on(c *kafkatest.Cluster, name string) string {
	if c == r.dst {
		return r.prefix + name
	}
	return name
}

// write produces records that no other call makes, with holes between their offsets.
func (r *round) write(c *kafkatest.Cluster, partition int32, n int) {
	r.t.Helper()
	rs := make([]*kgo.Record, n)
	for i := range rs {
		r.made++
		rs[i] = &kgo.Record{Key: fmt.Append(nil, i), Value: fmt.Appendf(nil, "record-%d", r.made)}
	}
	half := n / 2
	kafkatest.Produce(r.t, c, r.on(c, r.topic), partition, rs[:half], kafkatest.ProduceOptions{Txn: kafkatest.Commit, BatchRecords: 7})
	kafkatest.Produce(r.t, c, r.on(c, r.topic), partition, []*kgo.Record{{Value: []byte("aborted")}}, kafkatest.ProduceOptions{Txn: kafkatest.Abort})
	kafkatest.Produce(r.t, c, r.on(c, r.topic), partition, rs[half:])
}

// holds returns the values of a partition's records, and where each stands.
func (r *round) holds(c *kafkatest.Cluster, partition int32) (values []string, at map[string]int64) {
	r.t.Helper()
	at = make(map[string]int64)
	for _, rec := range kafkatest.Read(r.t, c, r.on(c, r.topic), partition, true) {
		values = append(values, string(rec.Value))
		at[string(rec.Value)] = rec.Offset
	}
	return values, at
}

// turns runs a command that has to end well.
func (r *round) turns(args ...string) result {
	r.t.Helper()
	return r.s.command(append(args, "--yes")...).show(r.t).want(r.t, 0)
}

// goesOn says, for each record that both clusters hold, where somebody goes on who has read everything before it: at the first
// record on the other side that was not read yet. Where both have the same order that is the record itself.
func (r *round) goesOn(from, to *kafkatest.Cluster, partition int32) (values []string, next, itself map[string]int64) {
	r.t.Helper()
	all, _ := r.holds(from, partition)
	_, itself = r.holds(to, partition)
	next = make(map[string]int64)
	first := int64(1) << 60
	for _, v := range slices.Backward(all) {
		if at, both := itself[v]; both {
			first = min(first, at)
			next[v], values = first, append(values, v)
		}
	}
	return values, next, itself
}

// exact checks that the service knows, of every record that both clusters hold, where it stands on the other one.
func (r *round) exact(s *service, from, to *kafkatest.Cluster) {
	r.t.Helper()
	for p := range partitions(r.t, from, r.on(from, r.topic)) {
		_, at := r.holds(from, p)
		values, next, itself := r.goesOn(from, to, p)
		offsets := make([]int64, len(values))
		for i, v := range values {
			offsets[i] = at[v]
		}
		wrong := 0
		for i, o := range s.translate(false, r.on(from, r.topic), p, offsets...) {
			want := next[values[i]]
			if o.TargetOffset == nil || *o.TargetOffset != want || want == itself[values[i]] && o.State != "exact" {
				if wrong++; wrong < 5 {
					r.t.Errorf("partition %d: %s at %d is translated as %s, want %d", p, values[i], offsets[i], shortly(o), want)
				}
			}
		}
		if len(offsets) == 0 || wrong > 0 {
			r.t.Errorf("partition %d: %d of %d records are translated wrongly", p, wrong, len(offsets))
		}
	}
}

// The old source comes back with records that never arrived, and with groups of before. In each way to deal with the tail nothing
// is lost that was not listed, nothing is there twice, and every group goes on at the very record; then the applications go home,
// and the first link copies again. Two of the runs are killed at every step.
func TestFailback_EveryTail(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	for _, mode := range []string{"keep", "forward", "rebuild"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			src, dst := pair(t)
			failsBackBetween(t, src, dst, mode)
		})
		t.Run(mode+" with a prefix", func(t *testing.T) {
			t.Parallel()
			src, dst := pair(t)
			failsBackBetween(t, src, dst, mode, func(c *conf) { c.links[0].rename = "primary.{topic}" })
		})
	}
}

func failsBackBetween(t *testing.T, src, dst *kafkatest.Cluster, mode string, changes ...func(*conf)) {
	r, c := newRound(t, src, dst, 2)
	for _, change := range changes {
		change(&c)
	}
	r.prefix = strings.TrimSuffix(c.links[0].rename, "{topic}")
	if r.prefix != "" {
		c.links[0].more = []string{keeping(r.groups, "rename: '"+r.prefix+"{group}'")}
	}
	r.s = newService(t, c)
	r.write(r.src, 0, 300)
	r.write(r.src, 1, 20)
	r.s.start()
	r.s.reached(stableEnds(t, r.src, r.topic))
	copied, at := r.holds(r.src, 0)
	moves, rests, ahead := r.groups+"-moves", r.groups+"-rests", r.groups+"-ahead"
	commitAt(t, r.src, moves, r.topic, 0, at[copied[50]])
	commitAt(t, r.src, rests, r.topic, 0, at[copied[60]])
	commitAt(t, r.src, ahead, r.topic, 0, at[copied[70]])
	for _, g := range []string{moves, rests, ahead} {
		r.s.awaitSynced(g, groupPatience)
	}

	r.s.kill() // together with the source, as far as lockstep can tell
	r.write(r.src, 0, 40)
	all, at := r.holds(r.src, 0)
	tail := all[300:]
	commitAt(t, r.src, ahead, r.topic, 0, at[tail[5]])
	r.turns("failover", "run", r.s.link())
	r.write(r.dst, 0, 100)
	now, there := r.holds(r.dst, 0)
	fresh := now[300:]
	commitAt(t, r.dst, r.prefix+moves, r.prefix+r.topic, 0, there[fresh[30]])

	export := t.TempDir() + "/tail-%s.jsonl"
	switch args := []string{"run", r.s.link(), "--tail", mode, "--quiet", "0.5", "--export", export}; mode {
	case "keep":
		r.turns(append([]string{"failback"}, args...)...)
	case "forward": // the hardest: each step was done, and nobody knows
		r.diesAtEveryStep("failover_after_", export, args...)
	default:
		r.diesAtEveryStep("failover_", export, args...)
	}
	r.tailIsListed(tail, export)
	r.write(r.dst, 0, 20)
	r.s.start()
	r.back().reached(stableEnds(t, r.dst, r.prefix+r.topic))

	now, there = r.holds(r.dst, 0)
	want := slices.Concat(copied, tail, now[300:])
	switch mode {
	case "forward":
		fresh := slices.DeleteFunc(slices.Clone(now[300:]), func(v string) bool { return slices.Contains(tail, v) })
		if len(now)-len(fresh) != 300+len(tail) {
			t.Errorf("%d records of the tail of %d were forwarded", len(now)-300-len(fresh), len(tail))
		}
		want = slices.Concat(copied, tail, fresh)
	case "rebuild":
		want = now
	}
	home, at := r.holds(r.src, 0)
	if !slices.Equal(home, want) {
		t.Errorf("the old source holds %d records, want %d: %s", len(home), len(want), firstDifference(home, want))
	}
	r.exact(r.back(), r.dst, r.src)
	r.back().comparesEqual(r.dst, r.prefix+r.topic)
	_, next, _ := r.goesOn(r.dst, r.src, 0)
	awaitCommitted(t, r.src, moves, r.topic, 0, next[fresh[30]], groupPatience)
	awaitCommitted(t, r.src, rests, r.topic, 0, at[copied[60]], groupPatience)
	if mode != "rebuild" {
		awaitCommitted(t, r.src, ahead, r.topic, 0, at[tail[5]], groupPatience)
	}
	last := now[len(now)-5]
	commitAt(t, r.dst, r.prefix+moves, r.prefix+r.topic, 0, there[last])
	awaitCommitted(t, r.src, moves, r.topic, 0, at[last], groupPatience)
	r.goesHome(moves)
	r.s.compared(0)
}

func firstDifference(a, b []string) string {
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return fmt.Sprintf("record %d is %s, want %s", i, a[i], b[i])
		}
	}
	return "one begins with the other"
}

// diesAtEveryStep has the run killed at each of its steps, and resumed.
func (r *round) diesAtEveryStep(point, export string, args ...string) {
	r.t.Helper()
	for _, step := range []string{"quiet", "export", "positions", "tail", "turn", "groups", "release"} {
		if got := r.s.command(append([]string{failsAt + point + step + ":1", "failback"}, append(args, "--yes")...)...); got.code != -1 {
			r.t.Fatalf("it did not die at step %s: %s", step, got)
		}
		args = []string{"resume", r.s.link(), "--take-over", "--export", export}
	}
	r.turns(append([]string{"failback"}, args...)...)
}

// tailIsListed checks that the run counted and exported what never arrived, each record once.
func (r *round) tailIsListed(tail []string, export string) {
	r.t.Helper()
	var a api.FailoverRunAnswer
	if err := json.Unmarshal([]byte(r.s.command("failback", "status", r.s.link(), "-o", "json").want(r.t, 0).stdout), &a); err != nil {
		r.t.Fatal(err)
	}
	if a.Run.State != model.RunDone || len(a.Run.Plan.RPO) != 1 || *a.Run.Plan.RPO[0].Records != int64(len(tail)) {
		r.t.Errorf("the run is %s and lists %+v, want %d records", a.Run.State, a.Run.Plan.RPO, len(tail))
	}
	var inTopic, inFile []string
	for _, rec := range kafkatest.Read(r.t, r.dst, "lockstep."+r.s.link()+".tail", 0, true) {
		inTopic = append(inTopic, string(rec.Value))
	}
	text, err := os.ReadFile(strings.Replace(export, "%s", a.Run.ID, 1))
	if err != nil {
		r.t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		var rec struct{ Value string }
		if err := json.Unmarshal([]byte(line), &rec); err != nil {
			r.t.Fatal(err)
		}
		inFile = append(inFile, rec.Value)
	}
	if !slices.Equal(inTopic, tail) || !slices.Equal(inFile, tail) {
		r.t.Errorf("%d records were exported to the topic and %d to the file, want %d", len(inTopic), len(inFile), len(tail))
	}
}

// goesHome leads the applications back to the first cluster and makes the other one the standby again.
func (r *round) goesHome(group string) {
	t := r.t
	t.Helper()
	r.turns("failover", "run", r.back().link(), "--planned", "--quiet", "0.5")
	r.write(r.src, 0, 50)
	r.write(r.src, 1, 50)
	home, at := r.holds(r.src, 0)
	commitAt(t, r.src, group, r.topic, 0, at[home[len(home)-10]])
	r.turns("failback", "run", r.back().link(), "--quiet", "0.5")
	r.s.reached(stableEnds(t, r.src, r.topic)) // the running service goes on by itself
	r.exact(r.s, r.src, r.dst)
	_, there := r.holds(r.dst, 0)
	awaitCommitted(t, r.dst, r.prefix+group, r.prefix+r.topic, 0, there[home[len(home)-10]], groupPatience)
	kafkatest.Eventually(t, 20*time.Second, func() (bool, string) {
		l, err := r.s.client.Links(t.Context())
		i := slices.IndexFunc(l, func(l api.Link) bool { return l.Name == r.back().link() })
		return err == nil && i >= 0 && l[i].Reason == "other_direction", fmt.Sprintf("%+v, %v", l, err)
	})
	r.s.stop()
}
