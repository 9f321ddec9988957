package changetest

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"lockstep/api"
	"lockstep/internal/app/cli"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// patience is how long a change usually takes to show, with a wide margin.
const patience = 15 * time.Second

// steady is a topic that no test changes, so that the link always has a lane.
const steady = "t.steady"

const bothLinks = `  - {name: dr, source: a, target: b, topics: {include: ['t\..*']}, groups: {interval: 500ms}, acls: {sync: true}}
  - {name: back, source: b, target: a, reverse_of: dr, topics: {include: ['t\..*']}, groups: {interval: 500ms}, acls: {sync: true}}
`

// world is a node with a link and its reverse link. link is the active one, which copies from src to dst.
type world struct {
	t             *testing.T
	node          *servicetest.Node
	links         string
	link, reverse string
	src, dst      *cluster
	deleted       []string        // the values that only one cluster may have, such as those of a deleted topic
	moved         map[string]bool // the topics of waves
}

// newWorld returns two fake clusters, of which the source has steady and the given topics.
func newWorld(t *testing.T, topics ...string) *world {
	t.Helper()
	a, b := kafkatest.FakePair(t, kfake.NumBrokers(1))
	surviveDeletions(a)
	surviveDeletions(b)
	return worldBetween(t, a, b, topics...)
}

func worldBetween(t *testing.T, a, b kafkatest.Target, topics ...string) *world {
	t.Helper()
	w := &world{t: t, links: bothLinks, link: "dr", reverse: "back", src: newCluster(t, a), dst: newCluster(t, b), moved: map[string]bool{}}
	for _, topic := range append(topics, steady) {
		w.src.create(topic, 2)
		w.src.use(topic)
	}
	w.src.grantOrRevoke(steady) // a source that loses its last ACL needs a confirmation
	t.Cleanup(func() {
		if t.Failed() && w.node != nil {
			t.Log(w.node.Log())
		}
	})
	return w
}

// start runs the node, and waits until it has copied everything.
func (w *world) start() *world {
	w.t.Helper()
	w.node = servicetest.StartBetween(w.t, w.src.Target, w.dst.Target, w.links)
	w.await(w.copied)
	return w
}

func (w *world) restart() {
	w.t.Helper()
	w.node.Stop()
	w.node.Run(w.links)
}

// await waits until no check returns an error.
func (w *world) await(checks ...func() error) {
	w.t.Helper()
	kafkatest.Eventually(w.t, patience, func() (bool, string) {
		for _, check := range checks {
			if err := check(); err != nil {
				return false, err.Error()
			}
		}
		return true, ""
	})
}

// lockstep returns a runner with the node's configuration file. The world's cleanup shows the node's log.
func (w *world) lockstep() clitest.Runner { return clitest.New(w.t, cli.Run).With("-c", w.node.File) }

// run runs a command, and returns its standard output. An exit code other than 0 is an error.
func (w *world) run(args ...string) (string, error) {
	out, errs, code := w.lockstep().Run(args...)
	if code != 0 {
		return out, fmt.Errorf("%v: exit code %d:\n%s%s", args, code, out, errs)
	}
	return out, nil
}

func (w *world) must(args ...string) string {
	w.t.Helper()
	return w.lockstep().Want(0, args...).Stdout
}

// mustBetweenElections is must for a cluster of nodes. On a busy machine, its elections can outlast the time that a command waits for them.
func (w *world) mustBetweenElections(args ...string) {
	w.t.Helper()
	w.await(func() error {
		_, err := w.run(args...)
		if err != nil && !refusedInElection.MatchString(err.Error()) {
			w.t.Fatal(err)
		}
		return err
	})
}

var refusedInElection = regexp.MustCompile(`the cluster has no leader now|the link has not started yet`)

func (w *world) status() (api.Link, error) {
	links, err := w.node.Client.Links(w.t.Context())
	if i := slices.IndexFunc(links, func(l api.Link) bool { return l.Name == w.link }); i >= 0 {
		return links[i], nil
	}
	return api.Link{}, errors.Join(errors.New("no status of link "+w.link), err)
}

// plan makes a failover plan from the clusters, without the node.
func (w *world) plan() (model.FailoverPlan, error) {
	out, err := w.run("failover", "plan", w.link, "-o", "json")
	var got api.FailoverPlan
	if decoding := json.Unmarshal([]byte(out), &got); decoding != nil {
		return got.Plan, errors.Join(err, decoding)
	}
	return got.Plan, nil
}

// kinds returns the kinds of the causes that keep accepts, in order.
func kinds(causes []model.Cause, keep func(model.Cause) bool) string {
	var out []string
	for _, c := range causes {
		if keep(c) {
			out = append(out, strings.Replace(c.Kind, "mirror_missing", "target_lost", 1)) // a plan's word for it
		}
	}
	slices.Sort(out)
	return strings.Join(slices.Compact(out), " ")
}

func notable(c model.Cause) bool { return c.Severity != model.SeverityInfo }

// shows returns a check that status has a state and a verdict, and that it and the plan have these kinds of causes.
func (w *world) shows(state, safe, causes string) func() error {
	return func() error {
		s, err := w.status()
		if err != nil {
			return err
		}
		if s.State != state || s.SafeToFailOver.Answer != safe || kinds(s.Causes, notable) != causes {
			return fmt.Errorf("status is %s, safe %s, want %s, %s, [%s]: %+v", s.State, s.SafeToFailOver.Answer, state, safe, causes, s.Causes)
		}
		p, err := w.plan()
		if err == nil && (p.Safe != safe || kinds(p.Causes, notable) != causes) {
			return fmt.Errorf("the plan says safe %s, want %s, [%s]: %+v", p.Safe, safe, causes, p.Causes)
		}
		return err
	}
}

func (w *world) lagIsKnown() error {
	_, err := w.run("lag", "--link", w.link, "--crit", "1000")
	return err
}

// copied checks, without the node, that each mirror has the records of its source topic, and that the topic's group would
// read the same records on both clusters.
func (w *world) copied() error {
	for topic := range w.src.topics() {
		if w.moved[topic] {
			continue
		}
		if err := w.copiedTopic(topic); err != nil {
			return err
		}
	}
	return nil
}

func (w *world) copiedTopic(topic string) error {
	partitions, mirrored := w.src.topics()[topic], w.dst.topics()[topic]
	if mirrored < partitions {
		return fmt.Errorf("the mirror of %s has %d of %d partitions", topic, mirrored, partitions)
	}
	for p := range partitions {
		want, got := w.current(w.src.values(topic, p, 0)), w.current(w.dst.values(topic, p, 0))
		if !slices.Equal(got, want) {
			return fmt.Errorf("%s/%d has %q on the target and %q on the source", topic, p, got, want)
		}
	}
	if from := w.src.committed(topic); from >= 0 {
		if want, got := w.current(w.src.values(topic, 0, from)), w.current(w.dst.values(topic, 0, w.dst.committed(topic))); !slices.Equal(got, want) {
			shown, _ := w.run("groups", "show", groupOf(topic), "--link", w.link)
			return fmt.Errorf("the group of %s would read %q on the target and %q on the source\n%s", topic, got, want, shown)
		}
	}
	return nil
}

// discard notes that a topic is about to be deleted.
func (w *world) discard(c *cluster, topic string) {
	for p := range c.topics()[topic] {
		w.deleted = append(w.deleted, c.values(topic, p, 0)...)
	}
}

func (w *world) current(values []string) []string {
	return slices.DeleteFunc(values, func(v string) bool { return slices.Contains(w.deleted, v) })
}
