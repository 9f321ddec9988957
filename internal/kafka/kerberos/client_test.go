package kerberos

import (
	"encoding/base64"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

const broker = "b1.shop.test"

func write(t *testing.T, file, text string) string {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func tempFile(t *testing.T, text string) string {
	t.Helper()
	return write(t, filepath.Join(t.TempDir(), "file"), text)
}

func read(t *testing.T, file string) string {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// ticketOf logs in, and gets a ticket for the broker.
func ticketOf(t *testing.T, name, keytab, conf string) (*Ticket, error) {
	t.Helper()
	c, err := Load(name, keytab, tempFile(t, conf))
	if err != nil {
		return nil, err
	}
	granting, err := c.LogIn(t.Context())
	if err != nil {
		return nil, err
	}
	return granting.ServiceTicket(t.Context(), "kafka", strings.ToUpper(broker)+".")
}

func wantError(t *testing.T, err error, part Part, says string) {
	t.Helper()
	if err == nil || PartOf(err) != part || !strings.Contains(err.Error(), says) {
		t.Errorf("got part %d: %v\nwant part %d: %s", PartOf(err), err, part, says)
	}
}

//lockstep:race
func TestClient_NamesTheCause(t *testing.T) {
	t.Parallel()
	kdc := kafkatest.StartKDC(t, kafkatest.KDCOptions{})
	conf, keytabs := kafkatest.Krb5Conf(kdc), map[string]string{}
	for name, change := range map[string]string{
		"pat": "getprinc", "outdated": "cpw -randkey", "unchecked": "cpw -randkey", "deleted": "delprinc", "locked": "modprinc -allow_tix",
	} {
		keytabs[name] = kdc.Keytab(t, name)
		kdc.Admin(t, append(strings.Fields(change), name)...)
	}
	kdc.Admin(t, "modprinc", "-requires_preauth", "unchecked")
	pat := keytabs["pat"]
	for _, c := range []struct {
		name, keytab, conf string
		part               Part
		says               string
	}{
		{"pat", pat, conf, PartService, "does not know the service principal kafka/b1.shop.test@EXAMPLE.TEST"},
		{"outdated", keytabs["outdated"], conf, PartKey, "key of outdated@EXAMPLE.TEST, version 2, is not the KDC's"},
		{"unchecked", keytabs["unchecked"], conf, PartKey, "is not the KDC's"},
		{"deleted", keytabs["deleted"], conf, PartPrincipal, "does not know the principal deleted@EXAMPLE.TEST"},
		{"locked", keytabs["locked"], conf, PartPrincipal, "is locked"},
		{"pat@example.test", pat, conf, PartKeytab, `has no key of pat@example.test, only of "pat@EXAMPLE.TEST"`},
		{"pat", pat + "x", conf, PartKeytab, "no such file"},
		{"pat", tempFile(t, read(t, pat)[:100]), conf, PartKeytab, "damaged"},
		{"pat", tempFile(t, base64.StdEncoding.EncodeToString([]byte(read(t, pat)))), conf, PartKeytab, "base64"},
		{"pat", tempFile(t, "\x05\x04\x00\x0c"), conf, PartKeytab, "is a ticket cache"},
		{"old", kdc.Keytab(t, "old", "-e", "rc4-hmac"), conf, PartKeytab, "no AES key"},
		{"pat", pat, conf + "[libdefaults]\npermitted_enctypes = rc4-hmac", PartConf, "exclude AES"},
		{"pat", pat, strings.Replace(conf, "default_realm", "#", 1), PartPrincipal, "no default_realm"},
		{"pat", pat, strings.Replace(conf, "\nkdc", "\n#", 1), PartConf, "names no kdc for the realm EXAMPLE.TEST"},
		{"pat", pat, strings.Replace(conf, kdc.Addr, "https://"+kdc.Addr, 1), PartConf, "HTTPS"},
		{"pat", pat, strings.Replace(conf, kdc.Addr, kafkatest.Address(t), 1), PartKDC, "no KDC of the realm EXAMPLE.TEST is reachable at 127.0.0.1"},
		{"pat", pat, conf + "[domain_realm]\n.shop.test = OTHER.TEST", PartConf, "has no trust with OTHER.TEST"},
	} {
		_, err := ticketOf(t, c.name, c.keytab, c.conf)
		wantError(t, err, c.part, c.says)
	}
}

func TestClient_NamesAWrongClock(t *testing.T) {
	t.Parallel()
	kdc := kafkatest.StartKDC(t, kafkatest.KDCOptions{ClockOffset: 20 * time.Minute})
	keytab := kdc.Keytab(t, "pat")
	for _, flag := range []string{"+requires_preauth", "-requires_preauth"} {
		kdc.Admin(t, "modprinc", flag, "pat")
		_, err := ticketOf(t, "pat", keytab, kafkatest.Krb5Conf(kdc))
		wantError(t, err, PartClock, "clock is 20m0s behind the KDC's")
	}
}

// The first KDC accepts connections and never responds. The second has only UDP, and a clock that is wrong within the tolerance.
func TestClient_PassesASilentKDC(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", kafkatest.Address(t))
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	kdc := kafkatest.StartKDC(t, kafkatest.KDCOptions{UDPOnly: true, ClockOffset: -3 * time.Minute})
	kdc.Keytab(t, "kafka/"+broker)
	keytab := kdc.Keytab(t, "pat/host")
	kdc.Admin(t, "ktadd", "-k", keytab, "-e", "aes128-sha2", "pat/host") // the older keys stay in the file
	ticket, err := ticketOf(t, "pat/host", keytab, strings.Replace(kafkatest.Krb5Conf(kdc), "\nkdc", "\nkdc = "+silent.Addr().String()+"\nkdc", 1))
	if err != nil {
		t.Fatal(err)
	}
	if left := time.Until(ticket.Expires); left > time.Hour || left < 59*time.Minute {
		t.Errorf("a ticket of one hour expires in %s", left)
	}
}

func TestServiceTicket_CrossesRealms(t *testing.T) {
	t.Parallel()
	const path = "[capaths]\nA.TEST = {\nC.TEST = B.TEST\n}\n"
	placed := func(realm string) string { return "[domain_realm]\n.shop.test = " + realm + "\n" }
	a := kafkatest.StartKDC(t, kafkatest.KDCOptions{Realm: "A.TEST"})
	b := kafkatest.StartKDC(t, kafkatest.KDCOptions{Realm: "B.TEST", Conf: placed("C.TEST")})
	c := kafkatest.StartKDC(t, kafkatest.KDCOptions{Realm: "C.TEST", Conf: path})
	for _, trust := range [][]*kafkatest.KDC{{a, b}, {b, c}} {
		for _, kdc := range trust {
			kdc.Admin(t, "addprinc", "-pw", "shared", "krbtgt/"+trust[1].Realm+"@"+trust[0].Realm)
		}
	}
	c.Keytab(t, "kafka/"+broker)
	keytab := a.Keytab(t, "pat")
	for name, conf := range map[string]string{
		"domain_realm and capaths": kafkatest.Krb5Conf(a, b, c) + placed("C.TEST") + path,
		"default realm":            kafkatest.Krb5Conf(c, a, b) + path,
		"referral":                 kafkatest.Krb5Conf(a, b, c) + placed("B.TEST"),
	} {
		if ticket, err := ticketOf(t, "pat@A.TEST", keytab, conf); err != nil || ticket.server.realm != "C.TEST" {
			t.Errorf("%s: %v", name, err)
		}
	}
}
