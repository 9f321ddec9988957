package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// sharedConsoleScene is a scene with one group on the shared clusters.
func sharedConsoleScene(t *testing.T) (c *consoleScene, group string) {
	t.Helper()
	src, dst := pair(t)
	group = groupName("billing")
	return newConsoleScene(t, src, dst, []string{group}, nil), group
}

func TestConsole_RepairsAStoppedLane(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	c, _ := sharedConsoleScene(t)
	b := c.keys.signIn(c.service, "operator")
	b.answers("Yes")
	repair := c.stopLane()
	b.answers("No")
	b.shows(".cause.bad", laneKey(c.topic, 1), "stopped: too_large", "lockstep lanes retry", "Runbook")
	b.screenshot("stopped")

	repair()
	b.click("button", "Retry")
	b.shows("dialog", laneKey(c.topic, 1), "resume at source offset 0")
	b.screenshot("dialog")
	b.click("button", "Cancel")
	if l := c.lane(c.topic, 1); l.State != "stopped" {
		t.Fatalf("the lane is %s after a retry that was cancelled", l.State)
	}
	b.confirm("Retry", "resume at source offset 0")
	b.closeDone()
	b.answers("Yes")
	b.visit("Lanes")
	b.showsRow(row{"Lane": laneKey(c.topic, 1), "State": "copying", "Source offset": "1"})
	if got := recordAt(t, c.dst, c.topic, 1, 0); !slices.Equal(got.Value, noise(200_000, 1)) {
		t.Errorf("the target has a record of %d bytes, not the one that it had rejected", len(got.Value))
	}
}

// An unsafe plan needs more than the name. A planned run that waits for the producers to stop can be aborted.
func TestConsole_AbortsAndForcesAFailover(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	c, group := sharedConsoleScene(t)
	b := c.keys.signIn(c.service, "admin")
	b.visit("Failover")
	b.shows("#plan", "quiet", "drain")
	b.fill("textbox", c.confirmLabel(), c.link())
	b.click("button", "Fail over")
	b.await("the run to wait for the producers", func() bool {
		c.produce(1, 1)
		return strings.Contains(b.text("main"), "Stop the producers")
	})
	c.produce(1, 1)
	b.expectFailures("/api/v1/links/"+c.link()+"/failover", "status of 409") // the request that started the run
	b.click("button", "Abort")
	b.shows("dialog", "replication resumes")
	b.click("checkbox", b.controls("checkbox")[0].name) // Take the run over
	b.click("button", "Confirm")
	b.shows("main", "was undone")
	b.screenshot("aborted")
	c.produce(1, 1)
	c.copied(c.src, c.topic)

	c.stopLane()
	b.visit("Overview")
	b.answers("No")
	b.visit("Failover")
	b.planUnplanned()
	b.shows("main", "Is this failover safe? No", "too_large")
	b.fill("textbox", c.confirmLabel(), c.link())
	if !b.control("button", "Fail over").disabled {
		t.Fatal("the name alone enables an unsafe failover")
	}
	b.screenshot("unsafe")
	b.click("checkbox", "Force it: I accept every reason above why this failover is not safe.")
	b.click("button", "Fail over")
	b.shows("main", "It is complete.", "1 record")
	stillStands(t, c.dst, group, at(c.topic, 0, 120))
}

// Every page is visited in a state in which it offers changes.
func TestConsole_ViewerCanChangeNothing(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	c, _ := sharedConsoleScene(t)
	c.stopLane()
	b := c.keys.signIn(c.service, "viewer")
	for _, page := range [][2]string{
		{"Topics"}, {c.topic, "Sync"}, {"Groups"}, {"Gaps"}, {"Changes"}, {"Nodes"},
		{"Overview", "Retry"}, {"Lanes", "Retry"}, {laneKey(c.topic, 1), "Retry"},
		{"Verification", "Run verification"}, {"Drills", "Run drill"}, {"Failover", "Fail over"},
	} {
		link, offered := page[0], page[1]
		b.click("link", link)
		b.shows("main[aria-busy=false] :is(h1, h2)", link)
		if offered != "" {
			b.control("button", offered)
			b.shows("main", "Needs the")
		}
		b.offersNoChange()
	}
	b.screenshot("failover")

	defer b.expectFailures("/api/v1/whoami", "status of 401")()
	b.click("button", "Sign out")
	act(b, chromedp.Reload())
	b.shows("h1", "Sign in")
}

