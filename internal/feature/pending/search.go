package pending

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/cut"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator/batch"
)

const (
	// pollEvery is short, because Kafka Streams deletes records of its repartition topics as soon as it has processed them.
	pollEvery = 25 * time.Millisecond
	// checkEvery is how often the pending topic is checked.
	checkEvery = 5 * time.Second
	// firstCutPatience is how long lanes wait for a cut while there is no promise to keep.
	firstCutPatience = time.Minute
	// maxSurveys bounds those that wait for a cut. The oldest stay.
	maxSurveys = 16
)

// position is how far the source was read, and the pending topic written, at one time.
type position struct {
	ends          cut.Offsets
	offset, bytes int64
}

// search reads the source from the lanes' cursors on, and stores cuts of whole transactions.
type search struct {
	*leader
	cutter *cut.Cutter
	writer *writer
	codecs *batch.Codecs

	scope     Scope
	selection string
	pace      time.Duration
	lanes     Positions
	atStart   Positions
	readers   map[cut.Partition]*reader // of the transactional topics, and of __consumer_offsets once the groups are read
	probes    map[cut.Partition]*reader
	hasGroups bool
	uncovered map[string][]model.UncoveredProducer

	surveys   []*survey // that no cut has reached
	surveyErr error     // of the last one
	listedAt  time.Time // of the last one that got the offsets of all the link's partitions, so that the source was not failing
	reachedAt time.Time // of the newest survey that a cut has reached
	movedAt   time.Time // when that happened, or the search began
	skimmedAt time.Time // when a reader of __consumer_offsets last had a backlog
	waits     wait      // once that takes long

	// A position is awaited until the lanes have passed it. It is settled once a survey from after that is reached.
	awaited, passed, settled *position
	inherited                Progress  // of earlier searches, until this one has a cut
	checkedAt                time.Time // see checkTopic
	readAt                   time.Time
	unreadable               string // see [Progress]
}

// search returns only with an error.
func (l *leader) search(ctx context.Context) error {
	codecs, err := batch.NewCodecs(batch.MaxDecompressed)
	if err != nil {
		return err
	}
	scope := l.Scope()
	w, err := openWriter(ctx, l.Target, scope.Link.Name)
	if err != nil {
		return err
	}
	defer w.client.Close()
	l.written = Span{ID: w.part.ID, From: w.end, To: w.end}
	s := &search{leader: l, probes: make(map[cut.Partition]*reader), writer: w, codecs: codecs, scope: scope, selection: scope.selection(), pace: shortestPace,
		atStart: StoredPositions(l.View), readers: make(map[cut.Partition]*reader), uncovered: make(map[string][]model.UncoveredProducer),
		movedAt: time.Now(), settled: &position{offset: w.end}, inherited: l.progress, readAt: l.progress.ReadAt, unreadable: l.progress.Unreadable}
	s.cutter = cut.New(func(group string) bool { return s.scope.Syncs(group) })
	if l.stored.Promised() {
		s.selection = l.stored.Selection
	}
	maps.Copy(s.uncovered, l.stored.Uncovered)
	return s.run(ctx)
}

// run reads all the time, while surveys are taken beside it.
func (s *search) run(ctx context.Context) error {
	var surveying sync.WaitGroup
	defer surveying.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	taken := make(chan *survey, 1)
	var nextSurvey, nextCut time.Time
	for busy := false; ctx.Err() == nil; {
		began := time.Now()
		if len(taken) > 0 {
			busy = false
			if err := s.finishSurvey(<-taken); err != nil {
				return err
			}
		}
		if !began.Before(nextCut) && !began.Before(s.nextStore) {
			nextCut = began.Add(s.pace)
			if err := s.step(ctx); err != nil {
				return err
			}
		}
		if !busy && !began.Before(nextSurvey) {
			busy = true
			nextSurvey = began.Add(s.pace)
			v, known := s.beginSurvey(), s.parts
			surveying.Go(func() {
				v.take(ctx, s.Source, known)
				taken <- v
			})
		}
		behind, err := s.read(ctx)
		if err != nil {
			return err
		}
		if !behind {
			pause.For(ctx, max(pollEvery, s.pace/10)-time.Since(began))
		}
	}
	return ctx.Err()
}

