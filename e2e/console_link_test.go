package e2e

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"lockstep/internal/test/kafkatest"
)

// signedIn returns a browser that has opened the link of lockstep console.
func (s *service) signedIn() *browser {
	s.t.Helper()
	b := newBrowser(s.t, "http://"+s.conf.listen, "")
	act(b, chromedp.Navigate(strings.TrimSpace(s.command("console").want(s.t, 0).stdout)))
	return b
}

// Without api.tokens the console only reads, until a link signs it in.
func TestConsole_SignsInByALink(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	s := newService(t, linkBetween(src, dst, []string{kafkatest.Topic(t, src)})).start()
	link := strings.TrimSpace(s.command("console").want(t, 0).stdout)
	b := newBrowser(t, "http://"+s.conf.listen, "")
	isSignedIn := func(page, hash string) {
		t.Helper()
		b.shows("#sign-out:not([hidden])", "Sign out")
		b.showsPage(page)
		if got := evaluate[string](b, "location.hash"); got != hash {
			t.Errorf("the address ends with %q, want %q", got, hash)
		}
	}

	act(b, chromedp.Navigate(link))
	isSignedIn("Overview", "#/")
	b.visit("Changes")
	b.shows("main", "No change has been requested")

	b.click("button", "Sign out")
	b.shows("header", "Read-only")
	b.shows("main", "lockstep console")

	_, token, _ := strings.Cut(link, "#")
	evaluate[string](b, "location.hash = '#/topics?link="+s.link()+"&"+token+"'") // as if it were pasted
	isSignedIn("Topics", "#/topics?link="+s.link())
}
