package archives_test

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
)

// drawnRestore is the flags of a restore.
type drawnRestore struct {
	at               ledgerCommit
	topic            string       // "" is all
	skipFrom, skipTo ledgerCommit // zero without --skip
}

func (h *history) drawRestore() drawnRestore {
	r := drawnRestore{at: h.drawCommit()}
	if topics := r.at.topics(); len(topics) > 0 && h.chance(1, 2) {
		r.topic = pick(h, topics)
	}
	earlier := slices.DeleteFunc(h.kept(), func(c ledgerCommit) bool { return c.number > r.at.number })
	if len(earlier) > 1 && h.chance(1, 2) {
		from := h.random.IntN(len(earlier) - 1)
		r.skipFrom = earlier[from]
		r.skipTo = pick(h, earlier[from+1:])
	}
	return r
}

func (r drawnRestore) flags() []string {
	flags := []string{"--at", r.at.at()}
	if r.topic != "" {
		flags = append(flags, "--topics", r.topic)
	}
	if r.skipTo.number > 0 {
		flags = append(flags, "--skip", r.skipFrom.at()+".."+r.skipTo.at())
	}
	return flags
}

func (r drawnRestore) String() string { return strings.Join(r.flags(), " ") }

func (r drawnRestore) command(to *kafkatest.Fake, flag string) []string {
	return append([]string{"restore", "--to", to.Brokers()[0], flag}, r.flags()...)
}

func (r drawnRestore) topics() []string {
	if r.topic != "" {
		return []string{r.topic}
	}
	return r.at.topics()
}

// values returns what the restore must write into a topic.
func (r drawnRestore) values(name string) topicValues {
	topic := r.at.source[name]
	values := topic.values()
	if !r.skipTo.holds(name, topic.id) {
		return values
	}
	for p := range values {
		skipped := r.skipTo.source[name].values()[p]
		if r.skipFrom.holds(name, topic.id) {
			skipped = slices.DeleteFunc(skipped, func(v string) bool { return slices.Contains(r.skipFrom.source[name].values()[p], v) })
		}
		values[p] = slices.DeleteFunc(values[p], func(v string) bool { return slices.Contains(skipped, v) })
	}
	return values
}

func (h *history) hasExpired(r drawnRestore) bool {
	return r.at.time.Before(h.keptFrom) || r.skipTo.number > 0 && r.skipFrom.time.Before(h.keptFrom)
}

// exitCodes returns those that a restore into an empty cluster may have.
func (h *history) exitCodes(r drawnRestore) []int {
	if len(r.topics()) == 0 {
		return []int{3}
	}
	codes := []int{0}
	if r.at.onlyExpires {
		codes = []int{5}
	}
	for _, topic := range r.topics() {
		id, row := r.at.source[topic].id, h.rowAt(topic, r.at)
		if r.skipTo.number == 0 || row.first().number <= r.skipFrom.number {
			continue
		}
		if r.skipFrom.holds(topic, id) || row.first().number > r.skipTo.number && r.skipTo.holds(topic, id) { // it was selected again
			return []int{3}
		}
		if !r.skipTo.holds(topic, id) || len(valuesOf(row.commits[:1+r.skipTo.number-row.first().number], topic)) == 0 {
			continue
		}
		if must, may := h.bringsOlder(row); must {
			return []int{3}
		} else if may {
			codes = append(codes, 3)
		}
	}
	return codes
}

func (h *history) checkPlan(r drawnRestore) {
	codes := h.exitCodes(r)
	incomplete := codes[0] == 5
	if incomplete {
		codes[0] = 0
	}
	out := h.run(codes, r.command(h.empty, "--dry-run")...)
	if r.topic == "" && (out.code == 0 || len(r.topics()) == 0) {
		h.checkEndedAreNamed(r.at, out)
	}
	if out.code != 0 {
		return
	}
	var topics []string
	for _, t := range out.Topics {
		topics = append(topics, t.Name)
	}
	wantEqual(h, out.text, out.Commit, r.at.number)
	wantEqual(h, out.text, topics, r.topics())
	wantEqual(h, out.text, len(out.Lacks) > 0, incomplete)
	for _, topic := range topics {
		row := h.rowAt(topic, r.at)
		if r.at.source[topic].unfinished && len(h.beginnings(row)) == 1 {
			h.wantNote(out, topic, "a restore into it had not finished")
		}
		if older, _ := h.bringsOlder(row); older && r.skipTo.number > 0 && row.first().number > r.skipTo.number {
			h.wantNote(out, topic, "leaves out nothing")
		}
	}
}

func (h *history) wantNote(out historyOutput, topic, phrase string) {
	if !slices.ContainsFunc(out.Notes, func(note string) bool { return strings.Contains(note, topic) && strings.Contains(note, phrase) }) {
		h.Fatalf("no note on %s says %q:\n%s", topic, phrase, out.text)
	}
}

