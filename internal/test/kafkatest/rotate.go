package kafkatest

import (
	"crypto/tls"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// RenewCerts replaces the files of Certs with those of a new CA, and returns when every broker presents its new certificate.
// Open connections stay open.
func (c *Cluster) RenewCerts(t testing.TB) {
	t.Helper()
	certs, err := NewCerts(c.dir)
	if err != nil {
		t.Fatal(err)
	}
	c.certs = certs
	stores := []kadm.AlterConfig{ // a broker reloads a store when its location is set, even to the same path
		{Name: "listener.name.client.ssl.keystore.location", Value: &certs.serverFile},
		{Name: "listener.name.client.ssl.truststore.location", Value: &certs.CAFile},
	}
	for _, n := range c.nodes {
		Eventually(t, 10*time.Second, func() (bool, string) {
			altered, err := c.Kadm().AlterBrokerConfigs(t.Context(), stores, n.id)
			if err != nil {
				return false, err.Error()
			}
			conn, err := (&tls.Dialer{Config: certs.config}).DialContext(t.Context(), "tcp", n.ports[listenClient].addr())
			if err != nil {
				return false, fmt.Sprintf("node %d after %+v: %v", n.id, altered, err)
			}
			_ = conn.Close() // the handshake was the check
			return true, ""
		})
	}
}

// SetPasswords gives SCRAM users new passwords. Open connections stay logged in.
func (c *Cluster) SetPasswords(t testing.TB, users map[string]string) {
	t.Helper()
	c.opts.Security.Users = users
	if err := c.createUsers(t.Context()); err != nil {
		t.Fatal(err)
	}
	AwaitApplied(t, c)
}
