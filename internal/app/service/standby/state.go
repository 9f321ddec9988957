package standby

import (
	"cmp"
	"context"
	"log/slog"
	"maps"

	"github.com/google/uuid"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/failover"
	"lockstep/failover/drill"
	"lockstep/internal/base/ownership"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/atrisk"
	"lockstep/internal/feature/connect"
	"lockstep/internal/feature/difference"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/feature/pending"
	"lockstep/internal/feature/repartition"
	"lockstep/internal/feature/shifts"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/rules"
	"lockstep/internal/schemas"
	"lockstep/internal/slicelog"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
	"lockstep/replicator"
	"lockstep/topicsync"
	"lockstep/topicsync/acl"
	"lockstep/topicsync/claims"
	"lockstep/topicsync/configs"
	"lockstep/topicsync/drift"
	"lockstep/topicsync/quota"
	"lockstep/verify"
)

// State bundles the tables of a link's state topic, which is on Dst. View consumes the topic and fills all of them, so they
// are current only while View.Run runs. A running link and a command read the state the same way.
type State struct {
	Dst      *kafka.Cluster
	StateLog *statelog.Log
	View     *offsetsync.View

	Bases     *checkpoint.Bases
	History   *checkpoint.History
	Configs   *configs.Journal
	Runs      *failover.Journal
	Seen      *failover.Sightings
	Inventory *failover.InventoryLog
	Stable    *atrisk.Log
	Cuts      *pending.Log
	Drills    *drill.Reports
	Verified  *verify.Results
	Claims    *claims.Journal
	Slices    *slicelog.Log
	Schemas   *schemas.Journal
	Sinks     *connect.Sinks
	Shifts    *shifts.Log

	Differences   *difference.Log
	Repartitioned *repartition.Journal
	Truncated     *statelog.Table[statelog.Only, Truncation]

	acls   *acl.Journal
	quotas *quota.Journal
}

// commandKinds are the kinds of keys that operators' commands store, and that no node can derive from the clusters. A failback's
// term shows which lanes have lost their reversal.
func commandKinds() []string { return []string{"pause", "stop", "run", "term"} }

// NewState returns the state of a link on its target, without a request. It fills once the caller runs View. The caller closes
// StateLog.
func NewState(dst *kafka.Cluster, link string, logger *slog.Logger) State {
	log := statelog.New(dst, link, statelog.Options{Logger: logger, Remember: commandKinds()})
	view := offsetsync.NewView(log)
	s := State{Dst: dst, StateLog: log, View: view, Bases: checkpoint.NewBases(view, log), History: checkpoint.NewHistory(view, log),
		Configs: configs.NewJournal(view, log), acls: acl.NewJournal(view, log), quotas: quota.NewJournal(view, log),
		Runs: failover.NewJournal(view, log), Seen: failover.NewSightings(view, log), Inventory: failover.NewInventoryLog(view, log),
		Stable: atrisk.NewLog(view, log), Drills: drill.NewReports(view, log), Verified: verify.NewResults(view, log), Claims: claims.NewJournal(view, log),
		Slices: slicelog.New(view, log), Schemas: schemas.NewJournal(view, log), Sinks: connect.NewSinks(view, log), Repartitioned: repartition.NewJournal(view, log),
		Shifts: shifts.NewLog(view, log), Cuts: pending.NewLog(view, log), Truncated: newTruncations(view), Differences: difference.NewLog(view, log)}
	s.Differences.Found = s.Verified.Differences
	s.Verified.SourceStarts = func() map[model.Lane]int64 {
		starts := make(map[model.Lane]int64)
		for l, seen := range s.Seen.All(link) {
			starts[l] = seen.Start
		}
		return starts
	}
	return s
}

// NewStore returns a writer to the state topic, with a new writer id.
func (s *State) NewStore() *offsetsync.Store {
	return offsetsync.NewStore(s.StateLog, s.View, uuid.NewString()[:8])
}

// LinkState returns the state of the link and of its topics.
func (s *State) LinkState(link config.Link) linkstate.State {
	return linkstate.Read(link, s.View, s.Runs)
}

// Applications returns the groups and users of source topics.
func (s *State) Applications(topics []string) ownership.Applications {
	if len(topics) == 0 {
		return ownership.Applications{}
	}
	mirrors := s.Configs.Copies()
	for id, m := range s.View.Maps() {
		mirrors[id.Topic] = m.Identity.DstTopic
	}
	usage := ownership.Usage{Reads: make(map[string]map[string]bool), Grants: s.acls.Grants()}
	for group, bases := range s.Bases.All() {
		for k, b := range bases {
			name := cmp.Or(b.DstGroup, group)
			xslices.PutIn(usage.Reads, name, mirrors[k.Topic], true)
		}
	}
	return usage.Of(xslices.Set(topics, func(topic string) string { return cmp.Or(mirrors[topic], topic) }))
}

