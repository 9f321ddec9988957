package failover

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/difference"
	"lockstep/internal/feature/handover"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/feature/members"
	"lockstep/internal/feature/readers"
	"lockstep/internal/feature/reads"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
	"lockstep/replicator/term"
	"lockstep/topicsync/drift"
	"lockstep/verify"
)

// Picture is the observed state of a link: all the input of a failover's plan and verdict.
type Picture struct {
	At time.Time
	// Source says why the source is unreachable; nil if it is reachable.
	Source error
	Target TargetHealth
	Lanes  []Lane // sorted by topic and partition
	// Hidden are topics that nodes copy and that the target does not show to this user.
	Hidden []string
	Groups []checkpoint.Row // where each group would resume
	// Unread says why not all committed offsets could be fetched from a reachable source; nil if they were, or were not requested.
	Unread error
	// Promotes are the changes that a promotion would make to topic configs, ACLs and quotas.
	Promotes map[drift.Kind]drift.Outcome
	Way      term.Way   // how the link seals, as far as that is known
	Meta     kafka.Meta // the target's metadata for the mirrors
	// Lacks are the requests that the target does not offer, and those of the source if it is reachable.
	Lacks []kafka.Lack
	// markerless are the mirrors that have rejected a seal.
	markerless []string

	Link      config.Link
	Inventory Inventory
	// Unlisted says why Inventory is the stored one, or part of it, although the source is reachable.
	Unlisted error
	// TargetGroups are the target's groups with offsets in Inventory that are not in Groups, by their names on the source.
	TargetGroups checkpoint.Picture
	// FailedOver are the topics that an earlier failover has stopped; "" means the whole link.
	FailedOver []string
	// Pauses are the pauses that operators have set.
	Pauses []model.Pause
	// Reported is when a node last reported on the link. Silent says that a wait for a node's heartbeat timed out. Running says
	// that a running node built this value, with [Standby.FromNode].
	Reported        time.Time
	Silent, Running bool
	// Mismatches are the differences that verifications found.
	Mismatches []verify.Mismatch
	// Schemas says which schemas the target lacks, if the link has two registries.
	Schemas model.SchemaStatus
	// Problems are findings from outside [Judge], which adds them to the verdict.
	Problems []model.Finding

	scope      linkstate.Scope
	state      linkstate.State // zero unless what failovers have left is listed
	account    difference.Account
	counted    map[model.Lane]difference.List // see countUnread
	undeleted  map[model.Lane]bool            // see findUndeleted
	waves      map[string]waveLoss
	offsets    offsetFacts
	handOver   *handover.Plan // nil on a node, and on a link that maps offsets
	reads      map[string]reads.Group
	clients    map[string]members.Group // nil on a node
	shareSince map[string]time.Time     // see findShareTimes; nil on a node
	cut        *cutFacts                // nil without transactions: whole, and in a planned failover
}

// Lane is the observed state of one lane.
type Lane struct {
	model.Lane
	Part  kafka.Part           // the mirror partition
	Led   bool                 // the target partition has a leader
	Found bool                 // the state topic has an opening of the lane
	State offsetsync.LaneState // advanced to the last copied record on the target
	Err   error                // why State cannot be relied on
	// Readable is the source's last stable offset at time AsOf, or its high watermark on a read_uncommitted link; -1 if not known.
	Readable int64
	AsOf     time.Time
	Lag      float64  // seconds that the oldest uncopied record had waited; -1 if not known
	Seen     Sighting // a node's last report, updated from the clusters' responses
	// TargetStart is the mirror's log start offset, 0 when it is not known.
	TargetStart int64
	Expires     bool // the mirror deletes records by a retention of its own
	Extra       bool // the source has no such partition
	Moved       bool // a completed wave has failed its topic over
	unwatched   bool // a planned run has not waited for its producers, so the source may have grown beyond Readable
}

// Missing is how many source offsets were readable and are not on the target; -1 when not known.
func (l *Lane) Missing() int64 {
	switch {
	case l.Extra && !l.Found, l.deleted() && l.Readable < 0:
		return 0
	case l.Readable < 0 || l.Seen.Reason.HidesLag():
		return -1
	case l.Found:
		return max(0, l.Readable-l.State.Cursor.Src)
	case l.Seen.StartKnown:
		return max(0, l.Readable-l.Seen.Start)
	}
	return -1
}

// Look returns the observed state of the link, or of the topics in o. It writes nothing, and the source may be unreachable.
// Reads of a healthy target that fail are retried for a few seconds.
func (s *Standby) Look(ctx context.Context, o model.FailoverOptions) (Picture, error) {
	if err := s.View.Barrier(ctx); err != nil {
		return Picture{}, err
	}
	return s.look(waitingForSource(ctx, o.Planned), o, s.newScope(o.Topics))
}

