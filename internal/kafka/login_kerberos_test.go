package kafka

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep/config"
	"lockstep/internal/test/kafkatest"
)

func kerberosCluster(t *testing.T, kdc *kafkatest.KDC, brokers []string, principal string) config.Cluster {
	t.Helper()
	return config.Cluster{Name: "dc", Brokers: brokers,
		SASL: &config.SASL{Mechanism: "gssapi", Principal: principal, KeytabFile: kdc.Keytab(t, principal), Krb5ConfFile: kdc.ConfFile}}
}

func TestKerberos_BrokerMustProveItsIdentity(t *testing.T) {
	t.Parallel()
	kdc := kafkatest.StartKDC(t, kafkatest.KDCOptions{})
	kdc.Keytab(t, "kafka/127.0.0.1")
	unsigned := append([]byte{5, 4, 1, 0xff, 0, 12}, make([]byte, 26)...)
	brokers := saslBroker(t, "GSSAPI", func([]byte) ([]byte, error) { return unsigned, nil })
	failsSaying(t, kerberosCluster(t, kdc, brokers, "pat"), `principal "pat" with GSSAPI`, "did not prove that it is kafka/127.0.0.1@EXAMPLE.TEST")
}

// aliasOptions lead every name to loopback, as an alias of localhost would.
func aliasOptions() Options {
	return Options{Timeout: 15 * time.Second, Dialer: func(ctx context.Context, network, addr string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, strings.Replace(addr, "alias.test", "127.0.0.1", 1))
	}}
}

func aliasOf(brokers []string) []string {
	return []string{strings.Replace(brokers[0], "127.0.0.1", "alias.test", 1)}
}

//lockstep:race
func TestKerberos_BootstrapAlias(t *testing.T) {
	t.Parallel()
	kdc := kafkatest.StartKDC(t, kafkatest.KDCOptions{})
	unsigned := append([]byte{5, 4, 1, 0xff, 0, 12}, make([]byte, 26)...) // the error then names the ticket that was sent
	cfg := kerberosCluster(t, kdc, aliasOf(saslBroker(t, "GSSAPI", func([]byte) ([]byte, error) { return unsigned, nil })), "pat")
	for _, c := range []struct{ add, conf, want string }{
		{"", "", "does not know the service principal kafka/alias.test@EXAMPLE.TEST; for its canonical name, the KDC does not know the service principal kafka/localhost@"},
		{"kafka/localhost", "", "did not prove that it is kafka/localhost@"},
		{"", "dns_canonicalize_hostname = false", "does not know the service principal kafka/alias.test@EXAMPLE.TEST)"},
		{"kafka/alias.test", "", "did not prove that it is kafka/alias.test@"},
	} {
		if c.add != "" {
			kdc.Keytab(t, c.add)
		}
		cfg.SASL.Krb5ConfFile = write(t, t.TempDir(), "krb5.conf", []byte(kafkatest.Krb5Conf(kdc)+"[libdefaults]\n"+c.conf))
		if err := ping(t, cfg, aliasOptions()); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%v, want %q", err, c.want)
		}
	}
}

func TestReal_Kerberos(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	kdc := kafkatest.StartKDC(t, kafkatest.KDCOptions{})
	brokers := kafkatest.Start(t, kdc.Broker(t, "kafka", time.Hour)).Brokers()

	t.Run("many connections share one ticket", func(t *testing.T) {
		c := dialConfig(t, kerberosCluster(t, kdc, brokers, "many/host@EXAMPLE.TEST"), Options{})
		if err := logIn(t, c); err != nil {
			t.Fatal(err)
		}
		kdc.Stop(t)
		defer kdc.Start(t)
		var wg sync.WaitGroup
		for range 200 {
			wg.Go(func() {
				if err := logIn(t, c); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		if who, err := c.Principal(); who != "User:many" || err != nil {
			t.Errorf("Principal = %q, %v", who, err)
		}
	})
	t.Run("an alias as bootstrap address", func(t *testing.T) {
		if err := ping(t, kerberosCluster(t, kdc, aliasOf(brokers), "aliased"), aliasOptions()); err != nil {
			t.Error(err)
		}
	})
	t.Run("each encryption type", func(t *testing.T) {
		kdc.Admin(t, "setstr", "krbtgt/"+kdc.Realm, "session_enctypes", "aes")
		for _, name := range []string{"aes256-sha1", "aes128-sha1", "aes256-sha2", "aes128-sha2"} {
			cfg := kerberosCluster(t, kdc, brokers, name)
			kdc.Admin(t, "ktadd", "-k", cfg.SASL.KeytabFile, "-e", name, name)
			cfg.SASL.Krb5ConfFile = write(t, t.TempDir(), "krb5.conf", []byte(kafkatest.Krb5Conf(kdc)+"[libdefaults]\npermitted_enctypes = "+name))
			if err := ping(t, cfg, Options{}); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	})
	t.Run("an outdated keytab is not sent again, and a new one is used", func(t *testing.T) {
		cfg := kerberosCluster(t, kdc, brokers, "rotated")
		kdc.Admin(t, "cpw", "-randkey", "rotated")
		failsSaying(t, cfg, "keytab is probably outdated", "clusters.dc.sasl.keytab_file")
		c := dialConfig(t, cfg, Options{})
		checkNotAuthorized(t, logIn(t, c))
		kdc.Stop(t) // a further request would change the error
		began := time.Now()
		kafkatest.Eventually(t, time.Minute, func() (bool, string) {
			err := logIn(t, c)
			return time.Since(began) > 3*time.Second && strings.Contains(fmt.Sprint(err), "outdated"), fmt.Sprint(err)
		})
		kdc.Start(t)
		kdc.Admin(t, "ktadd", "-k", cfg.SASL.KeytabFile, "rotated")
		kafkatest.Eventually(t, 15*time.Second, func() (bool, string) { err := logIn(t, c); return err == nil, fmt.Sprint(err) })
	})
	t.Run("a ticket that the broker rejects is replaced", func(t *testing.T) {
		kdc.Keytab(t, "kafka/127.0.0.1") // not the broker's, and tried first
		c := dialConfig(t, kerberosCluster(t, kdc, brokers, "misled"), Options{})
		checkNotAuthorized(t, logIn(t, c))
		kdc.Admin(t, "delprinc", "kafka/127.0.0.1")
		kafkatest.Eventually(t, time.Minute, func() (bool, string) { err := logIn(t, c); return err == nil, fmt.Sprint(err) })
	})
	t.Run("wrong service", func(t *testing.T) {
		cfg := kerberosCluster(t, kdc, brokers, "pat")
		cfg.SASL.ServiceName = "hdfs"
		failsSaying(t, cfg, "does not know the service principal hdfs/localhost@EXAMPLE.TEST", "clusters.dc.sasl.service_name")
		kdc.Keytab(t, "hdfs/localhost")
		failsSaying(t, cfg, "SASL_AUTHENTICATION_FAILED", "clusters.dc.sasl.service_name (hdfs)")
	})
	t.Run("wrong clock, then no KDC", func(t *testing.T) {
		late := kafkatest.StartKDC(t, kafkatest.KDCOptions{ClockOffset: -time.Hour})
		cfg := kerberosCluster(t, late, brokers, "pat")
		failsSaying(t, cfg, "clock is 1h0m0s ahead of the KDC's", "NTP")
		late.Stop(t)
		failsSaying(t, cfg, "is reachable at "+late.Addr, "clusters.dc.sasl.krb5_conf_file")
	})
}
