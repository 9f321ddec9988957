package cli

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
)

// rehearsal causes what a runbook is for, runs the commands under some of its headings, and checks the result.
type rehearsal struct {
	page     string
	headings []string
	config   string
	run      func(*operator)
}

const manualArchive = `archives: [{name: vault, source: primary, url: archive, key: "file:vault.key", topics: {include: [".*"]}, every: 200ms}]` + "\n"

var sourceDown = rehearsal{page: "source-down", headings: []string{"The source is down", "Steps", "Check", "What is lost", "Fail back"}, run: (*operator).sourceDown}

var rehearsals = []rehearsal{
	{page: "README", headings: []string{"Runbooks"}, run: (*operator).firstLook},
	{page: "archive-stale", headings: []string{"An archive is stale or has a gap", "A new gap"}, config: manualArchive, run: (*operator).archiveStale},
	{page: "cut-off", headings: []string{"Steps"}, run: (*operator).cutOff},
	{page: "disk-lost", headings: []string{"Steps"}, run: (*operator).diskLost},
	{page: "exercise", headings: []string{"Steps"}, run: (*operator).exercise},
	{page: "jobs", headings: []string{"Flink", "Spark", "Offsets stored in a database"}, run: (*operator).jobs},
	{page: "offsets-lost", headings: []string{"Committed offsets are lost or wrong", "If the group is `suspect_source`"}, run: (*operator).offsetsLost},
	{page: "offsets-lost", headings: []string{"If the group is `synced`"}, run: (*operator).offsetsWrong},
	{page: "offsets-topic", headings: []string{"The source's `__consumer_offsets` is unreadable", "If consumers must run now"}, run: (*operator).offsetsTopicFailover},
	{page: "offsets-topic", headings: []string{"To repair the source"}, run: (*operator).offsetsTopicRepair},
	{page: "pollution", headings: []string{"Process the records again", "Skip the records instead", "Restore the earlier records"}, config: manualArchive, run: (*operator).pollution},
	{page: "source-restored", headings: []string{"The source was restored from a backup", "To keep the newer records"}, run: (*operator).keepNewerRecords},
	{page: "source-restored", headings: []string{"To keep the restored state"}, run: (*operator).keepRestoredState},
	{page: "state-topic", headings: []string{"If the source works"}, run: (*operator).stateTopicLost},
	{page: "target-down", headings: []string{"How long you can wait", "When the target returns"}, run: (*operator).targetLostRecords},
	{page: "topics-deleted", headings: []string{"Steps"}, run: (*operator).topicsDeleted},
	{page: "topics-deleted", headings: []string{"From an archive"}, config: manualArchive, run: (*operator).topicsFromArchive},
}

func (r rehearsal) test(t *testing.T) {
	t.Parallel()
	o := newOperator(t, r.config)
	o.own = []string{"s3://bucket/kafka", "archive"}
	o.follow(r.page, r.headings...)
	r.run(o)
}

func TestRunbooks_SourceDownRunsAsPrinted(t *testing.T) { sourceDown.test(t) }

func TestOnCall_RunbooksRunAsPrinted(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	for _, r := range rehearsals {
		t.Run(r.page, r.test)
	}
}

