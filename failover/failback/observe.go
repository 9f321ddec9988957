package failback

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/config"
	"lockstep/failover"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/difference"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
)

// observedState is the state of both clusters and of the forward link, read when a failback is planned or resumed.
type observedState struct {
	at                time.Time
	oldSourceReplaced bool // the old source has another cluster id than when it was copied
	lanes             []*lane
	// unexpected are the topics that the reverse link would copy back, although the link no longer copied them.
	unexpected []string
	// unprefixedTopics are topics of the new source that are not copied back, since their names do not fit the link's renaming.
	unprefixedTopics []string
	// newSource is the new source's metadata, and newTopics are those of its topics that the reverse link would add to the old source.
	newSource kafka.Meta
	newTopics []string
}

// lane is one partition of the forward link, which exists on at least one of the clusters. hasState says that the link has
// stored state for it, and that the mirror was not recreated since.
type lane struct {
	model.Lane       // of the forward link
	hasState         bool
	state            offsetsync.LaneState
	oldPart, newPart kafka.Part // on the old source, and on the new one
	onOldSource      bool       // oldPart exists
	onNewSource      bool       // newPart exists
	recreated        bool       // the topic or its mirror was recreated since the copy
	oldStart         int64      // log start offset on the old source
	newStart, newEnd int64      // log start offset and high watermark on the new source
	account          difference.Account
	deletedBelow     int64           // see [failover.Frozen]
	counted          difference.List // the tail, as it was read last
	divergence
}

// divergence says where the two logs of topic T, partition P stop being the same. The quiet step stores it with the run,
// because later steps change the logs from which it was measured.
type divergence struct {
	T string `json:"t"`
	P int32  `json:"p"`
	// [From, End) is the tail. From is the old source's first offset that was never copied, or whose copy no longer matches
	// because a log was truncated. End is the old source's high watermark.
	From int64 `json:"from"`
	End  int64 `json:"end"`
	// Next is the new source's first offset whose record the old source lacks. The reverse link resumes there.
	Next int64 `json:"next"`
	// Lost says that one of the logs has lost copied records from its end: the old source's, or the new source's if [lane.truncated].
	Lost bool `json:"lost,omitempty"`
}

// truncated reports whether the new source has lost copied records from the end of its log, as in an unclean leader election.
func (l *lane) truncated() bool {
	if !l.hasState || !l.onNewSource || l.recreated {
		return false
	}
	last, copied := l.state.Map.Newest(l.state.Cursor.Src - 1)
	return copied && last.Dst >= l.newEnd
}

// sourceTimeout bounds connecting to the old source, and counting its tail.
const sourceTimeout = 5 * time.Second

// ErrSourceDown says that the old source accepts no connections.
var ErrSourceDown = errors.New("must be back before a failback")

// checkSource fails if the old source is down: every failback reads it and writes to it.
func (o Options) checkSource(ctx context.Context) error {
	reach, cancel := context.WithTimeoutCause(ctx, sourceTimeout, errors.New("no broker accepts connections"))
	defer cancel()
	if err := o.Forth.Src.Reachable(reach); err != nil {
		return fmt.Errorf("cluster %s %w: start it, then try again (%w)", o.Forth.Src.Name(), ErrSourceDown, err)
	}
	return nil
}

// observe reads both clusters and measures every lane. It writes nothing.
func (j *job) observe(ctx context.Context) (observedState, error) {
	p := observedState{at: time.Now()}
	newMeta, err := j.Forth.Dst.Metadata(ctx)
	if err != nil {
		return p, fmt.Errorf("describe the topics of cluster %s: %w", j.Forth.Dst.Name(), err)
	}
	oldMeta, err := j.Forth.Src.Metadata(ctx)
	if err != nil {
		return p, fmt.Errorf("describe the topics of cluster %s: %w", j.Forth.Src.Name(), err)
	}
	claim, ok := j.Forth.View.Claim()
	p.oldSourceReplaced = ok && claim.SourceCluster != oldMeta.ClusterID
	all := j.collectLanes(oldMeta, newMeta)
	p.unexpected = topicsWhere(all, func(l *lane) bool {
		return l.hasState && l.onOldSource && l.onNewSource && j.copiesBack(l) && j.state.Excludes(l.Topic)
	})
	p.lanes = xslices.Filter(all, func(l *lane) bool { return j.scope().Has(l.Topic) && (j.state.Whole != nil || !j.staysInUse(l)) })
	p.unprefixedTopics = j.unprefixedTopics(newMeta)
	p.newSource, p.newTopics = newMeta, j.newTopics(oldMeta, newMeta, all)
	if err := j.markRecreated(ctx, p.lanes); err != nil {
		return p, err
	}
	return p, j.measureLanes(ctx, p.lanes)
}

