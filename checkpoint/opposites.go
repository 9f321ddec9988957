package checkpoint

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/internal/base/parallel"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// OppositeOptions configure Opposites.
type OppositeOptions struct {
	Source, Target *kafka.Cluster
	// Selects returns the mirror's name of a source topic that the link copies itself. Such a topic gets no inverse lane, and
	// neither does the mirror of an original whose name the link does not select.
	Selects func(topic string) (dst string, ok bool)
	// Renames says that the link gives topics other names, so an opposite link may commit in their originals at any time.
	Renames bool
	Topics  *InverseTopics
}

// Opposites follows the links that copy from a link's target to its source under other topic names. It finds them by their
// state topics on the source, so they may run in any process. A group's offset in such a mirror is committed in the
// original topic, through the inverse of the opposite link's offset map, if the link selects the original's name.
type Opposites struct {
	opt OppositeOptions

	mu       parallel.Mutex // guards the fields below
	links    map[string]*sourceLink
	listedAt time.Time
	targetID string       // the target's cluster id; "" until it is needed
	inverse  map[Key]Lane // the inverse lanes as of listedAt, by source partition
}

// listEvery is how often a link searches for opposite links if it neither renames topics nor has inverse lanes.
const listEvery = 10 * time.Second

// NewOpposites returns Opposites without contacting a broker. The caller must close the result.
func NewOpposites(opt OppositeOptions) *Opposites {
	return &Opposites{opt: opt, links: make(map[string]*sourceLink)}
}

// SyncedBack returns the bases of the links that copy from target to source under other names: by group and partition on target,
// the offsets that those links sync. With an error, it has those of the links that could be read.
func SyncedBack(ctx context.Context, source, target *kafka.Cluster) (map[string]map[Key]Base, error) {
	meta, err := source.Metadata(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the source's topics: %w", err)
	}
	o := NewOpposites(OppositeOptions{Source: source, Target: target})
	defer o.Close()
	err = o.readLinks(ctx, meta)
	all := make(map[string]map[Key]Base)
	for _, l := range o.links {
		err = cmp.Or(err, l.err)
		for group, bases := range l.committed {
			if all[group] == nil {
				all[group] = make(map[Key]Base)
			}
			maps.Copy(all[group], bases)
		}
	}
	return all, err
}

// Close stops following state topics. A later Refresh starts again.
func (o *Opposites) Close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, l := range o.links {
		l.close()
	}
	o.links = make(map[string]*sourceLink)
	o.listedAt = time.Time{}
	o.inverse = nil
}

// Refresh reads the opposite links' state. Call it after reading the source's committed offsets: a link stores a base
// before it commits, so its commits are all recognised then. A state topic that cannot be read is no error here; the lanes
// that depend on it report it.
func (o *Opposites) Refresh(ctx context.Context) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.opt.Renames && len(o.inverse) == 0 && time.Since(o.listedAt) < listEvery {
		return nil
	}
	src, err := o.opt.Source.Metadata(ctx)
	if err != nil {
		return fmt.Errorf("list the source's topics: %w", err)
	}
	if err := o.readLinks(ctx, src); err != nil {
		return err
	}
	var dst kafka.Meta
	if o.mayHaveMirrors(src) {
		if dst, err = o.opt.Target.Metadata(ctx); err != nil {
			return fmt.Errorf("list the target's topics: %w", err)
		}
	}
	o.inverse = o.inverseLanes(src, dst)
	o.listedAt = time.Now()
	return nil
}

// readLinks reads every state topic of the source that is, or may be, an opposite link's.
func (o *Opposites) readLinks(ctx context.Context, src kafka.Meta) error {
	links := make(map[string]*sourceLink, len(o.links))
	for topic, t := range src.Topics {
		if name, ok := statelog.LinkOf(topic); ok {
			links[name] = o.links[name]
			if links[name] == nil || links[name].topicID != t.ID {
				links[name] = &sourceLink{name: name, topicID: t.ID}
			}
		}
	}
	for name, l := range o.links {
		if links[name] != l {
			l.close()
		}
	}
	o.links = links
	if len(links) == 0 {
		return nil
	}
	if o.targetID == "" {
		id, err := o.opt.Target.ID(ctx)
		if err != nil {
			return fmt.Errorf("read the target's cluster id: %w", err)
		}
		o.targetID = id
	}
	var g errgroup.Group
	g.SetLimit(8)
	for _, l := range links {
		g.Go(func() error { l.read(ctx, o.opt.Source, o.targetID); return ctx.Err() })
	}
	return g.Wait()
}

func (o *Opposites) mayHaveMirrors(src kafka.Meta) bool {
	for _, l := range o.links {
		if l.err != nil || len(l.mirrors) > 0 {
			return true
		}
	}
	for topic := range src.Topics {
		if strings.HasPrefix(topic, o.opt.Target.Name()+".") {
			return true
		}
	}
	return false
}

