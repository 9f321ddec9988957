package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// markerlessScene is a link with `markers: none` and its reverse link, and a member of each library that delivers markers.
type markerlessScene struct {
	*round
	libraries []*library
	read      map[*library][]int // by the members that have stopped
	written   int
}

// The members are restarted on each new active cluster, with records left unread. The control is
// TestLibraries_BehaveAsTheManualSays, in which these libraries get false records.
func TestLibraries_GetOnlyRealRecordsWithoutMarkers(t *testing.T) {
	kafkatest.Long(t)
	c := newMarkerlessScene(t)
	primary, backup := c.src, c.dst
	forth, back := c.s.link(), c.back().link()

	c.s.start()
	c.killUnderTraffic(primary, func() *service { return c.s })
	c.consumeAndLeaveSome(c.s, primary, backup)
	c.turns("failover", "run", forth, "--planned", "--quiet", "0.5")
	c.consume(backup)

	c.turns("failback", "run", forth, "--quiet", "0.5")
	c.killUnderTraffic(backup, c.back)
	c.consumeAndLeaveSome(c.back(), backup, primary)
	c.s.kill() // so that the failover finds a lane that has not stopped cleanly
	backup.Kill(t, 1)
	c.turns("failover", "run", back)
	c.consume(primary)

	backup.Restart(t, 1)
	kafkatest.AwaitLeaders(t, backup, c.topic)
	c.turns("failback", "run", back, "--quiet", "0.5")
	c.s.start()
	c.consumeAndLeaveSome(c.s, primary, backup)
	c.s.stop()
	for name, cluster := range map[string]*kafkatest.Cluster{"primary": primary, "backup": backup} {
		if n := markers(t, cluster, c.topic, 0); n > 0 {
			t.Errorf("the topic on the %s has %d control batches", name, n)
		}
	}
}

func newMarkerlessScene(t *testing.T) *markerlessScene {
	t.Helper()
	c := &markerlessScene{read: map[*library][]int{}, libraries: []*library{
		{name: "kafka-python", Library: kafkatest.KafkaPython(t, "2.0.2")},
		{name: "kafka-go", Library: kafkatest.GoLibrary(t, kafkaGo)},
	}}
	cs := kafkatest.StartAll(t, kafkatest.Options{}, kafkatest.Options{})
	r, cfg := newRound(t, cs[0], cs[1], 1)
	cfg.links[0].more = append(cfg.links[0].more, "markers: none")
	r.s = newService(t, cfg)
	c.round = r
	for _, l := range c.libraries {
		stand(t, c.src, c.groupOf(l), at(c.topic, 0, 0))
	}
	return c
}

func (c *markerlessScene) groupOf(l *library) string { return c.groups + "-" + l.name }

func (c *markerlessScene) writeNumbers(to *kafkatest.Cluster) {
	c.t.Helper()
	kafkatest.Produce(c.t, to, c.topic, 0, numberedRecords(c.written, c.written+recordsAtOnce))
	c.written += recordsAtOnce
}

// killUnderTraffic kills and restarts Lockstep, while a producer writes to src. link returns the present run, with the
// link that copies from src as its first.
func (c *markerlessScene) killUnderTraffic(src *kafkatest.Cluster, link func() *service) {
	c.t.Helper()
	c.writeNumbers(src)
	link().copied(src, c.topic)
	producer, before := kafkatest.NewClient(c.t, src), kafkatest.End(c.t, src, c.topic, 0)
	stop, stopped := make(chan struct{}), make(chan error, 1)
	go func() { stopped <- c.writeUntil(producer, stop) }()
	kafkatest.Eventually(c.t, 10*time.Second, func() (bool, string) {
		return kafkatest.End(c.t, src, c.topic, 0) > before+recordsAtOnce, "the producer has written too little"
	})
	c.s.kill()
	c.s.start()
	link().copied(src, c.topic)
	close(stop)
	if err := <-stopped; err != nil {
		c.t.Fatal(err)
	}
}

// writeUntil writes a number every 10 ms.
func (c *markerlessScene) writeUntil(producer *kgo.Client, stop <-chan struct{}) error {
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()
	for {
		record := &kgo.Record{Topic: c.topic, Value: fmt.Append(nil, c.written)}
		if err := producer.ProduceSync(c.t.Context(), record).FirstErr(); err != nil {
			return err
		}
		c.written++
		select {
		case <-stop:
			return nil
		case <-ticker.C:
		}
	}
}

// consume writes some records, and runs the members until they have read them. Each must have read every number once by then.
func (c *markerlessScene) consume(on *kafkatest.Cluster) {
	c.t.Helper()
	c.writeNumbers(on)
	for _, l := range c.libraries {
		group := c.groupOf(l)
		process := l.Start(c.t, on.Brokers()[0], l.member(group, c.topic))
		awaitRead(c.t, process, group, c.topic, c.written-1)
		process.Stop(c.t)
		c.read[l] = append(c.read[l], process.Values(c.t, group, c.topic)...)
		if others := process.Others(c.t, group); len(others) > 0 || !slices.Equal(c.read[l], numbers(0, c.written)) {
			c.t.Fatalf("%s has read %v and the false records %q, want 0 to %d", l, c.read[l], others, c.written-1)
		}
	}
}

// consumeAndLeaveSome consumes on the source of the first link of s, writes more, and waits until the target has records and offsets.
func (c *markerlessScene) consumeAndLeaveSome(s *service, src, dst *kafkatest.Cluster) {
	c.t.Helper()
	c.consume(src)
	c.writeNumbers(src)
	s.copied(src, c.topic)
	for _, l := range c.libraries {
		s.awaitStands(dst, c.groupOf(l), at(c.topic, 0, kafkatest.End(c.t, dst, c.topic, 0)-recordsAtOnce))
	}
}
