package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

// Sessions last 3 s, and tickets 9 s with no renewal beyond that. Each cluster has its own realm. The source is configured by a
// client.properties that relies on Java's default mechanism and on KRB5_CONFIG; the target by YAML, with TLS.
func TestLogin_KerberosTicketsExpireUnderTraffic(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	east := kafkatest.StartKDC(t, kafkatest.KDCOptions{Realm: "EAST.TEST", Lifetime: 9 * time.Second})
	west := kafkatest.StartKDC(t, kafkatest.KDCOptions{Realm: "WEST.TEST", Lifetime: 9 * time.Second})
	target := west.Broker(t, "kafka", 3*time.Second)
	target.Security.TLS, target.Proxied = true, true
	cs := kafkatest.StartAll(t, east.Broker(t, "broker", 3*time.Second), target)
	src, dst := cs[0], cs[1]
	dst.Proxy(1).Delay(20 * time.Millisecond) // so that produce requests are in flight when a session ends
	dir, eastKeytab, westKeytab := t.TempDir(), east.Keytab(t, "lockstep"), west.Keytab(t, "lockstep")
	properties, krb5 := filepath.Join(dir, "client.properties"), filepath.Join(dir, "krb5.conf")
	replaceFile(t, krb5, kafkatest.Krb5Conf(east, west))
	replaceFile(t, properties, kerberosProperties("", "SASL_PLAINTEXT", "broker", eastKeytab, east.Realm))

	topics := []string{ // for plain, transactional and keyed traffic
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 3}), kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 2}), kafkatest.Topic(t, src),
	}
	cfg := linkBetween(src, dst, topics)
	cfg.primaryMore = fmt.Sprintf(", properties: %q", properties)
	cfg.backupMore = fmt.Sprintf(", tls: {ca_file: %q}, sasl: {mechanism: gssapi, principal: lockstep, keytab_file: %q, krb5_conf_file: %q}",
		dst.Certs().CAFile, westKeytab, west.ConfFile)
	s := newService(t, cfg)
	s.env = append(s.env, "KRB5_CONFIG="+krb5)
	s.repeats = 50 // each client reports the outage
	x := startTraffic(t, src, topics, seeded(t)).dense()
	s.start()
	was := s.opened(src, topics...)
	logins := func(more int) {
		t.Helper()
		const issued = "}, lockstep@WEST.TEST for krbtgt/"
		want := west.Logged(issued) + more
		kafkatest.Eventually(t, 2*time.Minute, func() (bool, string) { return west.Logged(issued) >= want, fmt.Sprint(west.Logged(issued), " logins") })
	}
	logins(1)
	west.Admin(t, "ktadd", "-k", westKeytab, "lockstep") // the old key is void from now on
	logins(3)
	x.paused(func() {
		s.equal(src, dst, topics...)
		s.undisturbed(src, was, false, topics...)
		dense(t, src, dst, topics[0])
	})

	t.Log("a KDC is down for longer than a ticket lasts")
	west.Stop(t)
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		return strings.Contains(s.now().log(), `with GSSAPI failed (no KDC of the realm WEST.TEST is reachable`), tail(s.now().log(), 10)
	})
	west.Start(t)
	logins(2)
	x.end()
	s.equal(src, dst, topics...)
	succeeds(t, s.env, "verify", "--config", s.file)
	s.stop()

	t.Log("MirrorMaker 2's file logs in, and so does its import")
	mm2, imported := filepath.Join(dir, "mm2.properties"), filepath.Join(dir, "imported.yaml")
	replaceFile(t, mm2, fmt.Sprintf("clusters=east,west\neast->west.enabled=true\nreplication.factor=1\nsasl.mechanism=GSSAPI\n"+
		"east.bootstrap.servers=%s\nwest.bootstrap.servers=%s\nwest.ssl.truststore.location=%s\n", src.Brokers()[0], dst.Brokers()[0], dst.Certs().CAFile)+
		kerberosProperties("east.", "SASL_PLAINTEXT", "broker", eastKeytab, east.Realm)+kerberosProperties("west.", "SASL_SSL", "kafka", westKeytab, west.Realm))
	succeeds(t, s.env, "validate", "--mm2", mm2, "--api.listen", s.conf.listen)
	replaceFile(t, imported, lockstep(t, "import", "mm2", mm2).want(t, 0).stdout)
	succeeds(t, s.env, "validate", "--config", imported, "--api.listen", s.conf.listen)
}

func kerberosProperties(prefix, protocol, service, keytab, realm string) string {
	return fmt.Sprintf(`%[1]ssecurity.protocol=%[2]s
%[1]ssasl.kerberos.service.name=%[3]s
%[1]ssasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required \
  useKeyTab=true storeKey=true keyTab=%[4]q principal="lockstep@%[5]s";
`, prefix, protocol, service, keytab, realm)
}

// succeeds runs a command with further environment variables.
func succeeds(t *testing.T, env []string, args ...string) {
	t.Helper()
	p := startProcess(t, filepath.Join(t.TempDir(), "command.log"), env, args...)
	if code, ended := p.wait(copyPatience); !ended || code != 0 {
		t.Errorf("%s: exit code %d\n%s", args, code, p.log())
	}
}
