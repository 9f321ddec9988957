package e2e

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
)

// apiKeys are the certificate and the tokens of a secured API. Each role has one token, named "the-" and the role.
type apiKeys struct {
	files  kafkatest.NodeCert
	cert   *x509.Certificate
	tokens map[string]string // by role
}

func newAPIKeys(t testing.TB) apiKeys {
	t.Helper()
	_, files, err := kafkatest.NodeCerts(t.TempDir(), "api")
	if err != nil {
		t.Fatal(err)
	}
	loaded, err := tls.LoadX509KeyPair(files["api"].CertFile, files["api"].KeyFile)
	if err != nil {
		t.Fatal(err)
	}
	return apiKeys{files["api"], loaded.Leaf, map[string]string{"viewer": rand.Text(), "operator": rand.Text(), "admin": rand.Text()}}
}

// settings are for conf.apiMore.
func (k apiKeys) settings() string {
	var tokens []string
	for role, token := range k.tokens {
		tokens = append(tokens, fmt.Sprintf("{name: the-%s, role: %s, token: %q}", role, role, token))
	}
	return fmt.Sprintf(", tls: {cert_file: %q, key_file: %q}, tokens: [%s]", k.files.CertFile, k.files.KeyFile, strings.Join(tokens, ", "))
}

// RoundTrip sends a request of the test itself, as a viewer.
func (k apiKeys) RoundTrip(r *http.Request) (*http.Response, error) {
	roots := x509.NewCertPool()
	roots.AddCert(k.cert)
	r = r.Clone(r.Context())
	r.Header.Set("Authorization", "Bearer "+k.tokens["viewer"])
	return (&http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots}}).RoundTrip(r)
}

// connect makes the test's client of a service use these keys.
func (k apiKeys) connect(s *service) *service {
	s.t.Helper()
	var err error
	s.client, err = api.NewClient("https://"+s.conf.listen, &http.Client{Timeout: pageTimeout, Transport: k})
	if err != nil {
		s.t.Fatal(err)
	}
	return s
}

// open returns a browser that shows the sign-in form of a service. Call the function once a token is accepted.
func (k apiKeys) open(s *service) (b *browser, signedIn func()) {
	s.t.Helper()
	hash := sha256.Sum256(k.cert.RawSubjectPublicKeyInfo)
	b = newBrowser(s.t, "https://"+s.conf.listen, base64.StdEncoding.EncodeToString(hash[:]))
	signedIn = b.expectFailures("/api/v1/whoami", "status of 401")
	act(b, chromedp.Navigate(b.origin+"/"))
	b.shows("h1", "Sign in")
	return b, signedIn
}

// signIn returns a browser that shows the overview of a service to a role.
func (k apiKeys) signIn(s *service, role string) *browser {
	s.t.Helper()
	b, signedIn := k.open(s)
	b.sendToken(k.tokens[role])
	b.showsPage("Overview")
	signedIn()
	return b
}

func (b *browser) sendToken(token string) {
	b.t.Helper()
	b.fill("textbox", "Token", token)
	b.click("button", "Sign in")
}

// showsPage waits until the page with this heading has drawn its data.
func (b *browser) showsPage(heading string) {
	b.t.Helper()
	b.await("the page "+heading, func() bool { return b.text("main[aria-busy=false] h1") == heading })
}

// visit follows a link of the navigation.
func (b *browser) visit(page string) {
	b.t.Helper()
	b.click("link", page)
	b.showsPage(page)
}

// confirm clicks a button that opens a dialog, and confirms there once the dialog shows the texts.
func (b *browser) confirm(button string, texts ...string) {
	b.t.Helper()
	b.click("button", button)
	b.shows("dialog", texts...)
	b.click("button", "Confirm")
}

// closeDone closes the dialog of an order once it has succeeded.
func (b *browser) closeDone() {
	b.t.Helper()
	b.shows("dialog", "Done")
	b.click("button", "Close")
}

