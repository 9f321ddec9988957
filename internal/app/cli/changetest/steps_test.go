package changetest

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/base/xslices"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/oracle"
	"lockstep/internal/test/soakcheck"
)

// offer adds command lines to an action.
func (s *simulation) offer(a *action, lines ...string) *action {
	for _, line := range lines {
		a.add("lockstep "+line, func() { s.command(line) })
	}
	return a
}

// copied returns the applications whose topics the link copies.
func (s *simulation) copied() []*app { return s.appsIn("") }

// runActions are failovers and what follows them.
func (s *simulation) runActions() []*action {
	if !s.responds(s.target()) {
		return nil
	}
	actions := []*action{
		s.offer(&action{name: "follow a remedy of status", weight: 7, always: true}, s.advice...),
		s.offer(&action{name: "follow what a run has printed", weight: 3}, s.printed...),
	}
	actions = append(actions, s.groupActions()...)
	for _, r := range s.unfinished {
		actions = append(actions, s.offer(&action{name: "resume", weight: 12, always: true}, unfinishedLine(r, "resume")),
			s.offer(&action{name: "abort", weight: 4}, unfinishedLine(r, "abort")))
	}
	if len(s.copied()) < len(s.selectedApps()) && s.responds(s.source) {
		discard := s.offer(&action{name: "discard", weight: 6}, "failover discard "+s.link)
		discard.choices = append(discard.choices, slices.Repeat([]step{{fmt.Sprintf("stop the programs on %s, and discard the failover", s.target()), s.endExercise}}, 3)...)
		actions = append(actions, discard, s.offer(&action{name: "carry", weight: 2}, "failover carry "+s.link))
	}
	switch failback := "failback run " + s.link; {
	case !s.failedOver:
		return append(actions, s.failoverActions()...)
	case s.responds(s.source):
		return append(actions, s.offer(&action{name: "failback", weight: 14, always: true}, failback, failback, failback+" --tail forward", failback+" --tail rebuild"))
	}
	return actions
}

// groupActions repair groups and accept their skips, more often while a plan or a run says that there is a reason.
func (s *simulation) groupActions() []*action {
	repair, accept := &action{name: "repair groups", weight: 1}, &action{name: "accept a skip", weight: 2}
	s.offer(repair, "groups repair --all --link "+s.link)
	for _, p := range xslices.Filter(programsOf(s.selectedApps()), (*program).isGroup) {
		line := p.name + " --link " + s.link
		s.offer(repair, "groups repair "+line)
		if slices.Contains(s.repairable, p.name) {
			repair.weight = 10
			s.offer(repair, "groups repair "+line, "groups repair "+line)
			if !s.failedOver {
				s.offer(accept, "groups accept "+line)
			}
		}
	}
	return []*action{repair, accept}
}

func (s *simulation) endExercise() {
	s.stopOnTarget()
	s.command("failover discard " + s.link)
}

func (s *simulation) stopOnTarget() {
	for _, p := range programsOf(s.selectedApps()) {
		if p.at == s.target() {
			s.stop(p)
		}
	}
}

func (s *simulation) failoverActions() []*action {
	run := "failover run " + s.link
	unplanned := s.offer(&action{name: "unplanned failover", weight: 3, always: true}, run, run+" --force")
	planned, wave := &action{name: "planned failover", weight: 7, always: true}, &action{name: "wave", weight: 3}
	if !s.responds(s.source) {
		unplanned.weight = 20
		return []*action{unplanned}
	}
	s.offer(planned, run+" --planned", run+" --planned --force")
	planned.add("lockstep "+run+" --planned, and leave the consumers running", func() { s.runCommand(run+" --planned", false) })
	for _, a := range s.copied() {
		topics := " --topics " + strings.Join(a.topics, ",")
		s.offer(wave, run+topics, run+" --planned"+topics)
	}
	return []*action{unplanned, planned, wave}
}

// upkeepActions are the operator's other work.
func (s *simulation) upkeepActions() []*action {
	wait := &action{name: "wait", weight: 3, always: true}
	for _, seconds := range []int{10, 20, 70} {
		wait.add(fmt.Sprintf("wait %d seconds", seconds), func() { s.pass(time.Duration(seconds) * time.Second) })
	}
	actions := append(s.topicActions(), wait, s.tidyAction())
	if s.failedOver || len(s.unfinished) > 0 {
		return actions
	}
	edit := &action{name: "edit the selection", weight: 3}
	for _, a := range s.apps {
		if a.home == s.source {
			verb := map[bool]string{true: "exclude", false: "select"}[a.selected]
			edit.add(verb+" "+strings.Join(a.topics, " and "), func() {
				a.leaving, a.joining = a.selected, !a.selected
				a.selected = !a.selected
				s.reconfigure()
			})
		}
	}
	if s.nodeDead || !s.responds(s.source) || !s.responds(s.target()) {
		return append(actions, edit)
	}
	return append(append(actions, edit), s.routineActions()...)
}

// topicActions change topics where their applications belong, and test the standby.
func (s *simulation) topicActions() []*action {
	grow, expire := &action{name: "add a partition", weight: 1}, &action{name: "fault: retention runs", weight: 1}
	write := &action{name: "write a test record on the standby", weight: 1}
	for _, a := range s.apps {
		topic, home := a.topics[0], s.sites[a.home]
		if home.fault != lost {
			grow.add("add a partition to "+topic, func() { s.grow(a, topic) })
			expire.add("retention deletes the records of "+topic, func() { s.expire(a.home, topic) })
		}
		if a.home == s.source && s.sites[s.target()].fault != lost {
			write.add(fmt.Sprintf("write a test record to %s on %s", topic, s.target()), func() { s.writeTestRecord(topic) })
		}
	}
	return []*action{grow, expire, write}
}

