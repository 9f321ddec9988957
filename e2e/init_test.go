package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"lockstep/internal/test/kafkatest"
)

// Each command runs in a directory of its own, and the trust store's path is relative to the properties file.
func TestLogin_InitValidateRun(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	secured := kafkatest.Security{TLS: true, SASL: "SCRAM-SHA-512", Users: map[string]string{"lockstep": "right"}}
	cs := kafkatest.StartAll(t, kafkatest.Options{HeapMB: 400, Security: secured}, kafkatest.Options{HeapMB: 400})
	src, dst := cs[0], cs[1]
	topic := kafkatest.Topic(t, src)
	kafkatest.Produce(t, src, topic, 0, kafkatest.Records(10, 1))
	file, properties := filepath.Join(t.TempDir(), "lockstep.yaml"), filepath.Join(t.TempDir(), "client.properties")
	if err := os.Symlink(src.Access("lockstep").CAFile, filepath.Join(filepath.Dir(properties), "ca.pem")); err != nil {
		t.Fatal(err)
	}
	initWith := func(password string) result {
		text := fmt.Appendf(nil, `bootstrap.servers=%s
security.protocol=SASL_SSL
ssl.truststore.location=ca.pem
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="lockstep" password=%q;`, src.Brokers()[0], password)
		if err := os.WriteFile(properties, text, 0o600); err != nil {
			t.Fatal(err)
		}
		r := lockstep(t, "init", "-c", file, "--source-properties", properties, "--target", dst.Brokers()[0])
		t.Log(r)
		return r
	}
	initWith("wrong").want(t, 1).says(t, "The target responds", "Nothing was written")
	initWith("right").want(t, 0)
	lockstep(t, "validate", "-c", file).want(t, 0)
	lockstep(t, "run", "--once", "-c", file, "--api.listen", kafkatest.Address(t)).want(t, 0)
	kafkatest.MustEqual(t, src, dst, []kafkatest.Pair{{Src: topic, Dst: topic}})
}
