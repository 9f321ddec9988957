package e2e

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockstep/internal/test/kafkatest"
)

const (
	librariesPage = "../docs/applications.md"
	franzGo       = "github.com/twmb/franz-go"
	kafkaGo       = "github.com/segmentio/kafka-go"
	// rebootstrapSoon bounds how long a client tries the brokers that it knows. By default that is five minutes.
	rebootstrapSoon = "metadata.recovery.rebootstrap.trigger.ms=10000"
	// refreshSoon makes librdkafka request metadata. Only a request without a response starts the time of rebootstrapSoon.
	refreshSoon = "topic.metadata.refresh.interval.ms=10000"
)

// librariesTable matches the page's table together with the comments around it.
var librariesTable = regexp.MustCompile(`(?s)<!-- The table is generated .*? -->\n\n(.*?)\n<!-- End of the generated table -->`)

func testedLibraries(t *testing.T) []*library {
	t.Helper()
	return []*library{
		{name: "Java", Library: kafkatest.JavaLibrary(t, kafkatest.Kafka4), settings: []string{rebootstrapSoon}},
		{name: "librdkafka", Library: kafkatest.Librdkafka(t, "2.0.2")},
		{name: "librdkafka", Library: kafkatest.Librdkafka(t, "2.16.2"), settings: []string{rebootstrapSoon, refreshSoon}},
		{name: "kafka-python", Library: kafkatest.KafkaPython(t, "2.0.2")},
		{name: "kafka-python", Library: kafkatest.KafkaPython(t, "2.0.6")},
		{name: "kafka-python", Library: kafkatest.KafkaPython(t, "2.2.4")},
		{name: "kafka-python", Library: kafkatest.KafkaPython(t, "3.0.13")},
		{name: "kafka-python-ng", Library: kafkatest.KafkaPythonNG(t, "2.2.3")},
		{name: "franz-go", Library: productsFranzGo(t)},
		{name: "IBM/sarama", Library: kafkatest.GoLibrary(t, "github.com/IBM/sarama")},
		{name: "segmentio/kafka-go", Library: kafkatest.GoLibrary(t, kafkaGo)},
		{name: "KafkaJS", Library: kafkatest.KafkaJS(t, "2.2.4")},
	}
}

func productsFranzGo(t *testing.T) kafkatest.Library {
	t.Helper()
	l := kafkatest.GoLibrary(t, franzGo)
	if mod, err := os.ReadFile("../go.mod"); err != nil || !strings.Contains(string(mod), franzGo+" v"+l.Version+"\n") {
		t.Fatalf("kafkatest's pinned.mod has franz-go %s, and go.mod another version (%v)", l.Version, err)
	}
	return l
}

// All members go through one unplanned failover. Those that are restarted have a seal among their unread records, and wait at
// the end of the reserve while the running ones move.
func TestLibraries_BehaveAsTheManualSays(t *testing.T) {
	kafkatest.Long(t)
	c := newLibraryScene(t, testedLibraries(t))
	c.startMembers()
	c.write(c.primary, recordsAtOnce, ordersTopic, paymentsTopic)
	c.awaitRestarted()
	c.s.start()
	c.awaitStandby()
	c.noteValidate()
	c.notePlans("failover plan")
	c.awaitMembersStored()
	for _, l := range c.libraries {
		l.clientID = c.describeClientID(l)
		l.restarted.Stop(t)
	}

	c.writeAroundASeal()
	c.failOver()
	for _, l := range c.libraries {
		l.startOn(t, c.backup)
	}
	c.awaitRestarted()

	// So many orders that an offset of the primary is valid on the backup, and would skip some.
	orders := c.write(c.backup, 3*ordersLogStart, ordersTopic)
	c.moveAddress(orders)
	kafkatest.Produce(t, c.backup, paymentsTopic, 0, numberedRecords(orders[0], c.written), kafkatest.ProduceOptions{Plain: true})
	c.awaitRestarted()
	for _, l := range c.libraries {
		c.judgeRestart(l, numbers(recordsAtOnce, c.written))
	}
	c.checkWarnings()
	checkLibrariesTable(t, c.libraries)
}

func (c *libraryScene) writeAroundASeal() {
	c.t.Helper()
	c.write(c.primary, recordsAtOnce, ordersTopic, paymentsTopic)
	c.awaitCopied()
	c.s.kill()
	c.s.start()
	c.write(c.primary, recordsAtOnce, ordersTopic, paymentsTopic)
	c.awaitStandby()
	if markers(c.t, c.backup, ordersTopic, 0) == 0 {
		c.t.Fatal("the restart has written no seal")
	}
}

func (c *libraryScene) failOver() {
	c.t.Helper()
	c.primary.Kill(c.t, 1)
	c.primary.Proxy(1).Refuse(true)
	c.notePlans("failover plan without the source")
	for _, link := range c.s.conf.links {
		c.s.command("failover", "run", link.name, "--yes").show(c.t).want(c.t, 0)
	}
	if n := markers(c.t, c.backup, paymentsTopic, 0); n < 1000 {
		c.t.Fatalf("the reserve has %d markers, want at least 1,000", n)
	}
}

func (l *library) row() string {
	yesOrNo := map[bool]string{true: "yes", false: "**no**"}
	follows := "no"
	if l.followed == runningMembers {
		follows = "yes"
	}
	settings := ""
	if len(l.settings) > 0 {
		settings = "`" + strings.Join(l.settings, "`, `") + "` "
	}
	return fmt.Sprintf("| %s | %s | `%s` | %s | %s | %s | %s|\n", l.name, l.Version, l.clientID, yesOrNo[l.skipsMarkers], yesOrNo[l.resumes], follows, settings)
}

func checkLibrariesTable(t *testing.T, libraries []*library) {
	t.Helper()
	table := "| library | version | default client id | skips markers | resumes exactly after a restart | follows a moved address | settings |\n" +
		"|---|---|---|---|---|---|---|\n"
	for _, l := range libraries {
		table += l.row()
	}
	text, err := os.ReadFile(librariesPage)
	if err != nil {
		t.Fatal(err)
	}
	page := string(text)
	at := librariesTable.FindStringSubmatchIndex(page)
	if at == nil {
		t.Fatalf("%s has no generated table", librariesPage)
	}
	from, to := at[2], at[3]
	if os.Getenv("UPDATE_DOCS") != "" {
		if err := os.WriteFile(librariesPage, []byte(page[:from]+table+page[to:]), 0o600); err != nil {
			t.Fatal(err)
		}
	} else if diff := cmp.Diff(page[from:to], table); diff != "" {
		t.Errorf("the libraries do not behave as %s says (UPDATE_DOCS=1 rewrites it): -page +measured\n%s", librariesPage, diff)
	}
}
