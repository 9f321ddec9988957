package changetest

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"lockstep/api"
	"lockstep/internal/model"
)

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

// awaitPasses waits until the node has looked at all topics twice, which is when it believes a deletion.
func (w *world) awaitPasses() {
	w.awaitPass()
	w.awaitPass()
}

// awaitPass waits until the node has looked at all topics. A new lane also has ACLs and quotas synced at once, not within 30 seconds.
func (w *world) awaitPass() {
	w.src.grow(steady)
	w.dst.awaitPartitions(steady, w.src.topics()[steady])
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

// agree reports whether status and the plan say no for the same topics. A cause in status may name further groups in the same state.
func agree(s api.Link, p model.FailoverPlan) bool {
	planned, shown := unsafeTopics(p.Causes), unsafeTopics(s.Causes)
	reasons := topicName.FindAllString(strings.Join(s.SafeToFailOver.Because, " "), -1)
	missing := func(topics, in []string) bool {
		return slices.ContainsFunc(topics, func(topic string) bool { return !slices.Contains(in, topic) })
	}
	return !missing(planned, shown) && !missing(reasons, planned)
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
	p, err := w.node.Client.PlanFailover(w.t.Context(), w.link, model.FailoverOptions{}) // it reads the clusters, like the command
	if err == nil && (p.Safe != s.SafeToFailOver.Answer || !agree(s, p)) {
		err = fmt.Errorf("status: %v %q\nplan: %v %q", unsafeTopics(s.Causes), s.SafeToFailOver.Because, unsafeTopics(p.Causes), p.Because)
	}
	return fmt.Sprintf("%s, safe %s %v", s.State, p.Safe, unsafeTopics(p.Causes)), err
}

// followRemedies runs the first command in status that changes something. It returns an error until there is none, and no unsafe cause.
func (w *world) followRemedies() error {
	s, err := w.status()
	for _, c := range s.Causes {
		if strings.HasSuffix(c.Kind, "records_deleted") { // no test deletes records from a mirror
			return fmt.Errorf("a false alarm: %+v", c)
		}
		for _, next := range c.Next {
			if next.Action != nil || strings.HasPrefix(next.Command, "lockstep groups accept ") || strings.Contains(next.Command, " --confirm ") {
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

func (w *world) splitBrain() bool {
	s, _ := w.status()
	return slices.ContainsFunc(s.Causes, func(c model.Cause) bool { return c.Kind == "split_brain" })
}

func (w *world) sameAccess() error { return w.sameAccessExcept(nil)() }

// sameAccessExcept returns a check that the applications on the source may read on the target, and have their quotas there.
func (w *world) sameAccessExcept(skip map[string]bool) func() error {
	return func() error {
		for topic := range w.src.topics() {
			if w.moved[topic] || skip[topic] {
				continue
			}
			if got, want := w.dst.granted(topic), w.src.granted(topic); got != want {
				return fmt.Errorf("READ on %s: %t on the target, %t on the source", topic, got, want)
			}
			if got, want := w.dst.quota(topic), w.src.quota(topic); got != want {
				return fmt.Errorf("the quota of %s: %v on the target, %v on the source", topic, got, want)
			}
		}
		return nil
	}
}
