package cli

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/config"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/feature/archive"
	"lockstep/internal/test/kafkatest"
)

// fullConfig uses every feature that has metrics, and has a planted value wherever a secret can be. No link uses the clusters
// after the first two: they hold the keys that exclude each other.
const fullConfig = `node: {data_dir: $DIR}
api:
  listen: $API
  tokens: [{name: root, role: admin, token: hunter2-admin-token}, {name: guest, role: viewer, token: hunter2-viewer-token}]
cluster: {listen: $PEER, peers: ["n1=$PEER"], secret: hunter2-hunter2-hunter2-hunter2-hunter2}
hooks: {before_failover: [echo, hunter2], after_failover: [sh, -c, "echo hunter2; exit 1"]}
snapshots: {every: 1h, clusters: [a]}
archives: [{name: vault, source: a, url: $DIR/vault, key: $ARCHIVE_KEY, transactions: whole, topics: {include: [orders]}}]
clusters:
  a: {brokers: [$SOURCE], schema_registry: {url: $REGISTRY_A, username: ann, password: "file:$DIR/password"}}
  b: {brokers: [$TARGET], schema_registry: {url: $REGISTRY_B, token: hunter2}}
  scram:
    brokers: [$UNUSED]
    sasl: {mechanism: scram-sha-512, username: ann, password: hunter2}
    tls: {ca_pem: hunter2, cert_pem: hunter2, key_pem: "-----BEGIN PRIVATE KEY-----\nhunter2\n-----END PRIVATE KEY-----", key_password: hunter2}
  token:
    brokers: [$UNUSED]
    sasl: {mechanism: oauthbearer, token: hunter2, extensions: [pool=hunter2]}
    tls: {truststore_file: $DIR/password, truststore_password: hunter2, keystore_file: $DIR/password, keystore_password: hunter2}
  oauth:
    brokers: [$UNUSED]
    sasl: {mechanism: oauthbearer, token_url: "https://$UNUSED/token?key=a hunter2", client_id: ann, client_secret: hunter2, token_ca_pem: hunter2, token_ca_password: hunter2}
    schema_registry:
      url: https://$UNUSED
      oauth: {token_url: "https://$UNUSED/token?key=a hunter2", client_id: ann, client_secret: hunter2, token_ca_pem: hunter2, token_ca_password: hunter2}
  signed:
    brokers: [$UNUSED]
    sasl: {mechanism: oauthbearer, token_url: "https://$UNUSED", client_id: ann, assertion_key_pem: hunter2, assertion_key_password: hunter2,
      token_cert_pem: hunter2, token_key_pem: hunter2, token_key_password: hunter2}
    schema_registry:
      url: https://$UNUSED
      oauth: {token_url: "https://$UNUSED", client_id: ann, assertion_key_pem: hunter2, assertion_key_password: hunter2,
        token_cert_pem: hunter2, token_key_pem: hunter2, token_key_password: hunter2}
  asserted:
    brokers: [$UNUSED]
    sasl: {mechanism: oauthbearer, token_url: "https://$UNUSED", assertion: hunter2, token_keystore_file: $DIR/password, token_keystore_password: hunter2}
    schema_registry:
      url: https://$UNUSED
      oauth: {token_url: "https://$UNUSED", assertion: hunter2, token_keystore_file: $DIR/password, token_keystore_password: hunter2}
  iam:
    brokers: [$UNUSED]
    tls: {}
    sasl: {mechanism: aws-msk-iam, region: eu-central-1, role_arn: "arn:aws:iam::1:role/r", external_id: hunter2}
links:
  - {name: dr, source: a, target: b, offsets: preserve, transactions: whole, topics: {include: [orders, refunds]}, schemas: {sync: true}, verify: {every: 1h}}
  - name: qa
    purpose: staging
    source: a
    target: b
    topics: {include: [users]}
    mask_key: hunter2-hunter2-hunter2
    rules: [{topics: [users], keep: 'value.name != "hunter2"', strict: true, allow: [key as any, value as any, headers as any], mask: [{field: value.name, with: constant, value: hunter2}, {field: key, with: hash}, {field: value.**.no, with: remove}]}]
`

// fullNode is a process that runs fullConfig.
type fullNode struct {
	src, dst     *kafkatest.Fake
	file         string
	process      *exec.Cmd
	admin, guest []string // flags of commands
}

