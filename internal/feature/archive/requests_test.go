package archive

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"github.com/twmb/franz-go/pkg/kfake"
	"golang.org/x/sync/errgroup"

	"lockstep/internal/base/grace"
	"lockstep/internal/base/pause"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// countingStore is an S3 server that records its requests.
type countingStore struct {
	backend     *s3mem.Backend
	url         string
	denyDeletes atomic.Bool
	coldPacks   atomic.Bool
	busy        atomic.Bool // every third request fails

	mu       sync.Mutex
	requests []string // as "GET log/000000000001 bytes=0-9", "PUT ..." or "LIST log/"
}

// newCountingStore sets the environment, so its test cannot be parallel.
func newCountingStore(t *testing.T, roundTrip time.Duration) *countingStore {
	t.Helper()
	s := &countingStore{backend: s3mem.New()}
	if err := s.backend.CreateBucket("vault"); err != nil {
		t.Fatal(err)
	}
	store := gofakes3.New(s.backend).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		request := fmt.Sprint(req.Method, " ", strings.TrimPrefix(req.URL.Path, "/vault/"), " ", req.Header.Get("Range"))
		if query := req.URL.Query(); query.Has("prefix") {
			request = "LIST " + query.Get("prefix")
		}
		s.mu.Lock()
		s.requests = append(s.requests, request)
		slowDown := s.busy.Load() && len(s.requests)%3 == 0
		s.mu.Unlock()
		pause.For(req.Context(), roundTrip)
		if req.Method == http.MethodDelete && s.denyDeletes.Load() {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		switch {
		case slowDown:
			http.Error(w, "<Error><Code>SlowDown</Code></Error>", http.StatusServiceUnavailable)
		case s.coldPacks.Load() && strings.HasPrefix(request, "GET pack/"):
			http.Error(w, "<Error><Code>InvalidObjectState</Code></Error>", http.StatusForbidden)
		default:
			store.ServeHTTP(w, req)
		}
	}))
	t.Cleanup(server.Close)
	for name, value := range map[string]string{"ACCESS_KEY_ID": "id", "SECRET_ACCESS_KEY": "secret", "EC2_METADATA_DISABLED": "true", "CONFIG_FILE": os.DevNull} {
		t.Setenv("AWS_"+name, value)
	}
	s.url = "s3://vault?endpoint=" + server.URL
	return s
}

// take returns the requests since the last call.
func (s *countingStore) take() (requests []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	requests, s.requests = s.requests, nil
	return requests
}

func count(requests []string, prefix string) int {
	return len(slices.DeleteFunc(slices.Clone(requests), func(r string) bool { return !strings.HasPrefix(r, prefix) }))
}

func TestReader_ReadsOnlyTheBlocksOfItsTopic(t *testing.T) { //nolint:paralleltest // it sets the environment
	r, store := newRig(t, kfake.SeedTopics(2, "large", "small")), newCountingStore(t, 0)
	r.cfg.URL = store.url
	r.w = r.writer()
	for i := range uint64(4) {
		if r.produce("large", 1, 5, i); i%2 == 0 {
			r.fillPack("large")
			r.produce("small", int32(i/2), 5, i)
		}
		r.step()
	}
	s, want := r.at(time.Time{}), make(map[string]bool)
	for c, err := range r.w.archive.commits(t.Context(), 0, s.Number) {
		r.must(err)
		for _, e := range c.Extents {
			if l := c.locations()[e.Block]; slices.Contains(s.Topics["small"].Runs, e.Run) {
				want[fmt.Sprintf("GET %s bytes=%d-%d", l.object, l.At, l.At+l.Size-1)] = true
			}
		}
	}
	store.take()
	r.want(s, "small", r.held("small"))
	got := slices.DeleteFunc(store.take(), func(r string) bool {
		return strings.HasPrefix(r, "LIST") || !strings.HasPrefix(r, "GET pack/") && strings.HasSuffix(r, fmt.Sprint("bytes=0-", firstRead-1))
	})
	if slices.Sort(got); len(want) != 2 || !slices.Equal(got, slices.Sorted(maps.Keys(want))) {
		t.Errorf("besides the commits' documents it read %q, want %v", got, want)
	}
}

