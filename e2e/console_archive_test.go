package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
)

// plainArchive returns an entry of archives that writes a topic to a directory, unencrypted.
func plainArchive(name, dir, topic, more string) string {
	return fmt.Sprintf("{name: %s, source: primary, url: %q, encryption: none, topics: {include: ['%s']}, every: 300ms%s}", name, dir, exactly(topic), more)
}

func openConsole(s *service) *browser {
	s.t.Helper()
	b := newBrowser(s.t, "http://"+s.conf.listen, "")
	act(b, chromedp.Navigate(b.origin+"/"))
	b.showsPage("Overview")
	return b
}

// fitsNarrowAndWide fails if the page scrolls sideways or has faint text, on a phone or a desktop.
func (b *browser) fitsNarrowAndWide(name string) {
	b.t.Helper()
	for _, width := range []int64{360, 1280} {
		if _, err := call(b, emulation.SetDeviceMetricsOverride, emulation.SetDeviceMetricsOverrideParams{Width: width, Height: 800, DeviceScaleFactor: 1}); err != nil {
			b.t.Fatal(err)
		}
		b.await(fmt.Sprint("the page to fit a width of ", width), func() bool {
			return evaluate[bool](b, "document.documentElement.scrollWidth <= document.documentElement.clientWidth")
		})
		b.screenshot(fmt.Sprint(name, "-", width))
	}
	if faint := evaluate[colours](b, coloursScript).Faint; len(faint) > 0 {
		b.t.Errorf("too little contrast in %q", faint)
	}
}

// A service without links has two archives, one of which loses its directory.
func TestArchive_ConsoleAgreesWithStatus(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, _ := pair(t)
	topic, dir := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 3}), filepath.Join(t.TempDir(), "<img src=x>")
	kafkatest.Produce(t, src, topic, 0, kafkatest.Records(100, 1))
	s := newService(t, conf{primary: src.Brokers(), backup: src.Brokers(),
		more: "archives: [" + plainArchive("monthly", t.TempDir(), topic, ", keep_for: 720h") + ", " + plainArchive("vault", dir, topic, "") + "]"}).start()
	status := func() (status api.Status) {
		decode(t, s.command("status", "-o", "json"), &status)
		return status
	}
	const monthly, vault = "[data-archive=monthly]", "[data-archive=vault]"

	b := openConsole(s)
	b.shows(vault, "primary → directory "+dir, "writing", " ago", "Kept forever", "Partitions 3", "Gaps 0", "KiB")
	b.shows(monthly, "writing", " ago", "Kept for 30 days")
	b.shows(monthly, "Restorable from "+status().Archives[0].RestorableFrom.Truncate(time.Millisecond).Add(999*time.Millisecond).UTC().Format("2006-01-02 15:04:05 UTC"))
	if nav, main := b.text("nav"), b.text("main"); nav != "Overview Changes Nodes" || strings.Contains(main, "No links") || b.text(".cause") != "" {
		t.Errorf("want no page about links and no cause, have the pages %q and: %s", nav, main)
	}
	b.hasNoImage()
	b.fitsNarrowAndWide("healthy")

	if err := os.Rename(dir, dir+".away"); err != nil {
		t.Fatal(err)
	}
	b.shows(vault+" .cause.bad", "The archive is not being written", "lockstep validate")
	b.await("the error that status has", func() bool { return strings.Contains(b.text(vault+" .cause"), status().Archives[1].Causes[0].Detail) })
	s.command("status").says(t, "the archive is not being written")
	b.shows("[data-archive]:first-child", "Archive vault", "failing")
	b.shows(".summary", "monthly Archive: writing", "vault Archive: failing")
	b.fitsNarrowAndWide("failing")

	if err := os.Rename(dir+".away", dir); err != nil {
		t.Fatal(err)
	}
	b.await("the cause to go", func() bool { return b.text(".cause") == "" })
	b.shows(vault, "writing")
}

// Only the leader writes. A follower shows the leader's figures, and none once it has no leader.
func TestArchive_ConsoleOnAFollower(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic, dir := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 3}), t.TempDir()
	kafkatest.Produce(t, src, topic, 0, kafkatest.Records(100, 1))
	base := linkBetween(src, dst, []string{topic})
	base.links[0].name = linkName()
	c := &trio{t: t, src: src, dst: dst, steady: topic}
	c.filesOf(base)
	for i := range c.nodes {
		c.rewrite(i, func(f *conf) { f.more += "\narchives: [" + plainArchive("vault", dir, topic, "") + "]" })
	}
	c.start(0, 1, 2)
	follower := others(c.leader(0, 1, 2))[0]

	b := openConsole(c.nodes[follower])
	b.shows("[data-archive=vault]", "writing", " ago", "Partitions 3")
	b.answers("Yes")
	b.fitsNarrowAndWide("healthy")

	for _, i := range others(follower) {
		c.nodes[i].kill()
	}
	b.shows("[data-archive=vault]", "starting", "Newest complete commit unknown", "Gaps unknown", "until the nodes have a leader")
	b.screenshot("no-leader")
}
