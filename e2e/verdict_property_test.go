package e2e

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// The verdict is checked against an oracle that only reads records and committed offsets from both clusters: it is "no" exactly
// when something is lost for another reason than lag or the configuration, and it names whatever is missing.
func TestVerdictOracle_OneSeed(t *testing.T) {
	t.Parallel()
	checkVerdictOfSeed(t, 1)
}

// LOCKSTEP_VERDICT_SEEDS sets how many seeds are drawn.
func TestVerdictOracle_ManySeeds(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	seeds := uint64(24)
	if n, err := strconv.ParseUint(os.Getenv("LOCKSTEP_VERDICT_SEEDS"), 10, 64); err == nil {
		seeds = n
	}
	for seed := uint64(2); seed <= seeds; seed++ {
		t.Run(fmt.Sprintf("%04d", seed), func(t *testing.T) {
			t.Parallel()
			checkVerdictOfSeed(t, seed)
		})
	}
}

// drawnLink is a source cluster and a link drawn from a seed, with what the oracle is told about them.
type drawnLink struct {
	t        *testing.T
	rnd      *rand.Rand
	src, dst kafkatest.Target
	prefix   string
	rename   string          // prefix of the mirrors' names
	latest   bool            // start: latest
	excluded map[string]bool // topics and groups that the configuration leaves out
	topics   []string
	groups   []string
	written  int
	// before and lagging hold the values of records that start: latest leaves out, and of those written while no service ran.
	before, lagging map[string]bool
}

// drawnFault is something that happens to one topic and its group. Not all of them lose anything.
type drawnFault struct {
	name  string
	phase int // 0: before the first start; 1: while the link runs; 2: after it stopped
	do    func(d *drawnLink, topic, group string)
}

func drawnFaults() []drawnFault {
	return []drawnFault{
		{"target topic holds other records", 0, func(d *drawnLink, topic, _ string) {
			kafkatest.Topic(d.t, d.dst, kafkatest.TopicOptions{Name: d.rename + topic, Partitions: partitions(d.t, d.src, topic)})
			d.write(d.dst, d.rename+topic, 0, nil)
		}},
		{"group exists ahead on the target", 0, func(d *drawnLink, topic, group string) {
			kafkatest.Topic(d.t, d.dst, kafkatest.TopicOptions{Name: d.rename + topic, Partitions: partitions(d.t, d.src, topic)})
			stand(d.t, d.dst, group, at(d.rename+topic, 0, 1000))
		}},
		{"mirror loses its first records", 1, func(d *drawnLink, topic, _ string) { deleteBefore(d.t, d.dst, d.rename+topic, 0, 2) }},
		{"mirror is deleted", 1, func(d *drawnLink, topic, _ string) { deleteTopic(d.t, d.dst, d.rename+topic) }},
		{"group is moved to the end on the target", 1, func(d *drawnLink, topic, group string) {
			stand(d.t, d.dst, group, at(d.rename+topic, 0, kafkatest.End(d.t, d.dst, d.rename+topic, 0)))
		}},
		{"group is moved to the start on the target", 1, func(d *drawnLink, topic, group string) { stand(d.t, d.dst, group, at(d.rename+topic, 0, 0)) }},
		{"source deletes its first record", 1, func(d *drawnLink, topic, _ string) { deleteBefore(d.t, d.src, topic, 0, 1) }},
		{"source topic is recreated", 2, func(d *drawnLink, topic, _ string) {
			recreateTopic(d.t, d.src, topic, 1)
			d.write(d.src, topic, 0, nil)
		}},
		{"source gains a topic", 2, func(d *drawnLink, topic, _ string) {
			d.topics = append(d.topics, kafkatest.Topic(d.t, d.src, kafkatest.TopicOptions{Name: topic + "-late"}))
			d.write(d.src, topic+"-late", 0, nil)
		}},
		{"source topic gains a partition", 2, func(d *drawnLink, topic, _ string) {
			n := partitions(d.t, d.src, topic)
			addPartitions(d.t, d.src, topic, int(n)+1)
			d.write(d.src, topic, n, nil)
		}},
		{"source gains a group", 2, func(d *drawnLink, topic, group string) {
			d.groups = append(d.groups, group+"-late")
			stand(d.t, d.src, group+"-late", at(topic, 0, 1))
		}},
		{"group is rewound on the source", 2, func(d *drawnLink, topic, group string) { stand(d.t, d.src, group, at(topic, 0, 1)) }},
		{"source gains records", 2, func(d *drawnLink, topic, _ string) { d.write(d.src, topic, 0, d.lagging) }},
	}
}

