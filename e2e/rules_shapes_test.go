package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// An outbox event changes its shape while the link runs under a suggested rule. Connect's own converter reads what arrives.
func TestStaging_OtherShapesAreRemovedAndCounted(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src)
	produce := func(payerType, payer, document string) {
		kafkatest.Produce(t, src, topic, 0, []*kgo.Record{{Value: fmt.Appendf(nil, `{"schema":{"type":"struct","fields":[{"field":"payer",%s},`+
			`{"field":"event","type":"string","name":"io.debezium.data.Json"}]},"payload":{"payer":%s,"event":%q}}`, payerType, payer, document)}})
	}
	produce(`"type":"int64"`, "1001", `{"email":"ada@mail.test","state":"new"}`)
	c := linkBetween(src, dst, []string{topic}, "purpose: staging").complete(t)
	suggested := lockstep(t, "rules", "suggest", c.links[0].name, "-c", c.write(t)).want(t, 0)
	s := serviceWithRules(t, c, strings.Split(suggested.stdout, "\n")...)
	s.start().copied(src, topic)

	produce(`"type":"struct","fields":[{"field":"ada@mail.test","type":"string"}]`, `{"ada@mail.test":"ada@mail.test"}`,
		`{"email":"ada@mail.test","state":{"by":"ada@mail.test"}}`)
	s.copied(src, topic)
	copies := kafkatest.Read(t, dst, topic, 0, false)
	read := kafkatest.NewJavaConverters(t).ReadConnectJSON(t, copies)
	if len(read) != 2 || !strings.Contains(string(read[0].Value), `\"state\":\"new\"`) {
		t.Fatalf("read %d records; the first is %s", len(read), copies[0].Value)
	}
	for _, r := range copies {
		if strings.Contains(string(r.Value), "mail.test") || !strings.Contains(string(r.Value), "@example.com") {
			t.Errorf("arrived: %s", r.Value)
		}
	}
	if n := s.metric("lockstep_rule_entry_records_total", `outcome="other_shape"`); n != 2 {
		t.Errorf("the metric counts %v records, want one for each of two entries", n)
	}
	s.command("status").want(t, 0).says(t, "another shape", "value.payload.event[json].state as string")
	s.command("verify").want(t, 0)
}
