package archive

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

// Restore describes records that a restore of this archive has written into a topic of its source.
type Restore struct {
	Link  string    `json:"link"`
	Topic string    `json:"topic"` // the archived one
	At    time.Time `json:"at"`    // of the restored commit
	// Producers are the producer ids of the restored batches.
	Producers []int64          `json:"producers"`
	From      map[int32]Origin `json:"from"` // by partition; empty if the commit had expired when the restore was found
	// Open says that the restore, or the reading of its records, has not finished.
	Open bool `json:"open,omitempty"`
}

// Origin is the run and the offset from which a partition was restored.
type Origin struct {
	Run    RunID `json:"run"`
	Offset int64 `json:"offset"`
}

func (t Topic) openRestore() (Restore, bool) {
	if i := slices.IndexFunc(t.Restores, func(r Restore) bool { return r.Open }); i >= 0 {
		return t.Restores[i], true
	}
	return Restore{}, false
}

// ParseRestoreLink returns the parts of the name of a restore's link.
func ParseRestoreLink(name string) (prefix string, at time.Time, ok bool) {
	parts := statelog.RestoreLink.FindStringSubmatch(name)
	if parts == nil {
		return "", at, false
	}
	millis, err := strconv.ParseInt(parts[2], 10, 64)
	return parts[1], time.UnixMilli(millis), err == nil
}

// ServedCluster is the cluster id of a commit that is served. It differs for each, so that a link cannot continue the copy of one
// time from another.
func (s *State) ServedCluster() string { return fmt.Sprintf("archive-%s-%d", s.Archive, s.Number) }

// ServedID is the id of a topic in a commit that is served.
func (s *State) ServedID(topic string) model.TopicID {
	hash := sha256.Sum256([]byte(s.ServedCluster() + "/" + topic))
	return model.TopicID(hash[:])
}

// restoreTimeout bounds the reading of the restores' state topics for one commit.
const restoreTimeout = 5 * time.Second

// restores finds what restores of this archive have written into its source, from their state topics there. That is optional work:
// without it, a restored topic counts as created.
type restores struct {
	seen map[model.TopicID]*seenRestore // by state topic
	due  time.Time
}

// seenRestore is what a restore's state topic has said.
type seenRestore struct {
	from     *State // the restored commit, while the restore is not finished
	topics   map[model.TopicID]restoredTopic
	finished bool
	failed   bool // the last update
}

type restoredTopic struct {
	Restore
	ends map[int32]int64 // of its records, by partition
}

// read adds the restores to the round's topics. It follows the reading of the records, whose producers are stored by then.
func (rs *restores) read(ctx context.Context, a *Archive, r *round, log *slog.Logger) {
	began, was, links := time.Now(), rs.seen, make(map[string]bool)
	ctx, cancel := context.WithTimeout(ctx, restoreTimeout)
	defer cancel()
	rs.seen = make(map[model.TopicID]*seenRestore)
	for topic, id := range r.source.topics {
		link, _ := statelog.LinkOf(topic)
		_, at, isRestore := ParseRestoreLink(link)
		if !isRestore || id.IsZero() {
			continue
		}
		seen := cmp.Or(was[id], &seenRestore{})
		if !seen.finished && !began.Before(rs.due) {
			err := seen.update(ctx, a, r, link, at)
			if err != nil && !seen.finished && !seen.failed {
				log.Warn("cannot read the state of a restore, so an export may repeat the restored records", "state_topic", topic, "error", err)
			}
			seen.failed = err != nil
		}
		rs.seen[id], links[link] = seen, true
		if len(seen.topics) > 0 {
			r.addRestore(seen)
		}
	}
	if took := time.Since(began); took > time.Second {
		rs.due = began.Add(settingsPause * took)
	}
	r.closeRestores(links)
}

func (s *seenRestore) update(ctx context.Context, a *Archive, r *round, link string, at time.Time) (err error) {
	view, err := readStateTopic(ctx, r.source.cluster, link)
	if err != nil || len(view.Lanes()) == 0 {
		return err
	}
	expired := at.Before(r.state.Kept.From) // it may be of another archive then
	if s.from == nil && !expired {
		s.from, err = a.At(ctx, at)
	}
	if err != nil {
		s.from, s.finished = nil, model.IsRefused(err) || Unusable(err)
		return err
	}
	terms := xslices.Filter(view.Terms(), func(t model.Term) bool { return t.PID >= 0 && !strings.HasPrefix(t.Owner, offsetsync.FailoverOwner) })
	producers := xslices.SortedKeys(terms, func(t model.Term) int64 { return t.PID })
	s.topics = make(map[model.TopicID]restoredTopic)
	for _, id := range view.Lanes() {
		l, _ := view.Lane(id)
		ident := l.Opening.Identity
		if s.from != nil && ident.Src != s.from.ServedID(id.Topic) || l.Opening.Rules != 0 || l.Map == nil || ident.Dst.IsZero() {
			continue
		}
		t, known := s.topics[ident.Dst]
		if !known {
			t = restoredTopic{Restore{Link: link, Topic: id.Topic, At: at.UTC(), Producers: producers, From: make(map[int32]Origin)}, make(map[int32]int64)}
		}
		if runs := cmp.Or(s.from, &State{}).Topics[id.Topic].Runs; int(id.Partition) < len(runs) {
			start, _ := l.Map.Start()
			t.From[id.Partition] = Origin{runs[id.Partition], start}
		}
		t.ends[id.Partition] = l.Cursor.Dst
		s.topics[ident.Dst] = t
	}
	if len(view.Stops()) > 0 || len(s.topics) == 0 { // the failover that ends a restore begins with a stop
		s.from, s.finished = nil, true
	}
	return nil
}

func readStateTopic(ctx context.Context, src *kafka.Cluster, link string) (*offsetsync.View, error) {
	log := statelog.New(src, link, statelog.Options{})
	defer log.Close()
	view := offsetsync.NewView(log)
	return view, view.ReadOnce(ctx)
}

// addRestore stores a restore in the topics that it has written.
func (r *round) addRestore(seen *seenRestore) {
	behind := make(map[model.TopicID]bool)
	for _, l := range r.lanes {
		if l.Next < seen.topics[l.part.ID].ends[l.part.Partition] {
			behind[l.part.ID] = true
		}
	}
	for name, t := range r.topics {
		if found, ok := seen.topics[t.ID]; ok {
			found.Open = !seen.finished || behind[t.ID]
			r.topics[name] = t.with(found.Restore)
		}
	}
}

// closeRestores takes the restores for finished whose links no longer have a state topic.
func (r *round) closeRestores(links map[string]bool) {
	for name, t := range r.topics {
		if restore, ok := t.openRestore(); ok && !links[restore.Link] {
			restore.Open = false
			r.topics[name] = t.with(restore)
		}
	}
}

// with returns the topic with a restore that is added or replaced. Restores are shared with the state, so it copies them.
func (t Topic) with(restore Restore) Topic {
	t.Restores = slices.Clone(t.Restores)
	i := slices.IndexFunc(t.Restores, func(old Restore) bool { return old.Link == restore.Link })
	if i < 0 {
		t.Restores = append(t.Restores, restore)
		return t
	}
	restore.Producers = slices.Sorted(xslices.Union(slices.Values(t.Restores[i].Producers), slices.Values(restore.Producers)))
	if len(restore.From) == 0 {
		restore.From = t.Restores[i].From
	}
	t.Restores[i] = restore
	return t
}