func (s *Standby) look(ctx context.Context, o model.FailoverOptions, scope linkstate.Scope) (p Picture, err error) {
	confirm(ctx, func() bool {
		p, err = s.observeOnce(ctx, o, scope)
		return err != nil || !p.Target.OK() || !p.failedRead()
	})
	return p, cmp.Or(err, ctx.Err())
}

// failedRead reports whether a request to the target failed in a way that a leader change could explain.
func (p *Picture) failedRead() bool {
	for _, out := range p.Promotes {
		if out.Blocks() && out.Remedy == "" {
			return true
		}
	}
	return slices.ContainsFunc(p.Lanes, func(l Lane) bool { return !l.Led || l.State.Fault == nil && kafka.Transient(l.Err) })
}

// observeOnce is one attempt of Look. It queries source and target in parallel, so that their timeouts overlap.
func (s *Standby) observeOnce(ctx context.Context, o model.FailoverOptions, scope linkstate.Scope) (Picture, error) {
	p, err := s.readStoredState(ctx, o, scope)
	if err != nil {
		return Picture{}, err
	}
	beat := s.View.LastCopying("")
	parts, meta, err := s.mirrorPartitions(ctx, scope)
	if err != nil {
		return p, fmt.Errorf("describe the topics of cluster %s: %w", s.Dst.Name(), err)
	}
	p.Meta = meta
	p.Lanes = s.buildLanes(parts, meta)
	p.Hidden = s.hiddenTopics(parts, scope)
	var wg, source sync.WaitGroup
	defer wg.Wait()
	var ends map[kafka.Part]kafka.Offset
	var open map[kafka.Part]bool
	var listed listing
	var reading map[string]reads.Group
	var clients map[string]members.Group
	var schemaStatus model.SchemaStatus
	var ofSrc, ofDst brokerFacts
	evidence := p.Inventory.Evidence
	src := sourceParts(p.Lanes)
	source.Go(func() {
		ends = s.listSourceEnds(ctx, &p, src)
		if p.Source == nil {
			s.checkBrokers(ctx, &wg, s.Src, kafka.Source, &ofSrc)
			wg.Go(func() { evidence = s.compareAccess(ctx, scope, evidence) })
			source.Go(func() { open = s.findOpenTransactions(ctx, ends) })
			listed = s.listSource(ctx, src)
		}
	})
	var offsets connectOffsets
	wg.Go(func() { offsets = s.findConnectOffsets(ctx, o, scope) })
	var forJobs handOverFacts
	s.checkHandOver(ctx, &wg, &forJobs)
	var health TargetHealth
	wg.Go(func() { health = s.checkTarget(ctx, scope) })
	s.checkBrokers(ctx, &wg, s.Dst, kafka.Target, &ofDst)
	var promotes map[drift.Kind]drift.Outcome
	wg.Go(func() { promotes = s.runPromotion(ctx, scope, meta, true) })
	if s.Registry != nil {
		ended := xslices.SetOf(p.FailedOver)
		wg.Go(func() { schemaStatus = s.Registry.Check(ctx, s.Link, ended) })
	}
	s.markRecreatedMirrors(ctx, p.Lanes)
	s.advanceFromTarget(ctx, p.Lanes)
	s.readTargetStarts(ctx, p.Lanes)
	p.undeleted = s.findUndeleted(ctx, p.Lanes)
	s.observeCut(ctx, &p, o)
	source.Wait()
	if p.linkRunning() && listed.hasUnstoredChanges(&p, s.Inventory.Stored(), s.Bases.All()) { // the changes are mere lag only if a node is alive
		p.Silent = !s.awaitHeartbeat(ctx, beat, p.At.Add(heartbeatWait))
	}
	listed.apply(&p, o.Topics)
	link := p.Link
	wg.Go(func() { reading, clients = s.observeReads(ctx, link, listed.groups) })
	s.markRecreatedSources(ctx, &p)
	p.markExtra()
	s.applySourceEnds(ctx, &p, ends)
	p.markOpenTransactions(open)
	p.markDeleted(ends)
	s.dropRetired(ctx, &p)
	p.offsets, p.markerless = s.observeOffsets(&p), s.markerless(p.Lanes)
	p.Groups, p.Unread, err = s.planGroups(ctx, o, scope, p.Lanes, nil, p.cut.offsets(), p.Source == nil)
	if err != nil {
		return p, err
	}
	if err := s.observeTargetGroups(ctx, &p); err != nil {
		return p, err
	}
	wg.Wait()
	p.Promotes, p.reads, p.clients = promotes, reading, clients
	p.shareSince = s.findShareTimes(ctx, &p)
	p.Inventory.Evidence = evidence
	p.Problems = slices.Concat(p.Problems, ofSrc.addresses, ofDst.addresses, ofSrc.unchecked, ofDst.unchecked, s.quotaFindings(ctx, p.Lanes, slices.Concat(ofDst.quotas, ofSrc.quotas)),
		s.applicationFindings(&p, o, listed), offsets.findings(&p, o, func(parts []kafka.Part, since time.Time) bool { return s.writtenSince(ctx, parts, since) }))
	s.observeHandOver(ctx, &p, o, forJobs)
	p.Target, p.Schemas = health, schemaStatus
	p.Lacks = slices.Concat(ofSrc.lacks, ofDst.lacks)
	return p, ctx.Err()
}