// The rehearsals' brokers are fakes, so they pass over Kafka's own tools. Here those run against a real one.
func TestOnCall_RunbookToolsRunAsPrinted(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Options{Authorizer: true})
	adm := kadm.NewClient(c.Admin())
	tools := map[string]struct {
		class string
		done  func(topic, out string) bool
	}{
		"kafka-broker-api-versions.sh": {"org.apache.kafka.tools.BrokerApiVersionsCommand", func(_, out string) bool { return strings.Contains(out, "Produce(0)") }},
		"kafka-topics.sh": {"org.apache.kafka.tools.TopicCommand", func(topic, _ string) bool {
			listed, err := adm.ListTopics(t.Context())
			return err == nil && !listed.Has(topic)
		}},
		"kafka-configs.sh": {"kafka.admin.ConfigCommand", func(topic, _ string) bool {
			described, err := adm.DescribeTopicConfigs(t.Context(), topic)
			return err == nil && slices.ContainsFunc(described[0].Configs, func(c kadm.Config) bool {
				return c.Key == "retention.ms" && c.Source == kmsg.ConfigSourceDynamicTopicConfig
			})
		}},
		"kafka-acls.sh": {"org.apache.kafka.tools.AclCommand", func(topic, _ string) bool {
			denied, err := adm.DescribeACLs(t.Context(), kadm.NewACLs().Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).
				Deny("User:*").DenyHosts().Operations(kadm.OpWrite))
			return err == nil && len(denied[0].Described) == 1
		}},
	}
	for _, page := range slices.DeleteFunc(runbookNames(t), func(page string) bool { return page == "connect" }) {
		for _, line := range slices.Concat(slices.Collect(maps.Values(printedCommands(t, page)))...) {
			args := arguments(line)
			if args[0] == "lockstep" {
				continue
			}
			tool, known := tools[args[0]]
			if !known || args[1] != "--bootstrap-server" {
				t.Fatalf("%s: this test cannot run %s", page, line)
			}
			topic := ""
			if i := max(slices.Index(args, "--topic"), slices.Index(args, "--entity-name")); i > 0 {
				topic = args[i+1]
				if listed, err := adm.ListTopics(t.Context()); err != nil || !listed.Has(topic) {
					kafkatest.CreateTopic(t, c, kafkatest.TopicOptions{Name: topic, Partitions: 1})
				}
			}
			out, errs := c.RunTool(t, tool.class, args[3:]...)
			kafkatest.Eventually(t, 5*time.Second, func() (bool, string) { return tool.done(topic, out), page + ": " + line + "\n" + out + errs })
		}
	}
}

func runbookNames(t *testing.T) (names []string) {
	t.Helper()
	files, err := filepath.Glob("../../../docs/runbooks/*.md")
	if err != nil || len(files) == 0 {
		t.Fatalf("no runbooks: %v", err)
	}
	for _, file := range files {
		names = append(names, strings.TrimSuffix(filepath.Base(file), ".md"))
	}
	return names
}

func TestRunbooks_EveryCommandIsRehearsed(t *testing.T) {
	t.Parallel()
	for _, page := range runbookNames(t) {
		for heading := range printedCommands(t, page) {
			has := func(r rehearsal) bool { return r.page == page && slices.Contains(r.headings, heading) }
			if page != "connect" && !has(sourceDown) && !slices.ContainsFunc(rehearsals, has) { // e2e follows that page with Kafka Connect
				t.Errorf("no test runs the commands of %s under %q", page, heading)
			}
		}
	}
}

func (o *operator) firstLook() {
	o.run("status", "dr: safe to fail over: yes")
	o.stop()
	o.primary.Close()
	o.run("failover plan", "the source, primary, does not respond", "safe: yes")
}

// writeUncopied leaves primary down, with three orders on its disk that backup lacks.
func (o *operator) writeUncopied() {
	o.primary.Close()
	hidden := kafkatest.NewFake(o.t, kfake.NumBrokers(1), kfake.ClusterID("primary"), kfake.DataDir(o.disk)) // at an address that no link knows
	o.writeOrders(hidden, "uncopied")
	hidden.Close()
}

func (o *operator) sourceDown() {
	o.writeUncopied()
	o.next("kafka-broker-api-versions.sh")
	o.run("failover plan", "the source, primary, does not respond", "safe: yes")
	o.run("failover run", "backup has taken over")
	o.watch("status", "failed_over")
	out, err := o.try(o.next("lockstep offsets list"))
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != 5 || !saysAll(out, []string{"target 0 20 20 15 5"}) {
		o.t.Errorf("want the target's offsets and exit code 5: %v\n%s", err, out)
	}

	o.startPrimary()
	o.watch("failover status", "MISSING RECORDS BYTES TIME SPAN orders 3 ")
	o.run("failback run")
	o.run("switchover", "primary is active, and backup is its standby")
	o.copies(o.primary, o.backup)
}

func (o *operator) cutOff() {
	o.next("kafka-acls.sh")
	o.writeUncopied()
	o.sh("lockstep failover run dr")
	o.startPrimary()
	o.watch("failover status", "MISSING RECORDS BYTES TIME SPAN orders 3 ")
}

func (o *operator) exercise() {
	o.sh("lockstep failover run dr")
	o.writeOrders(o.backup, "test")
	commitOne(o.t, o.backup, "billing", "orders", 23)
	o.orders = append(o.orders, o.writeOrders(o.primary, "production")...)
	o.await("lockstep status", "split brain", "lockstep failover discard dr")
	o.run("failover discard", "orders/0", "billing")
	o.run("failover discard", "3 records, in")
	o.watch("status", "dr: safe to fail over: yes")
	o.run("verify")
	o.copies(o.primary, o.backup)
	awaitAt(o.t, o.backup, "billing", "orders", kafkatest.Read(o.t, o.backup, "orders", 0, true)[15].Offset)
}

