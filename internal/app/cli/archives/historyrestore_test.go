package archives_test

import (
	"context"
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

// exitCode returns that of a restore into an empty cluster.
func (h *history) exitCode(r drawnRestore) int {
	if len(r.topics()) == 0 {
		return 3
	}
	for _, topic := range r.topics() {
		id, row := r.at.source[topic].id, h.rowAt(topic, r.at)
		if r.skipTo.number > 0 && (row.first().number > r.skipFrom.number && r.skipFrom.holds(topic, id) || row.first().number > r.skipTo.number && r.skipTo.holds(topic, id)) {
			return 3
		}
	}
	return 0
}

func (h *history) checkPlan(r drawnRestore) {
	code := h.exitCode(r)
	if code == 5 {
		code = 0
	}
	out := h.run([]int{code}, r.command(h.empty, "--dry-run")...)
	if code != 0 {
		return
	}
	var topics []string
	for _, t := range out.Topics {
		topics = append(topics, t.Name)
	}
	wantEqual(h, out.text, out.Commit, r.at.number)
	wantEqual(h, out.text, topics, r.topics())
}

func (h *history) checkRestore(r drawnRestore, to *kafkatest.Fake) {
	h.Helper()
	out := h.run([]int{h.exitCode(r)}, r.command(to, "--yes")...)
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
	if r.topic == "" || h.exitCode(r) == 3 {
		return false
	}
	if h.source[r.topic].exists() {
		h.delete(r.topic)
	}
	h.lastTopic++
	h.source[r.topic] = sourceTopic{id: h.lastTopic}
	if len(r.values(r.topic)[0]) > 0 && len(r.values(r.topic)[1]) > 0 && h.chance(1, 3) {
		h.tell("restore %s into the source, and interrupt that", r)
		h.interruptRestore(r)
		h.noteRestored(r.topic, &r)
		return true
	}
	h.tell("restore %s into the source", r)
	h.checkRestore(r, h.src)
	h.noteRestored(r.topic, nil)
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
	name := h.drawTopic(func(t sourceTopic) bool { return t.unfinished != nil })
	r := h.source[name].unfinished
	if r == nil || r.at.time.Before(h.keptFrom) || r.skipTo.number > 0 && r.skipFrom.time.Before(h.keptFrom) {
		return false
	}
	h.tell("resume the restore of %s", name)
	h.checkRestore(*r, h.src)
	h.noteRestored(name, nil)
	return true
}

// noteRestored takes the offsets from the source, since the restore has chosen them.
func (h *history) noteRestored(name string, unfinished *drawnRestore) {
	h.source[name] = sourceTopic{id: h.source[name].id, partitions: h.readTopic(h.src, name).partitions, restored: true, unfinished: unfinished}
}
