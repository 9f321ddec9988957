package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/accessibility"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/dom"
	cdplog "github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"lockstep/internal/test/kafkatest"
)

// pageTimeout bounds one command of the browser, and each wait for a page to show something.
const pageTimeout = 15 * time.Second

// browser is one tab of headless Chromium. Its test fails on a console error, an uncaught exception, a violation of the content
// security policy, a request to another origin or a JavaScript dialog.
type browser struct {
	t      testing.TB
	ctx    context.Context
	origin string

	mu       sync.Mutex // guards the fields below
	problems []string
	expected func(*cdplog.Entry) bool // errors that the test causes on purpose; may be nil
}

// newBrowser starts Chromium for the pages of one origin. It trusts the certificate whose public key has the given hash.
func newBrowser(t testing.TB, origin, keyHash string) *browser {
	t.Helper()
	kafkatest.RequireTool(t, "chromium")
	path, err := exec.LookPath("chromium")
	if err != nil {
		t.Fatal(err)
	}
	b := &browser{t: t, origin: origin}
	ctx, stop := chromedp.NewExecAllocator(context.Background(), append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(path), chromedp.DisableGPU, chromedp.WindowSize(1280, 900), chromedp.StartTimeout(kafkatest.Deadline(pageTimeout)),
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true), chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"), chromedp.Flag("lang", "en-US"),
		chromedp.Flag("ignore-certificate-errors-spki-list", keyHash))...)
	t.Cleanup(stop)
	b.ctx, stop = chromedp.NewContext(ctx, chromedp.WithListener(b.observe))
	t.Cleanup(stop)
	if err := chromedp.Do(b.ctx); err != nil {
		t.Fatalf("start Chromium: %v", err)
	}
	t.Cleanup(func() {
		for _, p := range b.takeProblems() {
			t.Errorf("browser: %s", p)
		}
		if t.Failed() {
			b.screenshot("failed")
		}
	})
	return b
}

// observe records the events that must not happen. Chromium reports policy violations and failed requests as log entries.
func (b *browser) observe(event any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	report := func(format string, args ...any) { b.problems = append(b.problems, fmt.Sprintf(format, args...)) }
	switch e := event.(type) {
	case *runtime.EventExceptionThrown:
		report("uncaught exception: %v", &chromedp.ExceptionError{ExceptionDetails: e.ExceptionDetails})
	case *runtime.EventConsoleAPICalled:
		if e.Type == "error" || e.Type == "assert" {
			args, _ := json.Marshal(e.Args) // for the message only
			report("console.%s: %s", e.Type, args)
		}
	case *cdplog.EventEntryAdded:
		if (e.Entry.Level == "error" || e.Entry.Source == "security") && (b.expected == nil || !b.expected(e.Entry)) {
			report("%s error: %s (%s)", e.Entry.Source, e.Entry.Text, e.Entry.URL)
		}
	case *network.EventRequestWillBeSent:
		if url := e.Request.URL; !strings.HasPrefix(url, b.origin+"/") && !strings.HasPrefix(url, "data:") {
			report("request to another origin: %s", url)
		}
	case *page.EventJavascriptDialogOpening:
		report("JavaScript dialog: %s", e.Message)
		go func() { _, _ = call(b, page.HandleJavaScriptDialog, page.HandleJavaScriptDialogParams{}) }() // it blocks the page
	}
}

func (b *browser) takeProblems() (problems []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	problems, b.problems = b.problems, nil
	return problems
}

// expectFailures accepts failed requests whose path starts with path and whose error contains cause, until undo is called.
func (b *browser) expectFailures(path, cause string) (undo func()) {
	set := func(f func(*cdplog.Entry) bool) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.expected = f
	}
	set(func(e *cdplog.Entry) bool {
		return e.Source == "network" && strings.HasPrefix(e.URL, b.origin+path) && strings.Contains(e.Text, cause)
	})
	return func() { set(nil) }
}

func try[T any](b *browser, a chromedp.Action[T]) (T, error) {
	ctx, cancel := context.WithTimeout(b.ctx, kafkatest.Deadline(pageTimeout))
	defer cancel()
	return chromedp.Run(ctx, a)
}

