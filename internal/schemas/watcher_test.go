package schemas

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/config"
	"lockstep/internal/rules/format"
	"lockstep/internal/test/kafkatest"
)

// watched is a registry, and its backup as an archive's reader finds it.
type watched struct {
	*testing.T
	*Watcher
	stored *Backup
}

func watch(t *testing.T, url string) *watched {
	w := &watched{T: t, Watcher: NewWatcher(config.Cluster{Name: "a", SchemaRegistry: &config.SchemaRegistry{URL: url}})}
	t.Cleanup(w.Reset)
	return w
}

// commit stores the changes, and returns them.
func (w *watched) commit(timeout time.Duration) (decoded *Backup, err error) {
	w.Helper()
	changes, notes, err := w.Changes(w.Context(), w.stored, timeout)
	text, _ := json.Marshal(changes)
	if err := json.Unmarshal(text, &decoded); err != nil || len(notes) > 0 {
		w.Fatal(err, notes)
	}
	w.stored = w.stored.Apply(decoded)
	return decoded, err
}

// list is commit with a complete listing.
func (w *watched) list() *Backup {
	w.Helper()
	w.changed = time.Now()
	changes, err := w.commit(time.Minute)
	if err != nil {
		w.Fatal(err)
	}
	return changes
}

func (w *watched) serve() config.SchemaRegistry {
	w.Helper()
	registry, stop, err := w.stored.Serve()
	if err != nil {
		w.Fatal(err)
	}
	w.Cleanup(stop)
	return *registry
}

// restore syncs the backup into an empty registry.
func (w *watched) restore(versions int) *kafkatest.Registry {
	w.Helper()
	dst, src := kafkatest.NewRegistry(w, kafkatest.RegistryOptions{}), w.serve()
	f := newFixture(w.T, src.URL, dst.URL, `topics: {include: [".*"], exclude: [_schemas]}, schemas: {sync: true}`)
	*f.cfg.Clusters["a"].SchemaRegistry = src
	f.restart()
	f.inSync(versions)
	return dst
}

//lockstep:race
func TestBackup_RestoresWhatALinkCopies(t *testing.T) {
	t.Parallel()
	src := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{FirstID: 10, PageLimit: 3})
	fillShop(src.RegistryClient)
	src.Must("PUT", "/config/secret-value", `{"compatibility":"FORWARD"}`)
	w := watch(t, src.URL)
	w.list()
	fillContexts(src.RegistryClient)
	tagged := avro("Tagged", nil)
	tagged.Metadata = json.RawMessage(`{"tags": {"a<b": ["PII"]}}`)
	src.Register("tagged-value", tagged)
	src.Must("PUT", "/config", `{"compatibility":"FULL"}`)
	src.Must("PUT", "/config/prod.orders-value", `{"compatibility":"NONE"}`)
	src.Must("PUT", "/config/other-value", `{"alias":"prod.users-value"}`)
	src.Must("DELETE", "/config/secret-value", "")
	src.Must("DELETE", "/subjects/prod.orders-value/versions/1", "")
	w.list()
	w.Reset()
	if changes := w.list(); len(changes.Versions)+len(changes.Configs) > 0 {
		t.Errorf("a new writer stores again: %+v", changes)
	}

	linked := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{})
	status := newFixture(t, src.URL, linked.URL, `topics: {include: [".*"], exclude: [_schemas]}, schemas: {sync: true}`).pass()
	restored := w.restore(status.Versions)
	var subjects []string
	if err := json.Unmarshal([]byte(linked.Must("GET", "/subjects?deleted=true", "")), &subjects); err != nil || len(subjects) < 10 {
		t.Fatal(subjects, err)
	}
	paths := []string{"/subjects?deleted=true", "/config/other-value"}
	for _, subject := range subjects {
		paths = append(paths, settingPath("config", subject), "/schemas?subjectPrefix="+contextOf(subject), "/schemas?deleted=true&subjectPrefix="+contextOf(subject))
	}
	for _, path := range paths {
		_, want := linked.Do("GET", path, "")
		wantBody(t, restored.RegistryClient, path, want)
	}

	served := w.serve()
	user, _ := src.Version("prod.users-value", 1)
	for _, ref := range []format.Ref{{ID: int32(user.ID), Subject: "prod.users-value"}, {GUID: user.GUID(), Subject: "prod.users-value"}} {
		if s, err := sourceOf(t, served).Schema(t.Context(), ref); err != nil || s.Text != user.Schema || len(s.References) != 1 {
			t.Errorf("%+v is %+v, %v", ref, s, err)
		}
	}
	if _, err := newClient(config.Cluster{SchemaRegistry: &config.SchemaRegistry{URL: served.URL}}).subjects(t.Context()); !hasStatus(err, http.StatusUnauthorized) {
		t.Errorf("without the token: %v", err)
	}
}