// The month has a commit every 10 s, with 200 active partitions. Only three hours of commits have content, so reading any other fails.
func TestScale_MonthOfCommits(t *testing.T) { //nolint:paralleltest // it sets the environment
	kafkatest.Long(t)
	const hours, partitions, every = 30 * 24, 200, 10 * time.Second
	r, store := newRig(t), newCountingStore(t, 30*time.Millisecond)
	put := func(name string, raw []byte) {
		_, err := store.backend.PutObject("vault", name, nil, bytes.NewReader(raw), int64(len(raw)), nil)
		r.must(err)
	}
	s, began := emptyState(), time.Now().Add(-hours*time.Hour).Truncate(time.Second)
	for n := int64(1); n < hours*commitsPerState; n++ {
		hour := (n - 1) / commitsPerState
		filled := hour == 0 || hour == hours/2 || hour == hours-1
		if !filled && n%commitsPerState != 0 {
			put(objectName(commitFolder, n), nil)
			continue
		}
		c := &commit{Head: Head{Archive: "month", Number: n, Time: began.Add(time.Duration(n) * every), Every: every}, Previous: s.Hash, Blocks: []block{{Size: 1}}}
		if n == 1 {
			c.Topics, c.Runs = map[string]*Topic{"orders": {}}, make(map[RunID]Run)
		}
		for id := RunID(1); id <= partitions; id++ {
			if n == 1 {
				c.Topics["orders"].Runs, c.Runs[id] = append(c.Topics["orders"].Runs, id), Run{}
			}
			c.Extents = append(c.Extents, extent{Run: id, From: s.Number, Offsets: n - s.Number, Records: 1, Size: 100, MinTime: c.Time.UnixMilli()})
		}
		raw, as, err := encode(r.w.key, c)
		r.must(err)
		c.stored = as
		put(objectName(commitFolder, n), raw)
		if r.must(s.apply(c)); n%commitsPerState == 0 {
			raw, _, err = encode(r.w.key, s)
			r.must(err)
			put(objectName(stateFolder, n), raw)
		}
	}
	for _, number := range []int64{s.Number, (hours/2+1)*commitsPerState - 1} { // each as far from a stored state as can be
		start := time.Now()
		a, err := Open(t.Context(), store.url, r.w.key)
		r.must(err)
		got, err := a.At(t.Context(), began.Add(time.Duration(number)*every))
		r.must(err)
		reader, err := a.NewReader(t.Context(), got, []string{"orders"})
		r.must(err)
		first, err := reader.FirstTimes(t.Context(), map[RunID]int64{1: 0})
		r.must(err)
		kafkatest.Measure(t, "open_month_seconds", time.Since(start).Seconds())
		if requests := store.take(); got.Number != number || first[1] != began.Add(every).UnixMilli() || len(requests) > 2*commitsPerState+40 {
			t.Errorf("commit %d, first timestamp %d, after %d requests", got.Number, first[1], len(requests))
		}
		r.must(a.Close())
	}
}

func TestReader_GetsASmallCommitOnce(t *testing.T) { //nolint:paralleltest // it sets the environment
	const commits = 60
	r, store := newRig(t, kfake.SeedTopics(2, "orders")), newCountingStore(t, 0)
	r.cfg.URL = store.url
	r.w = r.writer()
	for i := range uint64(commits) {
		r.produce("orders", int32(i%2), 3, i)
		_, err := r.w.step(t.Context())
		r.must(err)
	}
	store.take()
	a := r.reader()
	for range 2 { // a restore copies, and verifies
		if got := r.force(a, time.Time{}); len(got.values) != 3*commits {
			t.Fatalf("%d records", len(got.values))
		}
	}
	if gets := count(store.take(), "GET"); gets > commits*11/10 {
		t.Errorf("%d GETs for %d commits", gets, commits)
	}
}

func TestCheck_FindsAPackInColdStorageAndOutlastsABusyStore(t *testing.T) { //nolint:paralleltest // it sets the environment
	kafkatest.NoRace(t)
	r, store := newRig(t, kfake.SeedTopics(1, "orders")), newCountingStore(t, 0)
	r.cfg.URL = store.url
	r.w = r.writer()
	r.fillPack("orders")
	for i := range uint64(100) {
		r.produce("orders", 0, 1, i)
		_, err := r.w.step(t.Context())
		r.must(err)
	}
	store.coldPacks.Store(true)
	if report := r.check(Share{}); report.Damaged != 1 || !strings.Contains(report.Faults[0], "cold storage") {
		t.Errorf("%q", report.Faults)
	}
	if got := r.force(r.reader(), time.Time{}); len(got.values) != 102 || !got.reported {
		t.Errorf("%d records; reported: %t", len(got.values), got.reported)
	}
	store.coldPacks.Store(false)
	store.take()
	store.busy.Store(true)
	if report := r.check(Everything); report.Damaged > 0 || report.Commits != 100 {
		t.Errorf("%+v", report)
	}
}

func TestStatus_SaysSinceWhenTheStoreIsSilent(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	backend := s3mem.New()
	r := newRig(t, kfake.SeedTopics(1, "orders"))
	r.must(backend.CreateBucket("vault"))
	var frozen atomic.Bool
	thawed, store := make(chan struct{}), gofakes3.New(backend).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if frozen.Load() {
			<-thawed
		}
		store.ServeHTTP(w, req)
	}))
	defer server.Close()
	r.cfg.URL = "s3://vault?anonymous=true&endpoint=" + server.URL
	writers := []*Writer{r.writer(), r.writer()} // the second has yet to open the store
	r.w = writers[0]
	r.step()

	frozen.Store(true)
	frozenAt := time.Now()
	var steps errgroup.Group
	for _, w := range writers {
		steps.Go(func() error {
			_, err := w.step(t.Context())
			return err
		})
	}
	thaw := sync.OnceFunc(func() { close(thawed) })
	defer thaw()
	for _, w := range writers {
		kafkatest.Eventually(t, 11*time.Second, func() (bool, string) { return w.Status().State == model.ArchiveWaiting, string(w.Status().State) })
		st := w.Status()
		if st.Error != "" || st.Failures > 0 || !strings.Contains(fmt.Sprint(st.Notes), "waiting for the store since") {
			t.Errorf("after %s: %+v", time.Since(frozenAt), st)
		}
		if st.WaitingSince.Before(frozenAt) || time.Since(st.WaitingSince) < grace.Period {
			t.Errorf("it waits since %s, and the store froze at %s", st.WaitingSince, frozenAt)
		}
	}
	thaw()
	r.must(steps.Wait())
	for _, w := range writers {
		if st := w.Status(); st.State == model.ArchiveWaiting || !st.WaitingSince.IsZero() || strings.Contains(fmt.Sprint(st.Notes), "waiting") {
			t.Errorf("after the store has responded: %+v", st)
		}
	}
}
