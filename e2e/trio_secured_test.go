package e2e

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockstep/api"
	"lockstep/internal/app/apitls"
	"lockstep/internal/test/kafkatest"
)

// plantedSecret is in every secret of the secured trio.
const plantedSecret = "planted-secret"

// securedTrio is three nodes with api.tls, api.tokens and cluster.secret, which share one directory of secrets.
type securedTrio struct {
	*trio
	t       *testing.T
	dir     string
	ca      string
	secrets []string // besides plantedSecret
	outputs strings.Builder
}

func (c *securedTrio) file(name string) string { return filepath.Join(c.dir, name) }

func tokenOf(name string) string { return plantedSecret + "-token-" + name }

// renewCertificate replaces the certificate by one of a new CA.
func (c *securedTrio) renewCertificate() {
	ca, certs, err := kafkatest.NodeCerts(c.t.TempDir(), "api")
	key, readErr := os.ReadFile(certs["api"].KeyFile)
	if err := errors.Join(err, readErr, os.Rename(certs["api"].CertFile, c.file("api.pem")), os.Rename(certs["api"].KeyFile, c.file("api.key"))); err != nil {
		c.t.Fatal(err)
	}
	c.ca, c.secrets = ca, append(c.secrets, strings.Split(string(key), "\n")[2])
}

// secure writes a node's file, with a token for each role.
func (c *securedTrio) secure(i int, roles ...string) {
	var tokens []string
	for _, role := range roles {
		tokens = append(tokens, fmt.Sprintf("{name: the-%s, role: %s, token: %q}", role, role, "file:"+c.file(role)))
	}
	c.rewrite(i, func(f *conf) {
		f.apiMore = fmt.Sprintf(", tls: {cert_file: %q, key_file: %q}, tokens: [%s]", c.file("api.pem"), c.file("api.key"), strings.Join(tokens, ", "))
		f.more = strings.TrimSuffix(c.clusterKeys(i), "}") + ", secret: " + plantedSecret + "-of-the-cluster-0123456789}\nlog: {level: debug}"
	})
}

func (c *securedTrio) httpClient() *http.Client {
	hc, err := apitls.Trust{CAFile: c.ca}.Client()
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(hc.CloseIdleConnections)
	return hc
}

// send sends a request over a new connection, and keeps the response for the search for secrets.
func (c *securedTrio) send(node int, token, method, path, body string) (int, string) {
	c.t.Helper()
	req, err := http.NewRequestWithContext(c.t.Context(), method, "https://"+c.nodes[node].conf.listen+path, strings.NewReader(body))
	if err != nil {
		c.t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+token)
	req.Header.Set("Lockstep-Caller", "admin the-admin") // has no effect on api.listen
	resp, err := c.httpClient().Do(req)
	if err != nil {
		c.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		c.t.Fatal(err)
	}
	fmt.Fprintln(&c.outputs, resp.Header, string(text))
	return resp.StatusCode, string(text)
}

func (c *securedTrio) awaitStatus(node int, token string, want int) {
	c.t.Helper()
	kafkatest.Eventually(c.t, 30*time.Second, func() (bool, string) {
		code, text := c.send(node, token, http.MethodGet, "/api/v1/whoami", "")
		return code == want, text
	})
}

func (c *securedTrio) command(node int, role string, args ...string) result {
	c.t.Helper()
	r := c.nodes[node].command(append(args, "--token-file", c.file(role))...)
	c.outputs.WriteString(r.stdout + r.stderr)
	return r
}

func startSecuredTrio(t *testing.T) *securedTrio {
	const user = "lockstep"
	password := plantedSecret + "-of-sasl"
	src := kafkatest.StartAll(t, kafkatest.Options{Security: kafkatest.Security{SASL: "PLAIN", Users: map[string]string{user: password}}})[0]
	_, dst := pair(t)
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 3})
	c := &securedTrio{trio: &trio{t: t, src: src, dst: dst, topics: []string{topic}}, t: t, dir: t.TempDir()}
	base := linkBetween(src, dst, c.topics)
	base.links[0].name, base.primaryMore = linkName(), fmt.Sprintf(", sasl: {mechanism: plain, username: %s, password: %s}", user, password)
	c.filesOf(base)
	c.renewCertificate()
	for _, role := range []string{"viewer", "operator", "admin"} {
		replaceFile(t, c.file(role), tokenOf(role)+"\n")
	}
	for i, s := range c.nodes {
		c.secure(i, "viewer", "operator", "admin")
		client, err := api.NewClient("https://"+s.conf.listen, c.httpClient())
		if err == nil {
			s.client, err = client.WithToken(tokenOf("admin"))
		}
		if err != nil {
			t.Fatal(err)
		}
		s.repeats = 10_000 // at debug level
	}
	c.start(0, 1, 2)
	c.nodes[0].settlesDown(copyPatience)
	return c
}