func (s *search) beginSurvey() *survey {
	v := &survey{Observation: s.cutter.Begin(), at: time.Now(), scope: s.scope, pace: retryAfter, passed: s.passed,
		wantsGroups: !s.hasGroups, names: s.names, open: s.waits.open}
	for _, named := range s.uncovered {
		v.uncovered = append(v.uncovered, xslices.Map(named, func(p model.UncoveredProducer) int64 { return p.ID })...)
	}
	return v
}

func (s *search) finishSurvey(v *survey) error {
	s.pace = v.pace
	s.surveyErr = v.err
	s.names = v.names
	if v.parts != nil && !slices.ContainsFunc(v.parts, func(p kafka.Part) bool { _, listed := v.Stable[nameOf(p)]; return !listed && !isOffsets(p) }) {
		s.listedAt = v.at
	}
	for p, r := range s.allReaders() {
		r.reaches(v.Stable[p], v.High[p])
	}
	_, gaveUp := errors.AsType[giveUpError](v.err)
	switch {
	case errors.Is(v.err, errNewPartitions):
		return s.changePartitions(v.parts)
	case gaveUp || v.err != nil && !s.stored.Promised():
		return giveUpError{v.err}
	case v.err != nil: // this may be the failure for which the last cut is needed
		return nil
	}
	if v.wantsGroups {
		s.hasGroups = slices.ContainsFunc(s.parts, isOffsets) // without that topic, each survey has to find that there are none
		s.cutter.Seed(v.groups, s.safeSeeds())
		v.groups = nil
		for _, p := range xslices.Filter(s.parts, isOffsets) {
			s.readers[nameOf(p)] = newReader(p, v.Stable[nameOf(p)])
		}
	}
	s.cutter.Observe(v.Observation)
	s.surveys = append(s.surveys[:min(len(s.surveys), maxSurveys-1)], v)
	return nil
}

// changePartitions forgets all that is known by the names of partitions, which may be those of other topics now.
func (s *search) changePartitions(parts []kafka.Part) error {
	s.hasGroups = s.hasGroups && slices.Equal(xslices.Filter(parts, isOffsets), xslices.Filter(s.parts, isOffsets))
	s.parts = parts
	current := xslices.SetOf(parts)
	for p, r := range s.readers {
		if !current[r.part] && !isOffsets(r.part) && s.scope.copies(p.Topic) && s.lanes[p].Cursor < r.next {
			s.deleted = append(s.deleted, Partition{Topic: p.Topic, ID: r.part.ID, Number: p.Number, Limit: r.next})
		}
	}
	if len(s.deleted) > 0 { // its lane has the only copy that can still reach the mirror
		return giveUp("topic %s was deleted while its lanes waited for a cut", s.deleted[0].Topic)
	}
	maps.DeleteFunc(s.readers, func(_ cut.Partition, r *reader) bool { return !current[r.part] || isOffsets(r.part) && !s.hasGroups })
	maps.DeleteFunc(s.probes, func(_ cut.Partition, r *reader) bool { return !current[r.part] })
	s.cutter.Restart(errNewPartitions.Error())
	s.surveys = nil
	s.awaited = nil
	s.passed = nil
	return nil
}

// step follows the lanes, and stores a cut if there is one.
func (s *search) step(ctx context.Context) error {
	s.scope = s.Scope()
	s.lanes = StoredPositions(s.View)
	if err := cmp.Or(s.checkPromise(), s.checkTopic(ctx)); err != nil {
		return err
	}
	ends := s.followLanes()
	found, ok := s.cutter.Cut(ends)
	if !ok {
		return s.store(ctx, nil, s.progressAfter(s.stored, ends))
	}
	s.reach(found.Reached)
	c := s.describe(found, ends)
	if fault := c.Fault(s.lanes); fault != "" {
		return giveUp("%s", fault)
	}
	s.inherited = Progress{}
	s.writeFailures = 0
	for _, r := range s.readers {
		r.uncut = 0
	}
	return s.store(ctx, c, s.progressAfter(c, ends))
}

