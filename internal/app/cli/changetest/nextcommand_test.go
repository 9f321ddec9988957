package changetest

import "testing"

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