func checkVerdictOfSeed(t *testing.T, seed uint64) {
	t.Helper()
	src, dst := pair(t)
	d := &drawnLink{t: t, rnd: rand.New(rand.NewPCG(seed, 15)), src: src, dst: dst, prefix: kafkatest.TopicName(t),
		excluded: map[string]bool{}, before: map[string]bool{}, lagging: map[string]bool{}}
	s := newService(t, d.draw())
	s.repeats = 100
	all := drawnFaults()
	faults := []drawnFault{all[int(seed)%len(all)], all[d.rnd.IntN(len(all))]}[:1+d.rnd.IntN(2)] // of the first topics, which are never excluded
	apply := func(phase int) {
		for i, f := range faults {
			if f.phase == phase {
				t.Logf("%s: %s", d.topics[i], f.name)
				f.do(d, d.topics[i], d.groups[i])
			}
		}
	}
	apply(0)
	s.start()
	d.settle(s, faults)
	apply(1)
	gone := s.withoutSource()
	d.await("status", s.statusVerdict)
	d.await("the plan without the source", func() judged { return s.planWith(gone) })
	if wrong := d.disagrees(s.verdict()); wrong != "" {
		t.Errorf("the plan of the running link: %s", wrong)
	}
	s.stop()
	apply(2)
	if wrong := d.disagrees(s.verdict()); wrong != "" {
		t.Errorf("the plan of the stopped link: %s", wrong)
	}
}

// draw makes the source's topics and groups, and returns the link's configuration.
func (d *drawnLink) draw() conf {
	d.latest = d.rnd.IntN(4) == 0
	for i := range 3 + d.rnd.IntN(2) {
		n := int32(1 + d.rnd.IntN(2))
		topic := kafkatest.Topic(d.t, d.src, kafkatest.TopicOptions{Name: fmt.Sprintf("%s-t%d", d.prefix, i), Partitions: n})
		d.topics, d.groups = append(d.topics, topic), append(d.groups, fmt.Sprintf("%s-g%d", d.prefix, i))
		for p := range n {
			d.write(d.src, topic, p, map[bool]map[string]bool{true: d.before}[d.latest])
		}
		stand(d.t, d.src, d.groups[i], at(topic, 0, 3+d.rnd.Int64N(3)))
	}
	c := linkBetween(d.src, d.dst, nil)
	l := &c.links[0]
	l.include, l.more = []string{beginning(d.prefix)}, []string{keeping(d.prefix)}
	if d.rnd.IntN(2) == 0 {
		l.include, d.excluded[d.topics[2]] = []string{beginning(d.prefix + "-t0"), beginning(d.prefix + "-t1"), beginning(d.prefix + "-t3")}, true
	} else if d.rnd.IntN(2) == 0 {
		l.more, d.excluded[d.groups[2]] = []string{keeping(d.prefix, fmt.Sprintf("exclude: ['%s']", exactly(d.groups[2])))}, true
	}
	if d.rnd.IntN(2) == 0 {
		d.rename = kafkatest.TopicPrefix(d.t) + "dr."
		l.rename = d.rename + "{topic}"
	}
	if d.latest {
		l.more = append(l.more, "start: latest")
	}
	d.t.Logf("start: latest %v, renamed %v, excluded %v", d.latest, d.rename != "", slices.Sorted(maps.Keys(d.excluded)))
	return c
}

// write produces 8 to 15 records with values of their own, in a transaction or not, and notes the values in a set.
func (d *drawnLink) write(c kafkatest.Target, topic string, partition int32, set map[string]bool) {
	records := make([]*kgo.Record, 8+d.rnd.IntN(8))
	for i := range records {
		d.written++
		records[i] = kgo.StringRecord(strconv.Itoa(d.written))
		if set != nil {
			set[string(records[i].Value)] = true
		}
	}
	var o kafkatest.ProduceOptions
	if d.rnd.IntN(3) == 0 {
		o.Txn = kafkatest.Commit
	}
	kafkatest.Produce(d.t, c, topic, partition, records, o)
}

