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
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
)

// picture is how both clusters stand.
type picture struct {
	at     time.Time
	other  bool // what answers there is another cluster than the one that was copied
	lanes  []*lane
	run    string // the run that ended the link; "" when none did
	partly bool   // only some of its topics were ended
	// unnamed are topics of what took over that stay there alone, since the link gives no topic such a name.
	unnamed []string
}

// lane is one partition that the link copies, on one of the clusters or both.
type lane struct {
	model.Lane       // of the link that failed over
	found            bool
	state            offsetsync.LaneState
	old, now         kafka.Part // on the old source, and on what took over
	there            bool       // the old source has it
	here             bool       // what took over has it
	remade           bool       // the topic is another one on a side than the one that was copied, or its copy
	start            int64      // of the old source's log
	nowStart, nowEnd int64      // of the log on what took over
	stand
}

// stand is where a lane stands when the old source is at rest. It is kept with the run: later steps change what it was made from.
type stand struct {
	T string `json:"t"`
	P int32  `json:"p"`
	// From is the first offset of the old source that never arrived, or that it has lost and written anew since. End is its log's
	// end. What lies between is the tail.
	From int64 `json:"from"`
	End  int64 `json:"end"`
	// Next is the first offset on what took over whose record the old source does not have.
	Next int64 `json:"next"`
	// Lost says that the old source lacks records that had arrived.
	Lost bool `json:"lost,omitempty"`
}

// tail is how many offsets of the old source never arrived.
func (l *lane) tail() int64 { return max(0, l.End-max(l.From, l.start)) }

// truncated reports whether what took over has lost copied records from the end of its log, as in an unclean election.
func (l *lane) truncated() bool {
	if !l.found || !l.here || l.remade {
		return false
	}
	last, copied := l.state.Map.Newest(l.state.Cursor.Src - 1)
	return copied && last.Dst >= l.nowEnd
}

// sourcePatience bounds waiting for an old source that does not take connections.
const sourcePatience = 5 * time.Second

// ErrSourceDown says that the old source accepts no connections.
var ErrSourceDown = errors.New("must be back before a failback")

// checkSource fails if the old source is down: every failback reads it and writes to it.
func (o Options) checkSource(ctx context.Context) error {
	reach, cancel := context.WithTimeoutCause(ctx, sourcePatience, errors.New("no broker accepts connections"))
	defer cancel()
	if err := o.Forth.Src.Reachable(reach); err != nil {
		return fmt.Errorf("cluster %s %w: start it, then try again (%w)", o.Forth.Src.Name(), ErrSourceDown, err)
	}
	return nil
}

// look takes a picture. It writes nothing.
func (j *job) look(ctx context.Context) (picture, error) {
	p := picture{at: time.Now()}
	for _, s := range j.Forth.View.Stops() {
		if !s.Lifted && s.ID != BirthStop && len(s.Topics) == 0 { // a way back that was never in force was not failed over
			p.run = s.ID
		}
	}
	p.partly = p.run == "" && len(j.Forth.WaveTopics()) > 0
	now, err := j.Forth.Dst.Metadata(ctx)
	if err != nil {
		return p, fmt.Errorf("describe the topics of cluster %s: %w", j.Forth.Dst.Name(), err)
	}
	old, err := j.Forth.Src.Metadata(ctx)
	if err != nil {
		return p, fmt.Errorf("describe the topics of cluster %s: %w", j.Forth.Src.Name(), err)
	}
	claim, ok := j.Forth.View.Claim()
	p.other = ok && claim.SourceCluster != old.ClusterID
	p.lanes, p.unnamed = j.gather(old, now), j.unnamed(now)
	if err := j.markRecreated(ctx, p.lanes); err != nil {
		return p, err
	}
	return p, j.measure(ctx, p.lanes)
}

// gather joins what both clusters have with what the link knows.
func (j *job) gather(old, now kafka.Meta) (lanes []*lane) {
	ids := xslices.SetOf(slices.Concat(j.Forth.View.Lanes(), j.lostMirrors(old)))
	for name, t := range old.Topics {
		if ok, _ := j.Forth.Link.Selects(name); ok {
			for _, p := range t.Parts {
				ids[model.Lane{Link: j.Forth.Link.Name, Topic: name, Partition: p.Partition}] = true
			}
		}
	}
	for id := range ids {
		l := &lane{Lane: id}
		l.T, l.P = id.Topic, id.Partition
		l.state, l.found = j.Forth.View.Lane(id)
		l.old, l.there = partOf(old, id.Topic, id.Partition)
		l.now, l.here = partOf(now, cmp.Or(l.state.Opening.Identity.DstTopic, j.Forth.Link.TargetTopic(id.Topic)), id.Partition)
		was := l.state.Opening.Identity.Src
		l.remade = l.found && l.there && was.Differs(l.old.ID)
		if d := l.state.Opening.Identity.Dst; l.found && l.here && d.Differs(l.now.ID) {
			l.found, l.remade = false, true // and so is what took over
		}
		if l.there || l.here {
			lanes = append(lanes, l)
		}
	}
	slices.SortFunc(lanes, func(a, b *lane) int { return a.Lane.Compare(b.Lane) })
	return lanes
}

