package snapshot

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

// sample is a snapshot with something in every field.
func sample(cluster string, at time.Time) *Snapshot {
	zero, ten, other := int64(0), int64(10), "other"
	return &Snapshot{
		Schema: Schema, Cluster: cluster, ClusterID: "id-of-" + cluster, TakenAt: at.UTC(), Seconds: 1.5, By: "anna", Reason: "before <lunch> & \"tea\"",
		Missing:   []Missing{{Part: Users, Why: "CLUSTER_AUTHORIZATION_FAILED", Lasting: true}},
		Groups:    []Group{{Name: "billing", Type: "classic", Protocol: "consumer", State: "Empty"}},
		Positions: []Position{{Group: "billing", Topic: "orders", Partition: 0, Offset: 5, Metadata: "µ \x00 <&>\u2028"}},
		Topics: []Topic{{Name: "orders", ID: "01ff", Replication: 3, Partitions: []Partition{{0, &zero, &ten}, {1, nil, nil}},
			Settings: map[string]string{"retention.ms": "1"}, Inherited: map[string]string{"segment.ms": "2"}}},
		Defaults:   map[string]string{"segment.ms": "3"},
		ACLs:       []ACL{{"ALLOW", "User:a", "*", "READ", "TOPIC", "orders", "LITERAL"}},
		Quotas:     []Quota{{Of: []Client{{"user", &other}, {"client-id", nil}}, Key: "producer_byte_rate", Value: 1.5}},
		Authorizer: true,
		Before:     &Before{Does: "restore x", Positions: []Overwritten{{Group: "billing", Topic: "orders", Became: &ten}}},
	}
}

// stores are one store of each kind.
func stores(t *testing.T) map[string]*Store {
	t.Helper()
	mem := s3mem.New()
	if err := mem.CreateBucket("backups"); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(gofakes3.New(mem).Server())
	t.Cleanup(server.Close)
	plain := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("If-None-Match") != "" {
			w.WriteHeader(http.StatusNotImplemented)
			return
		}
		server.Config.Handler.ServeHTTP(w, r)
	}))
	t.Cleanup(plain.Close)
	out := map[string]*Store{}
	for kind, place := range map[string]string{
		"folder": filepath.Join(t.TempDir(), "new", "snapshots"),
		"file":   "file://" + t.TempDir(),
		"s3":     "s3://backups/kafka/dr?anonymous=true&endpoint=" + server.URL,

		"s3 without conditional writes": "s3://backups/plain?anonymous=true&endpoint=" + plain.URL,
	} {
		s, err := Open(t.Context(), place, true)
		if err != nil {
			t.Fatal(err)
		}
		out[kind] = s
	}
	for _, s := range out {
		t.Cleanup(func() { s.Close() })
	}
	return out
}

//lockstep:race
func TestStore_KeepsWhatItIsGiven(t *testing.T) {
	t.Parallel()
	for kind, s := range stores(t) {
		t.Run(kind, func(t *testing.T) {
			ctx, at := t.Context(), time.Date(2026, 1, 31, 8, 15, 2, 318e6, time.UTC)
			if es, err := s.List(ctx, ""); err != nil || len(es) != 0 {
				t.Errorf("an empty store has %v, %v", es, err)
			}
			var names []string
			for _, snap := range []*Snapshot{sample("b-2", at), sample("a", at.Add(time.Hour)), sample("a", at.Add(time.Hour)), sample("a", at.Add(-time.Hour))} {
				name, err := s.Put(ctx, snap)
				if err != nil {
					t.Fatal(err)
				}
				names = append(names, name)
			}
			want := []string{"20260131-081502.318-b-2", "20260131-091502.318-a", "20260131-091502.319-a", "20260131-071502.318-a"}
			if diff := cmp.Diff(want, names); diff != "" {
				t.Errorf("names (-want +got):\n%s", diff)
			}
			got, err := s.Get(ctx, names[0])
			if diff := cmp.Diff(sample("b-2", at), got); diff != "" || err != nil {
				t.Errorf("%v (-want +got):\n%s", err, diff)
			}
			wantList(t, s, "", names[2], names[1], names[0], names[3])
			wantList(t, s, "b-2", names[0])
			if err := s.Remove(ctx, names[2]); err != nil {
				t.Error(err)
			}
			if err := s.Remove(ctx, names[2]); err != nil {
				t.Errorf("remove what is gone: %v", err)
			}
			wantList(t, s, "a", names[1], names[3])
			for _, name := range []string{names[2], "absent", "../x", ""} {
				if _, err := s.Get(ctx, name); !errors.Is(err, ErrNotFound) {
					t.Errorf("get %q: %v", name, err)
				}
			}
		})
	}
}