// observeTargetGroups reads from the target what the outcomes of the planned groups depend on.
func (s *Standby) observeTargetGroups(ctx context.Context, p *Picture) error {
	if err := s.recognizeOwnCommits(ctx, p.Groups); err != nil {
		return err
	}
	p.TargetGroups = s.readUnplannedGroups(ctx, p)
	p.counted = s.countUnread(ctx, p)
	return nil
}

// brokerFacts is what a plan checks on both clusters.
type brokerFacts struct {
	addresses []model.Finding
	quotas    []readers.Quota
	unchecked []model.Finding // if the quotas were not read in time
	lacks     []kafka.Lack
}

// checkBrokers fills in facts, which are complete when wg is done.
func (s *Standby) checkBrokers(ctx context.Context, wg *sync.WaitGroup, c *kafka.Cluster, side kafka.Side, facts *brokerFacts) {
	wg.Go(func() { facts.addresses = AddressFindings(ctx, c) })
	wg.Go(func() { facts.quotas, facts.unchecked = s.smallQuotas(ctx, c) })
	wg.Go(func() { facts.lacks = s.unsupportedRequests(ctx, c, side) })
}

// unsupportedRequests returns the requests that a cluster does not offer. It ignores errors, since a step that needs such a
// request names it when it fails.
func (s *Standby) unsupportedRequests(ctx context.Context, c *kafka.Cluster, side kafka.Side) []kafka.Lack {
	if side == kafka.Source {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, sourceLimit(ctx, sourceTimeout))
		defer cancel()
	}
	lacks, _ := c.CheckRequests(ctx, side, s.Link)
	return lacks
}

// readStoredState is storedState at the end of the state topic.
func (s *Standby) readStoredState(ctx context.Context, o model.FailoverOptions, scope linkstate.Scope) (Picture, error) {
	err := s.View.Barrier(ctx)
	p := s.storedState(scope)
	p.waves = s.waveLosses()
	if o.Planned {
		p.cut = nil
	}
	if err == nil && p.cut != nil { // the cursors that it rests on are in other partitions
		err = s.View.Barrier(ctx)
	}
	return p, err
}

// storedState returns the link-wide fields of a Picture from the state topic. The inventory is narrowed to the topics of a wave.
func (s *Standby) storedState(scope linkstate.Scope) Picture {
	p := Picture{At: time.Now(), Way: replicator.SealWay(s.View), Link: s.Link, Inventory: s.Inventory.Stored(), Reported: s.Seen.Reported(),
		Problems: slices.Clone(s.Problems), cut: s.storedCut(), reads: s.Inventory.Reads().All(), scope: scope, account: s.Differences.Account(), FailedOver: slices.Sorted(maps.Keys(s.State().Stopped())),
		Pauses: xslices.Filter(s.View.Pauses(), func(p model.Pause) bool { return !p.Final })}
	if beat := s.View.LastCopying(""); beat.At.After(p.Reported) {
		p.Reported = beat.At
	}
	if s.Verified != nil {
		p.Mismatches = s.Verified.Mismatches()
	}
	if s.Registry != nil {
		p.Schemas = s.Registry.Stored()
	}
	narrow(p.Inventory.Topics, scope.Topics)
	return p
}

// narrow removes all but the named topics, or nothing if none is named.
func narrow(all map[string]SourceTopic, topics []string) {
	maps.DeleteFunc(all, func(name string, _ SourceTopic) bool { return !linkstate.Scope{Topics: topics}.Has(name) })
}

// markExtra marks the partitions that only the target has.
func (p *Picture) markExtra() {
	for i := range p.Lanes {
		l := &p.Lanes[i]
		n := p.Inventory.Topics[l.Topic].Partitions
		l.Extra = n > 0 && int(l.Partition) >= n
	}
}

// listTargetStarts lists the log start offsets of the mirrors that have been copied to and have a leader.
func (s *Standby) listTargetStarts(ctx context.Context, lanes []Lane) map[kafka.Part]kafka.Offset {
	led := xslices.Pick(lanes, func(l *Lane) (kafka.Part, bool) { return l.Part, l.Found && l.Led })
	if len(led) == 0 {
		return nil
	}
	return s.Dst.ListOffsets(ctx, led, kafka.AtStart, false)
}

