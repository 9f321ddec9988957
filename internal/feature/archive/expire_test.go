package archive

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

const keepFor = 8 * time.Hour

// newExpiringRig has a compacted topic "users", and a clock that hours advances.
func newExpiringRig(t *testing.T, opts ...kfake.Opt) *rig {
	t.Helper()
	r := newRig(t, opts...)
	r.cfg.KeepFor, r.cfg.Encryption = config.Duration(keepFor), config.EncryptionNone
	r.w = r.writer()
	r.must(r.src.CreateTopic("users", 1, map[string]string{"cleanup.policy": "compact"}))
	return r
}

// hours makes one commit in each of so many hours, and returns the last state.
func (r *rig) hours(n int) (s *State) {
	r.Helper()
	for range n {
		r.ahead += time.Hour
		s = r.step()
	}
	return s
}

// set writes pairs of a key and a value to "users". The empty value is a tombstone.
func (r *rig) set(pairs ...string) {
	r.Helper()
	for pair := range slices.Chunk(pairs, 2) {
		record := &kgo.Record{Key: []byte(pair[0])}
		if pair[1] != "" {
			record.Value = []byte(pair[1])
		}
		kafkatest.Produce(r, r.src, "users", 0, []*kgo.Record{record})
	}
}

// latest returns the value of each key that is not deleted, in records as held and archived return them.
func latest(records []string) map[string]string {
	out := make(map[string]string)
	for _, record := range records {
		_, pair, _ := strings.Cut(record, " ")
		if key, value, _ := strings.Cut(pair, "="); value == "" {
			delete(out, key)
		} else {
			out[key] = value
		}
	}
	return out
}

func (r *rig) users(s *State) []string {
	r.Helper()
	got, err := archived(r.Context(), r.w.archive, s, "users")
	r.must(err)
	return got[0]
}

func (r *rig) wantIntact() Report {
	r.Helper()
	report, err := r.w.archive.Check(r.Context(), Everything, func(int64, int64) {})
	if err != nil || report.Damaged > 0 {
		r.Fatalf("check: %+v, %v", report, err)
	}
	return report
}

func TestProperty_ExpiryKeepsEveryTimeWithinKeepFor(t *testing.T) {
	t.Parallel()
	for seed, opts := range [][]kfake.Opt{nil, {kafkatest.WithoutTopicIDs()}} {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			t.Parallel()
			r, random := newExpiringRig(t, opts...), rand.New(rand.NewPCG(uint64(seed), 2))
			r.must(r.src.CreateTopic("orders", 2, nil))
			r.set("written once", "at the start")
			type held struct {
				at     time.Time
				orders [][]string
				users  map[string]string
			}
			var all []held
			for i := range uint64(36) {
				r.set(fmt.Sprint("k", random.IntN(6)), []string{"", fmt.Sprint("v", i), fmt.Sprint("w", i)}[random.IntN(3)])
				r.produce("orders", random.Int32N(2), 1+random.IntN(9), i, kafkatest.ProduceOptions{Txn: kafkatest.Txn(random.IntN(3)), BatchRecords: 4})
				switch random.IntN(6) {
				case 0:
					r.w = r.writer()
				case 1: // partition 1 keeps its records forever
					r.must(r.src.DeleteRecords("orders", 0, max(kafkatest.End(t, r.src, "orders", 0)-random.Int64N(8), r.src.PartitionInfo("orders", 0).LogStartOffset)))
				case 2, 3:
					r.src.Compact()
				}
				s := r.hours(1)
				all = append(all, held{s.Time, r.held("orders"), latest(r.held("users")[0])})
				// The earliest time needs the oldest objects.
				first := slices.IndexFunc(all, func(h held) bool { return !h.at.Before(s.Kept.From) })
				if age := s.Time.Sub(all[first].at); first > 0 && (age < keepFor || age > 2*keepFor) {
					t.Fatalf("commit %d keeps %s", s.Number, age)
				}
				for _, h := range []held{all[first], all[first+random.IntN(len(all)-first)]} {
					for _, history := range []bool{false, true} {
						s := r.at(h.at)
						if history {
							r.must(r.w.archive.History(t.Context(), s))
						}
						if r.want(s, "orders", h.orders); !maps.Equal(latest(r.users(s)), h.users) {
							t.Fatalf("commit %d has %v, want %v", s.Number, r.users(s), h.users)
						}
					}
				}
			}
			s, report := r.at(time.Time{}), r.wantIntact()
			if files := len(r.files("log")); files > 2*8+2 || report.Commits != int64(files) || len(s.Gaps) > 0 && s.Gaps[0].Reason != GapDeleted || len(s.Periods["users"]) != 1 {
				t.Errorf("%d commits are left of 36; check: %+v; gaps %v, periods %v", files, report, s.Gaps, s.Periods)
			}
			if _, err := r.w.archive.At(t.Context(), s.Kept.From.Add(-time.Millisecond)); !model.IsRefused(err) || !strings.Contains(err.Error(), TimeText(s.Kept.From)) {
				t.Errorf("an expired time: %v", err)
			}
		})
	}
}

