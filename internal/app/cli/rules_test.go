package cli

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// stagingFile writes the configuration of a staging link whose target is unreachable.
func stagingFile(t *testing.T, src kafkatest.Target, sourceKeys, rules string) string {
	t.Helper()
	text := fmt.Sprintf(`clusters: {prod: {brokers: [%q]%s}, staging: {brokers: [%q]}}
links:
  - name: staging
    purpose: staging
    source: prod
    target: staging
    topics: {include: [".*"], rename: "s.{topic}"}
    mask_key: 0123456789abcdef
    unmasked: [catalog]
    rules: %s
`, src.Brokers()[0], sourceKeys, kafkatest.Address(t), rules)
	return clitest.TempFile(t, "lockstep.yaml", text)
}

// personalSource has personal data, marked "secret", in every topic. Partition 1 of users ends with an aborted transaction.
func personalSource(t *testing.T) *kafkatest.Fake {
	t.Helper()
	src := kafkatest.NewFake(t)
	values := func(texts ...string) (out []*kgo.Record) {
		for _, text := range texts {
			out = append(out, &kgo.Record{Key: []byte("k"), Value: []byte(text), Headers: []kgo.RecordHeader{{Key: "ip", Value: []byte("secret")}, {Key: "t\x1b", Value: []byte("\xff\x1b")}}})
		}
		return out
	}
	for _, topic := range []string{"users", "catalog", "payments", "broken"} {
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: topic, Partitions: 2, Configs: map[string]string{"cleanup.policy": "delete"}})
	}
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "accounts", Configs: map[string]string{"cleanup.policy": "compact"}})
	kafkatest.Produce(t, src, "users", 0, values(`{"country":"FR","email":"secret","note":"secret"}`))
	kafkatest.Produce(t, src, "users", 1, values(`{"country":"DE","email":"secret","n":123456789012345678901234567890,"c":"`+"\u009b"+`"}`))
	kafkatest.Produce(t, src, "users", 1, values("secret", "secret", "secret"), kafkatest.ProduceOptions{Txn: kafkatest.Abort})
	for _, topic := range []string{"catalog", "payments", "broken"} {
		kafkatest.Produce(t, src, topic, 0, values("secret"))
	}
	return src
}

func TestRulesTest_ShowsOnlyWhatWouldArrive(t *testing.T) {
	t.Parallel()
	file := stagingFile(t, personalSource(t), "", `
      - topics: [users, user]
        keep: value.country == "DE"
        strict: true
        allow: [key as any, value as any, headers as any]
        mask: [{field: value.email, with: constant, value: x}, {field: value.emial, with: remove, optional: true}, {field: headers.ip, with: remove}]
      - {topics: [broken], on_error: drop, strict: true, allow: [value.id]}`)
	out, errs, code := lockstep(t).Run("rules", "test", "staging", "--records", "2", "-c", file)
	for _, want := range []string{
		"users → s.users: rules[0], 2 records read: 1 kept, 1 filtered", "partition 1, source offset 0",
		`value  {"country":"DE","email":"x","n":123456789012345678901234567890,"c":"\x9b"}`, `header "t\x1b": "\\xff\\x1b"`,
		"warning: mask value.emial matched nothing in 1 kept record", "1 dropped", "cannot read the value",
		"catalog → s.catalog: copied unmasked", "payments: not copied: no rule matches it", `rules[0].topics "user" matches no selected topic`,
	} {
		if !strings.Contains(out, want) {
			t.Errorf("the output lacks %s", want)
		}
	}
	asJSON, _, _ := lockstep(t).Run("rules", "test", "--topic", "users", "-o", "json", "-c", file)
	if all := out + errs + asJSON; t.Failed() || code != ui.ExitOK || strings.Contains(all, "secret") || strings.ContainsAny(all, "\x1b\u009b") || strings.Contains(out, "mask value.email ") {
		t.Fatalf("exit code %d:\n%s", code, all)
	}
	var got struct {
		Topics []struct {
			Outcomes map[string]int
			Records  []struct{ Value struct{ Email string } }
		}
	}
	if err := json.Unmarshal([]byte(asJSON), &got); err != nil || len(got.Topics) != 1 || len(got.Topics[0].Records) != 1 ||
		got.Topics[0].Records[0].Value.Email != "x" || !maps.Equal(got.Topics[0].Outcomes, map[string]int{"kept": 1, "filtered": 1}) {
		t.Errorf("%v:\n%s", err, asJSON)
	}
}

