package archive

import (
	"errors"
	"fmt"
	"math"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/base/bucket"
	"lockstep/internal/feature/cut"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/storetest"
)

// fullRig has an archive of hourly commits in a full store. The source keeps an hour of "orders", and has records that are not archived.
type fullRig struct {
	*rig
	store *storetest.Limited
	times []time.Time
	holds [][][]string // by time
}

func newFullRig(t *testing.T, keepFor time.Duration, denies func(method, key string) bool) *fullRig {
	t.Helper()
	r := &fullRig{rig: newRig(t, kfake.SeedTopics(1, "orders")), store: storetest.StartLimited(t)}
	r.store.Deny(denies)
	r.cfg.URL, r.cfg.Encryption = r.store.URL(), config.EncryptionNone
	r.restart(keepFor)
	for i := range uint64(14) {
		r.must(r.src.DeleteRecords("orders", 0, kafkatest.End(t, r.src, "orders", 0)))
		r.produce("orders", 0, 40, i)
		r.ahead += time.Hour
		_, err := r.w.step(t.Context())
		r.must(err)
		r.times, r.holds = append(r.times, r.w.state.Time), append(r.holds, r.held("orders"))
	}
	r.produce("orders", 0, 5, 99)
	r.store.SetLimit(r.store.Used())
	return r
}

func (r *fullRig) restart(keepFor time.Duration) {
	r.cfg.KeepFor = config.Duration(keepFor)
	r.w = r.writer()
}

// wantFull fails unless a step says that the store is full, and matches the patterns.
func (r *fullRig) wantFull(patterns ...string) {
	r.Helper()
	_, err := r.w.step(r.Context())
	for _, text := range append(patterns, "the store is full") {
		if st := r.w.Status(); !errors.Is(err, bucket.ErrFull) || st.State != model.ArchiveFailing || !regexp.MustCompile(text).MatchString(st.Error) {
			r.Fatalf("want %q: %v", text, err)
		}
	}
}

// wantRecovered fails unless the archive is complete, has expired commits, and has every time within keep_for.
func (r *fullRig) wantRecovered() {
	r.Helper()
	s := r.step()
	if len(s.Problems()) > 0 || s.Kept.After == 0 || r.store.UsedBy(objectName(commitFolder, 1)) > 0 || r.store.UsedBy(spareObject) == 0 {
		r.Fatalf("problems %q, window %+v, a spare of %d bytes", s.Problems(), s.Kept, r.store.UsedBy(spareObject))
	}
	r.want(s, "orders", r.held("orders"))
	for i, at := range r.times {
		if r.times[len(r.times)-1].Sub(at) <= time.Duration(r.cfg.KeepFor) || !at.Before(s.Kept.From) {
			r.want(r.at(at), "orders", r.holds[i])
		}
	}
	if report := r.wantIntact(); report.UnusedPacks > 0 {
		r.Errorf("%+v", report)
	}
}

func TestFullStore_ExpiresOnceKeepForAllowsIt(t *testing.T) {
	t.Parallel()
	for _, was := range []time.Duration{0, 100 * time.Hour} {
		t.Run(fmt.Sprint("from ", was), func(t *testing.T) {
			t.Parallel()
			r := newFullRig(t, was, nil)
			used := r.store.Used()
			for range 2 {
				r.wantFull("needs about 2 MiB", "shorter keep_for; the shortest, 6h0m0s, frees about 1 MiB")
				r.restart(was)
			}
			if r.store.Used() != used {
				t.Errorf("attempts have changed the store from %d to %d bytes", used, r.store.Used())
			}
			r.restart(keepFor)
			r.must(r.w.Once(t.Context()))
			r.restart(keepFor)
			r.wantRecovered()
			c, err := r.w.archive.commit(t.Context(), int64(len(r.times))+1)
			r.must(err)
			if s := r.at(c.Time); s.Lacking("orders") == nil || !s.CompleteAt.Equal(r.times[len(r.times)-1]) {
				t.Errorf("the commit without records counts as complete: %+v", s)
			}
		})
	}
}

// A denied request leaves the store as a kill before it would.
func TestFullStore_ExpiryResumesAfterEachStep(t *testing.T) {
	t.Parallel()
	for _, request := range []string{"DELETE spare", "PUT probe/", "PUT state/", "PUT log/", "DELETE log/", "DELETE state/"} {
		t.Run(request, func(t *testing.T) {
			t.Parallel()
			r := newFullRig(t, 0, nil)
			killed, recorded := false, false
			r.store.Deny(func(method, key string) bool {
				if method == http.MethodDelete && key != spareObject && !recorded {
					t.Errorf("%s is deleted before a commit says so", key)
				}
				killed = killed || strings.HasPrefix(method+" "+key, request) && recorded == strings.HasPrefix(request, "DELETE ") != (key == spareObject)
				recorded = recorded || !killed && method == http.MethodPut && strings.HasPrefix(key, commitFolder)
				return killed
			})
			r.restart(keepFor)
			if _, err := r.w.step(t.Context()); err == nil {
				t.Fatal("no request was denied")
			}
			r.store.Deny(nil)
			r.restart(keepFor)
			r.wantRecovered()
		})
	}
}

func TestFullStore_WithoutASpareSaysWhatExpiryNeeds(t *testing.T) {
	t.Parallel()
	r := newFullRig(t, 0, func(method, key string) bool { return key == spareObject || method == http.MethodDelete })
	r.store.Deny(nil)
	r.restart(keepFor)
	r.wantFull("expiry needs about 1 MiB")
	r.store.SetLimit(r.store.Used() + spareBytes)
	r.wantRecovered()
}

