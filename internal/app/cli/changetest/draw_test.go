package changetest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/internal/test/kafkatest"
)

// drawnLinks syncs all that a link can. The argument is their selection of topics and groups.
const drawnLinks = `  - {name: dr, source: a, target: b, %[1]s, acls: {sync: true}, quotas: {sync: true}}
  - {name: back, source: b, target: a, reverse_of: dr, %[1]s, acls: {sync: true}, quotas: {sync: true}}
`

// linksWithout returns the links of a drawn sequence, which do not select a topic and its group.
func linksWithout(topic string) string {
	return fmt.Sprintf(drawnLinks, fmt.Sprintf(`topics: {include: ['t\..*'], exclude: ['%s']}, groups: {interval: 500ms, exclude: ['%s'], pipelines: ['reads-t\.(a|steady)']}`,
		topic, groupOf(topic)))
}

// draw is a history of upkeep: changes to topics, ACLs and quotas while no application runs. Its oracle is that Lockstep changes
// nothing of an application on the cluster where that belongs.
type draw struct {
	*world
	rnd    *rand.Rand
	topics []string

	want  map[string]application // as each application left the cluster where it runs
	early map[string]kadm.Offset // commits on a mirror, by consumers that moved before their topic
	// replaced are the moved topics that were deleted on the old source, tidied those whose ACLs or quota were ever changed there.
	replaced, tidied map[string]bool
	known            map[string]bool // the moved applications that had ACLs then
	// formerEnd is the highest offset of a deleted topic. Lockstep takes an offset for its own if it has committed that number lately.
	formerEnd map[string]int64
	excluded  bool
	// justFreed says that this step has deleted the topic of a moved application without ACLs, which the node may not have seen yet.
	justFreed bool
}

// startUpkeep starts the node for a history of upkeep.
func startUpkeep(t *testing.T, onKafka bool) *draw {
	t.Helper()
	topics, newWorld := []string{"t.a", "t.b", "t.c", "t.d", "t.e"}, newWorld
	if onKafka {
		newWorld = realWorld
	}
	w := newWorld(t, topics...)
	d := &draw{world: w, topics: topics, want: map[string]application{}, early: map[string]kadm.Offset{},
		replaced: map[string]bool{}, tidied: map[string]bool{}, known: map[string]bool{}, formerEnd: map[string]int64{}}
	for _, topic := range topics {
		w.src.grantOrRevoke(topic)
		w.src.setQuota(topic, 1e7)
		d.note(topic)
	}
	w.links = linksWithout("none")
	w.start().awaitPasses() // the first ACL sync may precede the groups
	w.await(w.sameAccess)
	return d
}

// actions returns the steps of upkeep. Each changes several topics, since most of its time is spent waiting for the node. The
// number in its text seeds those changes, and the log lists them.
func (d *draw) actions() []*action {
	offer := func(name string, weight int, do func()) *action {
		a := &action{name: name, weight: weight, always: true}
		for variant := range uint64(1000) {
			a.add(fmt.Sprintf("%s, variant %d", name, variant), func() {
				d.rnd = rand.New(rand.NewPCG(variant, 0))
				do()
				d.check()
			})
		}
		return a
	}
	return []*action{
		offer("change topics during a round trip", 3, d.roundTrip),
		offer("change mirrors during an exercise", 1, d.exercise),
		offer("move a wave and change topics", 3, func() {
			d.wave()
			d.changeAll()
		}),
		offer("change topics on both clusters", 3, d.changeAll),
	}
}

// sides returns the cluster where an application runs, and the other one.
func (d *draw) sides(topic string) (active, other *cluster) {
	if d.moved[topic] {
		return d.dst, d.src
	}
	return d.src, d.dst
}

func (d *draw) note(topic string) {
	active, _ := d.sides(topic)
	d.want[topic] = active.application(topic)
}

func (d *draw) pick(choices ...string) string { return choices[d.rnd.IntN(len(choices))] }

func (d *draw) wave() {
	if topic := d.pick(d.topics...); !d.moved[topic] && d.src.topics()[topic] > 0 {
		if !d.src.granted(topic) && d.src.committed(topic) < 0 && len(d.dst.acls(topic)) > 0 {
			return // neither an ALLOW nor an offset would tell that the ACLs on its group are a moved application's
		}
		d.failOver("--topics", topic)
		d.arrived(topic)
		d.moved[topic], d.known[topic] = true, d.src.granted(topic) && !d.tidied[topic]
		d.note(topic)
	}
}

