package archive

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

func TestProperty_EveryCommitIsWhatTheSourceHeld(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	for seed, opts := range [][]kfake.Opt{nil, {kafkatest.WithoutTopicIDs()}} {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			t.Parallel()
			r, random := newRig(t, opts...), rand.New(rand.NewPCG(uint64(seed), 1))
			r.must(r.src.CreateTopic("orders", 3, nil))
			held, writers := make(map[time.Time][][]string), []*Writer{r.w, r.writer()}
			for i := range uint64(40) {
				switch p := random.Int32N(3); random.IntN(8) {
				case 0:
					writers[0] = r.writer()
				case 1:
					r.produce("orders", p, 5, i)
					r.must(r.src.DeleteRecords("orders", p, kafkatest.End(t, r.src, "orders", p)-random.Int64N(5)))
				case 2:
					r.src.ShufflePartitionLeaders()
				default:
					r.produce("orders", p, 1+random.IntN(30), i, kafkatest.ProduceOptions{Txn: kafkatest.Txn(random.IntN(3)), BatchRecords: 8})
				}
				r.w = writers[random.IntN(2)]
				if r.step(); r.w.standsBy() { // it has lost a commit, and the other writer is silent from now on
					r.w.otherWrote = time.Now().Add(-time.Hour)
					r.step()
				}
				if held[r.w.state.Time] = r.held("orders"); random.IntN(5) == 0 {
					r.must(r.w.archive.storeState(t.Context(), r.w.state))
				}
			}
			for at, want := range held {
				r.want(r.at(at), "orders", want)
			}
			report, err := r.w.archive.Check(t.Context(), Everything, func(int64, int64) {})
			if err != nil || report.Damaged > 0 || report.Commits != 40 || r.w.state.LastRun != 3 {
				t.Errorf("check: %+v, %v; %d runs; want 40 intact commits and 3 runs", report, err, r.w.state.LastRun)
			}
		})
	}
}

func TestWriter_RecreatedTopicKeepsItsOlderRun(t *testing.T) {
	t.Parallel()
	for _, opts := range [][]kfake.Opt{nil, {kafkatest.WithoutTopicIDs()}} {
		r, held := newRig(t, opts...), make(map[time.Time][][]string)
		for seed, records := range []int{10, 30, 5} { // longer, then shorter
			r.must(r.src.CreateTopic("orders", 1, nil))
			r.produce("orders", 0, records, uint64(seed), kafkatest.ProduceOptions{BatchRecords: 5})
			held[r.step().Time] = r.held("orders")
			r.must(r.src.DeleteTopic("orders"))
		}
		periods := r.step().Periods["orders"]
		if len(periods) != 3 {
			t.Fatalf("periods: %+v, want 3", periods)
		}
		for _, p := range periods {
			r.want(r.at(p.Until), "orders", held[p.From])
		}
	}
}

func TestWriter_ExpiredTombstoneRevivesNoKey(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.must(r.src.CreateTopic("users", 1, map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "0"}))
	write := func(key string, value []byte) {
		kafkatest.Produce(t, r.src, "users", 0, []*kgo.Record{{Key: []byte(key), Value: value, Timestamp: time.Now().Add(-time.Hour)}})
	}
	write("kept", []byte("a"))
	write("erased", []byte("b"))
	r.step()
	write("erased", nil)
	write("last", []byte("c"))
	r.src.Compact()
	s := r.step()
	if r.want(s, "users", [][]string{{"0 kept=a", "3 last=c"}}); len(s.Gaps) != 1 || s.Gaps[0].Reason != model.GapTombstones {
		t.Errorf("gaps: %v", s.Gaps)
	}
}

//lockstep:race
func TestWriter_UnreadablePartitionHoldsOnlyPipelines(t *testing.T) {
	t.Parallel()
	r := newRig(t, kfake.SeedTopics(1, "in", "out"))
	advance := func(to int64) *State {
		r.produce("in", 0, 10, 1)
		r.produce("out", 0, 10, 2)
		r.commit("pipeline", "in", to)
		r.commit("reader", "in", to)
		return r.step()
	}
	offsets := func(s *State) [2]int64 {
		return [2]int64{s.Offsets[OffsetKey{"pipeline", "in", 0}].Offset, s.Offsets[OffsetKey{"reader", "in", 0}].Offset}
	}
	first := advance(10)
	denied := r.src.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "out", Err: kerr.TopicAuthorizationFailed, Count: -1})
	s := advance(20)
	if st := r.w.Status(); offsets(s) != [2]int64{10, 20} || !st.CompleteAt.Equal(first.Time) || st.Behind != 1 || !strings.HasPrefix(st.Problems[0], "out/0: ") {
		t.Errorf("offsets %v, status %+v", offsets(s), st)
	}
	r.want(s, "in", r.held("in"))
	denied.Remove()
	r.src.EmptyFetches(t, "out", 2)
	if s = r.step(); offsets(s) != [2]int64{20, 20} || !s.CompleteAt.Equal(s.Time) {
		t.Errorf("offsets %v, problems %v", offsets(s), s.Problems())
	}
	r.want(s, "out", r.held("out"))
}