// settle writes more records once the lanes are open, and waits until the link has copied and synced all that it can.
func (d *drawnLink) settle(s *service, faults []drawnFault) {
	for i, topic := range d.topics {
		blocked := i < len(faults) && faults[i].name == drawnFaults()[0].name
		switch {
		case d.excluded[topic]:
			continue
		case blocked:
			s.stopsAs(topic, 0, "not_empty")
		default:
			s.awaitLane(topic, 0, groupPatience, isCopying)
		}
		d.write(d.src, topic, 0, nil)
		for p := range partitions(d.t, d.src, topic) {
			if !blocked || p > 0 {
				end := kafkatest.StableEnd(d.t, d.src, topic, p)
				s.awaitLane(topic, p, groupPatience, func(l laneDetail) bool { return isCopying(l) && l.SourceOffset == end })
			}
		}
		if !blocked && !d.excluded[d.groups[i]] {
			kafkatest.Eventually(d.t, groupPatience, func() (bool, string) {
				return len(standing(d.t, d.dst, d.groups[i])) > 0, d.groups[i] + " is not synced"
			})
		}
	}
}

func (d *drawnLink) await(who string, verdict func() judged) {
	d.t.Helper()
	kafkatest.Eventually(d.t, groupPatience, func() (bool, string) {
		wrong := d.disagrees(verdict())
		return wrong == "", who + ": " + wrong
	})
}

// values returns the values of a partition's records from an offset on; none if there is no such partition.
func (d *drawnLink) values(c kafkatest.Target, topic string, partition int32, from int64) map[string]bool {
	out := make(map[string]bool)
	if partition < partitionsNow(d.t, c, topic) {
		for _, r := range kafkatest.Read(d.t, c, topic, partition, true) {
			if r.Offset >= from {
				out[string(r.Value)] = true
			}
		}
	}
	return out
}

// lacks compares what the source offers with what the target does. missing is true for anything but lag, lost only if the
// configuration does not ask for it either.
func (d *drawnLink) lacks(source, target map[string]bool) (missing, lost bool) {
	for v := range source {
		if !target[v] && !d.lagging[v] {
			missing, lost = true, lost || !d.before[v]
		}
	}
	return missing, lost
}

// disagrees is the oracle. It returns what is wrong with a verdict, "" if nothing is.
func (d *drawnLink) disagrees(j judged) string {
	var losses []string
	for _, topic := range d.topics {
		for p := range partitionsNow(d.t, d.src, topic) {
			missing, lost := d.lacks(d.values(d.src, topic, p, 0), d.values(d.dst, d.rename+topic, p, 0))
			if missing && !j.names(topic) && !(d.excluded[topic] && j.names("not copied", " more)")) { // the brokers are shared with other tests
				return fmt.Sprintf("records of %s/%d are missing, and it is not named\n%s", topic, p, j)
			}
			if lost && !d.excluded[topic] {
				losses = append(losses, laneKey(topic, p))
			}
		}
	}
	for _, group := range d.groups {
		theirs := standing(d.t, d.dst, group)
		for lane, next := range standing(d.t, d.src, group) {
			topic, p := splitLane(d.t, lane)
			offset, placed := theirs[laneKey(d.rename+topic, p)]
			reads := map[string]bool{} // auto.offset.reset is latest
			if placed {
				reads = d.values(d.dst, d.rename+topic, p, offset)
			}
			missing, lost := d.lacks(d.values(d.src, topic, p, next), reads)
			if missing && !d.excluded[topic] && !j.names(group) && !j.names(topic) && !(d.excluded[group] && j.names("not synced", " more)")) {
				return fmt.Sprintf("group %s skips records of %s, and is not named\n%s", group, lane, j)
			}
			if lost && !d.excluded[topic] && !d.excluded[group] {
				losses = append(losses, group)
			}
		}
	}
	if want := map[bool]string{true: "yes", false: "no"}[len(losses) == 0]; j.safe != want {
		return fmt.Sprintf("the answer should be %s, with losses in %v\n%s", want, losses, j)
	}
	for _, why := range j.because {
		if !(judged{because: []string{why}}).names("lockstep ") {
			return "a reason names no command: " + why
		}
	}
	return ""
}
