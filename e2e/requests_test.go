package e2e

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// without is what a link does when one of its clusters does not offer a request.
type without int

const (
	unaffected    without = iota // copy, crash and failover work, and no warning names the request
	stated                       // they work, and validate, the log, status and the plan name the request
	refusedLink                  // validate fails and run refuses to start, and both name the request
	refusedGroups                // the same, but with groups.sync: false the records are copied
)

// requestOutcomes are the expected outcomes for each request, on the source and on the target.
var requestOutcomes = []struct {
	key      kmsg.Key
	src, dst without
}{
	{kmsg.Metadata, refusedLink, refusedLink},
	{kmsg.Fetch, refusedLink, refusedLink},
	{kmsg.ListOffsets, refusedLink, refusedLink},
	{kmsg.Produce, unaffected, refusedLink},
	{kmsg.InitProducerID, unaffected, refusedLink},
	{kmsg.OffsetForLeaderEpoch, stated, unaffected},
	{kmsg.DescribeProducers, stated, stated},
	{kmsg.WriteTxnMarkers, unaffected, stated},
	{kmsg.AddPartitionsToTxn, unaffected, unaffected},
	{kmsg.EndTxn, unaffected, unaffected},
	{kmsg.DescribeCluster, unaffected, unaffected},
	{kmsg.DescribeQuorum, unaffected, unaffected},
	{kmsg.ListTransactions, unaffected, unaffected},
	{kmsg.DescribeTransactions, unaffected, unaffected},

	{kmsg.FindCoordinator, stated, refusedGroups},
	{kmsg.ListGroups, refusedGroups, unaffected},
	{kmsg.OffsetFetch, refusedGroups, refusedGroups},
	{kmsg.OffsetCommit, unaffected, refusedGroups},
	{kmsg.DescribeGroups, unaffected, unaffected},
	{kmsg.ConsumerGroupDescribe, unaffected, unaffected},
	{kmsg.StreamsGroupDescribe, unaffected, unaffected},
	{kmsg.DescribeShareGroupOffsets, unaffected, unaffected},
	{kmsg.OffsetDelete, unaffected, unaffected},
	{kmsg.DeleteGroups, unaffected, unaffected},
	{kmsg.ConsumerGroupHeartbeat, unaffected, unaffected},
	{kmsg.JoinGroup, unaffected, unaffected},
	{kmsg.SyncGroup, unaffected, unaffected},
	{kmsg.Heartbeat, unaffected, unaffected},
	{kmsg.LeaveGroup, unaffected, unaffected},
	{kmsg.GetTelemetrySubscriptions, unaffected, unaffected},
	{kmsg.PushTelemetry, unaffected, unaffected},

	{kmsg.DescribeConfigs, stated, stated},
	{kmsg.IncrementalAlterConfigs, unaffected, unaffected},
	{kmsg.AlterConfigs, unaffected, unaffected},
	{kmsg.CreateTopics, unaffected, stated},
	{kmsg.CreatePartitions, unaffected, stated},
	{kmsg.AlterPartitionAssignments, unaffected, unaffected},
	{kmsg.ListPartitionReassignments, unaffected, unaffected},
	{kmsg.DeleteTopics, unaffected, unaffected},
	{kmsg.DeleteRecords, unaffected, stated},
	{kmsg.DescribeACLs, stated, stated},
	{kmsg.CreateACLs, unaffected, stated},
	{kmsg.DeleteACLs, unaffected, stated},
	{kmsg.DescribeClientQuotas, stated, stated},
	{kmsg.AlterClientQuotas, unaffected, stated},
	{kmsg.DescribeUserSCRAMCredentials, unaffected, unaffected},
}

// hiding is one run of the scenario: the requests that each cluster hides, and what is expected.
type hiding struct {
	src, dst []kmsg.Key
	stated   []kmsg.Key
	refused  without // refusedLink or refusedGroups
	access   bool    // ACLs and quotas are synced, which only clusters of the test's own allow
	optIn    bool    // seal_by_transaction
	// srcUpTo and dstUpTo are the highest versions of requests.
	srcUpTo, dstUpTo map[kmsg.Key]int16
}

func (h *hiding) hide(side *[]kmsg.Key, key kmsg.Key, outcome without) {
	*side = append(*side, key)
	if outcome == stated {
		h.stated = append(h.stated, key)
	} else if outcome != unaffected {
		h.refused = outcome
	}
}

// seal is how the target has to be sealed.
func (h hiding) seal() string {
	switch {
	case !slices.Contains(h.dst, kmsg.WriteTxnMarkers):
		return "direct"
	case h.optIn:
		return "transaction"
	}
	return "none"
}

func TestRequests_TargetWithoutMarkers(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	keys := []kmsg.Key{kmsg.WriteTxnMarkers}
	hiding{dst: keys, stated: keys}.run(t, src, dst)
}