func TestFullStore_KeepsWhatTheNewestCommitNeeds(t *testing.T) {
	t.Parallel()
	r := &fullRig{rig: newExpiringRig(t), store: storetest.StartLimited(t)}
	r.cfg.URL = r.store.URL()
	r.restart(0)
	r.set("a", "1")
	r.hours(12)
	r.store.SetLimit(r.store.Used())
	r.restart(keepFor)
	r.ahead += 100 * time.Hour
	r.wantFull("no keep_for frees any, and waiting does not help")
	r.want(r.at(time.Time{}), "users", [][]string{{"0 a=1"}})
}

func TestFullStore_SaysWhatABacklogNeedsAndKeepsNoPackOfIt(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	r := newFullRig(t, 0, nil)
	r.fillPack("orders")
	r.fillPack("orders")
	r.store.SetLimit(r.store.Used() + 12<<20)
	const about25MiB = `needs about 2\d MiB`
	r.wantFull(about25MiB)
	if r.store.UsedBy(packFolder) == 0 {
		t.Fatal("a pack was deleted without keep_for")
	}
	r.restart(keepFor)
	for range 2 {
		r.wantFull(about25MiB)
		if r.store.UsedBy(packFolder) > 0 || r.w.state.Number != int64(len(r.times))+1 || r.store.UsedBy(spareObject) == 0 {
			t.Fatalf("%d bytes of packs after commit %d", r.store.UsedBy(packFolder), r.w.state.Number)
		}
	}
	r.store.SetLimit(r.store.Used() + 26<<20)
	r.wantRecovered()
}

func TestFullStore_SecondWriterStandsBy(t *testing.T) {
	t.Parallel()
	r := newFullRig(t, 0, nil)
	r.restart(keepFor)
	second := r.w
	r.must(second.open(t.Context()))
	r.restart(keepFor)
	r.wantRecovered()
	r.store.SetLimit(r.store.Used())
	if _, err := second.step(t.Context()); err != nil || !second.standsBy() || r.store.UsedBy(spareObject) == 0 {
		t.Errorf("%v; status %+v", err, second.Status())
	}
}

func TestFullStore_ExpiresNothingForAnotherCluster(t *testing.T) {
	t.Parallel()
	r := newFullRig(t, 0, func(_, key string) bool { return key == spareObject })
	r.store.Deny(nil)
	r.store.SetLimit(r.store.Used() + spareBytes/2)
	r.src = kafkatest.NewFake(t, kfake.ClusterID("other"))
	r.restart(keepFor)
	if err := r.w.Once(t.Context()); !model.IsRefused(err) || r.store.UsedBy(objectName(commitFolder, 1)) == 0 {
		t.Errorf("%v", err)
	}
}

func TestStorableState_DividesNoSegmentWithPatches(t *testing.T) {
	t.Parallel()
	r := newFullRig(t, 0, nil)
	for patch, want := range map[string]int64{"": 5, objectName(patchFolder, 2) + "-A": 1, objectName(patchFolder, 1) + "-A": 5} {
		if s, err := r.w.archive.storableState(t.Context(), []int64{0, 1, 14}, []string{patch}, 5); err != nil || s.Number != want {
			t.Errorf("with patch %q: %+v, %v", patch, s, err)
		}
	}
}

func TestFullStore_KeepsTheLastCut(t *testing.T) {
	t.Parallel()
	r := newFullRig(t, 0, nil)
	r.store.SetLimit(storetest.Unlimited)
	r.must(r.src.CreateTopic(cut.OffsetsTopic, 1, nil))
	r.cfg.Transactions = config.TransactionsWhole
	r.restart(0)
	last := r.step()
	r.store.SetLimit(r.store.Used())
	r.restart(keepFor)
	r.must(r.w.open(t.Context()))
	r.w.keepSpare(t.Context())
	r.must(r.w.makeRoom(t.Context()))
	newest := r.at(time.Time{})
	s, err := r.w.archive.AtCut(t.Context(), newest)
	r.must(err)
	if r.want(s, "orders", r.held("orders")); s.Number != last.Number || newest.Kept.After == 0 {
		t.Errorf("the cut is in commit %d, want %d; window %+v", s.Number, last.Number, newest.Kept)
	}
}

// A patch serves one segment, so it must not be taken for a repair of two.
func TestRepair_NoticesAStateThatDividesItsSegment(t *testing.T) {
	t.Parallel()
	r, _ := sixCommits(t)
	middle, err := r.w.archive.storableState(t.Context(), []int64{0, 1, 6}, nil, 3)
	r.must(err)
	r.harm("log/000000000002", "changed")
	r.harm("log/000000000005", "changed")
	r.src.ControlKey(kmsg.Fetch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		if err := r.w.archive.ensureState(t.Context(), middle); err != nil {
			t.Error(err)
		}
		return nil, nil, false
	})
	_, err = r.writer().Repair(t.Context(), RepairOptions{Share: Everything, Progress: func(string, string, int64, int64) {}})
	if err == nil || !strings.Contains(err.Error(), "repeat the repair") {
		t.Errorf("the first repair: %v", err)
	}
	r.repair(RepairOptions{Share: Everything})
	r.want(r.at(time.Time{}), "orders", r.held("orders"))
}

func TestFullStore_PlansAgainAfterAPatch(t *testing.T) {
	t.Parallel()
	r := newFullRig(t, 0, nil)
	r.must(r.w.planRoom(t.Context()))
	before := r.w.room.plan
	r.store.SetLimit(math.MaxInt64)
	r.must(r.w.archive.createPatch(t.Context(), r.w.newPatch(2), nil))
	if r.must(r.w.planRoom(t.Context())); r.w.room.plan == before {
		t.Error("the plan from before the patch may divide its segment")
	}
}
