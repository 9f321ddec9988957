package archive

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/config"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
	"lockstep/replicator/batch"
)

func TestMain(m *testing.M) { kafkatest.Main(m) }

// rig is a source, and a writer that the test calls for each commit.
type rig struct {
	*testing.T
	src *kafkatest.Fake
	cfg config.Archive
	w   *Writer

	ahead time.Duration // of the writers' clock
}

func newRig(t *testing.T, opts ...kfake.Opt) *rig {
	t.Helper()
	key, _, err := GenerateKey()
	r := &rig{T: t, src: kafkatest.NewFake(t, opts...), cfg: config.Archive{Name: "vault", URL: t.TempDir(), Key: config.NewSecret(key), Every: config.Duration(time.Minute),
		Topics: config.ArchiveTopics{Include: []string{".*"}}, Groups: config.ArchiveGroups{Include: []string{".*"}, Pipelines: []string{"pipeline"}}}}
	r.must(err)
	r.w = r.writer()
	return r
}

func (r *rig) must(err error) {
	if r.Helper(); err != nil {
		r.Fatal(err)
	}
}

func (r *rig) writer() *Writer {
	r.Helper()
	var src kafkatest.Target = r.src
	if r.cfg.Transactions == config.TransactionsWhole {
		src = kafkatest.WithVersion2Markers(r, r.src)
	}
	c := linktest.Dial(r.T, "primary", src)
	w, err := NewWriter(r.cfg, c, slog.New(slog.DiscardHandler))
	r.must(err)
	r.Cleanup(w.close)
	w.source.now = func() time.Time { return time.Now().Add(r.ahead) }
	return w
}

// step makes a commit, and returns the state as a reader finds it.
func (r *rig) step() *State {
	r.Helper()
	_, err := r.w.step(r.Context())
	r.must(err)
	return r.at(time.Time{})
}

func (r *rig) at(t time.Time) *State {
	r.Helper()
	s, err := r.w.archive.At(r.Context(), t)
	r.must(err)
	return s
}

func (r *rig) produce(topic string, partition int32, n int, seed uint64, o ...kafkatest.ProduceOptions) {
	r.Helper()
	kafkatest.Produce(r, r.src, topic, partition, kafkatest.KeyedRecords(n, n, seed), o...)
}

func (r *rig) commit(group, topic string, offset int64) {
	r.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: topic, At: offset, LeaderEpoch: -1, Metadata: "planted"})
	r.must(kadm.NewClient(r.src.Admin()).CommitAllOffsets(r.Context(), group, offsets))
}

// held returns the committed records of a topic on the source, by partition.
func (r *rig) held(topic string) [][]string {
	r.Helper()
	out := make([][]string, len(r.src.PartitionInfos(topic)))
	for p := range out {
		for _, rec := range kafkatest.Read(r, r.src, topic, int32(p), true) {
			out[p] = append(out[p], fmt.Sprintf("%d %s=%s", rec.Offset, rec.Key, rec.Value))
		}
	}
	return out
}

// archived is held for a state of an archive.
func archived(ctx context.Context, a *Archive, s *State, topic string) ([][]string, error) {
	reader, err := a.NewReader(ctx, s, []string{topic})
	codecs, codecsErr := batch.NewCodecs(batch.MaxDecompressed)
	if err := errors.Join(err, codecsErr); err != nil {
		return nil, err
	}
	runs := s.Topics[topic].Runs
	out, next := make([][]string, len(runs)), make(map[RunID]int64)
	for {
		var reads []*Read
		for _, id := range runs {
			if next[id] = max(next[id], s.Runs[id].Start); next[id] < s.Runs[id].Next {
				reads = append(reads, &Read{Run: id, Offset: next[id], MaxBytes: 2000})
			}
		}
		if len(reads) == 0 {
			return out, nil
		}
		reader.Fetch(ctx, reads, 3000)
		for _, read := range reads {
			var records []batch.Record
			for _, c := range read.Chunks {
				for _, b := range batch.Split(c.Batches) {
					records, err = codecs.AppendRecords(records, b, read.Offset)
					read.Err = errors.Join(read.Err, err)
				}
				next[read.Run] = c.To
			}
			if read.Err != nil {
				return nil, read.Err
			}
			p := slices.Index(runs, read.Run)
			for _, rec := range records {
				out[p] = append(out[p], fmt.Sprintf("%d %s=%s", rec.Offset, rec.Key, rec.Value))
			}
		}
	}
}

func (r *rig) want(s *State, topic string, want [][]string) {
	r.Helper()
	got, err := archived(r.Context(), r.w.archive, s, topic)
	if r.must(err); !slices.EqualFunc(got, want, slices.Equal) {
		r.Fatalf("commit %d has in %s\n%.40v, want\n%.40v", s.Number, topic, got, want)
	}
}

func (r *rig) files(folder string) []string {
	r.Helper()
	files, err := filepath.Glob(filepath.Join(r.cfg.URL, folder, "*"))
	r.must(err)
	return files
}

func (r *rig) content(file string) []byte {
	r.Helper()
	raw, err := os.ReadFile(file)
	r.must(err)
	return raw
}

// fillPack produces more than a pack holds.
func (r *rig) fillPack(topic string) {
	r.Helper()
	random, records := rand.NewChaCha8([32]byte{}), make([]*kgo.Record, 14)
	for i := range records {
		records[i] = &kgo.Record{Value: make([]byte, 900<<10)}
		_, err := random.Read(records[i].Value)
		r.must(err)
	}
	kafkatest.Produce(r, r.src, topic, 0, records, kafkatest.ProduceOptions{BatchRecords: 1})
}