func startFullNode(t *testing.T) *fullNode {
	t.Helper()
	n, password := &fullNode{}, clitest.TempFile(t, "password", planted)
	n.src, n.dst = kafkatest.FakePair(t)
	for _, topic := range []string{"orders", "refunds", "users"} {
		kafkatest.Topic(t, n.src, kafkatest.TopicOptions{Name: topic, Partitions: 1})
		for _, value := range []string{`{"name":"hunter2"}`, `{"name":"hunter2b","raw":"<a>hunter2</a>"}`, "hunter2 is no JSON"} {
			kafkatest.Produce(t, n.src, topic, 0, []*kgo.Record{{Key: []byte(planted), Value: []byte(value), Headers: []kgo.RecordHeader{{Key: planted, Value: []byte(planted)}}}})
		}
	}
	offsets := kadm.Offsets{}
	offsets.Add(kadm.Offset{Topic: "orders", At: 1, LeaderEpoch: -1, Metadata: planted})
	if err := kadm.NewClient(n.src.Admin()).CommitAllOffsets(t.Context(), "billing", offsets); err != nil {
		t.Fatal(err)
	}
	from, to := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{}), kafkatest.NewRegistry(t, kafkatest.RegistryOptions{})
	from.Register("orders-value", kafkatest.RegistrySchema{Schema: `"string"`})
	values := map[string]string{"DIR": filepath.Dir(password), "API": kafkatest.Address(t), "PEER": kafkatest.Address(t), "UNUSED": kafkatest.Address(t),
		"SOURCE": n.src.Brokers()[0], "TARGET": n.dst.Brokers()[0], "REGISTRY_A": from.URL, "REGISTRY_B": to.URL}
	key, _, _ := archive.GenerateKey()
	values["ARCHIVE_KEY"] = fmt.Sprintf("%q", "# "+planted+"\n"+key)
	n.file = clitest.TempFile(t, "lockstep.yaml", os.Expand(fullConfig, func(name string) string { return values[name] }))
	n.admin = []string{"-c", n.file, "--token-file", clitest.TempFile(t, "admin", "hunter2-admin-token")}
	n.guest = []string{"-c", n.file, "--token-file", clitest.TempFile(t, "guest", "hunter2-viewer-token")}
	n.process = exec.CommandContext(t.Context(), os.Args[0], "run", "-c", n.file)
	n.process.Env, n.process.Stderr = append(os.Environ(), "PLANTED="+planted), t.Output()
	if err := n.process.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = n.process.Wait() }) // it is killed
	return n
}

// await repeats a command until its output has all the texts.
func (n *fullNode) await(t *testing.T, line string, texts ...string) {
	t.Helper()
	lockstep(t).With(n.admin...).Await(time.Minute, line, func(o clitest.Output) bool {
		return !slices.ContainsFunc(texts, func(s string) bool { return !strings.Contains(o.Text(), s) })
	})
}