func call[P, R any](b *browser, cmd cdp.Command[P, R], params P) (R, error) {
	return try(b, func(ctx context.Context, t *chromedp.Target) (R, error) { return cdp.Call(ctx, t, cmd, params) })
}

func act[T any](b *browser, a chromedp.Action[T]) T {
	b.t.Helper()
	v, err := try(b, a)
	if err != nil {
		b.t.Fatalf("browser: %v", err)
	}
	return v
}

// evaluate returns the value of a JavaScript expression.
func evaluate[T any](b *browser, expression string) T {
	b.t.Helper()
	return act(b, chromedp.Evaluate[T](expression))
}

// await waits until ok holds, and otherwise fails with the page's text.
func (b *browser) await(what string, ok func() bool) {
	b.t.Helper()
	kafkatest.Eventually(b.t, pageTimeout, func() (bool, string) {
		if ok() {
			return true, ""
		}
		return false, fmt.Sprintf("waiting for %s; the page shows:\n%s", what, b.text("body"))
	})
}

// text returns the visible text of the elements that match a selector, with single spaces.
func (b *browser) text(selector string) string {
	b.t.Helper()
	text := evaluate[string](b, fmt.Sprintf(`[...document.querySelectorAll(%q)].filter(e => e.checkVisibility()).map(e => e.innerText).join(" ")`, selector))
	return strings.Join(strings.Fields(text), " ")
}

// shows waits until the elements that match a selector show all the texts at once.
func (b *browser) shows(selector string, texts ...string) {
	b.t.Helper()
	b.await(fmt.Sprintf("%q in %s", texts, selector), func() bool {
		shown := b.text(selector)
		return shown != "" && !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(shown, text) })
	})
}

// row is a table row's visible text by column heading.
type row map[string]string

// rows returns the rows of all tables of the page.
func (b *browser) rows() []row {
	b.t.Helper()
	return evaluate[[]row](b, `[...document.querySelectorAll("main tbody tr")].map(tr => Object.fromEntries(
		[...tr.cells].map((td, i) => [tr.closest("table").tHead.rows[0].cells[i].textContent.trim(), td.innerText.trim()])))`)
}

// showsRow waits until a row has exactly these values in these columns.
func (b *browser) showsRow(want row) {
	b.t.Helper()
	kafkatest.Eventually(b.t, pageTimeout, func() (bool, string) {
		rows := b.rows()
		return slices.ContainsFunc(rows, func(got row) bool {
			for column, text := range want {
				if got[column] != text {
					return false
				}
			}
			return true
		}), fmt.Sprintf("no row %q among %q", want, rows)
	})
}

// control is an element as Chromium presents it to a screen reader.
type control struct {
	name              string
	disabled, focused bool
	node              cdp.BackendNodeID
}

// controls returns the elements of an ARIA role that a user can perceive: not those that are hidden, or behind a modal dialog.
func (b *browser) controls(role string) (found []control) {
	b.t.Helper()
	root := evaluate[*runtime.RemoteObject](b, "document")
	tree, err := call(b, accessibility.QueryAXTree, accessibility.QueryAXTreeParams{ObjectID: root.ObjectID, Role: role})
	if err != nil {
		b.t.Fatalf("read the accessibility tree: %v", err)
	}
	for _, n := range tree.Nodes {
		if n.Ignored {
			continue
		}
		c := control{node: n.BackendDOMNodeID}
		if n.Name != nil && json.Unmarshal(n.Name.Value, &c.name) != nil {
			b.t.Fatalf("the accessible name %s is not a string", n.Name.Value)
		}
		c.name = strings.TrimSpace(c.name)
		for _, p := range n.Properties {
			c.disabled = c.disabled || p.Name == "disabled" && string(p.Value.Value) == "true"
			c.focused = c.focused || p.Name == "focused" && string(p.Value.Value) == "true"
		}
		found = append(found, c)
	}
	return found
}

// control waits for the first element with this role and accessible name.
func (b *browser) control(role, name string) (c control) {
	b.t.Helper()
	kafkatest.Eventually(b.t, pageTimeout, func() (bool, string) {
		var names []string
		for _, c = range b.controls(role) {
			if c.name == name {
				return true, ""
			}
			names = append(names, c.name)
		}
		return false, fmt.Sprintf("no %s %q among %q; the page shows:\n%s", role, name, names, b.text("body"))
	})
	return c
}