// roundTrip moves all applications to the target, changes things there, and makes the old source the standby.
func (d *draw) roundTrip() {
	if d.rnd.IntN(2) == 0 {
		d.failOver("--topics", steady)
	}
	d.switchSides(func() {
		d.src, d.dst = d.dst, d.src
		d.unchanged()
		for _, topic := range d.topics {
			if !d.moved[topic] && d.src.topics()[topic] > 0 {
				d.arrived(topic)
			}
		}
		d.src, d.dst = d.dst, d.src
		clear(d.moved)
		clear(d.replaced)
		for _, topic := range d.topics {
			d.changeActive(topic)
		}
	})
}

// exercise fails over while production stays where it is, uses the target, and discards the failover.
func (d *draw) exercise() {
	topics, args := d.topics, []string{"failover", "run", d.link, "--yes"}
	if topic := d.pick(topics...); d.rnd.IntN(2) == 0 && !d.moved[topic] && d.src.topics()[topic] > 0 {
		topics, args = []string{topic}, append(args, "--topics", topic)
	}
	d.t.Log(args)
	d.must(args...)
	for _, topic := range topics {
		if d.moved[topic] || d.src.topics()[topic] == 0 {
			continue
		}
		copiable := d.dst.topics()[topic] == d.src.topics()[topic] // a former topic may have had more partitions
		d.changeTopic(d.dst, topic, d.pick("use", "grow", "reconfigure", "delete", "recreate", "delete records"))
		if copiable && d.dst.topics()[topic] > 0 && d.rnd.IntN(2) == 0 {
			d.dst.use(topic)
		}
		d.src.use(topic)
		d.note(topic)
	}
	d.must("failover", "discard", d.link, "--quiet", "0.1", "--yes", "--export", d.t.TempDir())
	d.await(d.copied) // without a remedy
}

// arrived checks that an application which has just moved finds on the target what it had on the source.
func (d *draw) arrived(topic string) {
	d.t.Helper()
	if err := d.copiedTopic(topic); err != nil {
		d.t.Fatalf("after the failover: %v", err)
	}
	want, got := d.src.application(topic), d.dst.application(topic)
	if !d.tidied[topic] && (!slices.Equal(got.ACLs, want.ACLs) || got.Quota != want.Quota) {
		d.t.Fatalf("after the failover, %s has %q and quota %v instead of %q and %v", topic, got.ACLs, got.Quota, want.ACLs, want.Quota)
	}
}

func (d *draw) changeAll() {
	for _, topic := range d.topics {
		if !d.moved[topic] && d.src.committed(topic) >= 0 && d.dst.topics()[topic] > 0 && d.rnd.IntN(6) == 0 {
			d.t.Log("commit on the mirror of", topic)
			at := int64(-1) // one that Lockstep has never committed
			for at <= d.formerEnd[topic] {
				d.src.use(topic)
				d.await(func() error { return d.copiedTopic(topic) })
				at = kafkatest.End(d.t, d.dst.Target, topic, 0) - 2
			}
			d.dst.commit(topic, at)
			d.early[topic] = d.dst.commitOf(topic)
		}
	}
	d.src.use(steady)
	for _, topic := range d.topics {
		staying := !d.moved[topic]
		d.changeActive(topic)
		switch {
		case d.moved[topic] && d.dst.topics()[topic] > 0:
			for range 2 {
				d.tidy(topic)
			}
		case staying && d.rnd.IntN(3) == 0:
			d.changeTopic(d.dst, topic, d.pick("grow", "reconfigure", "delete", "recreate"))
			delete(d.early, topic)
		}
	}
	if topic := d.pick(d.topics...); d.rnd.IntN(3) == 0 && d.dst.topics()[topic] > 0 {
		d.t.Log("exclude", topic)
		d.excluded, d.links = true, linksWithout(topic)
		d.node.Reload(d.links)
	}
}

// changeActive does one ordinary thing where the application runs.
func (d *draw) changeActive(topic string) {
	c, _ := d.sides(topic)
	what := d.pick("use", "grow", "reconfigure", "delete", "recreate", "grant or revoke", "set quota", "delete records", "delete group", "rewind")
	if what == "delete" || what == "recreate" {
		d.discard(c, topic)
	}
	d.changeTopic(c, topic, what)
	switch {
	case c.topics()[topic] == 0 && d.replaced[topic]: // with its old source gone too, the name is free
		if d.src.topics()[topic] > 0 {
			d.src.remove(topic)
		}
		d.justFreed = d.justFreed || d.moved[topic] && !d.known[topic]
		delete(d.moved, topic)
		d.replaced[topic], d.tidied[topic] = false, true
	case c.topics()[topic] == 0:
		d.tidied[topic] = true // the mirror keeps its ACLs
	case what == "set quota" && c.quota(topic) == 0 && (d.justFreed || slices.ContainsFunc(d.topics, func(t string) bool { return d.moved[t] && !d.known[t] })):
		d.tidied[topic] = true // its user may be that of a moved application without ACLs
	case what == "delete group":
		c.deleteGroup(topic)
	case what == "rewind" && c.committed(topic) > kafkatest.End(d.t, c.Target, topic, 0)-2:
		c.commit(topic, c.committed(topic)-1)
		delete(d.early, topic) // the source may agree with it now
	default:
		c.use(topic)
	}
	d.note(topic)
}

