package changetest

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/cut"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/oracle"
	"lockstep/internal/test/soakcheck"
)

// app is some topics of two partitions, and the programs that use them. A wave or an edit of the selection takes all of its topics.
type app struct {
	name     string
	topics   []string
	programs []*program
	selected bool
	leaving  bool // see oracle.Topic
	joining  bool
	home     oracle.Cluster // where its programs belong
}

const pipelineGroup = "enricher"

func allApplications() []*app {
	return []*app{
		{name: "orders", topics: []string{"t.orders"}, selected: true, programs: []*program{
			{name: "shop-1", writes: "t.orders"}, {name: "shop-2", writes: "t.orders"}, {name: "billing", reads: "t.orders"}}},
		{name: "payments", topics: []string{"t.payments"}, selected: true, programs: []*program{
			{name: "teller", writes: "t.payments", transactional: true}, {name: "bookkeeper", reads: "t.payments"}}},
		{name: "clicks", topics: []string{"t.clicks"}, selected: true, programs: []*program{
			{name: "website", writes: "t.clicks", oneKey: true}, {name: "phones", writes: "t.clicks", later: true},
			{name: "dashboard", reads: "t.clicks", latest: true}, {name: "batch-job", reads: "t.clicks", stored: oracle.Offsets{}}}},
		{name: "sensors", topics: []string{"t.raw", "t.enriched"}, selected: true, programs: []*program{
			{name: "gateway", writes: "t.raw"}, {name: pipelineGroup, reads: "t.raw", writes: "t.enriched"}}},
		{name: "logs", topics: []string{"t.logs"}, programs: []*program{{name: "agent", writes: "t.logs"}, {name: "indexer", reads: "t.logs"}}},
	}
}

// program is a producer, a consumer, or a pipeline, which is both. A consumer's name is that of its group.
type program struct {
	name          string
	reads, writes string
	transactional bool           // each transaction takes two rounds, and every fourth is aborted
	oneKey        bool           // it writes only to partition 0
	latest        bool           // auto.offset.reset
	later         bool           // only a step starts it
	stored        oracle.Offsets // of a job that has no group

	app        *app
	at         oracle.Cluster  // where it runs, or ran last
	earlyFrom  *oracle.Cluster // where it belonged when it started on the other cluster
	on         bool            // it should run, though its cluster may be down
	client     *kgo.Client     // nil unless it runs
	partitions int32
	rounds     int
	late       bool          // it has read on the old source since a failover
	onStandby  []int         // the records that it has read on the standby since it last moved
	open       []*kgo.Record // of its transaction
}

func (p *program) isGroup() bool { return p.reads != "" && p.stored == nil }

func (s *simulation) install(a *app) {
	s.apps = append(s.apps, a)
	for _, topic := range a.topics {
		s.sites[oracle.A].create(topic, 2)
	}
	for _, p := range a.programs {
		p.app = a
		if p.stored != nil {
			s.oracle.Job(p.name)
		}
	}
}

func (s *simulation) programs() iter.Seq[*program] { return slices.Values(programsOf(s.apps)) }

func programsOf(apps []*app) (all []*program) {
	for _, a := range apps {
		all = append(all, a.programs...)
	}
	return all
}

func topicsOf(apps []*app) (all []string) {
	for _, a := range apps {
		all = append(all, a.topics...)
	}
	return all
}

func (s *simulation) selectedApps() []*app {
	return xslices.Filter(s.apps, func(a *app) bool { return a.selected })
}

// start restarts a program on a cluster. If that lacks one of its topics, the operator creates it where the program belongs, and
// elsewhere leaves the program as it is.
func (s *simulation) start(p *program, c oracle.Cluster) {
	site := s.sites[c]
	if c == p.app.home {
		for _, topic := range p.app.topics {
			site.create(topic, 2)
		}
	}
	partitions := site.topics()
	if slices.ContainsFunc(p.app.topics, func(topic string) bool { return partitions[topic] == 0 }) {
		s.logf("%s stays, since %s lacks a topic", p.name, c)
		return
	}
	s.stop(p)
	moved := p.at != c
	if moved && p.stored != nil && !s.translateStored(p, c) {
		return
	}
	if returns := moved && p.earlyFrom != nil && *p.earlyFrom == c && c == p.app.home; returns && p.reads != "" {
		s.oracle.Returned(p.name)
		moved = false // Lockstep has no part in that move
	}
	if p.at != c {
		if c == s.source && p.isGroup() {
			s.oracle.LeftStandby(p.name, p.onStandby...)
		}
		p.onStandby = nil
	}
	p.earlyFrom = nil
	if c != p.app.home {
		p.earlyFrom = new(p.app.home)
	}
	p.at, p.on, p.partitions = c, true, partitions[p.writes]
	if site.fault == lost {
		return
	}
	options := []kgo.Opt{kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.DisableClientMetrics(), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.MetadataMinAge(100 * time.Millisecond)}
	switch {
	case p.transactional:
		options = append(options, kgo.TransactionalID(p.name), kgo.TransactionTimeout(10*time.Minute))
	case p.stored != nil:
		from := map[int32]kgo.Offset{}
		for partition := range partitions[p.reads] {
			from[partition] = kgo.NewOffset().At(p.stored[oracle.Lane{Topic: p.reads, Partition: partition}])
		}
		options = append(options, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{p.reads: from}), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	case p.reads != "":
		p.client = s.join(p, partitions[p.reads], moved, options)
		return
	}
	p.client = kafkatest.NewClient(s.t, site.Target, options...)
}

