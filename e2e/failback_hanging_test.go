package e2e

import (
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// The commands that a run prints for a hanging transaction. The submatch is their arguments after the address.
var (
	saveCommand  = regexp.MustCompile(`kafka-console-consumer\.sh --bootstrap-server \S+ ([^;\n]+)`)
	abortCommand = regexp.MustCompile(`kafka-transactions\.sh --bootstrap-server \S+ (abort [^;\n]+)`)
)

func TestFailback_NamesAHangingTransactionAndItsAbort(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	cs := kafkatest.StartAll(t, kafkatest.Options{Properties: map[string]string{"transaction.partition.verification.enable": "false"}}, kafkatest.Options{})
	src, dst := cs[0], cs[1]
	r, c := newRound(t, src, dst, 1)
	r.s = newService(t, c)
	r.write(src, 0, 10)
	r.s.once(0)
	pid, epoch, err := kafkatest.NewClient(t, src, kgo.TransactionalID(r.topic)).ProducerID(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	beginHanging(t, src, r.topic, pid, epoch)
	r.write(src, 0, 4) // committed, and held back
	r.s.command("failover", "run", r.s.link(), "--yes", "--force").want(t, 0)

	stopped := r.s.command("failback", "run", r.s.link(), "--yes", "--quiet", "1").want(t, 1).says(t, "hangs", r.topic+"/0 from offset 13").show(t)
	save, abort := saveCommand.FindStringSubmatch(stopped.stderr), abortCommand.FindStringSubmatch(stopped.stderr)
	if save == nil || abort == nil {
		t.Fatalf("a command is missing: %s", stopped)
	}
	saved, errs := src.RunTool(t, "org.apache.kafka.tools.consumer.ConsoleConsumer", strings.Fields(save[1])...)
	if want := string(kafkatest.NewBatch(pid, epoch, 0, 1).Records[0].Value); !strings.HasPrefix(saved, want+"\n") {
		t.Errorf("the consumer prints %q, want %q first\n%s", saved, want, errs)
	}
	if out, errs := src.RunTool(t, "org.apache.kafka.tools.TransactionsCommand", strings.Fields(abort[1])...); out+errs != "" {
		t.Errorf("the abort says: %s%s", out, errs)
	}
	r.s.command("failback", "resume", r.s.link(), "--yes").want(t, 0).says(t, "4 records")
}