// click waits until a control is enabled, and clicks on it with the mouse.
func (b *browser) click(role, name string) {
	b.t.Helper()
	var x, y float64
	kafkatest.Eventually(b.t, pageTimeout, func() (bool, string) { // the page may replace the element meanwhile
		var err error
		x, y, err = b.centre(b.control(role, name))
		return err == nil, fmt.Sprintf("%s %q: %v", role, name, err)
	})
	act(b, chromedp.MouseClickXY(x, y))
}

func (b *browser) centre(c control) (x, y float64, err error) {
	if c.disabled {
		return 0, 0, errors.New("it is disabled")
	}
	if _, err := call(b, dom.ScrollIntoViewIfNeeded, dom.ScrollIntoViewIfNeededParams{BackendNodeID: c.node}); err != nil {
		return 0, 0, err
	}
	boxes, err := call(b, dom.GetContentQuads, dom.GetContentQuadsParams{BackendNodeID: c.node})
	if err != nil || len(boxes.Quads) == 0 {
		return 0, 0, errors.Join(errors.New("it is not on the screen"), err)
	}
	q := boxes.Quads[0]
	return (q[0] + q[4]) / 2, (q[1] + q[5]) / 2, nil
}

// fill replaces the text of an input by typing.
func (b *browser) fill(role, name, text string) {
	b.t.Helper()
	b.click(role, name)
	act(b, chromedp.KeyEvent("a", chromedp.KeyModifiers(kb.ModifierCtrl)))
	b.press(kb.Backspace + text)
}

func (b *browser) press(keys string) {
	b.t.Helper()
	act(b, chromedp.KeyEvent(keys))
}

// tabTo presses Tab until a control has the focus, which must be visible.
func (b *browser) tabTo(role, name string) {
	b.t.Helper()
	b.await(role+" "+name+" to be enabled", func() bool { return !b.control(role, name).disabled })
	for range 100 {
		if slices.ContainsFunc(b.controls(role), func(c control) bool { return c.name == name && c.focused }) {
			if evaluate[bool](b, `(s => s.outlineStyle == "none" && s.boxShadow == "none")(getComputedStyle(document.activeElement))`) {
				b.t.Errorf("%s %q has the focus and does not show it", role, name)
			}
			return
		}
		b.press(kb.Tab)
	}
	b.t.Fatalf("Tab does not reach %s %q", role, name)
}

// screenshot saves the whole page in the directory that LOCKSTEP_E2E_LOGS names, if it is set.
func (b *browser) screenshot(name string) {
	b.t.Helper()
	dir := os.Getenv("LOCKSTEP_E2E_LOGS")
	if dir == "" {
		return
	}
	png, err := try(b, chromedp.FullScreenshot(100))
	if err == nil {
		file := filepath.Join(dir, strings.ReplaceAll(b.t.Name(), "/", "-")+"-"+name+".png")
		err = errors.Join(os.MkdirAll(dir, 0o750), os.WriteFile(file, png, 0o600))
	}
	if err != nil {
		b.t.Errorf("screenshot %s: %v", name, err)
	}
}

// Without this test, a change in Chromium's events could let every console scenario pass unchecked.
func TestBrowser_ReportsWhatMustNotHappen(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer other.Close()
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/missing" {
			http.NotFound(w, r)
		}
		w.Header().Set("Content-Security-Policy", "style-src 'none'")
		fmt.Fprintf(w, `<!doctype html><p style="color:red"><img src="/missing"><img src="%s"><script>console.error("a"); alert("b"); throw "c"</script>`, other.URL)
	}))
	defer site.Close()
	b := newBrowser(t, site.URL, "")
	act(b, chromedp.Navigate(site.URL+"/"))
	var reported string
	for _, want := range []string{"Content Security Policy", "404", "another origin", "console.error", "JavaScript dialog", "uncaught exception"} {
		kafkatest.Eventually(t, pageTimeout, func() (bool, string) {
			reported += strings.Join(b.takeProblems(), "\n")
			return strings.Contains(reported, want), fmt.Sprintf("no %q in %s", want, reported)
		})
	}
}
