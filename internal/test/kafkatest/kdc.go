package kafkatest

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// KDCOptions describe a realm.
type KDCOptions struct {
	Realm       string        // default EXAMPLE.TEST
	Lifetime    time.Duration // of tickets, renewals included; default one hour
	ClockOffset time.Duration // how far the KDC's clock is ahead
	UDPOnly     bool
	Conf        string // further sections of the KDC's own configuration
}

// KDC is MIT's key distribution center for one realm, on loopback. Principals require pre-authentication.
type KDC struct {
	Realm, Addr string
	ConfFile    string // a krb5.conf for clients

	dir    string
	offset time.Duration
	proc   *process
}

const kdcConf = `[libdefaults]
default_realm = %[1]s
dns_lookup_kdc = false
dns_canonicalize_hostname = false
[kdcdefaults]
kdc_listen = %[2]s
kdc_tcp_listen = "%[3]s"
[realms]
%[1]s = {
database_name = %[4]s/principal
key_stash_file = %[4]s/stash
max_life = %[5]d
max_renewable_life = %[5]d
default_principal_flags = +preauth
}
[dbmodules]
db_module_dir = %[6]s
[logging]
default = STDERR
`

// StartKDC starts a KDC that stops with the test. It skips the test as Require does.
func StartKDC(t testing.TB, o KDCOptions) *KDC {
	t.Helper()
	k := &KDC{Realm: cmp.Or(o.Realm, "EXAMPLE.TEST"), Addr: Address(t), dir: t.TempDir(), offset: o.ClockOffset}
	k.ConfFile = k.path("krb5.conf")
	tcp := k.Addr
	if o.UDPOnly {
		tcp = ""
	}
	if err := writeFiles(map[string][]byte{
		k.path("kdc.conf"): append(fmt.Appendf(nil, kdcConf, k.Realm, k.Addr, tcp, k.dir, int(cmp.Or(o.Lifetime, time.Hour).Seconds()), kdcModules(t)), o.Conf...),
		k.ConfFile:         []byte(Krb5Conf(k)),
	}); err != nil {
		t.Fatal(err)
	}
	execute(t, "", "env", k.command("kdb5_util", "create", "-s", "-P", Nonce(16))...)
	t.Cleanup(func() { k.Stop(t) })
	k.Start(t)
	return k
}

// kdcModules returns the directory of the database module that .ci/tools has unpacked. An installed KDC finds its own.
func kdcModules(t testing.TB) string {
	t.Helper()
	RequireTool(t, "kadmin.local")
	program, err := exec.LookPath("kadmin.local")
	if err == nil {
		program, err = filepath.EvalSymlinks(program)
	}
	if err != nil {
		t.Fatal(err)
	}
	found, _ := filepath.Glob(filepath.Join(filepath.Dir(program), "usr/lib/*/krb5/plugins/kdb"))
	return cmp.Or(append(found, filepath.Dir(program))...)
}

// Krb5Conf returns a client's configuration for these realms, of which the first is the default. It searches DNS for no KDC.
func Krb5Conf(kdcs ...*KDC) string {
	var b strings.Builder
	fmt.Fprintf(&b, "[libdefaults]\ndefault_realm = %s\ndns_lookup_kdc = false\ndns_lookup_realm = false\n[realms]\n", kdcs[0].Realm)
	for _, k := range kdcs {
		fmt.Fprintf(&b, "%s = {\nkdc = %s\n}\n", k.Realm, k.Addr)
	}
	return b.String()
}

// Start starts a stopped KDC, and waits until it listens.
func (k *KDC) Start(t testing.TB) {
	t.Helper()
	const ready = "commencing operation"
	before := k.Logged(ready)
	var err error
	argv := append([]string{"env"}, k.command("krb5kdc", "-n", "-T", fmt.Sprint(int(k.offset.Seconds())))...)
	k.proc, err = startProcess(k.path("log"), argv...)
	if err != nil {
		t.Fatal(err)
	}
	Eventually(t, 15*time.Second, func() (bool, string) { return k.Logged(ready) > before, tail(k.path("log"), 20) })
}

// Stop kills the KDC.
func (k *KDC) Stop(t testing.TB) {
	t.Helper()
	if k.proc == nil {
		return
	}
	if err := k.proc.kill(); err != nil {
		t.Error(err)
	}
}

// Admin runs one command of kadmin.
func (k *KDC) Admin(t testing.TB, args ...string) {
	t.Helper()
	execute(t, "", "env", k.command("kadmin.local", args...)...)
}

// Keytab creates a principal and returns its keytab. The options are those of ktadd.
func (k *KDC) Keytab(t testing.TB, principal string, options ...string) string {
	t.Helper()
	file := k.path(Nonce(8) + ".keytab")
	k.Admin(t, "addprinc", "-randkey", principal)
	k.Admin(t, append(append([]string{"ktadd", "-k", file}, options...), principal)...)
	return file
}

// Logged returns how often the KDC's log has a text.
func (k *KDC) Logged(text string) int {
	log, _ := os.ReadFile(k.path("log")) // absent before the first start
	return strings.Count(string(log), text)
}

// Broker creates the principal service/localhost, and returns the options of a cluster that requires GSSAPI with it. Its broker
// closes a connection that has not logged in again when the session expires.
func (k *KDC) Broker(t testing.TB, service string, session time.Duration) Options {
	t.Helper()
	principal := service + "/localhost@" + k.Realm
	return Options{Security: Security{SASL: "GSSAPI"}, krb5Conf: k.ConfFile, Properties: map[string]string{
		"connections.max.reauth.ms":  fmt.Sprint(session.Milliseconds()),
		"sasl.kerberos.service.name": service,
		"listener.name.client.gssapi.sasl.jaas.config": fmt.Sprintf(
			"com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true isInitiator=false keyTab=%q principal=%q;",
			k.Keytab(t, principal, "-e", "aes256-sha1,aes128-sha1,aes256-sha2,aes128-sha2"), principal),
	}}
}

func (k *KDC) path(name string) string { return filepath.Join(k.dir, name) }

// command returns the arguments of env for a program that must not read the machine's own configuration.
func (k *KDC) command(program string, args ...string) []string {
	return append([]string{"KRB5_CONFIG=" + k.path("kdc.conf"), "KRB5_KDC_PROFILE=" + k.path("kdc.conf"), "KRB5CCNAME=MEMORY:", program}, args...)
}