// wantList expects good snapshots of these names.
func wantList(t *testing.T, s *Store, cluster string, want ...string) {
	t.Helper()
	es, err := s.List(t.Context(), cluster)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, e := range es {
		if !e.Good() || e.Summary.Positions != 1 || e.Summary.Cluster != e.Cluster || e.Summary.Reason == "" {
			t.Errorf("%+v", e)
		}
		got = append(got, e.Name)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("snapshots of %q (-want +got):\n%s", cluster, diff)
	}
}

// Credentials come from where Amazon's tools look for them, and every request is signed, also without TLS.
//
//lockstep:race
func TestStore_SignsWithTheEnvironmentsCredentials(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "AKIDLOCKSTEP")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "hunter2")
	mem := s3mem.New()
	if err := mem.CreateBucket("backups"); err != nil {
		t.Fatal(err)
	}
	fake := gofakes3.New(mem).Server()
	var requests, unsigned atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		if !strings.HasPrefix(r.Header.Get("Authorization"), "AWS4-HMAC-SHA256 Credential=AKIDLOCKSTEP/") {
			unsigned.Add(1)
		}
		fake.ServeHTTP(w, r)
	}))
	defer server.Close()
	s, err := Open(t.Context(), "s3://backups/kafka?endpoint="+server.URL, true)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	name, err := s.Put(t.Context(), sample("primary", time.Now()))
	if err != nil {
		t.Fatal(err)
	}
	if es, err := s.List(t.Context(), ""); err != nil || len(es) != 1 || es[0].Name != name || es[0].Err != nil {
		t.Errorf("listed %+v, %v", es, err)
	}
	if requests.Load() == 0 || unsigned.Load() > 0 {
		t.Errorf("%d of %d requests were not signed", unsigned.Load(), requests.Load())
	}
}

func TestStore_FilesAreTheOwnersAlone(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "snapshots")
	if _, err := Open(t.Context(), dir, false); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a folder that is missing: %v", err)
	}
	s, err := Open(t.Context(), dir, true)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	name, err := s.Put(t.Context(), sample("a", time.Now()))
	if err != nil {
		t.Fatal(err)
	}
	files, err := os.ReadDir(dir)
	if err != nil || len(files) != 1 || files[0].Name() != name+".json.gz" {
		t.Errorf("the folder has %v, %v", files, err)
	}
	for path, want := range map[string]os.FileMode{dir: 0o700 | os.ModeDir, filepath.Join(dir, name+".json.gz"): 0o600} {
		info, err := os.Stat(path)
		if err != nil || info.Mode() != want {
			t.Errorf("%s: %v, %v; want %v", path, info, err, want)
		}
	}
}