// tidy does one thing on the old source of a topic that has moved.
func (d *draw) tidy(topic string) {
	what := d.pick("grow", "reconfigure", "delete", "recreate", "revoke", "deny", "set quota", "remove quota", "delete records", "delete group", "use")
	if !d.known[topic] && (what == "set quota" || what == "deny") { // only ACLs tell that this user has moved
		what = "remove quota"
	}
	d.replaced[topic] = d.replaced[topic] || what == "delete" || what == "recreate"
	d.tidied[topic] = d.tidied[topic] || what == "revoke" || what == "deny" || strings.HasSuffix(what, "quota")
	d.changeTopic(d.src, topic, what)
	switch {
	case d.src.topics()[topic] == 0:
	case what == "delete group":
		d.src.deleteGroup(topic)
	case what == "use": // by clients that were forgotten
		d.deleted = append(d.deleted, d.src.use(topic)...)
	}
}

// changeTopic makes a change on a cluster. A topic that it lacks is created instead.
func (d *draw) changeTopic(c *cluster, topic, what string) {
	partitions, n := 1+d.rnd.Int32N(3), d.rnd.IntN(3)
	if c.topics()[topic] == 0 {
		what = "create"
	}
	d.t.Logf("%s %s on the source: %t (%d, %d)", what, topic, c == d.src, partitions, n)
	if what == "delete" || what == "recreate" {
		d.formerEnd[topic] = max(d.formerEnd[topic], kafkatest.End(d.t, c.Target, topic, 0))
	}
	switch what {
	case "grow":
		c.grow(topic)
	case "reconfigure":
		c.configure(topic, "segment.ms", fmt.Sprint((n+1)*86400000))
	case "delete":
		c.remove(topic)
	case "recreate":
		c.remove(topic)
		c.create(topic, partitions)
	case "create":
		c.create(topic, partitions)
	case "grant or revoke":
		c.grantOrRevoke(topic)
	case "revoke":
		if c.granted(topic) {
			c.grantOrRevoke(topic)
		}
	case "remove quota":
		c.setQuota(topic, 0)
	case "deny":
		c.deny(topic)
	case "set quota":
		c.setQuota(topic, float64(n)*1e7)
	case "delete records":
		d.deleted = append(d.deleted, c.deleteRecords(topic, kafkatest.End(d.t, c.Target, topic, 0)-int64(n))...)
	}
}

// unchanged is the oracle.
func (d *draw) unchanged() {
	d.t.Helper()
	for _, topic := range slices.Sorted(maps.Keys(d.want)) {
		active, _ := d.sides(topic)
		if diff := cmp.Diff(d.want[topic], active.application(topic)); diff != "" {
			d.t.Fatalf("Lockstep has changed %s where it runs (moved: %t):\n%s", topic, d.moved[topic], diff)
		}
	}
	for topic, want := range d.early {
		if got := d.dst.commitOf(topic); got.At != want.At || got.Metadata != want.Metadata {
			d.t.Fatalf("Lockstep has committed %+v in %s over another client's %+v", got, topic, want)
		}
	}
}

// check checks the oracle, that status and the plan agree, that a restart changes neither, and that their remedies lead to an exact standby.
func (d *draw) check() {
	d.awaitPasses()
	d.justFreed = false
	var before string
	d.await(func() (err error) { before, err = d.verdict(); return err })
	split := d.splitBrain()
	d.restart()
	d.await(func() error {
		after, err := d.verdict()
		// A write to a recreated topic is seen only while it happens.
		if err == nil && after != before && !(split && strings.Replace(before, "degraded", "copying", 1) == after) {
			return fmt.Errorf("before the restart: %s; after it: %s", before, after)
		}
		return err
	})
	d.awaitPass()
	d.unchanged()
	clear(d.early) // a remedy may overwrite them
	if d.excluded {
		d.excluded, d.links = false, linksWithout("none")
		d.node.Reload(d.links)
		d.awaitPasses()
	}
	d.await(d.followRemedies, d.copied)
	d.awaitPass()
	d.await(d.followRemedies, d.sameAccessExcept(d.tidied), func() error {
		if len(d.moved) == 0 {
			return d.lagIsKnown()
		}
		return nil // lag warns of waves
	}, func() error {
		got, err := d.verdict()
		if err == nil && got != "copying, safe yes []" && !(len(d.moved) > 0 && strings.HasSuffix(got, "safe yes []") && d.splitBrain()) {
			return fmt.Errorf("after the remedies: %s", got)
		}
		return err
	})
	d.unchanged()
}