func TestRequests_EachHiddenInTurn(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	o := kafkatest.SharedOptions(kafkatest.Kafka4, 1)
	cs := kafkatest.StartAll(t, o, o)
	run := func(name string, h hiding) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			whole.tidy.after(t, cs)
			h.access = true
			h.run(t, cs[0], cs[1])
		})
	}
	var all hiding
	for _, row := range requestOutcomes {
		var onSource, onTarget hiding
		onSource.hide(&onSource.src, row.key, row.src)
		onTarget.hide(&onTarget.dst, row.key, row.dst)
		run("source "+row.key.Name(), onSource)
		run("target "+row.key.Name(), onTarget)
		// Without Produce the client library ignores ApiVersions, and sends whatever it is asked to.
		if row.src <= stated && row.key != kmsg.Produce {
			all.hide(&all.src, row.key, row.src)
		}
		if row.dst <= stated {
			all.hide(&all.dst, row.key, row.dst)
		}
	}
	run("all optional", all)
	run("opted in", hiding{dst: []kmsg.Key{kmsg.WriteTxnMarkers}, optIn: true})
	eventHubs, markers := map[kmsg.Key]int16{kmsg.Fetch: 6, kmsg.Metadata: 5, kmsg.Produce: 7}, []kmsg.Key{kmsg.WriteTxnMarkers}
	run("source with old versions", hiding{srcUpTo: eventHubs})
	run("target with old versions", hiding{dstUpTo: eventHubs, dst: markers, stated: markers})
}

// withoutMarkers returns a relay that hides WriteTxnMarkers, and fails the test if it sees a transactional id.
func withoutMarkers(t *testing.T, c *kafkatest.Cluster) *kafkatest.Relay {
	t.Helper()
	relay := kafkatest.NewRelay(t, c, kmsg.WriteTxnMarkers)
	t.Cleanup(func() {
		if n := relay.Transactional(); n > 0 {
			t.Errorf("%d transactional requests reached a cluster without WriteTxnMarkers", n)
		}
	})
	return relay
}

// Each cluster is the target in turn. The run that forwards the tail is killed after every step.
func TestRequests_FailbackWithoutMarkers(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	failsBackBetween(t, src, dst, "forward", func(c *conf) {
		c.primary, c.backup = withoutMarkers(t, src).Brokers(), withoutMarkers(t, dst).Brokers()
	})
}

func TestRequests_DrillAndProbeWithoutMarkers(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic, group := kafkatest.Topic(t, src), groupName("billing")
	kafkatest.Produce(t, src, topic, 0, sequel()(50))
	s := newService(t, linkBetween(src, withoutMarkers(t, dst), []string{topic}, keeping(group))).start()
	s.equal(src, dst, topic)
	commitAt(t, src, group, topic, 0, 20)
	awaitCommitted(t, dst, group, topic, 0, 20, groupPatience)
	s.command("drill", "run", s.link()).want(t, 5).says(t, "WriteTxnMarkers").show(t)
	s.command("validate", "--probe").want(t, 3).says(t, "WriteTxnMarkers").show(t)
}

// hidingScene is a link whose clusters are behind relays.
type hidingScene struct {
	hiding
	t                  *testing.T
	from, to           *kafkatest.Cluster
	srcRelay, dstRelay *kafkatest.Relay
	topics             []string
	group              string
}

func (h hiding) run(t *testing.T, src, dst *kafkatest.Cluster) {
	c := &hidingScene{hiding: h, t: t, from: src, to: dst, group: groupName("billing"),
		srcRelay: kafkatest.NewRelay(t, src, h.src...), dstRelay: kafkatest.NewRelay(t, dst, h.dst...)}
	for relay, limits := range map[*kafkatest.Relay]map[kmsg.Key]int16{c.srcRelay: h.srcUpTo, c.dstRelay: h.dstUpTo} {
		for key, version := range limits {
			relay.Limit(key, version)
		}
	}
	for i, n := range []int32{3, 2, 1} { // as traffic wants them
		c.topics = append(c.topics, kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: fmt.Sprint(kafkatest.TopicName(t), "-", i), Partitions: n}))
	}
	if h.refused != unaffected {
		s, cause := c.service(keeping(c.group)), "no "+slices.Concat(h.src, h.dst)[0].Name()
		says := []string{"UNSUPPORTED_BROKER", cause}
		if h.refused == refusedGroups {
			says = append(says, "groups.sync: false")
		}
		s.command("validate").want(t, 1).says(t, says...)
		s.once(3).says(t, says...)
	}
	switch h.refused {
	case unaffected:
		c.copyCrashAndFailOver(c.service(keeping(c.group)), true)
	case refusedGroups:
		c.copyCrashAndFailOver(c.service(keeping(c.group, "sync: false")), false)
	}
	c.checkSent()
}