// checkPromise gives up if the promise no longer holds, or costs too much.
func (s *search) checkPromise() error {
	if fault := s.stored.Fault(s.lanes); fault != "" && s.stored.Promised() {
		return giveUp("%s", fault)
	}
	for p, at := range s.lanes {
		if at.UnheldTo > s.atStart[p].UnheldTo { // it may have passed transactions that no reader has seen
			return giveUp("%s", unheldText(p))
		}
	}
	patience := s.scope.Patience
	if !s.stored.Promised() && time.Since(s.skimmedAt) > firstCutPatience { // the next search would read the same backlog again
		patience = cmp.Or(patience, firstCutPatience)
	}
	switch {
	case s.scope.selection() != s.selection:
		return giveUp("the link selects other topics or groups than before")
	case s.pendingBytes() > cmp.Or(s.MaxBytes, maxBytes):
		return giveUp("topic %s became full", s.writer.part.Topic)
	case patience > 0 && s.listedAt.Sub(s.movedAt) > patience+4*s.pace:
		s.blockedBy = s.waitsFor(s.followLanes())
		return giveUp("no cut was found within %s", patience)
	}
	return nil
}

// checkTopic gives up if the pending topic has lost records that a cut needs, and notes whether it may be read.
func (s *search) checkTopic(ctx context.Context) error {
	if time.Since(s.checkedAt) < checkEvery {
		return nil
	}
	s.checkedAt = time.Now()
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	needed := Span{ID: s.writer.part.ID, From: s.settled.offset, To: s.writer.end}
	if s.stored.Promised() {
		needed = s.stored.Pending
	}
	part, start, end, err := bounds(ctx, s.Target, s.scope.Link.Name)
	if errors.Is(err, kerr.UnknownTopicOrPartition) && s.stored.Promised() || err == nil && (part.ID.Differs(needed.ID) || start > needed.From || end < needed.To) {
		return giveUp("topic %s has lost records", part.Topic)
	}
	if err == nil {
		_, err = s.Target.ReadAt(ctx, part, end, 1, false)
	}
	switch {
	case err == nil:
		s.unreadable = ""
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		s.unreadable = "read topic " + part.Topic + ": " + kerr.TopicAuthorizationFailed.Message
	}
	return nil
}

func (s *search) pendingBytes() int64 { return s.inherited.Bytes + s.writer.bytes - s.settled.bytes }

// followLanes starts to read the partitions that turn out to have transactions. No lane has passed one above its limit. It returns
// how far each partition is on the target, pending or copied.
func (s *search) followLanes() cut.Offsets {
	ends, cursors, read := make(cut.Offsets, len(s.parts)), make(cut.Offsets), make(cut.Offsets)
	cutEnds := s.stored.byName()
	for _, part := range s.parts {
		p := nameOf(part)
		at, hasLane := s.lanes.of(p, part.ID)
		if hasLane && s.readers[p] == nil && s.scope.Transactional[p.Topic] {
			s.readers[p] = newReader(part, at.Cursor)
			s.readers[p].countFrom = cutEnds[p].End
		}
		ends[p] = at.Cursor
		if r := s.readers[p]; r != nil {
			ends[p] = r.next
			delete(s.probes, p)
		} else {
			s.probe(part, at.Cursor)
		}
		if s.readers[p] != nil && !isOffsets(part) {
			cursors[p] = at.Cursor
			read[p] = ends[p]
		}
	}
	if s.awaited == nil || cursors.Reach(s.awaited.ends) {
		s.passed = s.awaited
		s.awaited = &position{read, s.writer.end, s.writer.bytes}
	}
	return ends
}

// reach applies the surveys whose high watermarks a cut's limits have reached.
func (s *search) reach(limits cut.Offsets) {
	for len(s.surveys) > 0 && limits.Reach(s.surveys[0].High) {
		v := s.surveys[0]
		s.surveys = slices.Delete(s.surveys, 0, 1)
		s.reachedAt = v.at
		s.movedAt = time.Now()
		if v.passed == nil {
			continue
		}
		s.settled = v.passed
		for p, end := range v.passed.ends {
			s.readers[p].from = end
		}
	}
}
