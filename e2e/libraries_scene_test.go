package e2e

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

const (
	// paymentsTopic is copied by the link "same", which preserves offsets. The link "dr" copies ordersTopic, and translates them.
	paymentsTopic = "payments"
	recordsAtOnce = 20
	// runningMembers of each library keep running, each in its own group, so that one that follows only by chance shows.
	runningMembers = 4
	followBound    = 60 * time.Second
	markerValue    = "0x000000000000"
)

// library is a row of the manual's table, and what the scene finds out about it.
type library struct {
	name string
	kafkatest.Library
	settings []string

	running, restarted *kafkatest.LiveClients

	clientID              string
	skipsMarkers, resumes bool
	followed              int // of the running members
}

func (l *library) String() string { return l.name + " " + l.Version }

// group returns the name of one of the library's groups, which is also that of its only member.
func (l *library) group(role string) string {
	return strings.NewReplacer("/", "-", " ", "-").Replace(l.String() + " " + role)
}

func (l *library) runningGroups() (groups []string) {
	for i := range runningMembers {
		groups = append(groups, l.group(fmt.Sprint("running-", i)))
	}
	return groups
}

func (l *library) member(group, topic string) kafkatest.LiveClient {
	configs := append([]string{"group.id=" + group}, l.settings...)
	return kafkatest.LiveClient{Name: group, Kind: "subscribe", Topics: []string{topic}, Configs: configs, DefaultID: true}
}

// startOn starts the members that are restarted: one for each topic.
func (l *library) startOn(t *testing.T, c *kafkatest.Cluster) {
	t.Helper()
	l.restarted = l.Start(t, c.Brokers()[0], l.member(l.group(ordersTopic), ordersTopic), l.member(l.group(paymentsTopic), paymentsTopic))
}

// libraryScene is two clusters with members of every library. As in moveScene, the clients alone can be cut off.
type libraryScene struct {
	t               *testing.T
	primary, backup *kafkatest.Cluster
	bootstrap       *kafkatest.Proxy
	s               *service
	libraries       []*library
	written         int // the next number
	warnings        []markerWarning
}

func newLibraryScene(t *testing.T, libraries []*library) *libraryScene {
	t.Helper()
	o := kafkatest.Options{Proxied: true}
	cs := kafkatest.StartAll(t, o, o)
	c := &libraryScene{t: t, primary: cs[0], backup: cs[1], bootstrap: kafkatest.NewProxy(t, cs[0].Brokers()[0]), libraries: libraries}
	for _, topic := range []string{ordersTopic, paymentsTopic} {
		kafkatest.Topic(t, c.primary, kafkatest.TopicOptions{Name: topic})
		kafkatest.Produce(t, c.primary, topic, 0, numberedRecords(-ordersLogStart, 0), kafkatest.ProduceOptions{Plain: true})
		deleteBefore(t, c.primary, topic, 0, ordersLogStart)
	}
	// After an election the primary's leader epochs are above those of new mirrors, as in any cluster that has run for a while.
	c.primary.Stop(t, 1)
	c.primary.Restart(t, 1)
	kafkatest.AwaitLeaders(t, c.primary, ordersTopic)
	kafkatest.AwaitLeaders(t, c.primary, paymentsTopic)
	c.s = newService(t, conf{primary: unproxied(t, c.primary), backup: unproxied(t, c.backup), links: []linkConf{
		{name: "dr", include: []string{ordersTopic}, more: []string{keeping("")}},
		{name: "same", include: []string{paymentsTopic}, more: []string{keeping(""), preserveOffsets}},
	}})
	return c
}

// startMembers starts all members on the primary. Their groups have offsets, so that auto.offset.reset keeps its default.
func (c *libraryScene) startMembers() {
	for _, l := range c.libraries {
		var running []kafkatest.LiveClient
		for _, group := range l.runningGroups() {
			stand(c.t, c.primary, group, at(ordersTopic, 0, ordersLogStart))
			running = append(running, l.member(group, ordersTopic))
		}
		for _, topic := range []string{ordersTopic, paymentsTopic} {
			stand(c.t, c.primary, l.group(topic), at(topic, 0, ordersLogStart))
		}
		l.running = l.Start(c.t, c.bootstrap.Addr(), running...)
		l.startOn(c.t, c.primary)
	}
}

// write appends the next numbers to the topics, and returns them.
func (c *libraryScene) write(to *kafkatest.Cluster, count int, topics ...string) []int {
	c.t.Helper()
	first := c.written
	c.written += count
	for _, topic := range topics {
		kafkatest.Produce(c.t, to, topic, 0, numberedRecords(first, c.written), kafkatest.ProduceOptions{Plain: true})
	}
	return numbers(first, c.written)
}

