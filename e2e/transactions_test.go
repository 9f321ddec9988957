package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// Transfers run between two topics. One topic is paused, and the source and Lockstep are killed. Every transfer with only one
// record on the target must be at risk, and the failback must name exactly those.
func TestTransactions_PartialOnesAreListedAndNamed(t *testing.T) {
	kafkatest.Long(t)
	producers := kafkatest.NewJavaTransfers(t)
	for _, c := range []struct {
		nodes  []int32
		rounds int
	}{{[]int32{1}, 4}, {[]int32{1, 2, 3}, 1}} {
		t.Run(fmt.Sprint(len(c.nodes), " brokers"), func(t *testing.T) {
			o := kafkatest.Options{Nodes: len(c.nodes)}
			cs := kafkatest.StartAll(t, o, o)
			for round := range c.rounds {
				b := newBank(t, cs[0], cs[1], c.nodes)
				if round == 0 {
					b.checkIdle(producers)
				}
				b.loseSource(producers, b.topics[round%2])
				b.checkNamed(b.checkAtRisk())
			}
		})
	}
}

// A wave moves one of the two topics, and the producers stay on the source.
func TestTransactions_ThatAWaveCutsAreNamed(t *testing.T) {
	kafkatest.Long(t)
	producers := kafkatest.NewJavaTransfers(t)
	cs := kafkatest.StartAll(t, kafkatest.Options{}, kafkatest.Options{})
	b := newBank(t, cs[0], cs[1], []int32{1})
	kill := producers.StartTransfers(t, b.src, 10_000, b.topics[0], b.topics[1])
	b.awaitTransfers(20, 2)
	b.s.command("topics", "pause", b.s.at(b.topics[1]), "--yes").want(t, 0)
	b.awaitTransfers(5, 1)
	b.s.command("failover", "run", b.s.link(), "--topics", b.topics[1], "--yes", "--force").show(t).want(t, 0).says(t, "AT RISK")
	b.awaitTransfers(30, 1)
	kafkatest.Eventually(t, time.Minute, func() (bool, string) {
		got := b.plan("failover")
		return slices.Equal(got.IncompleteTopics, b.topics[1:]), fmt.Sprint(got)
	})
	b.src.Kill(t, 1)
	kill()
	b.s.command("failover", "run", b.s.link(), "--yes", "--force").show(t).want(t, 0)
	b.checkNamed(b.halves())
}

// bank is a link with two topics of accounts.
type bank struct {
	t        *testing.T
	src, dst *kafkatest.Cluster
	nodes    []int32
	topics   []string
	s        *service
}

func newBank(t *testing.T, src, dst *kafkatest.Cluster, nodes []int32) *bank {
	t.Helper()
	o := kafkatest.TopicOptions{Partitions: 2, Replicas: int16(len(nodes))}
	b := &bank{t: t, src: src, dst: dst, nodes: nodes, topics: []string{kafkatest.Topic(t, src, o), kafkatest.Topic(t, src, o)}}
	c := linkBetween(src, dst, b.topics)
	c.links[0].name = linkName()
	c.links = append(c.links, linkConf{name: c.links[0].name + "-back", include: c.links[0].include, back: true, more: []string{"reverse_of: " + c.links[0].name}})
	b.s = newService(t, c).start()
	b.s.copied(src, b.topics...)
	kafkatest.AwaitLeaders(t, dst, b.topics[0])
	kafkatest.AwaitLeaders(t, dst, b.topics[1])
	return b
}

// transfers returns a cluster's records by their value, also uncommitted ones.
func (b *bank) transfers(c *kafkatest.Cluster) map[string][]*kgo.Record {
	b.t.Helper()
	all := make(map[string][]*kgo.Record)
	for _, topic := range b.topics {
		for p := range int32(2) {
			for _, r := range kafkatest.Read(b.t, c, topic, p, false) {
				all[string(r.Value)] = append(all[string(r.Value)], r)
			}
		}
	}
	return all
}

// awaitTransfers waits until each producer has n transfers with that many records on the target.
func (b *bank) awaitTransfers(n, records int) {
	b.t.Helper()
	kafkatest.Eventually(b.t, 2*time.Minute, func() (bool, string) {
		counts := make(map[string]int)
		for value, rs := range b.transfers(b.dst) {
			if client, _, _ := strings.Cut(value, "-"); len(rs) == records {
				counts[client]++
			}
		}
		return min(counts["java"], counts["python"]) >= n, fmt.Sprint(counts)
	})
}

func (b *bank) plan(kind string) model.Transactions {
	b.t.Helper()
	r := b.s.command(kind, "plan", b.s.link(), "-o", "json")
	var got api.FailoverPlan
	if err := json.Unmarshal([]byte(r.stdout), &got); err != nil || got.Plan.Transactions == nil {
		b.t.Fatalf("%v: %s", err, r)
	}
	return *got.Plan.Transactions
}