// scope returns the failback's scope, which is that of its failover.
func (j *job) scope() linkstate.Scope { return linkstate.ScopeOf(j.failover().Run.Plan) }

// staysInUse reports whether neither link selects a lane's topic any more. The run exports its tail, and leaves its producers alone.
func (j *job) staysInUse(l *lane) bool { return j.state.Excludes(l.Topic) && !j.copiesBack(l) }

// topicsWhere returns, in order, the topics of the lanes that match.
func topicsWhere(lanes []*lane, match func(*lane) bool) []string {
	return xslices.SortedKeys(xslices.Filter(lanes, match), func(l *lane) string { return l.Topic })
}

// failover returns the failover of the whole link that is in effect, or the zero value.
func (j *job) failover() linkstate.Failover { return *cmp.Or(j.state.Whole, new(linkstate.Failover)) }

// collectLanes returns, sorted, the partitions that the forward link has copied or selects, and those of lostReverseMirrors.
func (j *job) collectLanes(oldMeta, newMeta kafka.Meta) (lanes []*lane) {
	ids := xslices.SetOf(slices.Concat(j.Forth.View.Lanes(), j.lostReverseMirrors(oldMeta)))
	for name, t := range oldMeta.Topics {
		if ok, _ := j.Forth.Link.Selects(name); ok {
			for _, p := range t.Parts {
				ids[model.Lane{Link: j.Forth.Link.Name, Topic: name, Partition: p.Partition}] = true
			}
		}
	}
	account, frozen := j.Forth.Differences.Account(), j.cursorsAtFailover()
	for id := range ids {
		l := &lane{Lane: id, account: account, deletedBelow: frozen[id].DeletedBelow}
		l.T, l.P = id.Topic, id.Partition
		l.state, l.hasState = j.Forth.View.Lane(id)
		l.oldPart, l.onOldSource = partOf(oldMeta, id.Topic, id.Partition)
		l.newPart, l.onNewSource = partOf(newMeta, cmp.Or(l.state.Opening.Identity.DstTopic, j.Forth.Link.TargetTopic(id.Topic)), id.Partition)
		copiedID := l.state.Opening.Identity.Src
		l.recreated = l.hasState && l.onOldSource && copiedID.Differs(l.oldPart.ID)
		if d := l.state.Opening.Identity.Dst; l.hasState && l.onNewSource && d.Differs(l.newPart.ID) {
			l.hasState = false // the stored state describes the former mirror
			l.recreated = true
		}
		if l.onOldSource || l.onNewSource {
			lanes = append(lanes, l)
		}
	}
	slices.SortFunc(lanes, func(a, b *lane) int { return a.Lane.Compare(b.Lane) })
	return lanes
}

// markRecreated marks the recreated mirrors among those without a topic id. The old source needs no such check: for a
// recreated topic there, findDivergence finds no record in common.
func (j *job) markRecreated(ctx context.Context, lanes []*lane) error {
	var mirrors []*lane
	var states []offsetsync.LaneState
	for _, l := range lanes {
		if l.hasState && l.onNewSource && l.state.Opening.Identity.Dst.IsZero() {
			mirrors = append(mirrors, l)
			states = append(states, l.state)
		}
	}
	for i, got := range replicator.CompareMirrors(ctx, j.Forth.Dst, j.Forth.View.Terms(), states) {
		if got.Err != nil {
			return fmt.Errorf("check whether %s was recreated on cluster %s: %w", mirrors[i].newPart, j.Forth.Dst.Name(), got.Err)
		}
		if got.Recreated != "" {
			mirrors[i].hasState = false
			mirrors[i].recreated = true
		}
	}
	return nil
}

// unprefixedTopics returns the new source's topics that the forward link's patterns match, but that lack its prefix, and that
// no other link copies to the old source.
func (j *job) unprefixedTopics(newMeta kafka.Meta) (names []string) {
	forth := j.Forth.Link
	for _, name := range slices.Sorted(maps.Keys(newMeta.Topics)) {
		_, named := forth.SourceTopic(name)
		if selected, _ := forth.Selects(name); named || !selected {
			continue
		}
		if !slices.ContainsFunc(j.Links, func(l config.Link) bool {
			selected, _ := l.Selects(name)
			return selected && l.Source == forth.Target && l.Target == forth.Source
		}) {
			names = append(names, name)
		}
	}
	return names
}

func partOf(m kafka.Meta, topic string, partition int32) (kafka.Part, bool) {
	t := m.Topics[topic]
	_, ok := t.Part(partition)
	return kafka.Part{Topic: topic, ID: t.ID, Partition: partition}, ok && t.Err == nil
}