func (o *operator) archiveStale() {
	o.watch("status", "vault primary writing")
	o.run("validate", "vault")
	o.watch("archive list", "orders")
}

// deleteTopic does what the page's next command does. TestOnCall_RunbookToolsRunAsPrinted runs Kafka's tool itself.
func (o *operator) deleteTopic(c kafkatest.Target) {
	o.t.Helper()
	_, topic, _ := strings.Cut(o.next("kafka-topics.sh"), " --delete --topic ")
	o.delete(c, topic)
}

func (o *operator) delete(c kafkatest.Target, topic string) {
	o.t.Helper()
	if _, err := kadm.NewClient(c.Admin()).DeleteTopic(o.t.Context(), topic); err != nil {
		o.t.Fatal(err)
	}
}

func (o *operator) diskLost() {
	o.run("lanes list", "orders", "payments", "copying")
	o.deleteTopic(o.primary)
	o.deleteTopic(o.primary)
	o.run("failback run")
	holds(o.t, o.primary, "orders", o.orders...)
	awaitAt(o.t, o.primary, "billing", "orders", 15)
	o.watch("groups list", "billing synced")
	o.run("offsets list", "billing")
	o.copies(o.primary, o.backup)
}

func (o *operator) jobs() {
	commitOne(o.t, o.primary, "prices-flink", "orders", 12)
	awaitAt(o.t, o.backup, "prices-flink", "orders", 12)
	o.sh("lockstep failover run dr")
	o.stop()
	o.primary.Close()
	o.write("offsets.csv", "orders,0,12\n")
	o.own = append(o.own, "--offset 1200", "--offset 12")
	o.run("translate", `new TopicPartition("orders", 0), 12L`)
	o.run("translate", "'partition:0,offset:12'")
	o.run("translate", `{"orders":{"0":12}}`)
	o.run("translate", "12")
	o.run("offsets reset", `"orders-12"`)
}

func (o *operator) deleteGroup(group string) {
	o.t.Helper()
	if _, err := kadm.NewClient(o.primary.Admin()).DeleteGroup(o.t.Context(), group); err != nil {
		o.t.Fatal(err)
	}
}

func (o *operator) offsetsLost() {
	o.deleteGroup("billing")
	o.watch("groups show", "suspect_source")
	o.run("translate")
	o.run("offsets import")
	awaitAt(o.t, o.primary, "billing", "orders", 15)
	o.watch("groups show", "synced")
	o.run("offsets list", "billing")
}

// first returns the first match of a pattern, such as a name that the operator copies from a command's output.
func (o *operator) first(pattern, out string) string {
	o.t.Helper()
	found := regexp.MustCompile(pattern).FindString(out)
	if found == "" {
		o.t.Fatalf("no %s in:\n%s", pattern, out)
	}
	return found
}

func (o *operator) offsetsWrong() {
	o.sh("lockstep snapshot create --cluster primary")
	skipAll := func() {
		commitOne(o.t, o.primary, "billing", "orders", 20)
		awaitAt(o.t, o.backup, "billing", "orders", 20)
	}
	restored := func() {
		awaitAt(o.t, o.primary, "billing", "orders", 15)
		o.await("lockstep groups show billing", "suspect_source")
		o.sh(o.quoted("lockstep groups accept billing --link dr"))
		awaitAt(o.t, o.backup, "billing", "orders", 15)
	}
	skipAll()
	o.run("groups history", " 15 ")
	o.write("billing.csv", "orders,0,15\n")
	o.run("offsets import")
	restored()

	skipAll()
	o.own = append(o.own, "NAME", o.first(`\d{8}-[\d.]+-primary`, o.run("snapshot list")))
	o.run("snapshot diff", "billing")
	o.run("snapshot restore")
	restored()
}

func (o *operator) offsetsTopicFailover() {
	o.run("groups show", "billing")
	o.run("failover plan", "safe: yes")
	o.run("failover run", "backup has taken over")
	awaitAt(o.t, o.backup, "billing", "orders", 15)
}

func (o *operator) offsetsTopicRepair() {
	o.deleteGroup("billing")
	o.deleteGroup("settlement")
	o.await("lockstep groups list", "billing suspect_source", "settlement suspect_source")
	o.run("translate")
	o.run("offsets import")
	awaitAt(o.t, o.primary, "billing", "orders", 15)
	awaitAt(o.t, o.primary, "settlement", "payments", 15)
	o.await(o.quoted("lockstep groups list"), "billing synced", "settlement synced")
}