//lockstep:race
func TestBackup_KeepsTheIDsOfDeletedSchemas(t *testing.T) {
	t.Parallel()
	for _, flavour := range []kafkatest.Flavour{kafkatest.Confluent, kafkatest.Apicurio3} {
		src := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{Flavour: flavour})
		ids := make(map[int32]string)
		register := func(subject, name string) { ids[src.Register(subject, avro(name, nil))] = avro(name, nil).Schema }
		for _, name := range []string{"early", "soft", "gone", "reused"} {
			register(name+"-value", name)
		}
		src.Must("DELETE", "/subjects/early-value", "")
		w := watch(t, src.URL)
		w.list()
		for _, path := range []string{"soft-value", "gone-value", "gone-value?permanent=true", "reused-value", "reused-value?permanent=true"} {
			src.Must("DELETE", "/subjects/"+path, "")
		}
		register("reused-value", "other")
		w.list()
		dst := w.restore(5)
		for id, want := range ids {
			if got, _ := dst.ByID(id); got.Schema != want {
				t.Errorf("%q: id %d is %q, want %s", flavour, id, got.Schema, want)
			}
		}
		wantBody(t, dst.RegistryClient, "/subjects", `["reused-value"]`)
		if w.Reset(); w.list().Len() > 0 {
			t.Errorf("%q: a new writer stores versions again", flavour)
		}
	}
}

//lockstep:race
func TestWatcher_PollsALargeRegistry(t *testing.T) {
	t.Parallel()
	src := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{})
	for i := range 300 {
		src.Register(fmt.Sprintf("t%d-value", i), avro(fmt.Sprint("T", i), nil))
	}
	w := watch(t, src.URL)
	w.list()
	commit := func(versions, mostRequests int) {
		t.Helper()
		w.last.took = 10 * time.Second // as if it were far away
		src.TakeRequests()
		changes, err := w.commit(time.Minute)
		if requests := src.TakeRequests(); err != nil || changes.Len() != versions || len(requests) > mostRequests {
			t.Errorf("%d new versions, want %d; %v; requests: %q", changes.Len(), versions, err, requests)
		}
	}
	commit(0, 6)
	src.Register("t1-value", avro("T1", []string{"a"}))
	commit(1, 45)
	src.Register("new-value", avro("T2", nil)) // an old id
	commit(1, 45)
	commit(0, 6)

	// A slow listing does not hold up a commit, unless there is a new schema.
	release := make(chan struct{})
	src.Intercept(func(r *http.Request) int {
		if r.URL.Path == "/schemas" {
			<-release
		}
		return 0
	})
	w.last.started, w.changed, w.last.took = time.Now().Add(-time.Hour), time.Time{}, time.Minute
	if _, err := w.commit(time.Minute); err != nil || w.running == nil {
		t.Errorf("during a listing: %v", err)
	}
	id := src.Register("t1-value", avro("T1", []string{"a", "b"}))
	if _, err := w.commit(50 * time.Millisecond); err == nil || !strings.Contains(err.Error(), "still being read") {
		t.Errorf("with a new schema: %v", err)
	}
	close(release)
	if _, err := w.commit(time.Minute); err != nil || !slices.ContainsFunc(w.stored.shown(), func(v version) bool { return v.ID == id }) {
		t.Errorf("afterwards: %v, or id %d is missing", err, id)
	}
}
