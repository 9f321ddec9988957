package e2e

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/internal/test/kafkatest"
)

// Nodes prove themselves to each other. One with another authority's certificate, and the right name, stays out: it copies
// nothing and says why, and the others go on. Given the right one, it joins.
func TestTrio_TLS(t *testing.T) {
	kafkatest.Long(t)
	c := newTrio(t)
	ours, theirs := t.TempDir(), t.TempDir()
	for _, dir := range []string{ours, theirs} {
		if _, _, err := kafkatest.NodeCerts(dir, "n1", "n2", "n3"); err != nil {
			t.Fatal(err)
		}
	}
	secured := func(i int, dir string) {
		c.rewrite(i, func(f *conf) {
			f.more = strings.TrimSuffix(c.clusterKeys(i), "}") + fmt.Sprintf(", tls: {ca_file: %q, cert_file: %q, key_file: %q}}", dir+"/ca.pem",
				dir+"/"+nodeName(i)+".pem", dir+"/"+nodeName(i)+".key")
		})
	}
	secured(0, ours)
	secured(1, ours)
	secured(2, theirs)
	c.nodes[2].launch()
	c.start(0, 1)
	c.awaitShared(0, 1)
	stranger := c.nodes[2].now()
	kafkatest.Eventually(t, copyPatience, func() (bool, string) {
		log := stranger.log()
		return strings.Contains(log, "TLS with cluster.tls: ") && strings.Contains(log, "certificate"), log
	})
	if keys, _ := c.nodes[2].copies(); len(keys) > 0 {
		t.Errorf("a node with a certificate of another authority copies %v", keys)
	}
	c.nodes[2].stop()
	secured(2, ours)
	c.start(2)
	c.awaitShared(0, 1, 2)
	c.end()
}
