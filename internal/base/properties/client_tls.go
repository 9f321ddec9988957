package properties

import (
	"slices"
	"strings"
)

var tlsKeys = []rename{
	{"ssl.truststore.location", "tls.truststore_file"},
	{"ssl.truststore.password", "tls.truststore_password"},
	{"ssl.truststore.certificates", "tls.ca_pem"},
	{"ssl.keystore.location", "tls.keystore_file"},
	{"ssl.keystore.password", "tls.keystore_password"},
	{"ssl.keystore.certificate.chain", "tls.cert_pem"},
	{"ssl.keystore.key", "tls.key_pem"},
	{"ssl.key.password", "tls.key_password"},
	// librdkafka
	{"ssl.ca.pem", "tls.ca_pem"},
	{"ssl.certificate.location", "tls.cert_file"},
	{"ssl.certificate.pem", "tls.cert_pem"},
	{"ssl.key.location", "tls.key_file"},
	{"ssl.key.pem", "tls.key_pem"},
}

// otherTLSKeys are translated one by one, or concern only the JVM or a broker.
var otherTLSKeys = []string{
	"ssl.ca.location", "ssl.truststore.type", "ssl.keystore.type", "ssl.endpoint.identification.algorithm", "ssl.enabled.protocols",
	"ssl.protocol", "ssl.provider", "ssl.keymanager.algorithm", "ssl.trustmanager.algorithm", "ssl.secure.random.implementation",
	"ssl.client.auth", "ssl.principal.mapping.rules", "ssl.allow.dn.changes", "ssl.allow.san.changes",
}

func (c *client) tls() {
	c.copy(tlsKeys)
	if e, ok := c.get("ssl.ca.location", "tls.ca_file"); ok && e.Value != "probe" { // librdkafka's word for the system's CAs
		c.set(e, "tls.ca_file", e.Value)
	}
	for _, r := range []rename{{"ssl.truststore.type", "tls.truststore_file"}, {"ssl.keystore.type", "tls.keystore_file"}} {
		if e, ok := c.get(r.name, r.key); ok && !slices.Contains([]string{"", "JKS", "PKCS12", "PEM"}, strings.ToUpper(e.Value)) {
			c.refuse(e, r.key, "is none of JKS, PKCS12 and PEM: convert the store with keytool -importkeystore -deststoretype PKCS12")
		}
	}
	c.verification()
	if e, ok := c.get("ssl.enabled.protocols", "tls.min_version"); ok && e.Value != "" {
		switch versions := fields(e.Value); {
		case slices.Contains(versions, "TLSv1.2"):
		case slices.Contains(versions, "TLSv1.3"):
			c.set(e, "tls.min_version", "1.3")
		default:
			c.refuse(e, "tls.min_version", "has neither TLSv1.2 nor TLSv1.3, and Lockstep supports no older version")
		}
	}
	c.refuseOthers("ssl.", func(name string) bool { return keyOf(tlsKeys, name) != "" || slices.Contains(otherTLSKeys, name) })
}

func (c *client) verification() {
	const skip = "tls.skip_hostname_verification"
	if e, ok := c.get("ssl.endpoint.identification.algorithm", skip); ok {
		switch strings.ToLower(e.Value) {
		case "", `""`, "none":
			c.set(e, skip, "true")
		case "https":
		default:
			c.refuse(e, skip, "is neither https nor empty")
		}
	}
	if e, ok := c.get("enable.ssl.certificate.verification", "tls.insecure_skip_verify"); ok && strings.EqualFold(e.Value, "false") {
		c.set(e, "tls.insecure_skip_verify", "true")
	}
}