func (b *bank) checkIdle(producers *kafkatest.Java) {
	b.t.Helper()
	producers.StartTransfers(b.t, b.src, 8, b.topics[0], b.topics[1])
	b.awaitTransfers(7, 2)
	kafkatest.Eventually(b.t, time.Minute, func() (bool, string) {
		got := b.plan("failover")
		return len(got.AtRisk) == 0 && strings.Contains(got.Summary, "cuts through no transaction"), fmt.Sprint(got)
	})
}

func (b *bank) loseSource(producers *kafkatest.Java, paused string) {
	b.t.Helper()
	kill := producers.StartTransfers(b.t, b.src, 10_000, b.topics[0], b.topics[1])
	b.awaitTransfers(20, 2)
	kafkatest.Eventually(b.t, time.Minute, func() (bool, string) { // the ranges move on under traffic
		got := b.plan("failover")
		return len(got.AtRisk) == 4 && got.AtRisk[0].TargetFrom > 20, fmt.Sprint(got)
	})
	b.s.command("topics", "pause", b.s.at(paused), "--yes").want(b.t, 0)
	b.awaitTransfers(10, 1)
	for _, node := range b.nodes {
		b.src.Kill(b.t, node)
	}
	b.s.kill()
	kill()
	b.s.command("failover", "run", b.s.link(), "--yes", "--force").show(b.t).want(b.t, 0).says(b.t, "AT RISK")
}

func inSourceRange(r *kgo.Record, s model.SourceRange) bool {
	return r.Topic == s.Topic && r.Partition == s.Partition && s.From <= r.Offset && r.Offset < s.To
}

func inTargetRange(r *kgo.Record, c model.CopiedRange) bool {
	return inSourceRange(r, model.SourceRange{Topic: c.Topic, Partition: c.Partition, From: c.TargetFrom, To: c.TargetTo})
}

// halves returns the target's records that are half a transfer.
func (b *bank) halves() (halves []*kgo.Record) {
	b.t.Helper()
	for _, rs := range b.transfers(b.dst) {
		if len(rs) != 2 {
			halves = append(halves, rs[0])
		}
	}
	return halves
}

func (b *bank) checkAtRisk() (halves []*kgo.Record) {
	b.t.Helper()
	ranges := b.s.failoverRun().Plan.Transactions.AtRisk
	halves = b.halves()
	for _, half := range halves {
		if !slices.ContainsFunc(ranges, func(r model.RecordsAtRisk) bool { return r.Transactional && inTargetRange(half, r.CopiedRange) }) {
			b.t.Errorf("half of %s is at offset %d of %s/%d, outside %+v", half.Value, half.Offset, half.Topic, half.Partition, ranges)
		}
	}
	if ranges[0].TargetFrom <= 20 {
		b.t.Errorf("old records are at risk: %+v", ranges)
	}
	return halves
}

func (b *bank) checkNamed(halves []*kgo.Record) {
	b.t.Helper()
	b.src.Restart(b.t, b.nodes...)
	var originals map[string][]*kgo.Record
	for _, topic := range b.topics {
		kafkatest.AwaitLeaders(b.t, b.src, topic)
	}
	kafkatest.Eventually(b.t, time.Minute, func() (bool, string) { // a high watermark starts at its last checkpoint
		originals = b.transfers(b.src)
		return !slices.ContainsFunc(halves, func(r *kgo.Record) bool { return len(originals[string(r.Value)]) < 2 }), "the source lacks records"
	})
	got := b.plan("failback")
	named := make(map[string]model.PartialTransaction)
	for _, p := range got.Partial {
		named[fmt.Sprint(p.ProducerID, p.Epoch)] = p
	}
	extra := maps.Clone(named)
	for _, half := range halves {
		both := originals[string(half.Value)]
		lost := both[slices.IndexFunc(both, func(r *kgo.Record) bool { return r.Partition != half.Partition })]
		key := fmt.Sprint(lost.ProducerID, lost.ProducerEpoch)
		delete(extra, key)
		p := named[key]
		copied := slices.ContainsFunc(p.Copied, func(c model.CopiedRange) bool { return inTargetRange(half, c) })
		missing := slices.ContainsFunc(p.Missing, func(s model.SourceRange) bool { return inSourceRange(lost, s) })
		if !copied || !missing || p.Exact != strings.HasPrefix(string(half.Value), "java") {
			b.t.Errorf("%s of producer and epoch %s is named as %+v", half.Value, key, p)
		}
	}
	if len(extra) > 0 || got.Incomplete {
		b.t.Errorf("%s; whole transactions that are named: %+v", got.Summary, extra)
	}
	b.t.Logf("%d partial transfers: %s", len(halves), got.Summary)
}