// checkEndedAreNamed wants the end of one of its rows for each topic that only earlier commits have.
func (h *history) checkEndedAreNamed(c ledgerCommit, plan historyOutput) {
	words := map[string]string{"deleted": "deleted on the source", "unselected": "no longer selected"}
	named := make(map[string]bool)
	for _, r := range h.keptRows() {
		if r.last().number < c.number && !slices.Contains(c.topics(), r.topic) {
			last := r.last()
			if complete := h.complete(r.commits); len(complete) > 0 {
				last = complete[len(complete)-1]
			}
			line := regexp.MustCompile(r.topic + "[^;\n]* last archived at " + last.at() + ", and then " + words[r.endedBy])
			named[r.topic] = named[r.topic] || line.MatchString(plan.text)
		}
	}
	for topic, ok := range named {
		if !ok {
			h.Fatalf("the plan does not say when and why %s ended:\n%s", topic, plan.text)
		}
	}
}

func (h *history) checkRestore(r drawnRestore, to *kafkatest.Fake) {
	h.Helper()
	out := h.run(h.exitCodes(r), r.command(to, "--yes")...)
	if out.code == 3 {
		return
	}
	for _, topic := range r.topics() {
		wantEqual(h, out.text+"in "+topic, h.readTopic(to, topic).values(), r.values(topic))
	}
}

// restoreElsewhere restores into a new cluster, and may repeat that.
func (h *history) restoreElsewhere() bool {
	r, to := h.drawRestore(), kafkatest.NewFake(h, kfake.NumBrokers(1))
	defer to.Close()
	h.tell("restore %s into a new cluster", r)
	h.checkRestore(r, to)
	if h.chance(1, 3) {
		h.tell("repeat that")
		h.checkRestore(r, to)
	}
	return true
}

// restoreIntoSource brings back a deleted topic, or replaces one by its earlier state.
func (h *history) restoreIntoSource() bool {
	r := h.drawRestore()
	if r.topic == "" || slices.Contains(h.exitCodes(r), 3) {
		return false
	}
	if h.source[r.topic].exists() {
		h.delete(r.topic)
	}
	if h.chance(1, 4) { // as a client does that may create topics
		h.createEmpty(r.topic)
		h.commit()
		if h.hasExpired(r) {
			return true
		}
	} else {
		h.lastTopic++
		h.source[r.topic] = sourceTopic{id: h.lastTopic}
	}
	if len(r.values(r.topic)[0]) > 0 && len(r.values(r.topic)[1]) > 0 && h.chance(1, 3) {
		h.tell("restore %s into the source, and interrupt that", r)
		h.interruptRestore(r)
		h.noteRestored(r, true)
		return true
	}
	h.tell("restore %s into the source", r)
	h.checkRestore(r, h.src)
	h.noteRestored(r, false)
	return true
}

// interruptRestore stops a restore once it has written all of partition 0, and nothing of partition 1.
func (h *history) interruptRestore(r drawnRestore) {
	fault := h.src.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: r.topic, Partitions: []int32{1}, Err: kerr.NotEnoughReplicas, Count: -1})
	defer fault.Remove()
	ctx, interrupt := context.WithCancel(h.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		h.runUntil(ctx, r.command(h.src, "--yes")...)
	}()
	defer func() { <-done }()
	defer interrupt()
	kafkatest.Eventually(h, 30*time.Second, func() (bool, string) {
		return h.src.TopicInfo(r.topic) != nil && slices.Equal(h.readTopic(h.src, r.topic).values()[0], r.values(r.topic)[0]), "partition 0 is not restored"
	})
}

func (h *history) resumeRestore() bool {
	name := h.drawTopic(func(t sourceTopic) bool { return t.unfinished })
	r := h.source[name].restore
	if r == nil || h.hasExpired(*r) {
		return false
	}
	h.tell("resume the restore of %s", name)
	h.checkRestore(*r, h.src)
	h.noteRestored(*r, false)
	return true
}

// repeatRestore repeats a finished restore into the source. That must change nothing, and count the newer records.
func (h *history) repeatRestore() bool {
	name := h.drawTopic(func(t sourceTopic) bool {
		return t.restore != nil && !t.unfinished && t.partitions[0].start+t.partitions[1].start == 0
	})
	r := h.source[name].restore
	if r == nil || h.hasExpired(*r) || r.values(name).count() == 0 {
		return false
	}
	if h.chance(1, 2) {
		h.produce(name)
	}
	h.tell("repeat the restore of %s", name)
	out, has := h.run(h.exitCodes(*r), r.command(h.src, "--yes")...), h.source[name].values()
	if out.Ended == nil {
		h.Fatalf("the restore does not say that it has ended:\n%s", out.text)
	}
	wantEqual(h, out.text, out.Ended.Gained[name].Records, has.count()-r.values(name).count())
	wantEqual(h, out.text, h.readTopic(h.src, name).values(), has)
	return true
}

// noteRestored takes the offsets from the source, since the restore has chosen them.
func (h *history) noteRestored(r drawnRestore, unfinished bool) {
	h.source[r.topic] = sourceTopic{id: h.source[r.topic].id, partitions: h.readTopic(h.src, r.topic).partitions, restore: &r, unfinished: unfinished}
}
