package changetest

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

func TestChanges_FewSteps(t *testing.T) { drawChanges(t, 2, 3, 2, drawnTopics()[:2]) }

// LOCKSTEP_CHANGE_SEED sets the first seed.
func TestChanges_ManySteps(t *testing.T) {
	kafkatest.Long(t)
	first, err := strconv.ParseUint(cmp.Or(os.Getenv("LOCKSTEP_CHANGE_SEED"), "100"), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	drawChanges(t, first, 6, 8, drawnTopics())
}

func drawChanges(t *testing.T, first, seeds uint64, steps int, topics []string) {
	t.Helper()
	t.Parallel()
	for seed := first; seed < first+seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) { newWorld(t, topics...).start().drawSteps(seed, steps, topics) })
		})
	}
}

func drawnTopics() []string { return []string{"t.a", "t.b", "t.c", "t.d", "t.e"} }

// drawSteps checks one sequence. A step changes several topics, since most of its time is spent waiting for the node.
func (w *world) drawSteps(seed uint64, steps int, topics []string) {
	rnd := rand.New(rand.NewPCG(seed, 0))
	for step := range steps {
		w.t.Logf("step %d at %s", step, time.Now().Format(time.TimeOnly))
		if rnd.IntN(3) == 0 {
			if seed%2 == 1 {
				w.failOver("--topics", steady)
			}
			w.switchSides(func() {
				for _, topic := range topics {
					w.change(rnd, w.src, topic)
				}
			})
		} else {
			for _, topic := range topics {
				w.change(rnd, w.src, topic)
				if rnd.IntN(3) == 0 {
					w.change(rnd, w.dst, topic)
				}
			}
		}
		w.checkStep()
	}
}

// change does one ordinary thing to a topic. Applications and their ACLs are only on the active cluster.
func (w *world) change(rnd *rand.Rand, c *cluster, topic string) {
	changes := []string{"use", "grow", "reconfigure", "delete", "recreate", "grant or revoke"}
	what, partitions, days := changes[rnd.IntN(len(changes))], 1+rnd.Int32N(3), 1+rnd.IntN(30)
	if c.topics()[topic] == 0 {
		what = "create"
	}
	w.t.Logf("%s %s on the source: %t (%d)", what, topic, c == w.src, partitions)
	if c == w.src && (what == "delete" || what == "recreate") {
		w.discard(topic)
	}
	switch what {
	case "grow":
		c.grow(topic)
	case "reconfigure":
		c.configure(topic, "segment.ms", fmt.Sprint(days*86400000))
	case "delete":
		c.remove(topic)
		return
	case "recreate":
		c.remove(topic)
		c.create(topic, partitions)
	case "create":
		c.create(topic, partitions)
	case "grant or revoke":
		if c == w.src {
			c.grantOrRevoke(topic)
		}
	}
	if c == w.src {
		c.use(topic)
	}
}

func (w *world) failOver(flags ...string) {
	w.t.Log("failover of", w.link, flags)
	w.must(append([]string{"failover", "run", w.link, "--planned", "--quiet", "0.1", "--yes"}, flags...)...)
}

// switchSides fails over, changes topics on the standby, and fails back.
func (w *world) switchSides(change func()) {
	w.failOver()
	w.src, w.dst = w.dst, w.src
	change()
	args := []string{"failback", "run", w.link, "--quiet", "0.1", "--yes", "--export", filepath.Join(w.t.TempDir(), "tail")}
	if strings.Contains(w.must("failback", "plan", w.link), "--tail rebuild") {
		args = append(args, "--tail", "rebuild")
	}
	w.must(args...)
	w.link, w.reverse = w.reverse, w.link
}

// checkStep checks that status and the plan agree, that a restart changes neither, and that their remedies lead to an exact standby.
func (w *world) checkStep() {
	w.awaitPasses()
	var before string
	w.await(func() (err error) { before, err = w.verdict(); return err })
	w.restart()
	w.await(func() error {
		after, err := w.verdict()
		if err == nil && after != before {
			return fmt.Errorf("before the restart: %s; after it: %s", before, after)
		}
		return err
	})
	w.await(w.followRemedies, w.copied)
	if w.sameGrants() != nil {
		w.awaitPasses() // a new lane has the ACLs synced at once, not within 30 seconds
	}
	w.await(w.followRemedies, w.sameGrants, w.lagIsKnown, func() error {
		got, err := w.verdict()
		if err == nil && got != "copying, safe yes []" {
			return fmt.Errorf("after the remedies: %s", got)
		}
		return err
	})
}

// awaitPasses waits until the node has looked at all topics twice, which is when it believes a deletion.
func (w *world) awaitPasses() {
	for range 2 {
		w.src.grow(steady)
		w.dst.awaitPartitions(steady, w.src.topics()[steady])
	}
}

var topicName = regexp.MustCompile(`\bt\.\w+`)

// unsafeTopics returns the topics that make a verdict "no", by themselves or through their groups.
func unsafeTopics(causes []model.Cause) (topics []string) {
	for _, c := range causes {
		if c.Unsafe {
			topics = append(topics, topicName.FindAllString(strings.Join(c.Items, " "), -1)...)
		}
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

// verdict returns the link's state, its verdict and the topics behind that, or an error unless the plan agrees with status.
func (w *world) verdict() (string, error) {
	s, err := w.status()
	if err != nil {
		return "", err
	}
	if s.SafeToFailOver.Answer == "unknown" || s.Lanes.ByState["opening"]+s.Lanes.ByState["retrying"] > 0 {
		return "", fmt.Errorf("the link is still busy: %v %v", s.Lanes.ByState, s.SafeToFailOver.Because)
	}
	p, err := w.plan()
	if err == nil && (p.Safe != s.SafeToFailOver.Answer || !slices.Equal(unsafeTopics(p.Causes), unsafeTopics(s.Causes))) {
		err = fmt.Errorf("status: %q\nplan: %q", s.SafeToFailOver.Because, p.Because)
	}
	return fmt.Sprintf("%s, safe %s %v", s.State, p.Safe, unsafeTopics(p.Causes)), err
}

// followRemedies runs the first command in status that changes something. It returns an error until there is none, and no unsafe cause.
func (w *world) followRemedies() error {
	s, err := w.status()
	for _, c := range s.Causes {
		for _, next := range c.Next {
			if next.Action != nil || strings.HasPrefix(next.Command, "lockstep groups accept ") {
				_, err := w.run(append(strings.Fields(next.Command)[1:], "--yes")...)
				return errors.Join(fmt.Errorf("%s: ran %s", c.Summary, next.Command), err)
			}
		}
		if c.Unsafe {
			err = fmt.Errorf("no remedy to run: %+v", c)
		}
	}
	return err
}

func (w *world) sameGrants() error {
	for topic := range w.src.topics() {
		if got, want := w.dst.granted(topic), w.src.granted(topic); got != want {
			return fmt.Errorf("READ on %s: %t on the target, %t on the source", topic, got, want)
		}
	}
	return nil
}
