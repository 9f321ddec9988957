package schemas

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
)

// unlistedPerSweep bounds the ids that a sweep tries in order to find versions that the registry hides.
const unlistedPerSweep = 1000

// sweep is one listing of a registry with its configs, which runs in the background. Its results may be read once done is closed.
type sweep struct {
	cancel  context.CancelFunc
	done    chan struct{}
	started time.Time
	began   time.Time // started, as it is stored

	err      error
	took     time.Duration
	subjects []string
	versions []version
	notes    []string

	configs    map[string]subjectConfig // as in a Backup; nil if this user may not read them
	configured []string                 // the subjects whose configs have been read, those read longest ago first
	triedIDs   int32                    // the highest id that was tried for hidden versions
}

// startSweep continues from the sweep before, which may be nil.
func startSweep(ctx context.Context, c *client, before *sweep, stored *Backup) *sweep {
	s := &sweep{done: make(chan struct{}), started: time.Now()}
	s.began = s.started.UTC()
	ctx, s.cancel = context.WithCancel(ctx)
	if before == nil {
		before = &sweep{}
	}
	stored = stored.clone()
	go func() {
		defer close(s.done)
		defer s.cancel()
		s.err = s.read(ctx, c, before, stored)
		s.took = time.Since(s.started)
	}()
	return s
}

func (s *sweep) read(ctx context.Context, c *client, before *sweep, stored *Backup) (err error) {
	s.subjects, err = c.subjects(ctx)
	if err != nil {
		return err
	}
	s.versions, err = c.listOf(ctx, slices.Clone(s.subjects))
	if err != nil {
		return err
	}
	if err := s.findHidden(ctx, c, before, stored); err != nil {
		return err
	}
	if err = s.readConfigs(ctx, c, before); rejected(err) {
		s.configs, s.configured, s.notes = nil, nil, append(s.notes, "the subjects' configs are not archived: "+err.Error())
		return nil
	}
	return err
}

// findHidden fills in the versions that the registry lists without showing them. Records may use them, and their ids still resolve.
func (s *sweep) findHidden(ctx context.Context, c *client, before *sweep, stored *Backup) error {
	hidden, listed, highest := make(map[versionKey]int), make(map[int32]version), int32(0)
	for i, v := range s.versions {
		if listed[v.ID], highest = v, max(highest, v.ID); v.hidden() {
			hidden[v.versionKey] = i
		}
	}
	s.triedIDs = before.triedIDs
	if len(hidden) == 0 {
		return nil
	}
	for _, v := range before.versions {
		if i, ok := hidden[v.versionKey]; ok && !v.hidden() {
			s.versions[i] = v
			s.versions[i].deleted = true
			delete(hidden, v.versionKey)
		}
	}
	for _, v := range stored.Versions {
		if v != nil && !v.Removed {
			delete(hidden, v.versionKey)
		}
	}
	var ids []int32
	for id := s.triedIDs + 1; len(hidden) > 0 && len(ids) < unlistedPerSweep && id <= highest+int32(len(hidden))+idsAhead; id++ {
		if _, ok := listed[id]; !ok {
			ids = append(ids, id)
		}
		s.triedIDs = max(s.triedIDs, min(id, highest))
	}
	var mu sync.Mutex
	err := each(ctx, ids, func(ctx context.Context, id int32) error {
		schema, err := c.byID(ctx, "", id)
		var keys []versionKey
		if err == nil {
			keys, err = c.versionsOfID(ctx, id, "")
		}
		if unavailable(err) {
			return nil
		}
		mu.Lock()
		defer mu.Unlock()
		for _, k := range keys {
			if i, ok := hidden[k]; ok {
				s.versions[i] = version{versionKey: k, ID: id, content: schema, deleted: true}
				delete(hidden, k)
			}
		}
		return err
	})
	if len(hidden) > 0 {
		names := xslices.Map(slices.SortedFunc(maps.Keys(hidden), versionKey.compare), versionKey.String)
		s.notes = append(s.notes, "the registry does not show these soft-deleted versions: "+phrase.List(names))
	}
	return err
}

// readConfigs reads those of the subjects that are new, and of some others in turn; of all if an inherited one has changed.
func (s *sweep) readConfigs(ctx context.Context, c *client, before *sweep) error {
	live, inherited := make(map[string]bool), map[string]subjectConfig{"": nil}
	for _, v := range s.versions {
		for _, subject := range append([]string{v.Subject}, v.Aliases...) {
			if !v.deleted || subject != v.Subject {
				live[subject], inherited[contextOf(subject)] = true, nil
			}
		}
	}
	s.configs = make(map[string]subjectConfig)
	known := slices.DeleteFunc(slices.Clone(before.configured), func(subject string) bool { return !live[subject] })
	for prefix := range inherited {
		config, err := c.inheritedConfig(ctx, prefix)
		if err != nil {
			return err
		}
		s.configs[prefix], inherited[prefix] = config, config
		if !reflect.DeepEqual(config, before.configs[prefix]) {
			known = nil
		}
	}
	known = known[min(len(known), configsPerPass):]
	for _, subject := range known {
		if delete(live, subject); before.configs[subject] != nil {
			s.configs[subject] = before.configs[subject]
		}
	}
	due := slices.Sorted(maps.Keys(live))
	s.configured = append(known, due...)
	var mu sync.Mutex
	var denied []string
	err := each(ctx, due, func(ctx context.Context, subject string) error {
		config, err := c.config(ctx, subject, true)
		mu.Lock()
		defer mu.Unlock()
		if rejected(err) {
			denied, err = append(denied, err.Error()), nil
		} else if len(config) > 0 && !reflect.DeepEqual(config, inherited[contextOf(subject)]) {
			s.configs[subject] = config
		}
		return err
	})
	if len(denied) > 0 {
		s.notes = append(s.notes, "not every subject's config is archived: "+slices.Min(denied))
	}
	return err
}
