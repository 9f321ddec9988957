// Package export writes the records of an archive as Parquet or JSON Lines, in directories by topic and day.
// docs/archive-read.md describes the files.
package export

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"lockstep/internal/base/bucket"
	"lockstep/internal/feature/archive"
	"lockstep/internal/model"
	"lockstep/replicator/batch"
)

// Options say what is exported.
type Options struct {
	Archive *archive.Archive
	State   *archive.State // the newest
	Topics  []string       // sorted, of State.Periods
	Period  model.Period
	Into    *bucket.Bucket
	Format  Format
	// TopicColumn applies to Parquet. "" is that of the place's files, and TopicDictionary in a new place.
	TopicColumn TopicColumn
	// Memory bounds the bytes of records that wait for their file, and half of it those of one file. 0 is 128 MiB.
	Memory int
}

// Result says what an export wrote.
type Result struct {
	Records      int64    `json:"records"`
	Files        int64    `json:"files"`
	Bytes        int64    `json:"bytes"`
	EarlierFiles int64    `json:"earlier_files"`
	Notes        []string `json:"notes"`
	// Lacks says which records of the period the archive could not supply.
	Lacks []string `json:"lacks"`
}

// Progress counts offsets. Total grows with each deleted or recreated topic.
type Progress struct{ Done, Total atomic.Int64 }

type exporter struct {
	Options
	id       string // of the archive, in the names of the files
	codecs   *batch.Codecs
	progress *Progress
	result   Result

	from, to    bound
	exported    map[archive.RunID]exported
	runsInPlace map[partition][]archive.RunID

	firstOffsets map[archive.RunID]int64 // of the runs that are read
	repeated     map[archive.RunID]repeat
	mayRepeat    map[string]bool        // by topic
	deletedWhole map[archive.RunID]bool // see findCleanDeletions
}

// Run writes the records of the period that the place does not have yet. Its result is also valid with an error.
func Run(ctx context.Context, o Options, progress *Progress) (Result, error) {
	o.Memory = cmp.Or(o.Memory, 128<<20)
	e := &exporter{Options: o, id: fmt.Sprintf("%.4x", sha256.Sum256([]byte(o.State.Archive))), progress: progress,
		result: Result{Notes: []string{}, Lacks: []string{}}, exported: make(map[archive.RunID]exported), runsInPlace: make(map[partition][]archive.RunID),
		firstOffsets: make(map[archive.RunID]int64), repeated: make(map[archive.RunID]repeat), mayRepeat: make(map[string]bool),
		deletedWhole: make(map[archive.RunID]bool)}
	err := e.run(ctx)
	e.noteRepeats()
	return e.result, err
}

func (e *exporter) run(ctx context.Context) (err error) {
	if i := slices.IndexFunc(e.Topics, func(topic string) bool { return !legalTopic.MatchString(topic) }); i >= 0 {
		return model.Refused(fmt.Errorf("%q is not a name that Kafka allows for a topic: leave it out with --topics", e.Topics[i]))
	}
	if e.Format != Parquet && e.TopicColumn == TopicDictionary {
		e.notef("--topic-column applies only to Parquet; topic is a string in these files")
	}
	e.codecs, err = batch.NewCodecs(batch.MaxDecompressed)
	if err != nil {
		return err
	}
	if err := e.listExported(ctx); err != nil {
		return err
	}
	e.from, err = e.newBound(ctx, e.Period.From)
	if err != nil {
		return err
	}
	e.to, err = e.newBound(ctx, e.Period.To)
	if err != nil {
		return err
	}
	if err := e.Archive.History(ctx, e.State); archive.Unusable(err) {
		e.lackf("records that the source had deleted or compacted may be left out: %v", err)
	} else if err != nil {
		return err
	}
	e.checkCoverage()
	for _, topic := range e.Topics {
		if err := e.exportEnded(ctx, topic); err != nil {
			return err
		}
		e.noteUnselected(topic)
	}
	return e.export(ctx, e.State, e.Topics, nil)
}

// export writes the runs that topics have in a state, except some.
func (e *exporter) export(ctx context.Context, s *archive.State, topics []string, except []archive.RunID) error {
	reader, err := e.Archive.NewReader(ctx, s, topics)
	if err != nil {
		return err
	}
	var streams []*stream
	for _, topic := range topics {
		for partition, id := range s.Topics[topic].Runs {
			if slices.Contains(except, id) {
				continue
			}
			st := &stream{topic: topic, partition: int32(partition), run: id, exported: e.exported[id]}
			if err := e.place(ctx, s, reader, st); archive.Unusable(err) {
				e.lackf("%s is left out, because the period's start or end was not found: %v", st, err)
			} else if err != nil {
				return err
			} else if st.written < st.end {
				streams = append(streams, st)
				e.progress.Total.Add(st.end - st.next)
			}
		}
	}
	return e.copy(ctx, reader, streams)
}

// checkCoverage reports the ends of the period that the archive does not reach.
func (e *exporter) checkCoverage() {
	s, to := e.State, e.Period.To
	if first := cmp.Or(e.Period.From, to); !first.IsZero() && first.Before(s.Kept.From) {
		e.lackf("the period starts before %s, and older records have expired from the archive", archive.TimeText(s.Kept.From))
	}
	if g, ok := s.Unnamed(); ok && e.Period.From.Before(g.At) {
		e.lackf("%s", g)
	}
	if err := s.Loss(); err != nil && (to.IsZero() || !to.Before(s.IntactUntil())) {
		e.lackf("some commits are left out: %v", err)
		return
	}
	if to.IsZero() || to.Before(s.Time) {
		return
	}
	if min(to.Sub(s.Time), time.Since(s.Time)) > s.Tolerance() {
		e.lackf("the newest commit is of %s, before the period's end", archive.TimeText(s.Time))
	} else {
		e.notef("the period ends after the newest commit, of %s; run the export again later to add the rest", archive.TimeText(s.Time))
	}
}

func (e *exporter) notef(format string, args ...any) {
	e.result.Notes = append(e.result.Notes, fmt.Sprintf(format, args...))
}

func (e *exporter) lackf(format string, args ...any) {
	e.result.Lacks = append(e.result.Lacks, fmt.Sprintf(format, args...))
}
