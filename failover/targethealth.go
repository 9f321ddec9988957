package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/replicator"
	"lockstep/replicator/term"
)

// TargetHealth says whether the target would accept the writes of a failover. The zero value says that it would.
type TargetHealth struct {
	// Err says why the target's metadata cannot be read.
	Err error
	// Faults are the partitions that a failover writes to and that accept no writes.
	Faults []PartitionFault
	// NoController says that no broker reaches an active controller. It is checked only if nothing else is wrong.
	NoController bool

	brokers map[string][]model.BrokerFault // by the name of a fault's partition
	// stateNeedsBrokers says that the state topic has a fault that no election or catching up is likely to end, since brokers are down.
	stateNeedsBrokers bool
}

// subject returns a fault's partition, with its brokers.
func (h TargetHealth) subject(f PartitionFault) model.Subject {
	topic, number, _ := strings.Cut(f.Name, "/")
	s := model.Subject{Topic: topic, Brokers: h.brokers[f.Name]}
	if n, err := strconv.ParseInt(number, 10, 32); err == nil {
		s.Partition = new(int32(n))
	}
	return s
}

// OK reports whether nothing is wrong.
func (h TargetHealth) OK() bool { return h.Err == nil && len(h.Faults) == 0 && !h.NoController }

// PartitionFault is a partition of the target that accepts no writes.
type PartitionFault struct {
	Role PartitionRole
	Name string // topic/partition; for a mirror, that of its lane
	// NoLeader says that the partition has no leader that responds. Otherwise the partition is below its min ISR.
	NoLeader bool
	Cause    string // names the brokers, and the min ISR
}

// PartitionRole says why a failover writes to a partition.
type PartitionRole string

// The roles.
const (
	RoleMirror       PartitionRole = "mirror"
	RoleState        PartitionRole = "state"
	RoleGroups       PartitionRole = "groups"
	RoleTransactions PartitionRole = "transactions"
)

const (
	offsetsTopic      = "__consumer_offsets"
	transactionsTopic = "__transaction_state"

	// targetTimeout bounds reading the target's metadata and probing its brokers.
	targetTimeout = 10 * time.Second
	// confirmFor is how long a fault has to last: a broker's metadata may lag behind a leader that has just moved.
	confirmFor, confirmEvery = 3 * time.Second, time.Second
)

// confirm calls check until it reports success, or until it has kept failing for confirmFor after the first call.
func confirm(ctx context.Context, check func() (ok bool)) {
	if check() {
		return
	}
	for until := time.Now().Add(confirmFor); time.Now().Before(until) && pause.For(ctx, confirmEvery); {
		if check() {
			return
		}
	}
}

// CheckTarget checks the partitions that a failover of the topics, or of the whole link if there are none, would write to. It
// writes nothing, and takes a few seconds longer when it finds a fault.
func (s *Standby) CheckTarget(ctx context.Context, topics []string) TargetHealth {
	return s.checkTarget(ctx, s.newScope(topics))
}

func (s *Standby) checkTarget(ctx context.Context, scope linkstate.Scope) (h TargetHealth) {
	confirm(ctx, func() bool {
		h = s.checkTargetOnce(ctx, scope)
		return h.OK()
	})
	return h
}