// Every request arrives at a follower. Roles hold, the token's name is stored and logged once, tokens and the certificate
// rotate, a failover needs no quorum, and no secret appears anywhere.
func TestTrio_SecuredAPI(t *testing.T) {
	kafkatest.Long(t)
	c := startSecuredTrio(t)
	leader := c.leader(0, 1, 2)
	follower, link := others(leader)[0], c.nodes[0].link()
	path := "/api/v1/links/" + link

	c.command(follower, "viewer", "links", "pause", link, "--yes").want(t, 1).says(t, "needs operator", "--token-file")
	if code, text := c.send(follower, tokenOf("operator"), http.MethodPost, path+"/failover", `{"force":true}`); code != http.StatusForbidden {
		t.Errorf("an operator's failover: %d %s", code, text)
	}
	if code, text := c.send(follower, tokenOf("operator"), http.MethodPost, path+"/orders", `{"kind":"pause","by":"the-admin","reason":"maintenance"}`); code != http.StatusOK {
		t.Fatalf("pause: %d %s", code, text)
	}
	kafkatest.Eventually(t, copyPatience, func() (bool, string) {
		_, text := c.send(follower, tokenOf("viewer"), http.MethodGet, path, "")
		return strings.Contains(text, "the-operator") && !strings.Contains(text, "the-admin"), text
	})
	c.command(follower, "operator", "links", "resume", link, "--yes").want(t, 0)
	c.nodes[follower].settlesDown(copyPatience)

	replaceFile(t, c.file("viewer"), tokenOf("renewed")+"\r\n")
	c.renewCertificate()
	for i := range c.nodes {
		c.awaitStatus(i, tokenOf("renewed"), http.StatusOK)
		c.awaitStatus(i, tokenOf("viewer"), http.StatusUnauthorized)
		for _, p := range []string{"/metrics", "/api/v1/status", "/api/v1/overview", "/api/v1/cluster", path + "/lanes", path + "/diff"} {
			if code, text := c.send(i, tokenOf("renewed"), http.MethodGet, p, ""); code != http.StatusOK {
				t.Errorf("%s: %d %s", p, code, text)
			}
		}
	}
	for _, line := range []string{"ready", "status", "status -o json", "config show", "config show -o json"} {
		c.command(follower, "viewer", strings.Fields(line)...).want(t, 0)
	}

	for _, i := range others(follower) {
		c.nodes[i].kill()
	}
	c.secure(follower, "viewer", "admin")
	c.awaitStatus(follower, tokenOf("operator"), http.StatusUnauthorized)
	c.awaitStatus(follower, tokenOf("admin"), http.StatusOK)
	kafkatest.Eventually(t, copyPatience, func() (bool, string) {
		_, text := c.send(follower, tokenOf("admin"), http.MethodGet, "/api/v1/cluster", "")
		return strings.Contains(text, `"leader":""`), text
	})
	code, text := c.send(follower, tokenOf("admin"), http.MethodPost, path+"/failover", `{"force":true,"by":"the-viewer"}`)
	if code != http.StatusOK || !strings.Contains(text, `"by":"the-admin"`) || !strings.Contains(text, `"state":"done","by"`) {
		t.Errorf("failover without a quorum: %d %s", code, text)
	}
	c.checkOutputs(follower)
}

func (c *securedTrio) checkOutputs(follower int) {
	for i, s := range c.nodes {
		log := s.now().log()
		c.outputs.WriteString(log)
		if got, want := strings.Count(log, "msg=audit "), map[bool]int{true: 4}[i == follower]; got != want { // pause, resume, and the failover's start and end
			c.t.Errorf("%s logged %d changes, want %d", nodeName(i), got, want)
		}
	}
	for line := range strings.Lines(c.outputs.String()) {
		if strings.Contains(line, "msg=audit ") {
			c.t.Log(line)
		}
		for _, secret := range append(c.secrets, plantedSecret) {
			if strings.Contains(line, secret) {
				c.t.Errorf("a secret is in: %s", line)
			}
		}
	}
}