// readTargetStarts sets the lanes' TargetStart, or Err where it cannot.
func (s *Standby) readTargetStarts(ctx context.Context, lanes []Lane) {
	setTargetStarts(lanes, s.listTargetStarts(ctx, lanes))
}

func setTargetStarts(lanes []Lane, starts map[kafka.Part]kafka.Offset) {
	for i := range lanes {
		l := &lanes[i]
		if start, ok := starts[l.Part]; ok && start.Err == nil {
			l.TargetStart = start.Offset
		} else if ok && l.Err == nil {
			l.Err = fmt.Errorf("read the log start offset: %w", start.Err)
		}
	}
}

// buildLanes joins the target's metadata, the stored lane states and the nodes' last reports into sorted lanes.
func (s *Standby) buildLanes(parts map[model.Lane]kafka.Part, meta kafka.Meta) []Lane {
	seen, moved := s.Seen.All(s.Link.Name), s.HandedOver()
	lanes := make([]Lane, 0, len(parts))
	for id, part := range parts {
		l := s.storedLane(id, part, moved)
		if x, ok := seen[id]; ok {
			l.see(x)
		}
		if m, ok := meta.Topics[part.Topic].Part(part.Partition); ok {
			l.Led = m.Leader >= 0
		}
		if l.Found && l.State.Opening.Identity.Dst.Differs(part.ID) {
			l.markStopped(model.ReasonTargetLost)
		}
		lanes = append(lanes, l)
	}
	slices.SortFunc(lanes, func(a, b Lane) int { return a.Lane.Compare(b.Lane) })
	return lanes
}

// storedLane returns what the state topic says of a lane, apart from the nodes' reports.
func (s *Standby) storedLane(id model.Lane, part kafka.Part, moved map[string]bool) Lane {
	l := Lane{Lane: id, Part: part, Readable: -1, Lag: -1, Moved: moved[id.Topic], Expires: s.Expires != nil && s.Expires(id.Topic)}
	l.State, l.Found = s.View.Lane(id)
	return l
}

// see applies a node's report to the lane.
func (l *Lane) see(x Sighting) {
	l.Seen = x
	l.Readable = x.End
	l.AsOf = x.At
	l.Lag = x.lagAt(x.At)
}

// markStopped marks the lane as stopped for reason r, as a node would. A stopped lane keeps its reason, unless that is a
// deleted source topic.
func (l *Lane) markStopped(r model.Reason) {
	if l.Seen.State != model.StateStopped || l.deleted() {
		l.Seen.State = model.StateStopped
		l.Seen.Reason = r
		l.Seen.Since = time.Time{}
	}
}

// hiddenTopics returns the copied topics that nodes last reported on and whose mirror partitions are not among parts. It omits
// topics that were deleted on the source too.
func (s *Standby) hiddenTopics(parts map[model.Lane]kafka.Part, scope linkstate.Scope) (names []string) {
	selects, moved := selector(s.Link), s.HandedOver()
	for id, x := range s.Seen.All(s.Link.Name) {
		_, shown := parts[id]
		_, copied := s.View.Lane(id)
		hidden := copied && !shown && !moved[id.Topic] && selects(id.Topic) && x.Reason != model.ReasonSourceDeleted
		if hidden && !slices.Contains(names, id.Topic) && scope.Has(id.Topic) {
			names = append(names, id.Topic)
		}
	}
	slices.Sort(names)
	return names
}

// advanceFromTarget advances the lanes' stored cursors to the last copied record on the target, and sets Err where it cannot.
func (s *Standby) advanceFromTarget(ctx context.Context, lanes []Lane) {
	stored := make(map[model.Lane]offsetsync.LaneState)
	for _, l := range lanes {
		if l.Found && l.Led {
			stored[l.Lane] = l.State
		}
	}
	landed, errs := replicator.Landed(ctx, s.Dst, stored)
	for i := range lanes {
		l := &lanes[i]
		switch {
		case l.Found && l.Led:
			l.State, l.Err = landed[l.Lane], errs[l.Lane]
		case l.Found:
			l.Err = term.ErrNoLeader
		}
		if l.Err == nil && l.State.Fault != nil {
			l.Err = l.State.Fault
		}
	}
}

// runPromotion prepares the target's topic configs, ACLs and quotas for clients. With dryRun it only reports the changes.
func (s *Standby) runPromotion(ctx context.Context, scope linkstate.Scope, meta kafka.Meta, dryRun bool) map[drift.Kind]drift.Outcome {
	promoted := s.promotionScope(scope, meta, dryRun)
	promoted.Now = time.Now()
	out := make(map[drift.Kind]drift.Outcome)
	for _, part := range s.Parts {
		out[part.Kind()] = part.Pass(ctx, promoted)
	}
	return out
}