func TestWriter_CommitsDuringABacklog(t *testing.T) {
	t.Parallel()
	r := newRig(t, kfake.SeedTopics(1, "large", "small"))
	r.fillPack("large")
	r.produce("small", 0, 3, 1)
	r.w.source.every = time.Nanosecond // one fetch for each commit
	s := r.step()
	if r.want(s, "small", r.held("small")); len(s.Lacking("large")) != 1 || !s.CompleteAt.IsZero() {
		t.Errorf("problems: %v", s.Problems())
	}
	r.must(r.w.Once(t.Context()))
	r.must(r.w.open(t.Context()))
	r.want(r.w.state, "large", r.held("large"))
}

func TestWriter_FailedWriteLosesNothing(t *testing.T) {
	t.Parallel()
	r := newRig(t, kfake.SeedTopics(1, "orders"))
	r.step()
	r.fillPack("orders")
	obstacle := filepath.Join(r.cfg.URL, "pack")
	r.must(os.WriteFile(obstacle, nil, 0o600))
	if _, err := r.w.step(t.Context()); err == nil || len(r.files("log")) != 1 || r.w.Status().State != model.ArchiveFailing {
		t.Fatalf("%v, with %v and %+v", err, r.files("log"), r.w.Status())
	}
	r.must(os.Remove(obstacle))
	r.want(r.step(), "orders", r.held("orders"))

	r.must(errors.Join(os.RemoveAll(filepath.Join(r.cfg.URL, "log")), os.RemoveAll(filepath.Join(r.cfg.URL, "state"))))
	if _, err := r.w.step(t.Context()); !model.IsRefused(err) || len(r.files("log")) > 0 {
		t.Errorf("a commit into an emptied store: %v", err)
	}
}

func TestWriter_RefusesAnotherKeyOrCluster(t *testing.T) {
	t.Parallel()
	r := newRig(t, kfake.SeedTopics(1, "orders"))
	r.step()
	other := newRig(t, kfake.ClusterID("other"))
	other.cfg.URL = r.cfg.URL
	refused := func(want string) {
		t.Helper()
		for _, err := range []error{other.writer().Validate(t.Context()), other.writer().Once(t.Context())} {
			if err == nil || !strings.Contains(err.Error(), want) || len(r.files("log")) != 1 {
				t.Errorf("%v, with %v; want %q", err, r.files("log"), want)
			}
		}
	}
	refused("wrong key")
	other.cfg.Key = r.cfg.Key
	refused("the source has id other")
	other.cfg.Encryption = config.EncryptionNone
	refused("no key is given")
}

func TestWriter_SaysThatEncryptionCannotChange(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ was, now, want string }{
		{config.EncryptionNone, "", "cannot be turned on later; use a new url"},
		{"", config.EncryptionNone, "cannot be turned off later; use a new url"},
	} {
		r := newRig(t, kfake.SeedTopics(1, "orders"))
		r.cfg.Encryption = c.was
		r.must(r.writer().Once(t.Context()))
		r.cfg.Encryption = c.now
		_, repairErr := r.writer().Repair(t.Context(), RepairOptions{})
		for _, err := range []error{r.writer().Validate(t.Context()), r.writer().Once(t.Context()), repairErr} {
			if !errors.Is(err, ErrKey) || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "wrong key") {
				t.Errorf("%v, want %q", err, c.want)
			}
		}
	}
}

func TestWriter_EncryptsEverything(t *testing.T) {
	t.Parallel()
	offline, recipient, err := GenerateKey()
	for encryption, readable := range map[string]bool{"": false, config.EncryptionNone: true} {
		r := newRig(t, kfake.SeedTopics(1, "planted"))
		r.must(err)
		r.cfg.Encryption, r.cfg.Recipients = encryption, []string{recipient}
		r.w = r.writer()
		r.fillPack("planted")
		r.commit("planted", "planted", 1)
		r.step()
		records := kafkatest.Read(t, r.src, "planted", 0, true)
		for folder, value := range map[string][]byte{"pack": records[0].Value, "log": records[len(records)-1].Value} {
			if got := bytes.Contains(r.content(r.files(folder)[0]), value[200<<10:][:32]); got != readable {
				t.Errorf("encryption %q: a record can be read in %s: %t", encryption, folder, got)
			}
		}
		for _, file := range append(r.files("log"), r.files("state")...) {
			raw := r.content(file)
			end, _ := documentEnd(raw)
			if text, _ := decompressor().DecodeAll(raw[headerSize:end], nil); bytes.Contains(append(text, raw...), []byte("planted")) != readable {
				t.Errorf("encryption %q: names can be read in %s: %t", encryption, file, !readable)
			}
		}
		r.w.archive.key, err = ParseKey([]byte("\ufeff" + strings.ReplaceAll(offline, "\n", " \r\n")))
		if _, err := r.w.archive.At(t.Context(), time.Time{}); errors.Is(err, ErrKey) != readable || !readable && err != nil {
			t.Errorf("encryption %q, with the key of a further recipient: %v", encryption, err)
		}
	}
}