// Whatever is left of a file that was being written, or changes in it, is seen.
//
//lockstep:race
func TestStore_DamagedFilesAreNeverGood(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s, err := Open(t.Context(), dir, false)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	whole, _, err := encode(sample("a", time.Now()))
	if err != nil {
		t.Fatal(err)
	}
	name := "20260131-081502.318-a"
	store := func(file []byte) (listed Entry, got error) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name+suffix), file, 0o600); err != nil {
			t.Fatal(err)
		}
		es, err := s.List(t.Context(), "")
		if err != nil || len(es) != 1 {
			t.Fatalf("%v, %v", es, err)
		}
		_, err = s.Get(t.Context(), name)
		return es[0], err
	}
	if e, err := store(whole); !e.Good() || err != nil {
		t.Fatalf("the whole file: %+v, %v", e, err)
	}
	for n := 0; n < len(whole); n += 11 {
		if e, err := store(whole[:n]); e.Good() || !errors.Is(e.Err, ErrDamaged) || !errors.Is(err, ErrDamaged) {
			t.Errorf("%d of %d bytes: %+v, %v", n, len(whole), e, err)
		}
	}
	if e, err := store(append(bytes.Clone(whole), 0)); e.Good() || !errors.Is(err, ErrDamaged) {
		t.Errorf("a byte too many: %+v, %v", e, err)
	}
	_, head, _ := decode(whole)
	body := len(whole) - int(head.Bytes)
	for n := body; n < len(whole); n++ {
		changed := bytes.Clone(whole)
		changed[n] ^= 0x10
		if _, _, err := decode(changed); !errors.Is(err, ErrDamaged) {
			t.Errorf("byte %d changed: %v", n, err)
		}
	}
	newer := sample("a", time.Now())
	newer.Schema++
	file, _, err := encode(newer)
	if err != nil {
		t.Fatal(err)
	}
	if e, err := store(file); e.Good() || err == nil || !strings.Contains(err.Error(), "newer lockstep") || errors.Is(err, ErrDamaged) {
		t.Errorf("of a newer lockstep: %+v, %v", e, err)
	}
}

// Any gzip reads the file as one document: nobody needs lockstep for it.
func TestFormat_IsGzipOfOneDocument(t *testing.T) {
	t.Parallel()
	want := sample("a", time.Now().Truncate(time.Millisecond))
	got := new(Snapshot)
	if err := json.Unmarshal(document(t, want), got); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

//lockstep:race
func TestFormat_SummaryIsBounded(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("\x01", 1000)
	s := sample("a", time.Now())
	s.Reason, s.Before.Does = long, long
	for i := range 100 {
		s.Missing = append(s.Missing, Missing{Part: Groups, Why: fmt.Sprint(i, long), Lasting: i > 0})
	}
	file, _, err := encode(s)
	if err != nil {
		t.Fatal(err)
	}
	sum, _, err := readSummary(bytes.NewReader(file[:maxHead]))
	if err != nil || sum.Good() || len(sum.Missing) != maxMissing {
		t.Errorf("%v, %d missing", err, len(sum.Missing))
	}
	if got, _, err := decode(file); err != nil || got.Reason != long {
		t.Errorf("the document: %v", err)
	}
}

// document is what gzip makes of a snapshot's file.
func document(t *testing.T, s *Snapshot) []byte {
	t.Helper()
	file, _, err := encode(s)
	if err != nil {
		t.Fatal(err)
	}
	zip, err := gzip.NewReader(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(zip)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

//lockstep:race
func TestStore_RejectsFilesOverTheLimit(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s, err := Open(t.Context(), dir, false)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	const name = "20260131-080000.000-backup"
	file := filepath.Join(dir, name+suffix)
	if err := errors.Join(os.WriteFile(file, nil, 0o600), os.Truncate(file, 4<<30+1)); err != nil { // sparse
		t.Fatal(err)
	}
	if _, err := s.Get(t.Context(), name); err == nil || !strings.Contains(err.Error(), "limit of 4096 MiB") {
		t.Errorf("a large file: %v", err)
	}
	var body bytes.Buffer
	zip := gzip.NewWriter(&body)
	if _, err := zip.Write(make([]byte, 1<<20+1)); errors.Join(err, zip.Close()) != nil {
		t.Fatal(err)
	}
	if _, err := unpack(body.Bytes(), 1<<20); err == nil || !strings.Contains(err.Error(), "uncompressed, it is larger than the limit of 1 MiB") {
		t.Errorf("a small file with a large document: %v", err)
	}
}

//lockstep:race
func TestFormat_GzipWithoutASummary(t *testing.T) {
	t.Parallel()
	var file bytes.Buffer
	zip := gzip.NewWriter(&file)
	if _, err := io.WriteString(zip, "{}"); errors.Join(err, zip.Close()) != nil {
		t.Fatal("cannot compress")
	}
	if _, _, err := decode(file.Bytes()); !errors.Is(err, ErrDamaged) || !strings.HasSuffix(err.Error(), "does not begin with a summary") {
		t.Error(err)
	}
}