// Parts returns the components that sync or compare a link's partition counts, topic configs, ACLs, quotas and users. The
// second result is the one for topic configs.
func (s *State) Parts(src *kafka.Cluster, all *config.Config, link config.Link, canTrim func(dst string) bool, trimForbidden func(dst string) error,
	ruleSet func() *rules.Set, log *slog.Logger) ([]drift.Part, *configs.Part) {
	recreated := func(ctx context.Context, topics []drift.Topic) map[string]error {
		return s.findRecreated(ctx, src, ruleSet(), topics)
	}
	c := configs.New(configs.Options{Source: src, Target: s.Dst, Journal: s.Configs, CanTrim: canTrim, TrimForbidden: trimForbidden, Copied: s.Copied,
		Adopted: s.Adopted, Recreated: recreated, Logger: log})
	ownClientIDs := []string{all.Clusters[link.Source].ClientID, all.Clusters[link.Target].ClientID}
	return []drift.Part{
		topicsync.Sizes{Target: s.Dst, Journal: s.Configs}, c,
		acl.New(acl.Options{Source: src, Target: s.Dst, Journal: s.acls, Adoptions: s, Logger: log}),
		quota.New(quota.Options{Source: src, Target: s.Dst, Journal: s.quotas, Own: ownClientIDs, Adoptions: s, Logger: log}),
		quota.NewUsers(quota.Options{Source: src, Target: s.Dst, Own: ownClientIDs, Logger: log}),
	}, c
}

// findRecreated is configs.Options.Recreated: it compares the records of source topics with those of their mirrors.
func (s *State) findRecreated(ctx context.Context, src *kafka.Cluster, set *rules.Set, topics []drift.Topic) map[string]error {
	var copies []replicator.Copy
	for _, t := range topics {
		for p := range int32(t.DstPartitions) {
			id := model.Lane{Link: s.StateLog.Link(), Topic: t.Src, Partition: p}
			if st, ok := s.View.Lane(id); ok {
				copies = append(copies, replicator.CopyOf(id, st).Under(set))
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	return recreatedTopics(copies, replicator.CompareSources(ctx, src, s.Dst, copies))
}

// recreatedTopics reduces the comparison of each copy to a result by source topic: nil if any partition shows that the topic was
// recreated, and an error if none could be compared. Otherwise the topic is the copied one, and has no entry.
func recreatedTopics(copies []replicator.Copy, comparisons []replicator.Comparison) map[string]error {
	found := make(map[string]error)
	compared := make(map[string]bool)
	recreated := make(map[string]error)
	for i, got := range comparisons {
		switch topic := copies[i].Src.Topic; {
		case got.Recreated != "":
			recreated[topic] = nil
		case got.Err != nil:
			found[topic] = got.Err
		default:
			compared[topic] = true
		}
	}
	maps.DeleteFunc(found, func(topic string, _ error) bool { return compared[topic] })
	maps.Copy(found, recreated)
	return found
}

// Known returns the mirror's name and both topic ids, as stored at a lane's last opening or for its repartitioned topic.
func (s *State) Known(id model.Lane) (model.Identity, bool) {
	if st, ok := s.View.Lane(id); ok {
		return st.Opening.Identity, true
	}
	return s.Repartitioned.Identity(id.Topic)
}

// RepartitionedLanes returns the first partition of each topic that has been repartitioned.
func (s *State) RepartitionedLanes() []model.Lane {
	return xslices.Map(s.Repartitioned.Topics(), func(topic string) model.Lane { return model.Lane{Link: s.StateLog.Link(), Topic: topic} })
}

// Copied reports whether the link has started to copy to a topic of the target.
func (s *State) Copied(t drift.Topic) bool {
	for p := range int32(t.DstPartitions) {
		if was, ok := s.Known(model.Lane{Link: s.StateLog.Link(), Topic: t.Src, Partition: p}); ok && was.Dst == t.DstID {
			return true
		}
	}
	return false
}

// Adopted reports whether a lane of the topic resumed after another program's copy.
func (s *State) Adopted(t drift.Topic) bool {
	for p := range int32(t.DstPartitions) {
		if m := s.View.Mapped(model.Lane{Link: s.StateLog.Link(), Topic: t.Src, Partition: p}); m.Map != nil && m.Identity.Dst == t.DstID {
			if _, ok := m.Map.AdoptedTo(); ok {
				return true
			}
		}
	}
	return false
}
