package e2e

import (
	"slices"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
)

// The topic's pause is lifted from its card in the failover plan, and the link's from its card on the overview.
func TestConsole_PausesAndResumes(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	c, group := sharedConsoleScene(t)
	b := c.keys.signIn(c.service, "operator")
	b.visit("Topics")
	b.click("link", c.topic)
	b.showsRow(row{"Group": group})
	b.showsRow(row{"From offset": "100", "Offsets": "30"})
	b.confirm("Pause topic", "Pause topic: "+c.topic)
	b.closeDone()
	b.shows("main", "Paused by the-operator", "2 paused")
	c.produce(1, 7)
	b.visit("Topics")
	b.showsRow(row{"Topic": c.topic, "State": "paused", "Lag (records)": "7"})
	if end := kafkatest.End(t, c.dst, c.topic, 1); end != 0 {
		t.Errorf("the paused topic was copied up to offset %d", end)
	}
	b.visit("Failover")
	b.shows("#plan .cause", "lockstep topics resume "+c.at(c.topic))
	b.screenshot("plan")
	b.confirm("Resume topic")
	b.closeDone()
	c.copied(c.src, c.topic)

	b.visit("Overview")
	b.confirm("Pause link")
	b.closeDone()
	b.shows(".cause", "The link is paused")
	c.produce(1, 1)
	b.confirm("Resume link")
	b.closeDone()
	c.copied(c.src, c.topic)
}

// A changed config of the mirror has stopped a lane. Its record is skipped without typing, and the config is synced.
func TestConsole_SkipsAndSyncs(t *testing.T) {
	t.Parallel()
	c, _ := sharedConsoleScene(t)
	c.produce(1, 5)
	c.copied(c.src, c.topic)
	c.stopLane()
	lane := laneKey(c.topic, 1)
	b := c.keys.signIn(c.service, "operator")
	b.shows(".cause", "lockstep lanes skip "+c.at(lane)+" --to 6")
	runbook := evaluate[string](b, `document.querySelector(".cause header a").href`)
	b.confirm("Skip", "Skip: "+lane, "Skips 1 source offset.")
	b.closeDone()
	b.await("the card to go", func() bool { return b.text("[data-cause=too_large]") == "" })

	b.visit("Topics")
	b.click("link", c.topic)
	b.showsRow(row{"Lane": lane, "From offset": "5", "To (exclusive)": "6"})
	limit := setting(t, c.src, c.topic, "max.message.bytes")
	b.showsRow(row{"Name": "max.message.bytes", "Source": limit, "Target": "100000"})
	b.screenshot("topic")
	b.confirm("Sync", "max.message.bytes")
	b.closeDone()
	b.await("the source's limit on the mirror", func() bool { return setting(t, c.dst, c.topic, "max.message.bytes") == limit })
	kafkatest.Produce(t, c.src, c.topic, 1, []*kgo.Record{{Value: noise(200_000, 2)}})
	c.copied(c.src, c.topic)

	act(b, chromedp.Navigate(runbook))
	b.shows(":target", "Stopped lanes")
}

func TestConsole_RebuildsALaneWithAMismatch(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src)
	kafkatest.Produce(t, src, topic, 0, kafkatest.Records(100, 1))
	s := newService(t, linkBetween(src, dst, []string{topic}, verifyOften)).start()
	s.addStranger(src, dst, topic)
	b := s.signedIn()
	b.shows(".facts .bad", "1 open mismatch")
	b.answers("No")
	b.screenshot("overview")
	command := b.text(".cause:first-of-type .next:first-of-type code")
	b.click("button", "Copy")
	b.shows("#announce", "Copied: lockstep ")

	b.visit("Verification")
	b.screenshot("verification")
	b.confirm("Rebuild", "Rebuild: "+laneKey(topic, 0), "This cannot be undone.")
	b.closeDone()
	s.copied(src, topic)
	b.shows("main", "No mismatches are recorded.")
	want, got := kafkatest.Read(t, src, topic, 0, true), kafkatest.Read(t, dst, topic, 0, true)
	if !slices.EqualFunc(got, want, func(a, b *kgo.Record) bool { return slices.Equal(a.Value, b.Value) }) {
		t.Errorf("the target's %d records differ from the source's %d", len(got), len(want))
	}

	b.click("searchbox", "Search")
	act(b, chromedp.KeyEvent("v", chromedp.KeyModifiers(kb.ModifierCtrl)))
	b.await("the clipboard to hold "+command, func() bool { return command != "" && evaluate[string](b, "document.activeElement.value") == command })
}

// The scene's gap has shifted its topic, because the target takes no markers.
func TestConsole_AcknowledgesAShift(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	c := newConsoleScene(t, src, dst, nil, func(c *conf) {
		c.links[0].more = []string{"on_gap: continue", preserveOffsets}
		c.backup = kafkatest.NewRelay(t, dst, kmsg.WriteTxnMarkers).Brokers()
	})
	b := c.keys.signIn(c.service, "operator")
	b.shows("main", "1 topic shifted")
	b.visit("Topics")
	b.shows("main .badge.bad", "in partition 0 (gap)")
	b.screenshot("topics")
	b.click("link", c.topic)
	b.confirm("Acknowledge shift", "Acknowledge shift: "+c.topic)
	b.closeDone()
	b.shows("main .badge.plain", "(gap), acknowledged")
	b.visit("Overview")
	b.shows("main", "1 topic acknowledged")
}