func (c *hidingScene) service(groups string) *service {
	cfg := linkBetween(c.srcRelay, c.dstRelay, c.topics, groups)
	if c.access {
		cfg.links[0].more = append(cfg.links[0].more, "acls: {sync: true}", "quotas: {sync: true}")
	}
	if c.optIn {
		cfg.backupMore = ", seal_by_transaction: true"
	}
	s := newService(c.t, cfg)
	if slices.Contains(c.dst, kmsg.CreateTopics) { // the operator creates them
		kafkatest.Topic(c.t, c.to, kafkatest.TopicOptions{Name: stateTopic(s.link()), Partitions: 16, Configs: map[string]string{"cleanup.policy": "compact"}})
		for _, topic := range c.topics {
			kafkatest.Topic(c.t, c.to, kafkatest.TopicOptions{Name: topic, Partitions: partitions(c.t, c.from, topic)})
		}
	}
	return s
}

func (c *hidingScene) copyCrashAndFailOver(s *service, groups bool) {
	t, txns := c.t, c.topics[1]
	c.names("validate", s.command("validate").want(t, 0).stdout)

	written := c.topics
	if c.srcUpTo != nil || c.dstUpTo != nil { // traffic's zstd batches go to a topic that is not copied
		s.command("validate").says(t, "does not offer version 10 of Fetch", "does not offer version 7 of Metadata")
		written = []string{c.topics[0], txns, kafkatest.Topic(t, c.from)}
	}
	x := startTraffic(t, c.from, written, seeded(t)).dense()
	kafkatest.Eventually(t, copyPatience, func() (bool, string) {
		return len(kafkatest.Read(t, c.from, txns, 0, true)) >= 10, "too few transactions were committed"
	})
	s.start().copied(c.from, c.topics...)
	s.kill()
	x.end()
	s.start().equal(c.from, c.to, c.topics...)
	c.names("the log", s.now().log())
	for _, topic := range c.topics { // so that each lane was recovered, and copies in its new term
		for p := range partitions(t, c.from, topic) {
			kafkatest.Produce(t, c.from, topic, p, kafkatest.Records(3, uint64(p)))
		}
	}
	s.equal(c.from, c.to, c.topics...)

	records := kafkatest.Read(t, c.from, txns, 0, true)
	i := len(records) - 2
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: txns, At: records[i].Offset, LeaderEpoch: records[i].LeaderEpoch})
	commit(t, c.from, c.group, offsets)
	want := stands{}
	if groups {
		want = at(txns, 0, kafkatest.Read(t, c.to, txns, 0, true)[i].Offset)
		s.awaitStands(c.to, c.group, want)
	}
	status := s.linkStatus()
	if c.names("status", fmt.Sprint(status.SafeToFailOver)); status.Seal != c.seal() {
		t.Errorf("the seal is %q, want %q", status.Seal, c.seal())
	}

	s.command("failover", "run", s.link(), "--yes").want(t, 0)
	run := s.failoverRun()
	if c.names("the plan", fmt.Sprint(run.Plan.Notes)); run.State != model.RunDone || (len(run.Unsealed) > 0) != (c.seal() == "none") {
		t.Errorf("the run is %s, unsealed %v", run.State, run.Unsealed)
	}
	kafkatest.MustEqual(t, c.from, c.to, same(c.topics...))
	stillStands(t, c.to, c.group, want)
	if n := markers(t, c.to, txns, 0); (n == 0) != (c.seal() == "none") {
		t.Errorf("%d markers with the seal %q", n, c.seal())
	}
	s.stop()
}

// names checks that a text names the hidden requests whose loss has to be stated, and no other hidden one.
func (c *hidingScene) names(what, text string) {
	c.t.Helper()
	text = strings.Join(strings.Fields(text), " ") // tables wrap their sentences
	for _, key := range slices.Concat(c.src, c.dst) {
		named := strings.Contains(text, "does not offer "+key.Name()+":") || strings.Contains(text, "request="+key.Name()+" ")
		if want := slices.Contains(c.stated, key); named != want {
			c.t.Errorf("%s names %s: %t, want %t\n%s", what, key.Name(), named, want, cmp.Or(text, "nothing"))
		}
	}
}

// checkSent checks that a target without markers saw no transactional id, and that no request was sent which has no row, not by
// the client library either.
func (c *hidingScene) checkSent() {
	if n := c.dstRelay.Transactional(); c.seal() == "none" && n > 0 {
		c.t.Errorf("%d transactional requests reached a target without WriteTxnMarkers", n)
	}
	known := map[kmsg.Key]bool{kmsg.ApiVersions: true}
	for _, row := range requestOutcomes {
		known[row.key] = true
	}
	for _, relay := range []*kafkatest.Relay{c.srcRelay, c.dstRelay} {
		for key := range relay.Sent() {
			if !known[key] {
				c.t.Errorf("%s was sent, and has no row in requestOutcomes", key.Name())
			}
		}
	}
}