func (s *Standby) checkTargetOnce(ctx context.Context, scope linkstate.Scope) TargetHealth {
	mirrors := s.mirrorNames(scope)
	for topic := range s.State().Stopped() {
		delete(mirrors, topic)
	}
	state := statelog.Topic(s.Link.Name)
	request, cancel := context.WithTimeout(ctx, targetTimeout)
	defer cancel()
	meta, failed, err := s.Dst.ProbeBrokers(request, slices.AppendSeq([]string{state, offsetsTopic, transactionsTopic}, maps.Values(mirrors)))
	if err != nil {
		return TargetHealth{Err: err}
	}
	b := brokerStates{meta.Brokers, failed}
	// Only a partition that lacks a replica or its leader can reject writes. A nil written means all partitions of the topic.
	var degraded []writtenPartition
	add := func(role PartitionRole, name, topic string, written func(partition int32) bool) {
		for _, p := range meta.Topics[topic].Parts {
			if (b.inSync(p) < len(p.Replicas) || !b.responds(p.Leader)) && (written == nil || written(p.Partition)) {
				degraded = append(degraded, writtenPartition{p, role, name, topic})
			}
		}
	}
	add(RoleState, state, state, nil)
	for _, topic := range slices.Sorted(maps.Keys(mirrors)) {
		add(RoleMirror, topic, mirrors[topic], nil)
	}
	add(RoleGroups, offsetsTopic, offsetsTopic, s.coordinatesGroups(len(meta.Topics[offsetsTopic].Parts)))
	add(RoleTransactions, transactionsTopic, transactionsTopic, func(p int32) bool {
		return p == coordinatorPartition(term.TransactionalID(s.Link.Name), len(meta.Topics[transactionsTopic].Parts))
	})
	h := b.health(degraded, s.minISRs(ctx, b, degraded))
	h.Faults = s.checkTransactionCoordinator(ctx, b, h, meta.Topics[transactionsTopic].Err)
	if h.OK() {
		h.NoController = s.Dst.LacksController(ctx, b.responding())
	}
	return h
}

// coordinatesGroups returns a function that reports whether a partition of __consumer_offsets, which has n, holds a synced group.
func (s *Standby) coordinatesGroups(n int) func(partition int32) bool {
	var used map[int32]bool // found on the first call, which a healthy target never causes
	return func(partition int32) bool {
		if used != nil {
			return used[partition]
		}
		used = make(map[int32]bool)
		if filter, err := s.Link.Groups.Filter(); err == nil && s.Link.Groups.Sync {
			for group := range s.Bases.All() {
				used[coordinatorPartition(filter.Target(group), n)] = true
			}
		}
		return used[partition]
	}
}

// coordinatorPartition returns which of n partitions holds a group or transactional id. Kafka takes Java's String.hashCode.
func coordinatorPartition(id string, n int) int32 {
	var h int32
	for _, unit := range utf16.Encode([]rune(id)) {
		h = 31*h + int32(unit)
	}
	if h == math.MinInt32 {
		return 0
	}
	return max(h, -h) % int32(n)
}

// checkTransactionCoordinator corrects the faults of __transaction_state. It drops them if the link cannot seal or may not use
// its transactional id, since terms then start without that coordinator. If the topic is hidden from this user, it adds a
// fault when the coordinator cannot be found or does not respond.
func (s *Standby) checkTransactionCoordinator(ctx context.Context, b brokerStates, h TargetHealth, topicErr error) []PartitionFault {
	faults := h.Faults
	ofTransactions := func(f PartitionFault) bool { return f.Role == RoleTransactions }
	hidden := errors.Is(topicErr, kerr.TopicAuthorizationFailed)
	if !hidden && !slices.ContainsFunc(faults, ofTransactions) {
		return faults
	}
	if caps, err := s.Dst.Capabilities(ctx); replicator.SealWay(s.View) == term.WayNone || err == nil && !caps.Seals().Any() {
		return slices.DeleteFunc(faults, ofTransactions)
	}
	ctx, cancel := context.WithTimeout(ctx, kafka.BrokerPatience)
	defer cancel()
	fault := PartitionFault{Role: RoleTransactions, Name: transactionsTopic, NoLeader: true}
	switch broker, err := s.Dst.TransactionCoordinator(ctx, term.TransactionalID(s.Link.Name)); {
	case err != nil && !kafka.Transient(err):
		return slices.DeleteFunc(faults, ofTransactions)
	case hidden && err != nil:
		fault.Cause = err.Error()
	case hidden && !b.responds(broker):
		h.brokers[fault.Name] = b.unusable([]int32{broker}, nil)
		fault.Cause = explain(h.brokers[fault.Name])
	default:
		return faults
	}
	return append(faults, fault)
}

// writtenPartition is a partition that a failover writes to.
type writtenPartition struct {
	kafka.PartMeta
	role        PartitionRole
	name, topic string // name is the source's for a mirror
}