//lockstep:race
func TestExpiry_RemovesErasedRecordsAndDeletedTopics(t *testing.T) {
	t.Parallel()
	r := newExpiringRig(t, kfake.SeedTopics(1, "dropped", "short"))
	r.set("erased", "personal", "kept", "a")
	r.fillPack("dropped")
	r.hours(1)
	r.set("erased", "", "last", "b")
	r.must(r.src.DeleteTopic("dropped"))
	r.hours(1)
	r.src.Compact()
	for i := range uint64(20) { // a retention below half of keep_for
		r.must(r.src.DeleteRecords("short", 0, kafkatest.End(t, r.src, "short", 0)))
		r.produce("short", 0, 3, i)
		r.hours(1)
	}
	s := r.at(time.Time{})
	r.must(r.w.archive.History(t.Context(), s))
	short := s.Runs[s.Topics["short"].Runs[0]]
	if got := r.users(s); slices.Contains(got, "0 erased=personal") || len(latest(got)) != 2 || len(r.files("pack")) > 0 || s.Periods["dropped"] != nil {
		t.Errorf("records %v, packs %v, periods %v", got, r.files("pack"), s.Periods)
	}
	if r.w.state.Runs[s.Topics["short"].Runs[0]].Copies != (Copies{}) || short.From == 0 || short.Start-short.From < 3*8 {
		t.Errorf("a topic with a short retention needs no copy, and has its records of keep_for: %+v", short)
	}
	short.Start = short.From
	if got, err := archived(t.Context(), r.w.archive, s, "short"); err != nil || int64(len(got[0])) != short.Next-short.From || s.period("short").Records != short.Next-short.From {
		t.Errorf("%d records from %+v, period %+v, %v", len(got[0]), short, s.period("short"), err)
	}
	var stored int64
	for _, file := range r.files("log") {
		stored += int64(len(r.content(file)))
	}
	if st := r.w.Status(); st.Bytes != stored || !st.RestorableFrom.Equal(s.Kept.From) || st.ExpiryError != "" {
		t.Errorf("%d bytes are stored; status: %+v", stored, st)
	}
}

func TestExpiry_WaitsForWhatCannotBeArchivedAgain(t *testing.T) {
	t.Parallel()
	r := newExpiringRig(t)
	r.set("a", "1")
	r.hours(1)
	denied := r.src.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "users", Err: kerr.TopicAuthorizationFailed, Count: -1})
	if s := r.hours(14); s.Kept.After != 0 || !strings.Contains(r.w.Status().ExpiryError, "users/0: ") {
		t.Fatalf("window %+v, status %+v", s.Kept, r.w.Status())
	}
	if err := r.writer().Once(t.Context()); !model.IsPartial(err) {
		t.Errorf("once: %v", err)
	}
	denied.Remove()
	r.w = r.writer()
	s := r.hours(12)
	if r.want(r.at(s.Kept.From), "users", [][]string{{"0 a=1"}}); s.Kept.After == 0 || r.w.Status().ExpiryError != "" {
		t.Errorf("window %+v, status %+v", s.Kept, r.w.Status())
	}
}