func TestWriter_TenThousandQuietPartitionsCostTwoPUTs(t *testing.T) { //nolint:paralleltest // it sets the environment
	kafkatest.NoRace(t)
	const partitions = 10_000
	r, store := newRig(t, kfake.NumBrokers(1), kfake.SeedTopics(partitions, "quiet")), newCountingStore(t, 0)
	r.cfg.URL = store.url
	r.w = r.writer()
	r.step()
	topic := kmsg.ProduceRequestTopic{Topic: "quiet", TopicID: r.src.TopicInfo("quiet").TopicID}
	for p := range int32(partitions) {
		topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{Partition: p, Records: kafkatest.NewBatch(-1, -1, -1, 1).Bytes()})
	}
	store.take()
	for i, want := range []int{1, 2, 1} { // the second commit is followed by a state
		_, err := (&kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 60_000, Topics: []kmsg.ProduceRequestTopic{topic}}).RequestWith(t.Context(), r.src.Admin())
		r.must(err)
		if i == 1 {
			r.w.state.extents = extentsPerState - partitions
		}
		before := r.w.state.Bytes
		_, err = r.w.step(t.Context())
		r.must(err)
		t.Logf("%d bytes for each partition", (r.w.state.Bytes-before)/partitions)
		requests := store.take()
		puts, lists := len(requests)-count(requests, "GET")-count(requests, "LIST"), count(requests, "LIST")
		if records := r.w.state.period("quiet").Records; puts != want || lists != 0 || records != int64(i+1)*partitions {
			t.Errorf("interval %d: %d PUTs and %d listings, want %d and 0; %d records", i, puts, lists, want, records)
		}
	}
}

//lockstep:race
func TestWriter_RecordsGapsExceptInRepartitionTopics(t *testing.T) {
	t.Parallel()
	topics := []string{"orders", "app-by-user-repartition"}
	r := newRig(t, kfake.SeedTopics(1, topics...))
	s := r.step()
	for _, start := range []int64{4, 17} {
		for _, topic := range topics {
			r.produce(topic, 0, 10, 1)
			r.must(r.src.DeleteRecords(topic, 0, start))
		}
		s = r.step()
	}
	if got := fmt.Sprint(s.Gaps); got != "[orders/0: 2 ranges within offsets 0 to 16 were deleted before they were archived]" || r.w.Status().Gaps != 2 {
		t.Errorf("gaps: %s; status: %+v", got, r.w.Status())
	}
}

// Later packs are built in the memory of earlier ones.
func TestWriter_KeepsManyPacksApart(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	r := newRig(t, kfake.SeedTopics(1, "orders"))
	random, records := rand.NewChaCha8([32]byte{}), make([]*kgo.Record, 100)
	for i := range records {
		records[i] = &kgo.Record{Value: make([]byte, 900<<10)}
		_, err := random.Read(records[i].Value)
		r.must(err)
	}
	kafkatest.Produce(t, r.src, "orders", 0, records, kafkatest.ProduceOptions{BatchRecords: 1})
	r.want(r.step(), "orders", r.held("orders"))
	if packs := r.objects(packFolder); len(packs) <= uploadsAtOnce+2 {
		t.Errorf("%d packs need no memory twice", len(packs))
	}
}

// An aborted transaction of the same producer lies before the committed ones, in another block of the same response.
func TestWriter_CutsALargeFetchIntoBlocks(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	r := newRig(t, kfake.SeedTopics(2, "orders"))
	cl, err := kgo.NewClient(kgo.SeedBrokers(r.src.Brokers()...), kgo.TransactionalID("t"), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	r.must(err)
	defer cl.Close()
	for i := range 24 {
		r.must(cl.BeginTransaction())
		r.must(cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: int32(i % 2), Value: bytes.Repeat([]byte{byte('a' + i)}, 600<<10)}).FirstErr())
		r.must(cl.EndTransaction(t.Context(), i != 9 && i != 10 && i != 14))
	}
	var largest atomic.Int32
	r.src.ControlKey(kmsg.Fetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		r.src.KeepControl()
		largest.Store(max(largest.Load(), req.(*kmsg.FetchRequest).Topics[0].Partitions[0].PartitionMaxBytes))
		pause.For(t.Context(), 2*farFetch)
		return nil, nil, false
	})
	r.w.source.fetchBytes = farFetchBytes
	s := r.step()
	c, err := r.w.archive.commit(t.Context(), 1)
	r.must(err)
	if largest.Load() <= blockBytes || len(c.Blocks) != 21 {
		t.Errorf("fetches of up to %d bytes gave %d blocks", largest.Load(), len(c.Blocks))
	}
	got, err := archived(t.Context(), r.w.archive, s, "orders")
	r.must(err)
	if letters := string(xslices.Map(slices.Concat(got...), func(record string) byte { return record[len(record)-1] })); letters != "acegimqsuwbdfhlnprtvx" {
		t.Errorf("the archive has %s", letters)
	}
	r.wantIntact()
}