// join returns a member of a program's group once it has its offsets.
func (s *simulation) join(p *program, partitions int32, moved bool, options []kgo.Opt) *kgo.Client {
	site, joined := s.sites[p.at], make(chan struct{}, 1)
	ends := map[int32]int64{}
	if p.latest { // the ends are taken here, so that the oracle knows what they skip
		s.observe()
		committed := s.offsetsOf(p, p.at)
		for partition := range partitions {
			lane := oracle.Lane{Topic: p.reads, Partition: partition}
			if _, ok := committed[lane]; !ok {
				ends[partition] = s.oracle.StartsAtEnd(p.name, p.at, lane, moved)
			}
		}
	}
	adjust := func(_ context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
		for partition, end := range ends {
			if o, assigned := offsets[p.reads][partition]; assigned && o.EpochOffset().Offset < 0 {
				offsets[p.reads][partition] = kgo.NewOffset().At(end)
			}
		}
		select {
		case joined <- struct{}{}:
		default:
		}
		return offsets, nil
	}
	client := kafkatest.NewClient(s.t, site.Target, append(options, kgo.ConsumerGroup(p.name), kgo.ConsumeTopics(p.reads), kgo.DisableAutoCommit(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.AdjustFetchOffsetsFn(adjust))...)
	select {
	case <-joined:
	case <-time.After(kafkatest.Deadline(patience)):
		s.t.Fatalf("%s cannot join its group on %s", p.name, p.at)
	}
	return client
}

// stop ends a program cleanly.
func (s *simulation) stop(p *program) {
	s.halt(p, kgo.TryCommit)
	p.on = false
}

func (s *simulation) halt(p *program, end kgo.TransactionEndTry) {
	if p.client == nil {
		return
	}
	s.endTransaction(p, end)
	p.client.Close()
	p.client = nil
}

// work gives each running program one round.
func (s *simulation) work() {
	for p := range s.programs() {
		switch {
		case p.client == nil:
		case p.reads != "":
			s.consume(p)
		case p.transactional:
			s.transact(p)
		default:
			for range s.rateOf(p) {
				s.oracle.Acknowledged(time.Now(), s.produce(p, oracle.Write{}))
			}
		}
	}
}

// rateOf returns how many records a plain producer writes in a round.
func (s *simulation) rateOf(p *program) int {
	if p.oneKey && s.history.has(withBusy) {
		return 25
	}
	return 1
}

func (s *simulation) produce(p *program, w oracle.Write) *kgo.Record {
	p.rounds++
	r := &kgo.Record{Topic: p.writes, Partition: int32(p.rounds) % p.partitions}
	if p.oneKey {
		r.Partition = 0
	}
	w.Cluster, w.Origin = p.at, s.originOf(p.app, p.at)
	s.oracle.Sending(r, w)
	s.sites[p.at].check(p.client.ProduceSync(s.t.Context(), r).FirstErr())
	return r
}

// originOf says what a cluster is to an application.
func (s *simulation) originOf(a *app, c oracle.Cluster) oracle.Origin {
	switch c {
	case a.home:
		return oracle.Ordinary
	case s.source:
		return oracle.InTail
	}
	return oracle.OnStandby
}

func (s *simulation) transact(p *program) {
	if p.open == nil {
		s.sites[p.at].check(p.client.BeginTransaction())
		p.open = []*kgo.Record{s.produce(p, oracle.Write{Transaction: s.oracle.LastID() + 1})}
		return
	}
	p.open = append(p.open, s.produce(p, oracle.Write{Transaction: soakcheck.RecordOf(p.open[0]).ID}))
	s.endTransaction(p, p.rounds/2%4 != 0)
}

func (s *simulation) endTransaction(p *program, end kgo.TransactionEndTry) {
	if p.open == nil {
		return
	}
	s.sites[p.at].check(p.client.EndTransaction(s.t.Context(), end))
	if end == kgo.TryCommit {
		s.oracle.Acknowledged(time.Now(), p.open...)
	}
	p.open = nil
}

// consume processes what a consumer has fetched, and commits or stores its offsets.
func (s *simulation) consume(p *program) {
	records := fetched(p.client)
	for _, r := range records {
		id := soakcheck.RecordOf(r).ID
		if p.writes != "" && id != 0 {
			s.oracle.Acknowledged(time.Now(), s.produce(p, oracle.Write{Input: id}))
		}
		s.oracle.Got(p.name, id, p.writes != "")
		p.late = p.at != p.app.home || slices.ContainsFunc(s.unfinished, oracle.Run.HasStopped)
		if s.originOf(p.app, p.at) == oracle.OnStandby {
			p.onStandby = append(p.onStandby, id)
		}
		if p.stored != nil {
			p.stored[oracle.Lane{Topic: r.Topic, Partition: r.Partition}] = r.Offset + 1
		}
	}
	if p.stored == nil {
		s.oracle.Committed(p.name, p.at, s.commit(p.name, p.at, p.client, records))
	}
}

func fetched(client *kgo.Client) []*kgo.Record {
	return client.PollFetches(nil).Records() //nolint:staticcheck // without a context, it does not wait
}

func (s *simulation) commit(group string, c oracle.Cluster, member *kgo.Client, records []*kgo.Record) oracle.Offsets {
	if len(records) == 0 {
		return nil
	}
	site, next := s.sites[c], oracle.Offsets{}
	site.check(member.CommitRecords(s.t.Context(), records...))
	for _, r := range records {
		next[oracle.Lane{Topic: r.Topic, Partition: r.Partition}] = r.Offset + 1
	}
	for lane, offset := range next {
		s.logOffset(group, c, lane, (&kmsg.OffsetCommitValue{Version: 4, Offset: offset}).AppendTo(nil))
	}
	return next
}

// logOffset writes a commit to __consumer_offsets, or a tombstone for a nil value, since kfake keeps no such log.
func (s *simulation) logOffset(group string, c oracle.Cluster, lane oracle.Lane, value []byte) {
	if site := s.sites[c]; site.fake != nil && s.history.has(withWhole) {
		key := (&kmsg.OffsetCommitKey{Version: 1, Group: group, Topic: lane.Topic, Partition: lane.Partition}).AppendTo(nil)
		kafkatest.Produce(s.t, site.Target, cut.OffsetsTopic, 0, []*kgo.Record{{Key: key, Value: value}})
	}
}

// offsetsOf returns a consumer's committed or stored offsets on a cluster.
func (s *simulation) offsetsOf(p *program, c oracle.Cluster) oracle.Offsets {
	offsets := oracle.Offsets{}
	if p.stored != nil {
		if p.at == c {
			maps.Copy(offsets, p.stored)
		}
		return offsets
	}
	got, err := s.sites[c].admin.FetchOffsets(s.t.Context(), p.name)
	if !errors.Is(err, kerr.GroupIDNotFound) {
		s.sites[c].check(err, got.Error())
	}
	for _, o := range got.Sorted() {
		if o.At >= 0 {
			offsets[oracle.Lane{Topic: o.Topic, Partition: o.Partition}] = o.At
		}
	}
	return offsets
}

// checkInRange wants a job's stored offsets within a cluster's logs. Otherwise it skips what is written before its next start.
func (s *simulation) checkInRange(p *program, c oracle.Cluster) {
	if s.sites[c].fault == lost {
		return
	}
	for lane, offset := range p.stored {
		if end := kafkatest.End(s.t, s.sites[c].Target, lane.Topic, lane.Partition); offset > end {
			s.oracle.Report(oracle.Violation{Rule: oracle.ConsumersResume, Kind: "a job's stored offset is beyond the reserve",
				Detail: fmt.Sprintf("%s has stored %d in %s, which ends at %d on %s", p.name, offset, lane, end, c)})
		}
	}
}

// translateStored prepares a job's offsets for the other cluster as the runbook says, and reports whether it could.
func (s *simulation) translateStored(p *program, to oracle.Cluster) bool {
	if to != s.source && s.offsetsValid[p.reads] && !p.late {
		s.checkInRange(p, to)
		return true
	}
	translated := oracle.Offsets{}
	for lane, offset := range p.stored {
		line := fmt.Sprintf("translate --link %s --topic %s --partition %d --offset %d", s.link, lane.Topic, lane.Partition, offset)
		if to == s.source {
			line += " --reverse"
		}
		got, ok := query[struct {
			Offsets []struct {
				Source *int64 `json:"source_offset"`
				Target *int64 `json:"target_offset"`
			}
		}](s, line)
		if !ok || len(got.Offsets) != 1 {
			return false
		}
		result := got.Offsets[0].Target
		if to == s.source {
			result = got.Offsets[0].Source
		}
		if result != nil { // otherwise the job starts at the earliest offset
			translated[lane] = *result
		}
	}
	s.logf("%s translates %v to %v", p.name, p.stored, translated)
	p.stored = translated
	return true
}