// planUnplanned clears Planned, which is the default while the source responds.
func (b *browser) planUnplanned() {
	b.t.Helper()
	b.shows("#plan", "quiet", "drain")
	b.click("checkbox", b.controls("checkbox")[0].name)
	b.shows("#plan .cause.warn", "Without Planned")
}

// answers waits for the answer to whether a failover is safe.
func (b *browser) answers(answer string) {
	b.t.Helper()
	b.shows("main", "Can I fail over now? "+answer)
}

// chartLines returns, for each chart, how many rows of pixels its line covers. Axes and labels are grey, so they do not count.
func (b *browser) chartLines() []int {
	b.t.Helper()
	return evaluate[[]int](b, `[...document.querySelectorAll("main canvas")].map(canvas => {
		const rows = new Set();
		const data = canvas.width ? canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height).data : [];
		for (let i = 0; i < data.length; i += 4) {
			const [r, g, b, alpha] = data.subarray(i, i + 4);
			if (alpha > 200 && Math.max(r, g, b) - Math.min(r, g, b) > 60) rows.add(Math.floor(i / 4 / canvas.width));
		}
		return rows.size;
	})`)
}

// consoleScene is a link behind TLS and tokens. In partition 0 of its topic the source deleted the offsets 100 to 129 before they
// were copied, so that later offsets are 30 lower on the target. Its groups have committed source offset 150 there.
type consoleScene struct {
	*service
	keys     apiKeys
	src, dst *kafkatest.Cluster
	topic    string
	some     func(n int) []*kgo.Record
}

// newConsoleScene starts the service. change may be nil, and may remove TLS and tokens.
func newConsoleScene(t testing.TB, src, dst *kafkatest.Cluster, groups []string, change func(*conf)) *consoleScene {
	t.Helper()
	c := &consoleScene{keys: newAPIKeys(t), src: src, dst: dst, some: sequel()}
	c.topic = kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 2})
	var patterns []string
	for _, g := range groups {
		patterns = append(patterns, exactly(g))
	}
	settings := linkBetween(src, dst, []string{c.topic}, "on_gap: continue", "groups: {interval: 500ms, include: ["+quoted(patterns)+"]}")
	settings.apiMore = c.keys.settings()
	if change != nil {
		change(&settings)
	}
	c.service = newService(t, settings)
	if settings.apiMore != "" {
		c.keys.connect(c.service)
	}

	c.produce(0, 100)
	c.once(0)
	c.produce(0, 100)
	deleteBefore(t, src, c.topic, 0, 130)
	for _, g := range groups {
		stand(t, src, g, at(c.topic, 0, 150))
	}
	c.start()
	for _, g := range groups {
		c.awaitStands(dst, g, at(c.topic, 0, 120))
	}
	return c
}

func (c *consoleScene) produce(partition int32, n int) {
	c.t.Helper()
	kafkatest.Produce(c.t, c.src, c.topic, partition, c.some(n))
}

// stopLane stops partition 1 with a record that the target rejects. After repair, the target would accept it.
func (c *consoleScene) stopLane() (repair func()) {
	c.t.Helper()
	setTopic(c.t, c.dst, c.topic, map[string]string{"max.message.bytes": "100000"})
	kafkatest.Produce(c.t, c.src, c.topic, 1, []*kgo.Record{{Value: noise(200_000, 1)}})
	c.stopsAs(c.topic, 1, "too_large")
	return func() { setTopic(c.t, c.dst, c.topic, map[string]string{"max.message.bytes": "2000000"}) }
}

// drawsCharts writes records until the overview's charts show them.
func (c *consoleScene) drawsCharts(b *browser) {
	c.t.Helper()
	b.await("a throughput line that rises, and a lag line", func() bool {
		c.produce(1, 20)
		lines := b.chartLines()
		return len(lines) == 2 && lines[0] > 20 && lines[1] > 0
	})
}

func (s *service) confirmLabel() string { return "Type " + s.link() + " to confirm" }