// One process serves all parts, since its start takes most of the time.
func TestFullNode_MetricsPassPromtoolAndBundlesHaveNoSecret(t *testing.T) {
	t.Parallel()
	kafkatest.RequireTool(t, "promtool")
	n := startFullNode(t)
	everySecretIsPlanted(t, n.file)
	n.await(t, "status -o json", `"copying": 2`, `"unreadable": 1`, `"synced": 1`, `"versions": 1`)
	n.await(t, "status", "ARCHIVE", "writing")
	n.await(t, "drill run dr", "cleanup")
	kafkatest.Produce(t, n.dst, "orders", 0, []*kgo.Record{{Value: []byte(planted + " of another producer")}})
	kafkatest.Produce(t, n.src, "orders", 0, []*kgo.Record{{Value: []byte(planted)}})
	n.await(t, "verify dr", "extra")
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		absent := absentMetrics(t, supportBundle(t, n.guest...)["metrics.txt"])
		return len(absent) == 0, fmt.Sprint("no series of ", absent)
	})
	n.await(t, "failover run dr --topics refunds --force --yes", planted)

	files := supportBundle(t, append(n.admin, "--cpu-seconds", "1")...)
	ofLinks := map[string]string{"link-dr/lanes.json": "refunds", "link-dr/groups.json": "billing", "link-dr/topics.json": "orders", "link-dr/gaps.json": "[]",
		"link-dr/failovers.json": "hook_after", "link-dr/drills.json": `"check": "records"`, "link-qa/lanes.json": "users", "config.yaml": "field: value.name"}
	wantFiles(t, files, ofLinks)
	wantFiles(t, files, map[string]string{"index.json": `"missing": []`, "link-qa/lanes.json": "unreadable", "profiles/cpu.pprof": "nanoseconds",
		"profiles/heap.pprof": "inuse_space", "profiles/goroutine.pprof": "lockstep/replicator"})
	mustContain(t, files["status.json"], `"leader": "n1"`, `"kind": "extra"`)
	lint := exec.CommandContext(t.Context(), "promtool", "check", "metrics")
	lint.Stdin = strings.NewReader(files["metrics.txt"])
	if out, err := lint.CombinedOutput(); err != nil {
		t.Errorf("promtool check metrics: %v\n%s", err, out)
	}

	files = supportBundle(t, n.guest...)
	wantFiles(t, files, ofLinks)
	mustContain(t, files["index.json"], `"file": "profiles/heap.pprof"`, "admin")

	valid := clitest.ReadFile(t, n.file)
	clitest.Edit(t, n.file, "mechanism: scram-sha-512", "mechanism: hunter2, password hunter2")
	_ = n.process.Process.Signal(syscall.SIGHUP) // the next line fails without it
	n.await(t, "status -o json", `"faults"`)
	wantFiles(t, supportBundle(t, n.admin...), map[string]string{"status.json": "clusters.*.sasl.mechanism", "index.json": "lockstep.yaml:", "link-dr/lanes.json": "orders"})

	_ = n.process.Process.Kill() // the bundle shows whether it is gone
	_ = n.process.Wait()
	files = supportBundle(t, "-c", clitest.TempFile(t, "lockstep.yaml", valid))
	wantFiles(t, files, ofLinks)
	mustContain(t, files["index.json"], `"links_from": "clusters"`, "no service answers")
}

// absentMetrics returns the documented metrics that have no series, except those that need a fault or a wait.
func absentMetrics(t *testing.T, exposed string) (absent []string) {
	t.Helper()
	page, err := os.ReadFile("../../../docs/http.md")
	if err != nil {
		t.Fatal(err)
	}
	rare := regexp.MustCompile(`_(lanes_limited|gap_records_total|source_topics_gone_total|source_truncations_total|orphaned_records_total|` +
		`throttle_seconds_total|fetch_clients_rebuilt_total|group_alarm|group_skipped_records|group_repeated_records|topic_items|open_transaction_seconds)$`)
	for _, row := range regexp.MustCompile("(?m)^\\| `(lockstep_\\w+)`").FindAllStringSubmatch(string(page), -1) {
		if !rare.MatchString(row[1]) && !strings.Contains(exposed, "# TYPE "+row[1]+" ") {
			absent = append(absent, row[1])
		}
	}
	return absent
}

// everySecretIsPlanted fails for a field of type Secret that has no planted value anywhere in the configuration.
func everySecretIsPlanted(t *testing.T, file string) {
	t.Helper()
	cfg, err := config.Load(config.Source{File: file})
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]bool{}
	var walk func(field string, v reflect.Value)
	walk = func(field string, v reflect.Value) {
		if secret, ok := v.Interface().(config.Secret); ok {
			value, _ := secret.RevealBytes() // fails if it is not set
			found[field] = found[field] || strings.Contains(string(value), planted)
			return
		}
		switch v.Kind() {
		case reflect.Struct:
			for i := range v.NumField() {
				if f := v.Type().Field(i); f.IsExported() {
					walk(v.Type().Name()+"."+f.Name, v.Field(i))
				}
			}
		case reflect.Pointer:
			walk(field, reflect.Zero(v.Type().Elem())) // finds the fields of a section that is not configured
			if !v.IsNil() {
				walk(field, v.Elem())
			}
		case reflect.Slice, reflect.Map:
			walk(field, reflect.Zero(v.Type().Elem()))
			for _, entry := range v.Seq2() {
				walk(field, entry)
			}
		}
	}
	walk("", reflect.ValueOf(cfg))
	for field, ok := range found {
		if !ok {
			t.Errorf("plant a value for %s in fullConfig", field)
		}
	}
	if !found["SASL.Password"] {
		t.Errorf("secrets found: %v", found)
	}
}
