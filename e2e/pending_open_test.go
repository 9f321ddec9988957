package e2e

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

const (
	offsetsTopic     = "__consumer_offsets"
	transactionsTool = "org.apache.kafka.tools.TransactionsCommand"
)

var findCommand = regexp.MustCompile(`kafka-transactions\.sh --bootstrap-server \S+ (find-hanging [^;\n]+)`)

// openOffsetsPartitions counts the partitions of __consumer_offsets that have an open transaction.
func openOffsetsPartitions(t *testing.T, c *kafkatest.Cluster) (open, all int32) {
	t.Helper()
	all = partitions(t, c, offsetsTopic)
	for p := range all {
		if kafkatest.StableEnd(t, c, offsetsTopic, p) < kafkatest.End(t, c, offsetsTopic, p) {
			open++
		}
	}
	return open, all
}

// dieInEveryOffsetsPartition leaves a transaction open there for five minutes, with offsets in a topic that no link copies.
func dieInEveryOffsetsPartition(t *testing.T, c *kafkatest.Cluster) {
	t.Helper()
	topic, x := kafkatest.Topic(t, c), beginOffsetTxn(t, c, "")
	for i := range partitions(t, c, offsetsTopic) { // these names have consecutive hash codes
		x.group = fmt.Sprint("other", i)
		x.commits(topic, 0)
	}
	if open, all := openOffsetsPartitions(t, c); open != all {
		t.Fatalf("a transaction is open in only %d of %d partitions", open, all)
	}
}

// awaitStatusText returns the output of status once it has a text.
func (s *service) awaitStatusText(text string) (out string) {
	s.t.Helper()
	kafkatest.Eventually(s.t, 2*time.Minute, func() (bool, string) {
		out = s.command("status").stdout
		return strings.Contains(out, text), out
	})
	return out
}

func TestPending_AnUnrelatedApplicationAndABrokerDie(t *testing.T) {
	kafkatest.Long(t)
	a := newAccountsOn(t, kafkatest.Options{Properties: map[string]string{"transaction.partition.verification.enable": "false"}})
	kafkatest.Topic(t, a.src, kafkatest.TopicOptions{Name: "words", Partitions: 4})
	kafkatest.Produce(t, a.src, "words", 0, kafkatest.Records(10, 1))
	stand(t, a.src, "audit", at("debits", 0, 0))
	archive := wholeArchive(t, a.src, "debits|credits")
	s, writer := newService(t, a.link()).start(), archive.writer().start()
	a.open("before", transfer)()
	s.awaitCut()

	kafkatest.NewJavaDyingCounter(t).StartCounting(t, a.src, "count", "words")
	kafkatest.Eventually(t, 2*time.Minute, func() (bool, string) {
		open, _ := openOffsetsPartitions(t, a.src)
		return open > 0, "the application has not died yet"
	})
	beginOffsetTxn(t, a.src, "audit").hangs("words") // as a crash can leave one
	a.src.Kill(t, 1)
	a.src.Restart(t, 1)
	stop := a.startTransfers()
	s.awaitCut()
	s.stop()
	s.start().awaitCut()
	archive.restore(a.dst, archive.awaitCommit(), renamedTo("restored.")...).want(t, 0).says(t, "transactions: whole;")
	if restored := balancesOn(t, a.dst, "restored."); len(restored) < 2 || !restored.addUp() {
		t.Errorf("the restore has the transfers %v", restored)
	}
	writer.stop()

	// The link's own groups get two hanging transactions. No coordinator knows the producer of the second.
	known, unknown := beginOffsetTxn(t, a.src, "audit"), beginOffsetTxn(t, a.src, "audit2")
	unknown.pid += 100_000
	known.hangs("debits")
	unknown.hangs("debits")
	s.stop()
	abort := abortCommand.FindStringSubmatch(s.start().awaitStatusText(" abort --"))
	t.Log(s.command("status").stdout)
	if out, errs := a.src.RunTool(t, transactionsTool, strings.Fields(abort[1])...); out+errs != "" {
		t.Errorf("the abort says: %s%s", out, errs)
	}
	status := s.awaitStatusText(" find-hanging ")
	t.Log(status)
	listed, errs := a.src.RunTool(t, transactionsTool, strings.Fields(findCommand.FindStringSubmatch(status)[1])...)
	row := regexp.MustCompile(offsetsTopic + `\s+(\d+)\s+` + strconv.FormatInt(unknown.pid, 10) + `\s+\S+\s+\S+\s+(\d+)`).FindStringSubmatch(listed)
	if row == nil || abortCommand.MatchString(status) {
		t.Fatalf("find-hanging prints %s%s after:\n%s", listed, errs, status)
	}
	a.src.RunTool(t, transactionsTool, "abort", "--topic", offsetsTopic, "--partition", row[1], "--start-offset", row[2])
	s.awaitCut()
	s.awaitCutThat(func(c *model.LinkCut) bool { return c.HeldBy == "" })
	a.wantWhole(s, s.command("failover", "run", s.link(), "--yes"))
	stop()
}
