package changetest

import (
	"io"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/statelog"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
	"lockstep/offsetsync"
)

// A script sends its next command before the service has noticed that the link copies again.
func TestCommand_RightAfterALinkIsReleased(t *testing.T) {
	releases := map[string]func(w *world){
		"failback": func(w *world) { w.failBackWith("keep") },
		"discard":  func(w *world) { w.must(w.discardFailover()...) },
	}
	commands := map[string]func(link string) []string{
		"pause": func(link string) []string { return []string{"links", "pause", link, "--yes"} },
		"sync":  func(link string) []string { return []string{"topics", "sync", "--link", link, "--yes"} },
		"retry": func(link string) []string { return []string{"lanes", "retry", "--all", "--link", link, "--yes"} },
	}
	for after, release := range releases {
		for name, command := range commands {
			t.Run(name+" after a "+after, func(t *testing.T) {
				simulate(t, func(w *world) {
					w.start()
					w.await(w.copied)
					w.failOver()
					release(w)
					w.must(command(w.link)...)
				}, orders)
			})
		}
	}
}

// A failback claims the reverse link and releases it in two writes. A node must not wait for the heartbeats of a run.
func TestFailback_ResumedAfterItsClaimReleasesIt(t *testing.T) {
	simulate(t, func(w *world) {
		w.start()
		w.await(w.copied)
		w.failOver()
		run := w.interrupt("release: ", "failback run dr --quiet 0.1 --yes --export "+w.t.TempDir())
		oldSource := linktest.Dial(w.t, "a", w.src.Target)
		from, err := linktest.Dial(w.t, "b", w.dst.Target).ID(w.t.Context())
		w.src.check(err)
		to, err := oldSource.ID(w.t.Context())
		w.src.check(err)
		log := statelog.New(oldSource, w.reverse, statelog.Options{})
		defer log.Close()
		w.src.check(offsetsync.NewStore(log, offsetsync.NewView(log), "n").PutClaim(w.t.Context(), offsetsync.Claim{ID: "held",
			Owner: offsetsync.FailbackOwner + run.ID, Link: w.reverse, SourceCluster: from, TargetCluster: to, At: time.Now()}))
		w.must("failback", "resume", w.link, "--yes")
		w.must("links", "pause", w.reverse, "--yes")
	}, orders)
}

// Both links are idle if a failback ends within its step release. Only this metric can then raise an alert.
func TestFailback_InterruptedInItsReleaseLeavesNoStandby(t *testing.T) {
	simulate(t, func(w *world) {
		w.start()
		w.await(w.copied)
		w.failOver()
		w.interruptAfter("release: ", "failback run dr --quiet 0.1 --yes --export "+w.t.TempDir(), func(cancel func()) {
			w.src.Target.(*kafkatest.Fake).ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) {
				cancel()
				return nil, io.EOF, true // closes the connection
			})
		})
		w.await(w.statusHas("dr a b idle"), w.statusHas("back b a idle"))
		w.says(w.scrape(), `lockstep_link_failed_over{link="dr"} 1`, `lockstep_link_failed_over{link="back"} 0`)
		w.must("failback", "resume", w.link, "--yes")
		w.await(w.statusHas("back b a copying"))
		w.says(w.scrape(), `lockstep_link_failed_over{link="dr"} 0`, `lockstep_link_failed_over{link="back"} 0`)
	}, orders)
}
