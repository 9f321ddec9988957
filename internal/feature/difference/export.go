package difference

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"

	"lockstep/internal/base/recordjson"
	"lockstep/internal/feature/pending"
	"lockstep/internal/model"
	"lockstep/replicator/batch"
)

// Line is a record in an export of differences.
type Line struct {
	recordjson.Line
	Cluster string                 `json:"cluster"` // the one that has the record; the topic and the offset are its own
	Reason  model.DifferenceReason `json:"reason"`
}

// Export writes the records of the differences as lines of JSON. It sets their tallies, and removes those that have no record.
func (r Reader) Export(ctx context.Context, out io.Writer, lanes []Listed) error {
	codecs, err := batch.NewCodecs(batch.MaxDecompressed)
	if err != nil {
		return err
	}
	lines := json.NewEncoder(out)
	for _, l := range lanes {
		for k, d := range l.List {
			log, written := r.logOf(l.Lane, d.Side), List{d}.Unread()
			for rec, err := range r.Records(ctx, codecs, l.Lane, d) {
				if err == nil {
					err = lines.Encode(Line{recordjson.Of(log.Part.Topic, l.Lane.Partition, rec), log.Cluster.Name(), written.Add(rec).Reason})
				}
				if err != nil {
					return fmt.Errorf("export %s of cluster %s: %w", log.Part, log.Cluster.Name(), err)
				}
			}
			l.List[k] = written[0]
		}
	}
	dropEmpty(lanes)
	return ctx.Err()
}

// Save exports the differences to a file, which it names in them. It returns that name for an operator; "" if they have no record.
func (r Reader) Save(ctx context.Context, place Place, name string, lanes []Listed) (located string, _ error) {
	if len(Join(lanes)) == 0 {
		return "", nil
	}
	if _, err := os.Stat(name); err == nil { // of an earlier attempt, whose records may be deleted
		name = Further(name)
	}
	if err := place.Write(ctx, name, func(out io.Writer) error { return r.Export(ctx, out, lanes) }); err != nil {
		return "", err
	}
	if len(Join(lanes)) == 0 {
		return "", os.Remove(name)
	}
	for _, l := range lanes {
		l.List.SavedIn(place, name)
	}
	return place.Located(name), nil
}

// SavedIn names a file in all differences, by a path that does not depend on the working directory.
func (l List) SavedIn(place Place, name string) {
	if abs, err := filepath.Abs(name); err == nil {
		name = abs
	}
	for i := range l {
		l[i].Saved = place.Located(name)
	}
}

// ExportFrom exports the records of source differences that a pending topic has, for when the source does not respond. It sets their tallies.
func ExportFrom(batches iter.Seq2[pending.Batch, error], cluster string, out io.Writer, lanes []Listed) error {
	codecs, err := batch.NewCodecs(batch.MaxDecompressed)
	if err != nil {
		return err
	}
	byID := make(map[model.Lane]Listed)
	for i, l := range lanes {
		lanes[i].List = l.List.Unread()
		byID[l.Lane.Lane] = lanes[i]
	}
	lines := json.NewEncoder(out)
	for b, err := range batches {
		if l := byID[b.Lane]; err == nil && len(l.List) > 0 && !b.TopicID.Differs(l.Lane.State.Opening.Identity.Src) {
			err = codecs.Decode(b.Raw, func(r batch.Record) error {
				if l.Lane.hasCopy(l.List[0], r.Offset) {
					return nil
				}
				if d := l.List.Add(r); d != nil {
					return lines.Encode(Line{recordjson.Of(b.Lane.Topic, b.Lane.Partition, r), cluster, d.Reason})
				}
				return nil
			})
		}
		if err != nil {
			return err
		}
	}
	dropEmpty(lanes)
	return nil
}
