package releasetest

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/feature/cut"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// site is one node between two simulated clusters. Its directory has the data of all three, with topic ids and producer state.
type site struct {
	recording
	srcAddress, dstAddress string // where Lockstep connects
}

func openSite(t *testing.T, program, dir, config string) *site {
	t.Helper()
	start := func(name string) (*kafkatest.Fake, string) {
		c := kafkatest.NewFake(t, kfake.NumBrokers(1), kfake.ClusterID(name), kfake.DataDir(filepath.Join(dir, name)), kfake.SeedTopics(1, cut.OffsetsTopic))
		return c, kafkatest.WithVersion2Markers(t, c).Brokers()[0]
	}
	s := &site{recording: recording{t: t, program: program, dir: dir}}
	s.src, s.srcAddress = start("primary")
	s.dst, s.dstAddress = start("backup")
	s.configure(config)
	return s
}

// bothLinks configures a link and its reverse link, with further keys that each end in a comma.
func bothLinks(keys string) string {
	return fmt.Sprintf(`
links:
  - {name: dr, source: primary, target: backup, %s topics: {include: [".*"]}}
  - {name: dr-back, source: backup, target: primary, %[1]s topics: {include: [".*"]}, reverse_of: dr}
`, keys)
}

func (s *site) configFile() string { return filepath.Join(s.dir, "n1.yaml") }

func (s *site) configure(config string) {
	writeFile(s.t, s.configFile(), fmt.Appendf(nil, "node: {id: n1, data_dir: n1}\napi: {listen: %q}\nclusters: {primary: {brokers: [%q]}, backup: {brokers: [%q]}}\n%s",
		kafkatest.Address(s.t), s.srcAddress, s.dstAddress, config))
}

func (s *site) command(line string) *exec.Cmd {
	return command(s.t, s.dir, s.program, strings.Fields(line+" -c n1.yaml")...)
}

// hasPhrase ignores how the lines are wrapped.
func hasPhrase(out []byte, phrase string) bool {
	return strings.Contains(strings.Join(strings.Fields(string(out)), " "), phrase)
}

// exits runs a command line that has to end with a code, and to print some phrases.
func (s *site) exits(code int, line string, phrases ...string) {
	s.t.Helper()
	cmd := s.command(line)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code {
		s.t.Fatalf("%s: %v, want exit code %d\n%s", line, err, code, out)
	}
	for _, phrase := range phrases {
		if !hasPhrase(out, phrase) {
			s.t.Errorf("%s does not print %q:\n%s", line, phrase, out)
		}
	}
}

// awaitPrints repeats a command line until it prints a phrase, with any exit code.
func (s *site) awaitPrints(line, phrase string) {
	s.t.Helper()
	kafkatest.Eventually(s.t, 15*time.Second, func() (bool, string) {
		out, err := s.command(line).CombinedOutput()
		return hasPhrase(out, phrase), fmt.Sprintf("%s does not print %q (%v):\n%s", line, phrase, err, out)
	})
}

// dies runs a command line that has to be killed at a fail point.
func (s *site) dies(point, line string) {
	s.t.Helper()
	cmd := s.command(line)
	cmd.Env = append(cmd.Env, "LOCKSTEP_FAILPOINT="+point+":1")
	if out, err := cmd.CombinedOutput(); cmd.ProcessState == nil || cmd.ProcessState.Exited() {
		s.t.Fatalf("%s was not killed at %s: %v\n%s", line, point, err, out)
	}
}

func (s *site) kill() {
	check(s.t, s.nodes[0].Process.Kill())
	_ = s.nodes[0].Wait() // it reports the kill
	s.nodes = nil
}

// plan returns the plan of a failover, safe or not.
func (s *site) plan() model.FailoverPlan {
	s.t.Helper()
	var response struct{ Plan model.FailoverPlan }
	out, err := s.command("failover plan dr -o json").Output()
	if json.Unmarshal(out, &response) != nil {
		s.t.Fatalf("failover plan: %v\n%s", err, out)
	}
	return response.Plan
}

// create makes topics of one partition on the source. Their records never expire.
func (s *site) create(topics ...string) {
	for _, topic := range topics {
		kafkatest.CreateTopic(s.t, s.src, kafkatest.TopicOptions{Name: topic, Configs: map[string]string{"retention.ms": "-1"}})
	}
}

// write produces a record for each word.
func (s *site) write(c *kafkatest.Fake, topic, words string) {
	var records []*kgo.Record
	for word := range strings.FieldsSeq(words) {
		records = append(records, kgo.StringRecord(word))
	}
	kafkatest.Produce(s.t, c, topic, 0, records)
}

func (s *site) deleteBelow(c *kafkatest.Fake, topic string, offset int64) {
	s.t.Helper()
	var below kadm.Offsets
	below.AddOffset(topic, 0, offset, -1)
	_, err := kadm.NewClient(c.Admin()).DeleteRecords(s.t.Context(), below)
	check(s.t, err)
}

// begin writes records to the source in the transaction of a new producer.
func (s *site) begin(records ...*kgo.Record) (commit func()) {
	s.t.Helper()
	cl := kafkatest.NewClient(s.t, s.src, kgo.TransactionalID(kafkatest.Nonce(8)), kgo.TransactionTimeout(15*time.Minute), kgo.ProducerLinger(0))
	check(s.t, cl.BeginTransaction())
	check(s.t, cl.ProduceSync(s.t.Context(), records...).FirstErr())
	return func() { check(s.t, cl.EndTransaction(s.t.Context(), kgo.TryCommit)) }
}

func in(topic, value string) *kgo.Record { return &kgo.Record{Topic: topic, Value: []byte(value)} }

// valuesFrom joins the values of a topic's committed records, from an offset on.
func (s *site) valuesFrom(c *kafkatest.Fake, topic string, offset int64) string {
	var values []string
	for _, r := range kafkatest.Read(s.t, c, topic, 0, true) {
		if r.Offset >= offset {
			values = append(values, string(r.Value))
		}
	}
	return strings.Join(values, " ")
}

func (s *site) wantValues(c *kafkatest.Fake, topic, want string) {
	s.t.Helper()
	equal(s.t, "the records of "+topic, s.valuesFrom(c, topic, 0), want)
}

func (s *site) awaitValues(c *kafkatest.Fake, topic, want string) {
	s.t.Helper()
	kafkatest.Eventually(s.t, 15*time.Second, func() (bool, string) {
		got := s.valuesFrom(c, topic, 0)
		return got == want, fmt.Sprintf("%s has %q, want %q", topic, got, want)
	})
}

func (s *site) committedOffset(c *kafkatest.Fake, topic string) int64 {
	s.t.Helper()
	offsets, err := kadm.NewClient(c.Admin()).FetchOffsets(s.t.Context(), group)
	check(s.t, err)
	at, ok := offsets.Lookup(topic, 0)
	if !ok {
		s.t.Fatalf("the group has no committed offset in %s", topic)
	}
	return at.At
}

// wantUnread checks what the group reads next.
func (s *site) wantUnread(c *kafkatest.Fake, topic, want string) {
	s.t.Helper()
	equal(s.t, "what the group reads next in "+topic, s.valuesFrom(c, topic, s.committedOffset(c, topic)), want)
}
