package serve

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/feature/archive"
	"lockstep/internal/kafka"
	"lockstep/internal/test/linktest"
	"lockstep/replicator/batch"
)

func must(t testing.TB, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

// serveGolden serves a copy of the golden archive at one of its three commits. In the last one, orders/0 has records at the offsets
// 6, 7, 11 and 12, and ends in a marker at 13.
func serveGolden(t testing.TB, commit int64) (_ *Server, _ *kafka.Cluster, dir string) {
	t.Helper()
	dir = t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("../testdata/v1/archive")))
	text, err := os.ReadFile("../testdata/v1/key.txt")
	must(t, err)
	key, err := archive.ParseKey(text)
	must(t, err)
	a, err := archive.Open(t.Context(), dir, key)
	must(t, err)
	t.Cleanup(func() { must(t, a.Close()) })
	state, err := a.At(t.Context(), time.Time{})
	for err == nil && state.Number > commit {
		state, err = a.At(t.Context(), state.Time.Add(-time.Millisecond))
	}
	must(t, err)
	reader, err := a.NewReader(t.Context(), state, []string{"orders"})
	must(t, err)
	s := New(t.Context(), Options{Reader: reader, State: state, Topics: []string{"orders"}, Log: slog.New(slog.DiscardHandler),
		Start: func(r *archive.Run) int64 { return r.Start }, Overrides: func(string) map[string]string { return nil }})
	t.Cleanup(s.Close)
	c := linktest.DialWith(t, s.Cluster("archive"), kafka.Options{})
	return s, c, dir
}

//lockstep:race
func TestFetch_EveryOffsetBelowTheEndAdvances(t *testing.T) {
	t.Parallel()
	_, c, _ := serveGolden(t, 3)
	for offset := int64(6); offset < 14; offset++ {
		got, err := c.ReadAt(t.Context(), kafka.Part{Topic: "orders"}, offset, 1, true)
		must(t, err)
		next := offset
		for h, b := range batch.Split(got.RecordBatches) {
			next = h.Next()
			must(t, batch.VerifyCRC(h, b))
		}
		if next <= offset || got.HighWatermark != 14 {
			t.Errorf("a fetch at %d leads to %d of %d", offset, next, got.HighWatermark)
		}
	}
}

//lockstep:race
func TestFetch_IsNeverEmptyWhileTheStoreFails(t *testing.T) {
	t.Parallel()
	s, c, dir := serveGolden(t, 3)
	_, err := c.ReadAt(t.Context(), kafka.Part{Topic: "orders"}, 6, 1, true) // loads the index, so that only a block fails
	must(t, err)
	packs := filepath.Join(dir, "pack")
	must(t, errors.Join(os.Rename(packs, packs+".away"), os.Symlink(packs, packs)))
	fetch := func() []kmsg.FetchResponseTopicPartition {
		return s.fetch(t.Context(), &kmsg.FetchRequest{MaxBytes: maxFetch, Topics: []kmsg.FetchRequestTopic{{Topic: "orders",
			Partitions: []kmsg.FetchRequestTopicPartition{{Partition: 1, FetchOffset: 38}, {FetchOffset: 11}}}}}, new(buffers)).(*kmsg.FetchResponse).Topics[0].Partitions
	}
	for _, p := range fetch() {
		if err := kerr.ErrorForCode(p.ErrorCode); err == nil || !kafka.Transient(err) {
			t.Errorf("partition %d: %v, want an error that is retried", p.Partition, err)
		}
	}
	must(t, errors.Join(os.Remove(packs), os.Rename(packs+".away", packs)))
	if p := fetch()[0]; len(p.RecordBatches) == 0 || len(s.Damage()) > 0 {
		t.Errorf("afterwards: %+v, damage %v", p, s.Damage())
	}
}

//lockstep:race
func TestServer_OffersProduceAndRejectsIt(t *testing.T) {
	t.Parallel()
	_, c, _ := serveGolden(t, 3)
	cl, err := c.NewClient("test", kgo.DisableIdempotentWrite())
	must(t, err)
	defer cl.Close()
	if err := cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Error(err)
	}
}

func TestServer_EachCommitIsAnotherCluster(t *testing.T) {
	t.Parallel()
	var ids []string
	for _, commit := range []int64{2, 3, 3} {
		_, c, _ := serveGolden(t, commit)
		id, err := c.ID(t.Context())
		must(t, err)
		ids = append(ids, id)
	}
	if ids[0] == ids[1] || ids[1] != ids[2] {
		t.Errorf("the commits 2, 3 and 3 have the cluster ids %q", ids)
	}
}