//lockstep:race
func TestRulesTest_ShowsAvroAndProtobufDecoded(t *testing.T) {
	t.Parallel()
	src, registry := kafkatest.NewFake(t), kafkatest.NewRegistry(t, kafkatest.RegistryOptions{})
	for topic, c := range map[string]struct {
		schema kafkatest.RegistrySchema
		body   string
	}{
		"avro": {kafkatest.RegistrySchema{Schema: `{"type":"record","name":"U","fields":[{"name":"email","type":"string"},{"name":"score","type":"float"}]}`},
			"\x0csecret\x00\x00\xc0\x7f"},
		"protobuf": {kafkatest.RegistrySchema{Type: "PROTOBUF", Schema: `syntax = "proto3"; message U { string email = 1; float score = 2; }`},
			"\x00\x0a\x06secret\x15\x00\x00\xc0\x7f"},
	} {
		frame := binary.BigEndian.AppendUint32([]byte{0}, uint32(registry.Register(topic+"-value", c.schema)))
		kafkatest.Produce(t, src, kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: topic}), 0, []*kgo.Record{{Value: append(frame, c.body...)}})
	}
	file := stagingFile(t, src, ", schema_registry: {url: "+registry.URL+"}", `
      - {topics: [avro], format: avro, strict: true, allow: [key as any, value as any, headers as any], mask: [{field: value.email, with: last, n: 2}]}
      - {topics: [protobuf], format: protobuf, strict: true, allow: [key as any, value as any, headers as any], mask: [{field: value.email, with: last, n: 2}]}`)
	out, errs, code := lockstep(t).Run("rules", "test", "-c", file)
	if code != ui.ExitOK || strings.Count(out, `value  {"email":"****et","score":"NaN"}`) != 2 || strings.Contains(out, "warning") {
		t.Errorf("exit code %d:\n%s%s", code, out, errs)
	}
}

func TestStagingLink_CommandsThatFail(t *testing.T) {
	t.Parallel()
	file := stagingFile(t, personalSource(t), "", `[{topics: [broken, accounts], strict: true, allow: [key as any, value as any, headers as any], mask: [{field: key, with: remove}, {field: value.a, with: remove}]}]`)
	for line, want := range map[string]struct {
		code int
		text string
	}{
		"rules test --topics broken":   {ui.ExitFailed, "1 would stop the lane"},
		"rules test --topics accounts": {ui.ExitFailed, "its key can only be hashed"},
		"rules test --topics nothing":  {ui.ExitUsage, "matches no topic"},
		"rules test --records 0":       {ui.ExitUsage, "want 1 to 100,000"},
		"rules test other":             {ui.ExitUsage, `no link "other"`},
		"run --adopt":                  {ui.ExitUsage, "adopts no existing copy"},
		"failover run --force --yes":   {ui.ExitRefused, "purpose: staging"},
		"failover abort --dry-run":     {ui.ExitRefused, "purpose: staging"},
		"failback run --yes":           {ui.ExitRefused, "purpose: staging"},
		"drill run":                    {ui.ExitRefused, "purpose: staging"},
	} {
		args := append(strings.Fields(line), "-c", file)
		if out, errs, code := lockstep(t).Run(args...); code != want.code || !strings.Contains(out+errs, want.text) || strings.Contains(out+errs, "secret") {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s%s", line, code, want.code, want.text, out, errs)
		}
	}
}

// Changing the purpose back does not make masked mirrors a standby.
func TestFailoverPlan_MaskedMirrorsAreNotSafe(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.FakePair(t)
		topic, node := kafkatest.Topic(t, src), servicetest.Configure(t, src, dst, "")
		kafkatest.Produce(t, src, topic, 0, []*kgo.Record{{Value: []byte(`{"email":"a"}`)}})
		run := func(keys string, args ...string) string {
			t.Helper()
			node.WriteConfig("  - {name: l, source: a, target: b, topics: {include: ['.*']}" + keys + "}\n")
			out, errs, code := lockstep(t).For(node).Run(args...)
			if args[0] == "run" && code != ui.ExitOK {
				t.Fatalf("exit code %d: %s", code, errs)
			}
			return out + errs
		}
		run(", purpose: staging, rules: [{topics: ['.*'], strict: true, allow: [key as any, value as any, headers as any], mask: [{field: value.email, with: remove}]}]", "run", "--once")
		for _, when := range []string{"before", "after"} {
			if plan := run("", "failover", "plan"); !strings.Contains(plan, "safe: no") || !strings.Contains(plan, "filtered, masked") {
				t.Errorf("%s the link ran as a standby:\n%s", when, plan)
			}
			kafkatest.Produce(t, src, topic, 0, []*kgo.Record{{Value: []byte(`{"email":"b"}`)}})
			run("", "run", "--once")
		}
	})
}

//lockstep:race
func TestDemoStaging_HoldsEveryCheck(t *testing.T) {
	t.Parallel()
	mustContain(t, lockstep(t).Want(ui.ExitOK, "demo", "staging", "--once").Stdout, "2 kept, 1 filtered", "Every check held")
}