func (o *operator) pollution() {
	o.await("lockstep archive list archive --key vault.key", "orders", "2 groups")
	began := time.Now().Truncate(time.Millisecond)
	for i := range 3 {
		o.writeOrders(o.primary, fmt.Sprint("bad", i))
	}
	commitOne(o.t, o.primary, "billing", "orders", 29)
	awaitAt(o.t, o.backup, "billing", "orders", 29)
	o.own = append(o.own, "2026-12-23T22:47:31Z", began.UTC().Format(time.RFC3339Nano), "2026-12-23T23:30:00Z", time.Now().UTC().Format(time.RFC3339Nano))
	o.run("offsets reset", `"bad0-0"`)
	o.run("offsets reset")
	o.watch("groups show", "suspect_source")
	o.run("groups accept")
	awaitAt(o.t, o.backup, "billing", "orders", 20)
	o.run("offsets list", "billing")
	o.own = append(o.own, "20261223-224738-96bb", o.first(`\d{8}-\d{6}-\w{4}`, o.run("offsets undo")))
	o.run("offsets undo")
	awaitAt(o.t, o.primary, "billing", "orders", 29)
	o.run("offsets reset")
	o.run("restore")
	holds(o.t, o.primary, "restored.orders", o.orders...)
	awaitAt(o.t, o.primary, "restored.billing", "restored.orders", 15)

	// The commit with the restored topic ends the period that is skipped, so the next records are outside it.
	o.awaitArchived("restored.orders", 20)
	good := o.writeOrders(o.primary, "good")
	o.awaitArchived("orders", 32)
	o.run("restore", "skips: 9 records")
	holds(o.t, o.primary, "repaired.orders", slices.Concat(o.orders, good)...)
	awaitAt(o.t, o.primary, "repaired.billing", "repaired.orders", 20)
}

// awaitArchived waits until the archive has that many records of a topic with one partition.
func (o *operator) awaitArchived(topic string, records int) {
	o.t.Helper()
	o.awaitMatch("lockstep archive list archive --key vault.key -o csv", fmt.Sprintf(`(?m)^%s,.*,1,%d,\d+,\w*,\w*\r?$`, regexp.QuoteMeta(topic), records))
}

// awaitMatch repeats a command until its output matches a regular expression, and returns the submatches.
func (o *operator) awaitMatch(line, expr string) (match []string) {
	o.t.Helper()
	re := regexp.MustCompile(expr)
	kafkatest.Eventually(o.t, 30*time.Second, func() (bool, string) {
		out, err := o.try(line)
		match = re.FindStringSubmatch(out)
		return match != nil, fmt.Sprintf("%s: %v; want %s in:\n%s", line, err, expr, out)
	})
	return match
}

// restoreFromBackup gives primary an earlier copy of its disk, and returns the orders that only backup has then.
func (o *operator) restoreFromBackup() (newer []string) {
	o.t.Helper()
	earlier, newer := o.backUpAndWrite()
	o.restore(earlier)
	o.await("lockstep status", "source_replaced")
	return newer
}

// backUpAndWrite returns a copy of primary's disk, and the orders that were written and copied after it.
func (o *operator) backUpAndWrite() (earlier string, newer []string) {
	o.t.Helper()
	o.primary.Close()
	earlier = o.t.TempDir()
	if err := os.CopyFS(earlier, os.DirFS(o.disk)); err != nil {
		o.t.Fatal(err)
	}
	o.startPrimary()
	newer = o.writeOrders(o.primary, "newer")
	kafkatest.Produce(o.t, o.primary, "payments", 0, kafkatest.Records(3, 1))
	commitOne(o.t, o.primary, "billing", "orders", 22)
	holds(o.t, o.backup, "orders", slices.Concat(o.orders, newer)...)
	awaitAt(o.t, o.backup, "billing", "orders", 22)
	return earlier, newer
}

func (o *operator) restore(disk string) {
	o.t.Helper()
	o.primary.Close()
	o.disk = disk
	o.startPrimary()
}