//lockstep:race
func TestExpiry_ReportsNoShortChangeOfLeader(t *testing.T) {
	t.Parallel()
	r := newExpiringRig(t)
	r.set("a", "1")
	r.hours(1)
	r.src.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "users", Err: kerr.UnknownLeaderEpoch, Count: -1})
	for r.w.state.Runs[1].Copies.Open.ID == 0 {
		r.hours(1)
	}
	if r.step(); r.w.Status().ExpiryError != "" {
		t.Errorf("at once: %+v", r.w.Status())
	}
	if r.hours(1); !strings.Contains(r.w.Status().ExpiryError, "UNKNOWN_LEADER_EPOCH") {
		t.Errorf("after an hour: %+v", r.w.Status())
	}
}

func TestExpiry_CommitsContinueWhileDeletesFail(t *testing.T) { //nolint:paralleltest // it sets the environment
	r, store := newExpiringRig(t), newCountingStore(t, 0)
	r.cfg.URL = store.url
	r.w = r.writer()
	store.denyDeletes.Store(true)
	s := r.hours(12)
	if st := r.w.Status(); s.Kept.After == 0 || st.State != model.ArchiveWriting || !strings.Contains(st.ExpiryError, "delete log/") {
		t.Fatalf("window %+v, status %+v", s.Kept, st)
	}
	store.denyDeletes.Store(false)
	r.ahead += expiryRetry
	r.step()
	if _, err := r.w.archive.commit(t.Context(), 1); !errors.Is(err, errMissing) || r.w.Status().ExpiryError != "" {
		t.Errorf("the first commit: %v; status %+v", err, r.w.Status())
	}
}

func TestExpiry_KeepsTheLastCompleteCommit(t *testing.T) {
	t.Parallel()
	r := newExpiringRig(t)
	r.set("a", "1")
	complete := r.hours(16)
	r.set("b", "2")
	r.src.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "users", Err: kerr.TopicAuthorizationFailed, Count: -1})
	r.hours(20)
	r.want(r.at(complete.Time.Add(-keepFor)), "users", [][]string{{"0 a=1"}})
}

// The copy takes several commits. Meanwhile the cleaner removes a value that it has read, and that value's tombstone.
func TestExpiry_SlowCopyRevivesNoKey(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.cfg.KeepFor, r.cfg.Every = config.Duration(keepFor), 1 // one fetch for each commit
	r.w = r.writer()
	r.must(r.src.CreateTopic("users", 1, map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "0"}))
	random := rand.NewChaCha8([32]byte{})
	large := func(key string) *kgo.Record {
		record := &kgo.Record{Key: []byte(key), Value: make([]byte, 700<<10)}
		_, err := random.Read(record.Value)
		r.must(err)
		return record
	}
	kafkatest.Produce(t, r.src, "users", 0, []*kgo.Record{large("erased"), large("a"), {Key: []byte("erased"), Timestamp: time.Now().Add(-time.Hour)}, large("b")},
		kafkatest.ProduceOptions{BatchRecords: 1})
	for len(r.step().Behind) > 0 {
	}
	for r.w.state.Runs[1].Copies.Open.Records == 0 {
		r.hours(1)
	}
	r.src.Compact()
	r.src.Compact()
	if held := r.held("users")[0]; len(held) != 2 {
		t.Fatalf("the source has %.20q", held)
	}
	if r.hours(2); !strings.Contains(r.w.Status().ExpiryError, "delete.retention.ms") {
		t.Errorf("status %+v", r.w.Status())
	}
	for r.w.state.Runs[1].Copies.Done.ID == 0 {
		r.step()
	}
	r.want(r.at(time.Time{}), "users", r.held("users"))
}

