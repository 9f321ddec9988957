package archive

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/snapshot"
)

// source is the archived cluster, and what is remembered of it between commits.
type source struct {
	cluster  *kafka.Cluster
	patterns config.ArchiveTopics
	selects  func(topic string) bool
	excludes func(topic string) bool
	process  string
	groups   *config.GroupFilter
	observer *checkpoint.Observer
	every    time.Duration
	keepFor  time.Duration
	openFor  time.Duration
	now      func() time.Time // gives commits their time

	topics      map[string]model.TopicID // all that the source has; nil until they are read
	restores    restores
	settings    *snapshot.Snapshot
	settingsDue time.Time
	held        *heldOffsets
	cuts        *cutTracker   // nil unless the last round left one
	waiting     map[RunID]int // the order, below 0, of the lanes for which the last interval was too short
	copyErrs    map[RunID]copyFailure
	slowFetches int // in a row; see farAfter
	fetchBytes  int // what the next fetches of busy partitions bring together
}

func newSource(cfg config.Archive, cluster *kafka.Cluster) (*source, error) {
	link := cfg.Selection()
	groups, err := link.Groups.Filter()
	return &source{cluster: cluster, patterns: cfg.Topics, selects: selector(cfg.Topics), excludes: link.NamedInExclude, process: processName(),
		groups: groups, observer: checkpoint.NewObserver(cluster),
		every: time.Duration(cfg.Every), keepFor: time.Duration(cfg.KeepFor), openFor: time.Duration(cfg.OpenTransactions),
		now: time.Now, copyErrs: make(map[RunID]copyFailure)}, err
}

// forget drops what may be older than another writer's commits.
func (s *source) forget() {
	s.settingsDue = time.Time{}
	s.held = nil
	s.cuts = nil
}

// round builds one commit. It does not change the state.
type round struct {
	source *source
	state  *State
	commit *commit
	aging  *State    // see expiry
	cut    *roundCut // nil without transactions: whole

	topics    map[string]Topic
	settings  Settings
	groups    checkpoint.Picture
	lanes     []*lane
	backlog   bool
	restarted []string // why partitions got new runs
}

// begin reads everything but records. Committed offsets come before topics and end offsets, so that none is beyond its log.
func (s *source) begin(ctx context.Context, state *State, e expiry) (*round, error) {
	r := &round{source: s, state: state, aging: e.aging, topics: make(map[string]Topic), commit: &commit{
		Head: Head{Archive: cmp.Or(state.Archive, rand.Text()), Number: state.Number + 1, Writer: s.process, Every: s.every, Behind: make(map[RunID]string),
			KeepFor: s.keepFor, Kept: state.Kept, Open: make(map[RunID]OpenTransaction), OpenFor: s.openFor, Again: make(map[RunID]copyReason)},
		Previous: state.Hash, LastState: state.lastState, Runs: make(map[RunID]Run), Starts: make(map[RunID]int64), Copies: make(map[RunID]Copies),
	}}
	if e.window.After > state.Kept.After {
		r.commit.Kept = e.window
	}
	r.commit.SetBack = xslices.Filter(state.SetBack, func(step ClockStep) bool { return step.Commit > r.commit.Kept.After })
	r.readGroups(ctx)
	meta, err := r.readTopics(ctx)
	if err != nil {
		return nil, err
	}
	r.addLanes(meta)
	r.listOffsets(ctx)
	if err := r.readSettings(ctx, meta); err != nil {
		return nil, err
	}
	r.commit.date(s.now(), state.Time)
	r.placeLanes(ctx)
	r.findTransactions(ctx)
	return r, ctx.Err()
}

func (r *round) unread(part snapshot.Part, err error) {
	r.commit.Unread = append(r.commit.Unread, Unread{Part: part, Why: err.Error()})
}