func (s *simulation) grow(a *app, topic string) {
	s.sites[a.home].grow(topic)
	for _, p := range a.programs {
		if p.on && p.at == a.home {
			s.start(p, p.at) // so that it sees the partition now
		}
	}
}

// expire deletes all but the last two offsets of each partition.
func (s *simulation) expire(c oracle.Cluster, topic string) {
	s.observe()
	site := s.sites[c]
	var offsets kadm.Offsets
	for p := range site.topics()[topic] {
		below := max(kafkatest.StableEnd(s.t, site.Target, topic, p)-2, kafkatest.LogStart(s.t, site.Target, topic, p))
		offsets.AddOffset(topic, p, below, -1)
		s.oracle.Expired(c, oracle.Lane{Topic: topic, Partition: p}, below)
	}
	got, err := site.admin.DeleteRecords(s.t.Context(), offsets)
	site.check(err, got.Error())
}

// writeTestRecord creates the topic too, if the link has not.
func (s *simulation) writeTestRecord(topic string) {
	site, r := s.sites[s.target()], &kgo.Record{Topic: topic}
	site.create(topic, 2)
	s.oracle.Sending(r, oracle.Write{Cluster: s.target(), Origin: oracle.OnStandby})
	client := kafkatest.NewClient(s.t, site.Target, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer client.Close()
	site.check(client.ProduceSync(s.t.Context(), r).FirstErr())
	s.oracle.Acknowledged(time.Now(), r)
}

// tidyAction deletes groups on the cluster that their consumers have left.
func (s *simulation) tidyAction() *action {
	tidy := &action{name: "delete a group that has moved", weight: 3}
	for p := range s.programs() {
		left := p.at.Other()
		if p.isGroup() && p.on && p.at == s.target() && s.sites[left].fault != lost {
			tidy.add(fmt.Sprintf("delete the group %s on %s", p.name, left), func() {
				offsets := s.offsetsOf(p, left)
				_, err := s.sites[left].admin.DeleteGroups(s.t.Context(), p.name)
				s.sites[left].check(err)
				for lane := range offsets {
					s.logOffset(p.name, left, lane, nil)
				}
				s.oracle.Deleted(p.name, left)
			})
		}
	}
	return tidy
}

// applicationActions start, stop and move programs.
func (s *simulation) applicationActions() []*action {
	all, one := &action{name: "move all programs", weight: 3, always: true}, &action{name: "start or move one program", weight: 3}
	stop, test := &action{name: "stop one program", weight: 3}, &action{name: "read on the standby as a test", weight: 2}
	producer, consumer := &action{name: "move a producer early", weight: 3}, &action{name: "move a consumer early", weight: 3}
	away := xslices.Filter(programsOf(s.apps), func(p *program) bool { return !p.on || p.at != p.app.home })
	for _, p := range away {
		one.add(fmt.Sprintf("start %s on %s", p.name, p.app.home), func() { s.start(p, p.app.home) })
		if p.at != p.app.home && !p.later && s.failedOver {
			all.weight = 14
		}
	}
	if len(away) > 0 {
		all.add("start all programs where they belong", func() { s.moveHome(away) })
		all.add("start all producers where they belong", func() { s.moveHome(xslices.Filter(away, func(p *program) bool { return p.reads == "" })) })
	}
	for p := range s.programs() {
		if p.on {
			stop.add("stop "+p.name, func() { s.stop(p) })
		}
		if !slices.Contains(s.copied(), p.app) || p.at != s.source || s.sites[s.target()].fault == lost {
			continue
		}
		text := fmt.Sprintf("move %s to %s early", p.name, s.target())
		switch {
		case p.reads == "":
			producer.add(text, func() { s.start(p, s.target()) })
		case p.isGroup():
			consumer.add(text+", if its group is synced", func() { s.moveIfSynced(p) })
			if !slices.ContainsFunc(s.unfinished, oracle.Run.HasStopped) { // from then on, a member on the target is the application
				test.add(fmt.Sprintf("read %s on %s as %s, for a test", p.reads, s.target(), p.name), func() { s.testRead(p) })
			}
		}
	}
	return []*action{all, one, stop, test, producer, consumer}
}

// moveHome starts programs on the clusters where they belong, unless they run there.
func (s *simulation) moveHome(programs []*program) {
	for _, p := range programs {
		if !p.on || p.at != p.app.home {
			s.start(p, p.app.home)
		}
	}
}

func (s *simulation) moveIfSynced(p *program) {
	s.stop(p)
	s.pass(3 * time.Second)
	got, _ := query[struct{ Group struct{ State string } }](s, fmt.Sprintf("groups show %s --link %s", p.name, s.link))
	s.logf("the group is %s", got.Group.State)
	if got.Group.State == "synced" {
		s.awaitNone(func() []oracle.Violation { // a node finds another producer's records only at its next check
			link, _ := s.status()
			s.observe()
			return s.oracle.Unannounced(p.name, link)
		})
		s.oracle.MovesEarly(p.name)
		s.start(p, s.target())
	}
}

// testRead reads what the standby has as a member of a program's group, and commits that.
func (s *simulation) testRead(p *program) {
	site := s.sites[s.target()]
	if site.topics()[p.reads] == 0 {
		return
	}
	client := s.join(&program{name: p.name, reads: p.reads, at: s.target()}, 0, false, []kgo.Opt{kgo.FetchIsolationLevel(kgo.ReadCommitted())})
	defer client.Close()
	s.pass(2 * time.Second)
	records := fetched(client)
	for _, r := range records {
		s.oracle.TestRead(p.name, soakcheck.RecordOf(r).ID)
	}
	s.commit(p.name, s.target(), client, records)
	s.oracle.Replaced(p.name, s.target())
}