func (b *browser) offersNoChange() {
	b.t.Helper()
	harmless := []string{"Sign out", "Dark theme", "Light theme", "Previous", "Next", "Plan again", "Compare again", "Copy", "5 minutes", "1 hour", "24 hours"}
	for _, c := range b.controls("button") {
		if !c.disabled && !slices.Contains(harmless, c.name) {
			b.t.Errorf("the page %s has an enabled button %q", b.text("h1"), c.name)
		}
	}
}

// Hooks hold the run at its first and its last step, so the page must show steps while the request still waits.
func TestConsole_FailsOverWithoutTheSource(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	_, dst := pair(t)
	src, group, dir := kafkatest.Start(t, kafkatest.Options{}), groupName("billing"), t.TempDir()
	hook := func(step string) string {
		return quoted([]string{"sh", "-c", `while [ -d "$0" ] && [ ! -e "$0/$1" ]; do sleep 0.1; done`, dir, step})
	}
	c := newConsoleScene(t, src, dst, []string{group}, func(f *conf) {
		f.more = fmt.Sprintf("hooks: {before_failover: [%s], after_failover: [%s]}", hook("hook_before"), hook("hook_after"))
	})
	next := recordAt(t, src, c.topic, 0, 150).Value
	b := c.keys.signIn(c.service, "admin")
	b.answers("Yes")

	src.Kill(t, 1)
	b.shows("main", "retrying", "Can I fail over now? Yes", "later writes is unknown")
	b.showsSourceDownFirst()
	b.screenshot("overview")
	for page, text := range map[string]string{"Topics": c.topic, "Lanes": c.topic, "Groups": group, "Gaps": c.topic} {
		b.visit(page)
		b.shows("main table", text)
	}
	b.visit("Failover")
	b.shows("main", "Is this failover safe? Yes")
	b.showsSourceDownFirst()
	b.screenshot("plan")
	b.fill("textbox", c.confirmLabel(), c.link())
	b.click("button", "Fail over")
	stepIs := func(step, state string) { t.Helper(); b.shows("#run [data-step="+step+"] .badge", state) }
	release := func(step string) {
		if err := os.WriteFile(filepath.Join(dir, step), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	stepIs("hook_before", "running")
	stepIs("seal", "waiting")
	b.control("button", "Abort")
	release("hook_before")
	stepIs("hook_after", "running")
	stepIs("seal", "done")
	b.screenshot("running")

	act(b, chromedp.Reload()) // drops the request
	stepIs("hook_after", "running")
	release("hook_after")
	b.shows("main", "It is complete.")
	b.screenshot("done")
	c.resumesAt(group, next)
}

// showsSourceDownFirst checks that one card, above the verdict, stands for all lanes that cannot reach the source.
func (b *browser) showsSourceDownFirst() {
	b.t.Helper()
	b.shows(".cause.bad:first-of-type", "The source, primary, does not respond", "network cut")
	above, below, _ := strings.Cut(b.text("main"), "? Yes")
	if strings.Count(above, "does not respond") != 1 || strings.Contains(below, "connection refused") {
		b.t.Errorf("the page shows %q above the verdict, and %q below it", above, below)
	}
}

// A page that kept its last "Yes" would mislead. The service first hangs with its connections open, and then exits.
func TestConsole_SaysThatItsDataAreStale(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	c, _ := sharedConsoleScene(t)
	b := c.keys.signIn(c.service, "viewer")
	stale := func() {
		t.Helper()
		b.shows("body", "The data below are", "Can I fail over now? Unknown", "What would I lose? Unknown")
	}
	current := func() {
		t.Helper()
		b.answers("Yes")
		if text := b.text("body"); strings.Contains(text, "The data below are") {
			t.Errorf("the warning stays: %s", text)
		}
	}
	current()
	c.now().freeze(t)
	stale()
	c.now().thaw(t)
	current()

	b.expectFailures("/api/v1/", "net::ERR_")
	c.stop()
	stale()
	b.shows("[role=alert]", "Lockstep is not responding")
	b.screenshot("stale")
	c.start()
	current()
}

func TestConsole_ByKeyboardOnly(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	c, group := sharedConsoleScene(t)
	c.stopLane()()
	b, signedIn := c.keys.open(c.service)
	use := func(role, name string) { t.Helper(); b.tabTo(role, name); b.press(kb.Enter) }
	b.press(c.keys.tokens["admin"] + kb.Enter)
	b.showsPage("Overview")
	signedIn()
	for _, page := range []string{"Topics", "Gaps", "Verification", "Drills", "Nodes", "Groups"} {
		use("link", page)
		b.showsPage(page)
	}
	use("link", group)
	b.showsRow(row{"Source offset": "150", "Target offset": "120"})

	use("link", "Lanes")
	b.tabTo("searchbox", "Search")
	b.press("/1")
	b.shows("main", "1–1 of 1")
	use("button", "Retry")
	b.shows("dialog", "resume at")
	b.press(kb.Escape)
	b.await("the focus to return to the button", func() bool { return b.control("button", "Retry").focused })
	b.press(kb.Enter)
	use("button", "Confirm")
	b.shows("dialog", "Done")
	use("button", "Close")
	c.opensAgain(c.topic, 1)
	kafkatest.Eventually(t, 30*time.Second, func() (bool, string) { // a plan reads the lanes' stored report, which follows within a second
		plan, err := c.client.PlanFailover(t.Context(), c.link(), model.FailoverOptions{})
		return plan.Safe == "yes", fmt.Sprint(plan.Because, err)
	})

	use("link", "Overview")
	b.answers("Yes")
	use("link", "Plan failover")
	b.tabTo("textbox", c.confirmLabel())
	b.press("wrong" + kb.Enter)
	if runs, err := c.client.FailoverRuns(t.Context(), c.link()); err != nil || len(runs) > 0 {
		t.Fatalf("Enter after a wrong name started %+v, %v", runs, err)
	}
	b.press(strings.Repeat(kb.Backspace, len("wrong")) + c.link() + kb.Enter)
	b.completesRun()
}

// The console follows the system's theme until the user chooses one. This service has no tokens, so nothing asks for one.
func TestConsole_DarkTheme(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	c := newConsoleScene(t, src, dst, []string{groupName("billing")}, func(f *conf) { f.apiMore = "" })
	b := newBrowser(t, "http://"+c.conf.listen, "")
	scheme := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: "dark"}}}
	if _, err := call(b, emulation.SetEmulatedMedia, scheme); err != nil {
		t.Fatal(err)
	}
	act(b, chromedp.Navigate(b.origin+"/"))
	b.showsPage("Overview")
	c.drawsCharts(b)
	c.stopLane()
	b.answers("No")
	readable := func(theme string) {
		t.Helper()
		for _, page := range []string{"Topics", "Lanes", "Groups", "Gaps", "Verification", "Drills", "Changes", "Nodes", "Failover", "Overview"} {
			b.visit(page)
			if page == "Failover" {
				b.shows("main", "Is this failover safe? No")
			}
			got := evaluate[colours](b, coloursScript)
			if got.Dark != (theme == "dark") || len(got.Faint) > 0 {
				t.Errorf("%s in the %s theme: dark background %v, too little contrast in %q", page, theme, got.Dark, got.Faint)
			}
			b.screenshot(theme + "-" + strings.ToLower(page))
		}
	}
	readable("dark")
	b.click("button", "Light theme")
	act(b, chromedp.Reload())
	readable("light")
}