// inverseLanes returns a lane for each partition of the source's topics that are, were or may be mirrors of the target's.
func (o *Opposites) inverseLanes(src, dst kafka.Meta) map[Key]Lane {
	lanes, known := make(map[Key]Lane), make(map[string]inverseRecord)
	maps.Copy(known, o.opt.Topics.table.All())
	var readErr error
	for _, name := range slices.Sorted(maps.Keys(o.links)) {
		l := o.links[name]
		readErr = cmp.Or(readErr, l.err)
		for k, m := range l.mirrors {
			// If two links wrote a topic of this name, prefer the one that wrote the current topic. The other's lane is held.
			if other, twice := lanes[k]; !twice || other.Held != "" {
				lanes[k] = l.lane(m, src, dst)
				known[k.Topic] = inverseRecord{Original: m.original, Link: name}
			}
		}
	}
	out := make(map[Key]Lane, len(lanes))
	for topic, t := range src.Topics {
		r, ok := known[topic]
		if !ok {
			r.Original, ok = o.likelyOriginal(topic, dst, readErr != nil)
		}
		if !ok {
			continue
		}
		_, copied := o.opt.Selects(topic)
		_, given := o.opt.Selects(r.Original)
		if copied || !given || o.reversed(topic) {
			continue
		}
		for _, p := range t.Parts {
			k := Key{topic, p.Partition}
			out[k], ok = lanes[k]
			if !ok {
				out[k] = inverseLane(r.Original, &Inverse{Link: r.Link, Err: o.whyNoMap(r.Link, readErr)})
			}
		}
	}
	return out
}

// reversed reports whether a reverse link copies a source topic back to the target.
func (o *Opposites) reversed(topic string) bool {
	for _, l := range o.links {
		if _, mirror := l.mirrors[Key{Topic: topic}]; l.reversed && mirror {
			return true
		}
	}
	return false
}

// lane returns the inverse lane of one of the link's mirrors.
func (l *sourceLink) lane(m mirror, src, dst kafka.Meta) Lane {
	lane := inverseLane(m.original, &Inverse{Link: l.name, Err: cmp.Or(l.err, m.err)})
	if lane.Inverse.Err != nil {
		return lane
	}
	lane.Map = m.inverse
	lane.Opening = m.opening
	lane.SrcID = m.identity.Dst
	lane.ByName = m.identity.Dst.IsZero()
	lane.SrcStart, _ = m.inverse.Start()
	lane.Readable, _ = m.inverse.End()
	if src.Topics[m.identity.DstTopic].ID.Differs(m.identity.Dst) || dst.Topics[m.original].ID.Differs(m.identity.Src) {
		lane.Held = model.ReasonRecreated
	}
	return lane
}

// likelyOriginal returns the target topic of which a source topic seems to be a mirror, by its name alone: a prefix, then that
// topic's name. The prefix is the target cluster's name and a dot or, with anyPrefix, any that ends in '.', '_' or '-'. The
// guess is needed because Metadata hides an opposite link's state topic from a client without DESCRIBE on it.
func (o *Opposites) likelyOriginal(topic string, dst kafka.Meta, anyPrefix bool) (string, bool) {
	for i, c := range topic {
		if !strings.ContainsRune("._-", c) || !anyPrefix && topic[:i+1] != o.opt.Target.Name()+"." {
			continue
		}
		original := topic[i+1:]
		if _, exists := dst.Topics[original]; !exists {
			continue
		}
		if own, selected := o.opt.Selects(original); selected && own != original { // not this link's own mirror
			return original, true
		}
	}
	return "", false
}

func (o *Opposites) whyNoMap(link string, readErr error) error {
	switch l := o.links[link]; {
	case l != nil:
		return cmp.Or(l.err, fmt.Errorf("link %s has no offset map of this partition", link))
	case link == "" && readErr != nil:
		return readErr
	}
	return fmt.Errorf("cluster %s shows no state topic lockstep.%s.state of a link that writes this mirror: allow DESCRIBE and READ on it, "+
		"or exclude the group with groups.exclude", o.opt.Source.Name(), cmp.Or(link, "*"))
}

// Store records in InverseTopics the topics whose inverse lanes have an offset map. Call it before offsets are committed through them.
func (o *Opposites) Store(ctx context.Context) error {
	o.mu.Lock()
	records := make(map[string]inverseRecord)
	for k, lane := range o.inverse {
		if lane.Map != nil {
			records[k.Topic] = inverseRecord{Original: lane.DstTopic, Link: lane.Inverse.Link}
		}
	}
	o.mu.Unlock()
	return o.opt.Topics.save(ctx, records)
}

// None reports whether the source has neither state topics nor inverse lanes. AddTo then changes nothing.
func (o *Opposites) None() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.inverse) == 0 && len(o.links) == 0
}

// AddTo adds the inverse lanes to a link's own, and attaches the opposite links' commits to all lanes that rename their topic.
func (o *Opposites) AddTo(lanes map[Key]Lane) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for k, lane := range o.inverse {
		if _, own := lanes[k]; !own {
			lanes[k] = lane
		}
	}
	commits := &oppositeCommits{groups: make(map[string][]oppositeGroup)}
	for _, name := range slices.Sorted(maps.Keys(o.links)) {
		commits.add(name, o.links[name].copies, o.links[name].committed)
	}
	if len(commits.groups) == 0 {
		return
	}
	for k, lane := range lanes {
		if lane.DstTopic != k.Topic {
			lane.opposite = commits
			lanes[k] = lane
		}
	}
}

// CloseLanes closes the Syncer's Lanes, if they have a Close method.
func (s *Syncer) CloseLanes() {
	if c, ok := s.opt.Lanes.(interface{ Close() }); ok {
		c.Close()
	}
}