// markRecreated finds mirrors without ids that were recreated. An old source topic that was is found to have nothing in common.
func (j *job) markRecreated(ctx context.Context, lanes []*lane) error {
	var mirrors []*lane
	var states []offsetsync.LaneState
	for _, l := range lanes {
		if l.found && l.here && l.state.Opening.Identity.Dst.IsZero() {
			mirrors, states = append(mirrors, l), append(states, l.state)
		}
	}
	for i, got := range replicator.CompareMirrors(ctx, j.Forth.Dst, j.Forth.View.Terms(), states) {
		if got.Err != nil {
			return fmt.Errorf("check whether %s was recreated on cluster %s: %w", mirrors[i].now, j.Forth.Dst.Name(), got.Err)
		}
		if got.Recreated != "" {
			mirrors[i].found, mirrors[i].remade = false, true
		}
	}
	return nil
}

// unnamed returns the topics of what took over that the link's patterns match, but that lack its prefix, and that no other link
// copies to the old source.
func (j *job) unnamed(now kafka.Meta) (names []string) {
	forth := j.Forth.Link
	for _, name := range slices.Sorted(maps.Keys(now.Topics)) {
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

// measure finds out where lanes stand.
func (j *job) measure(ctx context.Context, lanes []*lane) error {
	var old, now []kafka.Part
	for _, l := range lanes {
		if l.there {
			old = append(old, l.old)
		}
		if l.here {
			now = append(now, l.now)
		}
	}
	starts, ends := j.Forth.Src.ListOffsets(ctx, old, kafka.AtStart, false), j.Forth.Src.ListOffsets(ctx, old, kafka.AtEnd, false)
	begin, last := j.Forth.Dst.ListOffsets(ctx, now, kafka.AtStart, false), j.Forth.Dst.ListOffsets(ctx, now, kafka.AtEnd, false)
	frozen := j.frozen()
	var g errgroup.Group
	g.SetLimit(readAtOnce)
	for _, l := range lanes {
		for _, o := range []kafka.Offset{starts[l.old], ends[l.old], begin[l.now], last[l.now]} { // no answer was asked of a side that lacks it
			if o.Err != nil {
				return fmt.Errorf("list the offsets of %s/%d: %w", l.Topic, l.Partition, o.Err)
			}
		}
		g.Go(func() error {
			l.start, l.End = starts[l.old].Offset, ends[l.old].Offset
			l.nowStart, l.nowEnd = begin[l.now].Offset, last[l.now].Offset
			return j.place(ctx, l, frozen)
		})
	}
	return g.Wait()
}

// place finds out where one lane's sides part.
func (j *job) place(ctx context.Context, l *lane, frozen map[model.Lane]failover.Frozen) error {
	l.From = 0
	l.Next = l.nowStart
	l.Lost = false
	switch {
	case !l.found || !l.there || l.remade:
		return nil // nothing of what is there was copied
	case !l.here:
		l.From = l.state.Cursor.Src
		return nil
	}
	held := l.state
	if l.truncated() {
		held.Cursor.Src = held.Map.Invert(l.nowEnd).Offset
	}
	common, err := replicator.CommonUnder(ctx, j.Forth.Rules, j.Forth.Src, j.Forth.Dst, j.codecs, l.old, l.now, held, l.start, l.End)
	if err != nil {
		return fmt.Errorf("compare %s/%d on both clusters: %w", l.Topic, l.Partition, err)
	}
	last, copied := l.state.Map.Newest(l.state.Cursor.Src - 1)
	l.From, l.Next = common, min(l.state.Cursor.Dst, l.nowEnd)
	l.Lost = copied && last.Src >= common
	if l.Lost {
		l.Next = min(l.state.Map.Translate(common).Offset, l.nowEnd)
		return nil
	}
	if j.tailIsNoops(ctx, l) {
		l.From = l.End
	}
	if f, ok := frozen[l.Lane]; ok && l.nowEnd >= l.state.Cursor.Dst {
		l.Next, err = j.Forth.FirstStranger(ctx, l.now, l.state, max(f.Dst, l.nowStart))
	}
	return err
}

// tailIsNoops reports whether only a schema registry's starts have written the tail. One that cannot be read counts as records.
func (j *job) tailIsNoops(ctx context.Context, l *lane) bool {
	if l.Partition != 0 { // a registry's topic has no other
		return false
	}
	n, _ := logscan.Log{Cluster: j.Forth.Src, Part: l.old, Isolation: logscan.Uncommitted}.CountNoops(ctx, max(l.From, l.start), l.End)
	return n > 0
}
