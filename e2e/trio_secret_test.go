package e2e

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

// A plain cluster gets a secret by a rolling restart under traffic, and then rotates it. No record is lost or repeated.
func TestTrio_SecretByRollingRestart(t *testing.T) {
	kafkatest.Long(t)
	c := newTrio(t)
	c.start(0, 1, 2)
	c.awaitShared(0, 1, 2)
	c.peerPortIsOpen(true)

	first, second := strings.Repeat("first-", 6), strings.Repeat("second-", 6)
	dir := t.TempDir()
	store := func(i int, secrets ...string) string {
		file := filepath.Join(dir, nodeName(i))
		if err := os.WriteFile(file, []byte(strings.Join(secrets, "\n")), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	for i := range 3 {
		c.rewrite(i, func(f *conf) {
			f.more = strings.TrimSuffix(c.clusterKeys(i), "}") + fmt.Sprintf(", secret: %q}", "file:"+store(i, first))
		})
	}
	// The first node is not ready until the second has the secret too: the plain nodes have the quorum until then.
	c.nodes[0].stop()
	alone := c.nodes[0].launch()
	kafkatest.Eventually(t, copyPatience, func() (bool, string) {
		return strings.Contains(alone.log(), "this node has cluster.secret, but the peer has neither"), alone.log()
	})
	c.awaitShared(1, 2)
	c.equalBy(1)
	c.nodes[1].stop()
	c.start(1)
	c.awaitShared(0, 1)
	c.equalBy(0)
	c.nodes[2].stop()
	c.start(2)
	c.awaitShared(0, 1, 2)
	c.peerPortIsOpen(false)

	for i := range 3 {
		store(i, first, second)
	}
	store(0, second)
	c.nodes[0].stop()
	c.start(0)
	c.awaitShared(0, 1, 2)
	c.end()
	for _, s := range c.nodes {
		for _, p := range s.runs {
			if log := p.log(); strings.Contains(log, first) || strings.Contains(log, second) {
				t.Error("a log has the secret")
			}
		}
	}
}

// peerPortIsOpen checks whether n1 serves a client that only names a peer.
func (c *trio) peerPortIsOpen(want bool) {
	c.t.Helper()
	s := c.nodes[0]
	for _, path := range []string{"/api/v1/status", "/node/v1/links/" + s.link() + "/lanes"} {
		conn, err := net.DialTimeout("tcp", c.listen[0], copyPatience)
		if err != nil {
			c.t.Fatal(err)
		}
		_ = conn.SetDeadline(time.Now().Add(copyPatience))
		fmt.Fprintf(conn, `{"v":1,"purpose":"rpc","from":"n2","to":"n1"}`+"\nGET %s HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n", path)
		response, err := io.ReadAll(conn)
		_ = conn.Close()
		if strings.Contains(string(response), "HTTP/1.1 ") != want || want && !strings.Contains(string(response), "200 OK") {
			c.t.Errorf("GET %s on the peer port: %v: %.200s", path, err, response)
		}
	}
}
