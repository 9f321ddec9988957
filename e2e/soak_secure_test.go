package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/soakcheck"
)

const (
	soakUser  = "lockstep" // has only the ACLs that validate prints
	soakAdmin = "admin"    // a super user with the same password
	// stalePassword is how long the brokers have a new password before Lockstep does.
	stalePassword = 5 * time.Second
)

// soakSecurity is mutual TLS to the brokers and between the nodes, SCRAM, and an authorizer.
type soakSecurity struct {
	t       *testing.T
	dir     string // of the password and the nodes' certificates
	secrets []string
}

func withSecurity(t *testing.T) soakFeature {
	sec := &soakSecurity{t: t, dir: t.TempDir()}
	users := sec.newPassword()
	replaceFile(t, sec.file("password"), users[soakUser])
	sec.renewNodeCerts()
	rotation := soakFault{name: "certificates and passwords are rotated", domain: "all", beside: []string{"nodes"}, inject: sec.rotate}
	return soakFeature{
		brokers: func(o *kafkatest.Options) {
			o.Authorizer = true
			o.Security = kafkatest.Security{MutualTLS: true, SASL: "SCRAM-SHA-512", Users: users}
			o.Properties["super.users"] = "User:ANONYMOUS;User:" + soakAdmin
		},
		configure: sec.configure, faults: []soakFault{rotation}, beforeStart: sec.grantACLs, afterAll: sec.checkLogs,
	}
}

func (sec *soakSecurity) file(name string) string { return filepath.Join(sec.dir, name) }

func (sec *soakSecurity) newPassword() (users map[string]string) {
	password := kafkatest.Nonce(20)
	sec.secrets = append(sec.secrets, password)
	return map[string]string{soakUser: password, soakAdmin: password}
}

func (sec *soakSecurity) renewNodeCerts() {
	_, certs, err := kafkatest.NodeCerts(sec.dir, "n1", "n2", "n3", "n4", "n5")
	if err != nil {
		sec.t.Fatal(err)
	}
	for _, cert := range certs {
		sec.noteKey(cert.KeyFile)
	}
}

// noteKey adds a line of a private key to the secrets.
func (sec *soakSecurity) noteKey(file string) {
	key, err := os.ReadFile(file)
	if err != nil {
		sec.t.Fatal(err)
	}
	sec.secrets = append(sec.secrets, strings.Split(string(key), "\n")[2])
}

func (sec *soakSecurity) configure(s *soak, node int, c *conf) {
	const tls = "tls: {ca_file: %q, cert_file: %q, key_file: %q}"
	login := func(certs *kafkatest.Certs) string {
		return fmt.Sprintf(", "+tls+", sasl: {mechanism: scram-sha-512, username: %s, password: %q}",
			certs.CAFile, certs.CertFile, certs.KeyFile, soakUser, "file:"+sec.file("password"))
	}
	c.primaryMore += login(s.src.Certs())
	c.backupMore += login(s.dst.Certs())
	own := sec.file(nodeName(node))
	c.more = strings.Replace(c.more, "cluster: {", fmt.Sprintf("cluster: {"+tls+", ", sec.file("ca.pem"), own+".pem", own+".key"), 1)
}

// grantACLs runs the commands that validate prints, on the listener that needs no login.
func (sec *soakSecurity) grantACLs(s *soak) {
	var answer struct{ Checks []permissionCheck }
	decode(s.t, s.nodes[0].command("validate", "-o", "json").want(s.t, 1), &answer)
	var addresses, lines []string
	for _, c := range []*kafkatest.Cluster{s.src, s.dst} {
		for i, internal := range c.Admin().OptValue(kgo.SeedBrokers).([]string) {
			addresses = append(addresses, c.Brokers()[i], internal)
		}
	}
	for _, check := range answer.Checks {
		for _, line := range check.Commands {
			lines = append(lines, strings.NewReplacer(addresses...).Replace(line))
		}
	}
	s.t.Log(strings.Join(lines, "\n"))
	replaceFile(sec.t, sec.file("admin.properties"), "")
	s.src.GiveACLs(s.t, sec.dir, lines)
	kafkatest.AwaitApplied(s.t, s.src)
	kafkatest.AwaitApplied(s.t, s.dst)
	s.nodes[0].command("validate").want(s.t, 0)
}

// rotate replaces every CA, certificate and password. It closes all connections, so that nothing works with the old ones.
func (sec *soakSecurity) rotate(s *soak, _ int32, meanwhile func()) {
	clusters, users := []*soakCluster{s.source, s.target}, sec.newPassword()
	for _, c := range clusters {
		c.setUnreachable(true)
		sec.noteKey(c.Certs().KeyFile)
		c.RenewCerts(s.t)
		sec.noteKey(c.Certs().KeyFile)
		c.SetPasswords(s.t, users)
		for id := int32(1); id <= 3; id++ {
			c.Proxy(id).Cut()
		}
	}
	sec.renewNodeCerts()
	for _, proxy := range s.ways {
		proxy.Cut()
	}
	rest(s.t.Context(), stalePassword)
	replaceFile(sec.t, sec.file("password"), users[soakUser]+"\n")
	for _, c := range clusters {
		c.setUnreachable(false)
	}
	meanwhile()
}

func (sec *soakSecurity) checkLogs(s *soak) {
	for _, node := range s.nodes {
		for _, run := range node.runs {
			s.report(soakcheck.CheckLog(run.log(), sec.secrets))
		}
	}
}

// commandAsAdmin runs a command that needs more ACLs than the configuration does.
func (s *soak) commandAsAdmin(args ...string) result {
	c := s.nodes[0].conf
	c.backupMore = strings.Replace(c.backupMore, "username: "+soakUser, "username: "+soakAdmin, 1)
	return lockstep(s.t, slices.Concat(args, []string{"-c", c.write(s.t)})...)
}