// readTopics returns the selected topics. A broker leaves out those that the user may no longer describe, so an archived topic
// counts as deleted only if a request for its name says so.
func (r *round) readTopics(ctx context.Context) (kafka.Meta, error) {
	meta, err := r.source.listTopics(ctx)
	if err == nil {
		r.commit.ClusterID, err = meta.ClusterID, r.state.sameCluster(meta.ClusterID)
	}
	if err != nil {
		return meta, err
	}
	checkpoint.MarkStreams(r.groups.Groups, maps.Keys(meta.Topics))
	meta.Topics = maps.Clone(meta.Topics)
	gone := slices.DeleteFunc(slices.Collect(maps.Keys(r.state.Topics)), func(name string) bool { return meta.Topics[name].Name != "" })
	if len(gone) > 0 {
		named, err := r.source.cluster.Metadata(ctx, gone...)
		if err != nil {
			return meta, err
		}
		maps.Copy(meta.Topics, named.Topics)
	}
	r.recordSelection(meta.Topics)
	maps.DeleteFunc(meta.Topics, func(name string, m kafka.TopicMeta) bool {
		return !r.source.selects(name) || errors.Is(m.Err, kerr.UnknownTopicOrPartition)
	})
	return meta, nil
}

const (
	// Settings are read again after settingsPause times as long as that took, and at least every settingsEvery.
	settingsPause = 20
	settingsEvery = time.Minute
)

// readSettings takes configs, ACLs and quotas. What cannot be read stays as it was.
func (r *round) readSettings(ctx context.Context, meta kafka.Meta) error {
	s, began := r.source, time.Now()
	if began.After(s.settingsDue) || slices.ContainsFunc(r.lanes, func(l *lane) bool { return l.id == 0 }) {
		snap, err := snapshot.TakeSettings(ctx, s.cluster, meta)
		if err != nil {
			return err
		}
		s.settings, s.settingsDue = snap, began.Add(min(settingsPause*time.Since(began), settingsEvery))
	}
	r.settings = r.state.Settings
	r.settings.Defaults = make(map[string]string)
	maps.Copy(r.settings.Defaults, r.state.Settings.Defaults)
	maps.Copy(r.settings.Defaults, s.settings.Defaults)
	if s.settings.ACLs != nil {
		r.settings.ACLs = s.settings.ACLs
	}
	if s.settings.Quotas != nil {
		r.settings.Quotas = s.settings.Quotas
	}
	for _, read := range s.settings.Topics {
		if t, ok := r.topics[read.Name]; ok && read.Settings != nil {
			t.Configs, t.Inherited = read.Settings, read.Inherited
			r.topics[read.Name] = t
		}
	}
	for _, m := range s.settings.Missing {
		r.commit.Unread = append(r.commit.Unread, Unread{m.Part, m.Why, m.Lasting && m.Part != snapshot.Configs})
		if !m.Lasting {
			s.settingsDue = time.Time{}
		}
	}
	return nil
}

// finish completes the commit once its records are read.
func (r *round) finish() *commit {
	c := r.commit
	for _, l := range r.lanes {
		switch open, isOpen := c.Open[l.id]; {
		case l.err != nil:
			c.Behind[l.id] = l.err.Error()
		case l.Next < l.stable:
			c.Behind[l.id] = fmt.Sprintf("offsets %d to %d are not archived yet", l.Next, l.stable-1)
		case c.Again[l.id] == forDamage:
			c.Behind[l.id] = "some of its records were in a damaged object, and are not archived again yet"
		case isOpen && c.Time.Sub(open.Since) > longestTransaction:
			c.Behind[l.id] = open.String()
		}
	}
	offsets := r.offsets()
	c.Topics = changes(r.state.Topics, r.topics)
	c.Offsets = changes(r.state.Offsets, offsets)
	if r.cut != nil {
		r.finishCut(offsets)
	}
	if !reflect.DeepEqual(r.settings, r.state.Settings) {
		c.Settings = &r.settings
	}
	return c
}