// awaitRead waits until a member has read a number.
func awaitRead(t *testing.T, process *kafkatest.LiveClients, member, topic string, number int) {
	t.Helper()
	kafkatest.Eventually(t, 20*time.Second, func() (bool, string) {
		if thrown := process.Exception(t, member); thrown != "" {
			t.Fatalf("%s has stopped: %s", member, thrown)
		}
		read := process.Values(t, member, topic)
		return slices.Contains(read, number), fmt.Sprintf("%s has not read %d, but %v; its errors: %q", member, number, read, process.Failures(t, member))
	})
}

// awaitRestarted waits until the members that are restarted have read the last record.
func (c *libraryScene) awaitRestarted() {
	c.t.Helper()
	for _, l := range c.libraries {
		for _, topic := range []string{ordersTopic, paymentsTopic} {
			awaitRead(c.t, l.restarted, l.group(topic), topic, c.written-1)
		}
	}
}

// awaitStandby waits until the backup has all records, and the running members' commits of the last one.
func (c *libraryScene) awaitStandby() {
	c.t.Helper()
	c.awaitCopied()
	for _, l := range c.libraries {
		for _, group := range l.runningGroups() {
			c.s.awaitStands(c.backup, group, at(ordersTopic, 0, kafkatest.End(c.t, c.backup, ordersTopic, 0)))
		}
	}
}

func (c *libraryScene) awaitCopied() {
	c.t.Helper()
	for _, topic := range []string{ordersTopic, paymentsTopic} {
		kafkatest.Eventually(c.t, copyPatience, func() (bool, string) {
			mirrors, err := c.backup.Kadm().ListTopics(c.t.Context(), topic)
			if err != nil || !mirrors.Has(topic) {
				return false, fmt.Sprintf("%s has no mirror: %v", topic, err)
			}
			copies := len(kafkatest.Read(c.t, c.backup, topic, 0, true))
			return copies == c.written, fmt.Sprintf("%s has %d of %d records", topic, copies, c.written)
		})
	}
}

// describeClientID returns the client id of a library's member, with placeholders for what depends on the application.
func (c *libraryScene) describeClientID(l *library) string {
	c.t.Helper()
	group := l.group(ordersTopic)
	described, err := c.primary.Kadm().DescribeGroups(c.t.Context(), group)
	if err != nil || len(described[group].Members) != 1 {
		c.t.Fatalf("describe group %s: %+v, %v", group, described, err)
	}
	host, err := os.Hostname()
	if err != nil {
		c.t.Fatal(err)
	}
	id := described[group].Members[0].ClientID
	c.t.Logf("%s has the client id %q", l, id)
	id = regexp.MustCompile(regexp.QuoteMeta(group)+`-\d+$`).ReplaceAllString(id, "GROUP-1") // Java numbers the consumers of a process
	return strings.Replace(id, "goclients@"+host, "PROGRAM@HOST", 1)
}

// moveAddress moves the bootstrap address, and counts the running members that read all these numbers within followBound.
func (c *libraryScene) moveAddress(want []int) {
	c.bootstrap.Lead(c.backup.Brokers()[0])
	start, followed := time.Now(), map[string]bool{}
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for time.Since(start) < followBound {
		<-ticker.C
		for _, l := range c.libraries {
			for _, group := range l.runningGroups() {
				if !followed[group] && len(missingNumbers(want, l.running.Values(c.t, group, ordersTopic))) == 0 {
					followed[group] = true
					l.followed++
					c.t.Logf("%s has followed after %s", group, time.Since(start).Round(time.Second))
				}
			}
		}
	}
	for _, l := range c.libraries {
		for _, group := range slices.DeleteFunc(l.runningGroups(), func(group string) bool { return followed[group] }) {
			missing, failures := missingNumbers(want, l.running.Values(c.t, group, ordersTopic)), l.running.Failures(c.t, group)
			c.t.Logf("%s lacks %d of %d records; stopped by %q; last of %d errors: %q", group, len(missing), len(want),
				l.running.Exception(c.t, group), len(failures), failures[max(0, len(failures)-1):])
		}
	}
}

// judgeRestart checks what the restarted members have read on the backup. Each library must get all markers or none.
func (c *libraryScene) judgeRestart(l *library, unread []int) {
	c.t.Helper()
	l.resumes = true
	var got, written []string
	for _, topic := range []string{ordersTopic, paymentsTopic} {
		l.resumes = l.resumes && slices.Equal(l.restarted.Values(c.t, l.group(topic), topic), unread)
		got = append(got, l.restarted.Others(c.t, l.group(topic))...)
		written = append(written, slices.Repeat([]string{markerValue}, markers(c.t, c.backup, topic, 0))...)
		if failures := l.restarted.Failures(c.t, l.group(topic)); len(failures) > 0 {
			c.t.Logf("%s had errors on the backup: %q", l.group(topic), failures)
		}
	}
	l.skipsMarkers = len(got) == 0
	if !l.skipsMarkers && !slices.Equal(got, written) {
		c.t.Errorf("%s got %d false records for %d markers: %q", l, len(got), len(written), slices.Compact(got))
	}
}