// readAtOnce is how many logs are read at a time.
const readAtOnce = 32

// measureLanes lists the lanes' start and end offsets on both clusters, and sets their divergences.
func (j *job) measureLanes(ctx context.Context, lanes []*lane) error {
	var oldParts, newParts, inUse []kafka.Part
	for _, l := range lanes {
		if l.onOldSource {
			oldParts = append(oldParts, l.oldPart)
		}
		if l.onOldSource && j.staysInUse(l) {
			inUse = append(inUse, l.oldPart)
		}
		if l.onNewSource {
			newParts = append(newParts, l.newPart)
		}
	}
	oldStarts := j.Forth.Src.ListOffsets(ctx, oldParts, kafka.AtStart, false)
	oldEnds := j.Forth.Src.ListOffsets(ctx, oldParts, kafka.AtEnd, false)
	maps.Copy(oldEnds, j.Forth.Src.ListOffsets(ctx, inUse, kafka.AtEnd, true)) // an export would wait at an open transaction
	newStarts := j.Forth.Dst.ListOffsets(ctx, newParts, kafka.AtStart, false)
	newEnds := j.Forth.Dst.ListOffsets(ctx, newParts, kafka.AtEnd, false)
	frozen := j.cursorsAtFailover()
	var g errgroup.Group
	g.SetLimit(readAtOnce)
	for _, l := range lanes {
		for _, o := range []kafka.Offset{oldStarts[l.oldPart], oldEnds[l.oldPart], newStarts[l.newPart], newEnds[l.newPart]} { // zero for a cluster that lacks the partition
			if o.Err != nil {
				return fmt.Errorf("list the offsets of %s/%d: %w", l.Topic, l.Partition, o.Err)
			}
		}
		g.Go(func() error {
			l.oldStart, l.End = oldStarts[l.oldPart].Offset, oldEnds[l.oldPart].Offset
			l.newStart, l.newEnd = newStarts[l.newPart].Offset, newEnds[l.newPart].Offset
			return j.findDivergence(ctx, l, frozen)
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	j.countTails(ctx, lanes)
	return nil
}

// findDivergence sets a lane's From, Next and Lost, comparing records on both clusters if both have the copied partition.
func (j *job) findDivergence(ctx context.Context, l *lane, frozen map[model.Lane]failover.Frozen) error {
	l.From = 0
	l.Next = l.newStart
	l.Lost = false
	switch {
	case !l.hasState || !l.onOldSource || l.recreated:
		return nil // the logs have no record in common
	case !l.onNewSource:
		l.From = l.state.Cursor.Src
		return nil
	}
	surviving := l.state
	if l.truncated() {
		surviving.Cursor.Src = surviving.Map.Invert(l.newEnd).Offset
	}
	common, err := replicator.CommonUnder(ctx, j.Forth.Rules, j.Forth.Src, j.Forth.Dst, j.codecs, l.oldPart, l.newPart, surviving, l.oldStart, l.End)
	if err != nil {
		return fmt.Errorf("compare %s/%d on both clusters: %w", l.Topic, l.Partition, err)
	}
	l.divergeAt(common)
	if l.Lost {
		return nil
	}
	if j.tailIsNoops(ctx, l) {
		l.From = l.End
	}
	// Applications may have written to the mirror before a late seal. The reverse link must then start at their first record.
	if f, ok := frozen[l.Lane]; ok && l.newEnd >= l.state.Cursor.Dst {
		l.Next, err = j.Forth.FirstStranger(ctx, l.newPart, l.state, max(f.Dst, l.newStart))
	}
	return err
}

// divergeAt sets From, Next and Lost, given that both logs have the same records below the old source's offset common.
func (l *lane) divergeAt(common int64) {
	last, copied := l.state.Map.Newest(l.state.Cursor.Src - 1)
	l.From = common
	l.Next = min(l.state.Cursor.Dst, l.newEnd)
	l.Lost = copied && last.Src >= common
	if l.Lost {
		l.Next = min(l.state.Map.Translate(common).Offset, l.newEnd)
	}
}

// tailIsNoops reports whether the tail holds only the NOOP records that a schema registry writes when it starts; false if the
// tail cannot be read.
func (j *job) tailIsNoops(ctx context.Context, l *lane) bool {
	if l.Partition != 0 { // a registry's topic has one partition
		return false
	}
	n, _ := logscan.Log{Cluster: j.Forth.Src, Part: l.oldPart, Isolation: logscan.Uncommitted}.CountNoops(ctx, max(l.From, l.oldStart), l.End)
	return n > 0
}