// The end offsets alone would give 2 lost records.
func TestLoss_IsNotCountedInARestoredLog(t *testing.T) {
	t.Parallel()
	o := newOperator(t, "")
	earlier, _ := o.backUpAndWrite()
	o.sh("lockstep failover run dr")
	o.stop()
	o.restore(earlier)
	records, _ := numbered("other", 5)
	for _, r := range records {
		r.Timestamp = time.Now().Add(-time.Minute)
	}
	kafkatest.Produce(o.t, o.primary, "orders", 0, records)
	o.awaitMatch("lockstep gaps dr", `orders +0 +primary +20 +25 +5 +tail`)
	if out := o.sh("lockstep failover status dr"); !saysAll(out, []string{"orders, payments", "differs from what was copied"}) {
		t.Errorf("the loss of both topics should be unknown:\n%s", out)
	}
}

func (o *operator) keepNewerRecords() {
	o.orders = append(o.orders, o.restoreFromBackup()...)
	o.run("offsets list", "billing")
	o.awaitMatch("lockstep gaps", `(?s)orders +0 +backup +20 +23 +3 +source_truncated.*payments +0 +backup +\d+ +\d+ +3 +source_truncated`)
	o.run("failover run", "backup has taken over")
	awaitAt(o.t, o.backup, "billing", "orders", 22)
	o.run("failback run")
	o.copies(o.backup, o.primary)
}

func (o *operator) keepRestoredState() {
	o.restoreFromBackup()
	o.run("links accept")
	o.watch("gaps", "orders", "payments", "source_truncated")
	o.await("lockstep status", "source-restored#to-keep-the-restored-state")
	o.await("lockstep failover plan dr --suspect hold", "source-restored#to-keep-the-restored-state")
	o.deleteTopic(o.backup)
	o.deleteTopic(o.backup)
	o.watch("lanes list", "orders/0 target_lost", "payments/0 target_lost")
	o.run("lanes rebuild")
	holds(o.t, o.awaitMirror("orders"), "orders", o.orders...)
	o.watch("groups list", "billing suspect_source")
	o.run("groups accept")
	o.await("lockstep offsets reset --link dr --group billing --all-topics --to-current --dry-run", `"orders-15"`)
	o.copies(o.primary, o.backup)
}

func (o *operator) stateTopicLost() {
	o.delete(o.backup, "lockstep.dr.state")
	o.await("lockstep status", "state_lost")
	o.stop()
	o.run("run --adopt --dry-run", "orders")
	o.serve(o.next("lockstep run --adopt"))
	o.copies(o.primary, o.backup)
	o.await("lockstep status --verbose", "without limit")
	o.run("topics sync", "orders")
}

func (o *operator) targetLostRecords() {
	o.next("kafka-configs.sh")
	o.delete(o.backup, "orders")
	o.watch("lanes list", "target_lost")
	o.run("lanes rebuild", "orders")
	o.run("lanes rebuild")
	o.awaitMirror("orders")
	o.copies(o.primary, o.backup)
	o.await(o.quoted("lockstep status"), "copying", "safe to fail over: yes")
}

// addShop adds the topic and the group of the runbook's example, and returns the topic's values.
func (o *operator) addShop() []string {
	written := o.addTopic("shop.orders", "carts")
	holds(o.t, o.awaitMirror("shop.orders"), "shop.orders", written...)
	awaitAt(o.t, o.backup, "carts", "shop.orders", 15)
	return written
}

func (o *operator) topicsDeleted() {
	want := o.addShop()
	o.delete(o.primary, "shop.orders")
	o.await(o.quoted("lockstep topics list"), "source_deleted")
	o.run("failback plan", "safe: yes")
	o.run("failback run")
	holds(o.t, o.primary, "shop.orders", want...)
	awaitAt(o.t, o.primary, "carts", "shop.orders", 15)
	o.run("offsets list", "carts")
}

func (o *operator) topicsFromArchive() {
	want := o.addShop()
	o.await("lockstep archive list archive --key vault.key", "shop.orders", "3 groups")
	o.delete(o.primary, "shop.orders")
	until := o.awaitMatch(o.next("lockstep archive list"), `(?m)^shop\.orders +\S+Z +(\S+Z) `)[1]
	o.own = append(o.own, "2026-12-24T09:00:04.853Z", until)
	o.run("restore")
	holds(o.t, o.primary, "shop.orders", want...)
	o.await("lockstep lanes list", "recreated")
	o.deleteTopic(o.backup)
	o.watch("status", "safe to fail over: yes")
	holds(o.t, o.awaitMirror("shop.orders"), "shop.orders", want...)
	awaitAt(o.t, o.backup, "carts", "shop.orders", 15)
}