//lockstep:race
func TestExpiry_PausedWriterStandsBy(t *testing.T) {
	t.Parallel()
	r := newExpiringRig(t)
	r.set("a", "1")
	r.hours(1)
	paused := r.w
	r.w = r.writer()
	newest := r.hours(20)
	if _, err := paused.step(t.Context()); err != nil || !paused.standsBy() || paused.state.Number != newest.Number || int64(len(r.files("log"))) != newest.Number-newest.Kept.After {
		t.Errorf("%v; status %+v; commits %v", err, paused.Status(), r.files("log"))
	}
}

func TestExpiry_CanBeUndoneByPuttingObjectsBack(t *testing.T) {
	t.Parallel()
	r := newExpiringRig(t)
	r.set("a", "1")
	early, saved := r.hours(2), t.TempDir()
	r.must(os.CopyFS(saved, os.DirFS(r.cfg.URL)))
	r.set("a", "2")
	r.hours(20)
	for _, folder := range []string{"log", "state"} {
		r.must(os.CopyFS(filepath.Join(r.cfg.URL, folder), os.DirFS(filepath.Join(saved, folder))))
	}
	r.want(r.at(early.Time), "users", [][]string{{"0 a=1"}})
	r.wantIntact()
	if _, err := r.w.archive.Skip(t.Context(), r.at(time.Time{}), []string{"users"}, early.Time.Add(-time.Minute), early.Time); !model.IsRefused(err) {
		t.Errorf("a later commit's copy has the records of an expired period: %v", err)
	}
}

func TestCheck_FindsDamageAtTheStartOfTheWindow(t *testing.T) {
	t.Parallel()
	r := newExpiringRig(t)
	r.set("a", "1")
	r.hours(20)
	for _, file := range []string{r.files("log")[0], r.files("state")[0]} {
		intact := r.content(file)
		r.must(os.Remove(file))
		report, err := r.w.archive.Check(t.Context(), Share{}, func(int64, int64) {})
		if err != nil || len(report.Faults) != 1 || !strings.Contains(file, strings.Split(report.Faults[0], ":")[0]) {
			t.Errorf("without %s: %+v, %v", file, report, err)
		}
		r.want(r.at(time.Time{}), "users", [][]string{{"0 a=1"}})
		r.must(os.WriteFile(file, intact, 0o600))
	}
	report, err := r.w.archive.Check(t.Context(), Everything, func(done, _ int64) {
		if done == 1 {
			r.hours(16)
		}
	})
	if err != nil || report.Damaged > 0 {
		t.Errorf("expiry during a check: %+v, %v", report, err)
	}
}

func TestEncode_OnlyExpiryNeedsVersion2(t *testing.T) {
	t.Parallel()
	for want, head := range map[byte]Head{1: {}, 2: {KeepFor: keepFor}} {
		raw, _, err := encode(Key{}, &commit{Head: head})
		if _, _, decodeErr := decode[commit](Key{}, raw); errors.Join(err, decodeErr) != nil || raw[atVersion] != want {
			t.Errorf("version %d, want %d: %v, %v", raw[atVersion], want, err, decodeErr)
		}
	}
}

func TestReader_OutlastsTheExpiryOfWhatItDoesNotNeed(t *testing.T) {
	t.Parallel()
	r := newExpiringRig(t)
	r.must(r.src.DeleteTopic("users"))
	r.hours(3)
	r.must(r.src.CreateTopic("orders", 1, nil))
	r.produce("orders", 0, 3, 1)
	s := r.hours(4)
	reader, err := r.w.archive.NewReader(t.Context(), s, []string{"orders"})
	r.must(err)
	for r.hours(1).Kept.After < 3 {
	}
	read := &Read{Run: s.Topics["orders"].Runs[0]}
	if reader.Fetch(t.Context(), []*Read{read}, 1); read.Err != nil || read.Chunks[0].To != 3 {
		t.Errorf("%+v", read)
	}
}