// colours is the result of coloursScript.
type colours struct {
	Dark  bool     `json:"dark"`
	Faint []string `json:"faint"` // texts below the contrast of 4.5 that WCAG 2 asks for at level AA
}

const coloursScript = `(() => {
	const pixel = new OffscreenCanvas(1, 1).getContext("2d", {willReadFrequently: true});
	function luminance(colours) {
		for (const colour of ["white", ...colours]) {
			pixel.fillStyle = colour;
			pixel.fillRect(0, 0, 1, 1);
		}
		const [r, g, b] = [...pixel.getImageData(0, 0, 1, 1).data].map(v => v / 255).map(v => v <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4);
		return 0.2126 * r + 0.7152 * g + 0.0722 * b;
	}
	const backgrounds = e => e ? [...backgrounds(e.parentElement), getComputedStyle(e).backgroundColor] : [];
	const hasText = e => [...e.childNodes].some(n => n.nodeType == Node.TEXT_NODE && n.data.trim());
	const faint = [...document.body.querySelectorAll("*")].filter(e => hasText(e) && e.checkVisibility() && !e.disabled).filter(e => {
		const [a, b] = [luminance(backgrounds(e)), luminance([...backgrounds(e), getComputedStyle(e).color])];
		return (Math.max(a, b) + 0.05) / (Math.min(a, b) + 0.05) < 4.5;
	});
	return {dark: luminance(backgrounds(document.body)) < 0.1, faint: faint.map(e => e.textContent)};
})()`