// minISRs returns min.insync.replicas of the partitions' topics, as far as it can be read.
func (s *Standby) minISRs(ctx context.Context, b brokerStates, parts []writtenPartition) map[string]int {
	topics := slices.Compact(xslices.Map(parts, func(p writtenPartition) string { return p.topic }))
	out := make(map[string]int)
	brokers := b.responding()
	for _, broker := range brokers[:min(len(brokers), 2)] {
		request, cancel := context.WithTimeout(ctx, kafka.BrokerPatience)
		described, err := s.Dst.DescribeTopics(request, broker, topics, "min.insync.replicas")
		cancel()
		for _, c := range described {
			value, _ := c.Value("min.insync.replicas")
			if n, err := strconv.Atoi(value); err == nil {
				out[c.Name] = n
			}
		}
		if err == nil {
			break
		}
	}
	return out
}

// brokerStates are the brokers in the metadata, and those of them that do not respond.
type brokerStates struct {
	addresses map[int32]string
	failed    map[int32]error
}

func (b brokerStates) responds(id int32) bool {
	_, listed := b.addresses[id]
	return listed && b.failed[id] == nil
}

func (b brokerStates) responding() []int32 {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(b.addresses)), func(id int32) bool { return !b.responds(id) })
}

// inSync counts the members of a partition's ISR that respond.
func (b brokerStates) inSync(p kafka.PartMeta) int { return xslices.Count(p.ISR, b.responds) }

// assumedMinISR replaces a min.insync.replicas that cannot be read. It is the usual value for three replicas.
const assumedMinISR = 2

// health names the partitions that accept no writes. Like a broker, it requires no more replicas than a partition has.
func (b brokerStates) health(parts []writtenPartition, minISRs map[string]int) TargetHealth {
	h := TargetHealth{brokers: make(map[string][]model.BrokerFault)}
	for _, p := range parts {
		minISR, known := minISRs[p.topic]
		setting := fmt.Sprintf("min.insync.replicas is %d", minISR)
		if !known {
			minISR, setting = assumedMinISR, fmt.Sprintf("min.insync.replicas cannot be read and is assumed to be %d", assumedMinISR)
		}
		inSync := b.inSync(p.PartMeta)
		below := p.Leader >= 0 && inSync > 0 && inSync < min(minISR, len(p.Replicas))
		if !below && b.responds(p.Leader) {
			continue
		}
		brokers := b.unusable(p.Replicas, p.ISR)
		f := PartitionFault{Role: p.role, Name: fmt.Sprintf("%s/%d", p.name, p.Partition), NoLeader: !below, Cause: explain(brokers)}
		if below {
			f.Cause = fmt.Sprintf("%d of %d replicas in sync, and %s: %s", inSync, len(p.Replicas), setting, f.Cause)
		}
		h.Faults = append(h.Faults, f)
		h.brokers[f.Name] = brokers
		if down := len(p.Replicas) - xslices.Count(p.Replicas, b.responds); p.role == RoleState && (below && down > 0 || 2*down > len(p.Replicas)) {
			h.stateNeedsBrokers = true
		}
	}
	return h
}

// unusable returns the replicas that are not in sync, or do not respond.
func (b brokerStates) unusable(replicas, isr []int32) (out []model.BrokerFault) {
	for _, id := range slices.Sorted(slices.Values(replicas)) {
		switch address, listed := b.addresses[id]; {
		case !listed:
			out = append(out, model.BrokerFault{ID: id, State: model.BrokerDown})
		case b.failed[id] != nil:
			out = append(out, model.BrokerFault{ID: id, Address: address, State: model.BrokerSilent})
		case !slices.Contains(isr, id):
			out = append(out, model.BrokerFault{ID: id, Address: address, State: model.BrokerOutOfSync})
		}
	}
	return out
}

func explain(brokers []model.BrokerFault) string {
	return cmp.Or(strings.Join(xslices.Map(brokers, model.BrokerFault.String), ", "), "no leader is elected")
}
