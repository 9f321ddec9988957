package failover

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/base/ownership"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/atrisk"
	"lockstep/internal/feature/connect"
	"lockstep/internal/feature/difference"
	"lockstep/internal/feature/handover"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/feature/pending"
	"lockstep/internal/feature/shifts"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/internal/schemas"
	"lockstep/offsetsync"
	"lockstep/topicsync/drift"
	"lockstep/verify"
)

// Standby gives a run access to a link's clusters and to the contents of its state topic. View has to be running.
type Standby struct {
	Link     config.Link
	Src, Dst *kafka.Cluster // Src may be unreachable
	Fence    *kafka.Cluster // the source, as a user who may fence producers
	View     *offsetsync.View
	Store    *offsetsync.Store
	Bases    *checkpoint.Bases
	Journal  *Journal
	Seen     *Sightings
	// Inventory has the source's topics and groups as they were stored last. Optional.
	Inventory *InventoryLog
	// Stable says up to where the copied transactions are whole. Optional.
	Stable *atrisk.Log
	// Cuts has the newest cut of a link with transactions: whole. Optional.
	Cuts *pending.Log
	// Sinks stores the Kafka Connect sinks that a run finds. Link has to have them applied. Optional.
	Sinks *connect.Sinks
	// Verified has the mismatches that verifications found. Optional.
	Verified *verify.Results
	// Differences has the stored part of the records that only one cluster has. Optional.
	Differences *difference.Log
	// Shifts compares the offsets of a link that preserves them. Optional.
	Shifts *shifts.Log
	// Archived says how far the source's partitions have got, if Src is an archive's earlier state. Optional.
	Archived map[kafka.Part]handover.Source
	// Registry syncs or checks the link's schemas; nil without two registries.
	Registry *schemas.Syncer
	// Expires reports whether the mirror of a source topic deletes records by a retention of its own. Optional.
	Expires func(topic string) bool
	// Problems are findings about the link that come from outside this package.
	Problems []model.Finding
	// Copies returns the names of the mirrors that the link created or manages, by source topic.
	Copies func() map[string]string
	// Claimed returns the mirrors that nodes have not released, by source topic. Without it, a run covers all mirrors.
	Claimed func() map[string]string
	// Settings returns a source topic's last known config overrides.
	Settings func(topic string) map[string]string
	// Applications returns the groups and users of source topics. Optional.
	Applications func(topics []string) ownership.Applications
	// Parts sync and promote topic configs, ACLs and quotas.
	Parts []drift.Part
	// Rules are applied to source records before they are compared. Without them, changed copies are not compared.
	Rules *rules.Set
	Hooks config.Hooks
	Log   *slog.Logger
}

// State returns the state of the link and of its topics.
func (s *Standby) State() linkstate.State { return linkstate.Read(s.Link, s.View, s.Journal) }

// newScope returns the scope of a new failover of some topics, or of the whole link. That leaves out a topic only once a node has
// released its mirror: this configuration may be older than the nodes'.
func (s *Standby) newScope(topics []string) linkstate.Scope {
	if len(topics) > 0 || s.Claimed == nil {
		return linkstate.Scope{Topics: topics}
	}
	copied := xslices.Set(s.View.Lanes(), func(id model.Lane) string { return id.Topic })
	excluded := xslices.Filter(slices.Sorted(xslices.Union(maps.Keys(copied), maps.Keys(s.Copies()))), s.State().Excludes)
	claimed := sync.OnceValue(s.Claimed)
	return linkstate.Scope{Excluded: xslices.Filter(excluded, func(topic string) bool { return claimed()[topic] == "" || s.endedEarlier(topic) })}
}

// endedEarlier reports whether a topic has not been copied since a failover that is no longer in effect.
func (s *Standby) endedEarlier(topic string) bool {
	st, _ := s.View.Lane(model.Lane{Link: s.Link.Name, Topic: topic})
	run, ended := strings.CutPrefix(st.Opening.Term.Owner, offsetsync.FailoverOwner)
	return ended && !s.State().InEffect(run)
}

// mirrorNames returns the mirror of each source topic of a scope. It includes mirrors without a stored lane, since a running node
// may open one at any time.
func (s *Standby) mirrorNames(scope linkstate.Scope) map[string]string {
	mirrors := s.Copies()
	for _, id := range s.View.Lanes() {
		if st, ok := s.View.Lane(id); ok {
			mirrors[id.Topic] = st.Opening.Identity.DstTopic
		}
	}
	maps.DeleteFunc(mirrors, func(topic, _ string) bool { return !scope.Has(topic) })
	return mirrors
}

// mirrorPartitions returns the partitions of a scope's mirrors by lane, and the target's metadata for those mirrors.
func (s *Standby) mirrorPartitions(ctx context.Context, scope linkstate.Scope) (map[model.Lane]kafka.Part, kafka.Meta, error) {
	return s.partitionsOf(ctx, s.mirrorNames(scope))
}

// partitionsOf does the same for the target's topics, which are given by their names on the source.
func (s *Standby) partitionsOf(ctx context.Context, mirrors map[string]string) (map[model.Lane]kafka.Part, kafka.Meta, error) {
	out := make(map[model.Lane]kafka.Part)
	if len(mirrors) == 0 {
		return out, kafka.Meta{}, nil // a metadata request without names would return all topics
	}
	meta, err := s.Dst.Metadata(ctx, slices.Collect(maps.Values(mirrors))...)
	if err != nil {
		return nil, meta, err
	}
	for src, dst := range mirrors {
		t := meta.Topics[dst]
		if kafka.Transient(t.Err) && !errors.Is(t.Err, kerr.UnknownTopicOrPartition) {
			return nil, meta, fmt.Errorf("topic %s: %w", dst, t.Err) // the mirror may exist, and would stay unsealed
		}
		for _, p := range t.Parts {
			out[model.Lane{Link: s.Link.Name, Topic: src, Partition: p.Partition}] = kafka.Part{Topic: dst, ID: t.ID, Partition: p.Partition}
		}
	}
	return out, meta, nil
}

// promotionScope returns the topics and applications that a promotion covers. It sends no request to the source.
func (s *Standby) promotionScope(scope linkstate.Scope, meta kafka.Meta, dryRun bool) drift.Scope {
	sc := drift.Scope{Link: s.Link, Order: &drift.Order{Topics: scope.Topics, Promote: true, DryRun: dryRun}}
	if s.Applications != nil {
		sc.Moved = s.Applications(scope.Topics)
	}
	moved := s.HandedOver()
	for src, dst := range s.mirrorNames(linkstate.Scope{Topics: scope.Topics}) {
		if moved[src] || !scope.Has(src) {
			sc.Orphans = append(sc.Orphans, dst)
			continue
		}
		t, ok := meta.Topics[dst]
		if !ok || t.Err != nil {
			continue
		}
		d := drift.Topic{Src: src, Dst: dst, DstID: t.ID, DstPartitions: len(t.Parts)}
		d.DstReplicas, d.DstInSync = t.Replicas()
		if st, ok := s.View.Lane(model.Lane{Link: s.Link.Name, Topic: src}); ok {
			d.SrcID = st.Opening.Identity.Src
		}
		sc.Topics = append(sc.Topics, d)
	}
	return sc
}
