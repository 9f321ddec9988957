package schemas

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"

	"lockstep/config"
	"lockstep/internal/rules/format"
	"lockstep/internal/rules/mask"
	"lockstep/internal/test/kafkatest"
	"lockstep/replicator/batch"
)

func readFile(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(data))
}

func framed(id int32) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), "body"...)
}

// rewrite returns what a new process makes of a record whose key and value have an id.
func (f *fixture) rewrite(topic string, id int32) (batch.Record, error) {
	f.t.Helper()
	set, err := OpenRules(f.cfg, f.link)
	if err != nil {
		f.t.Fatal(err)
	}
	rules, err := set.For(topic, false)
	if err != nil {
		f.t.Fatal(err)
	}
	r, _, err := rules.Apply(f.t.Context(), batch.Record{Key: framed(id), Value: framed(id)})
	return r, err
}

func isUnreadable(err error) bool {
	_, ok := errors.AsType[*mask.Unreadable](err)
	return ok
}

const rewriting = renaming + "schemas: {sync: true, rewrite_values: ['.*'], rewrite_keys: ['prod.orders']}"

//lockstep:race
func TestRewrite_WaitsForTheSchemaThenUsesTheTargetsID(t *testing.T) {
	t.Parallel()
	for _, target := range []kafkatest.RegistryOptions{{ImmutableModes: true}, {FirstID: 11}} {
		src, dst := registries(t, target)
		dst.Register("z/money-types", avro("Theirs", nil)) // which shifts the versions that references name
		fillShop(src.RegistryClient)
		src.Must("PUT", "/config/prod.users-value", `{"compatibility":"NONE"}`)
		id := src.Register("prod.users-value", avro("User", []string{"INCOMPATIBLE"}, ref("Money", "z/money-types", 2)))
		src.Must("PUT", "/config/prod.users-value", `{"compatibility":"FULL"}`)
		f := newFixture(t, src.URL, dst.URL, rewriting)
		if _, err := f.rewrite("prod.users", id); err == nil || isUnreadable(err) {
			t.Fatalf("before the sync: %v, want a temporary error", err)
		}
		if s := f.inSync(9); s.OtherIDs == 0 {
			t.Errorf("status %+v, want other ids", s)
		}
		want, _ := dst.Version("dr.users-value", 2)
		if want.References[0].Version != 3 || int32(want.ID) == id { // a version that it refers to has taken its id
			t.Errorf("the copy of schema %d is %+v", id, want)
		}
		for subject, id := range map[string]int{"dr.orders-key": 15, "dr.my-events-shop.Click": 16, "shop.Loose": 17} {
			if got, _ := dst.Version(subject, 1); (got.ID == id) == target.ImmutableModes {
				t.Errorf("%s has id %d on the source and %d on the target, want the same exactly where import is allowed", subject, id, got.ID)
			}
		}
		if r, err := f.rewrite("prod.users", id); err != nil || !bytes.Equal(r.Value, framed(int32(want.ID))) || !bytes.Equal(r.Key, framed(id)) {
			t.Errorf("key %x and value %x, %v; want id %d in the value only", r.Key, r.Value, err, want.ID)
		}
		wantBody(t, dst.RegistryClient, "/config/dr.users-value", `{"compatibilityLevel":"FULL"}`)
		if _, err := f.rewrite("prod.users", 999); !isUnreadable(err) || strings.Contains(err.Error(), "999") {
			t.Errorf("an unknown id: %v", err)
		}
		if _, err := f.rewrite("prod.users", 18); err == nil || !strings.Contains(err.Error(), "schemas.include") {
			t.Errorf("a schema that is not copied: %v", err)
		}
		dst.TakeRequests()
		if f.inSync(9); len(writes(dst.TakeRequests())) > 0 {
			t.Error("a sync without changes wrote")
		}
	}
}

func sourceOf(t *testing.T, r config.SchemaRegistry) *sourceSchemas {
	c := newClient(config.Cluster{Name: "a", SchemaRegistry: &r})
	t.Cleanup(c.http.CloseIdleConnections)
	return newSourceSchemas(c)
}

//lockstep:race
func TestSchema_IsReadOnceWithItsReferences(t *testing.T) {
	t.Parallel()
	src := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{})
	fillShop(src.RegistryClient)
	source := sourceOf(t, config.SchemaRegistry{URL: src.URL})
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := source.Schema(cancelled, format.Ref{ID: 4}); !errors.Is(err, context.Canceled) {
		t.Errorf("with a cancelled context: %v", err)
	}
	var wg sync.WaitGroup
	for range 20 {
		wg.Go(func() {
			if s, err := source.Schema(t.Context(), format.Ref{ID: 4}); err != nil || s.Type != format.TypeAvro || !strings.Contains(s.References[0].Schema.References[0].Schema.Text, "cents") {
				t.Errorf("schema %+v, %v", s, err)
			}
		})
	}
	wg.Wait()
	if _, err := source.Schema(cancelled, format.Ref{ID: 4}); err != nil || len(src.TakeRequests()) != 3 {
		t.Errorf("a cached schema: %v, or other than 3 requests", err)
	}
	if _, err := source.Schema(t.Context(), format.Ref{ID: 99}); !errors.Is(err, format.ErrUnknownSchema) {
		t.Errorf("an unknown id: %v", err)
	}
	if _, err := sourceOf(t, config.SchemaRegistry{URL: src.URL + "/wrong"}).Schema(t.Context(), format.Ref{ID: 4}); err == nil || errors.Is(err, format.ErrUnknownSchema) {
		t.Errorf("a wrong URL: %v, want a temporary error", err)
	}
}

func TestCache_StaysWithinItsLimit(t *testing.T) {
	t.Parallel()
	c := newCache(10*entryWeight, func(_ context.Context, k int) (int, int, error) { return k, entryWeight, nil })
	for k := range 100 {
		if v, err := c.get(t.Context(), k); v != k || err != nil || len(c.entries) > 5 {
			t.Fatalf("get(%d) = %d, %v with %d entries", k, v, err, len(c.entries))
		}
	}
}

//lockstep:race
func TestClient_Logins(t *testing.T) {
	t.Parallel()
	certs, err := kafkatest.NewCerts(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	tls, secret := &config.TLS{CAFile: certs.CAFile, CertFile: certs.CertFile, KeyFile: certs.KeyFile}, config.NewSecret("hunter2")
	for header, login := range map[string]config.SchemaRegistry{"Basic bWU6aHVudGVyMg==": {Username: "me", Password: secret}, "Bearer hunter2": {Token: secret}} {
		src := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{Authorization: header, Certs: certs})
		id := src.Register("a", avro("A", nil))
		read := func(url string, tls *config.TLS) error {
			login.URL, login.TLS = url, tls
			_, err := sourceOf(t, login).Schema(t.Context(), format.Ref{ID: id})
			return err
		}
		if err := read(src.URL, tls); err != nil {
			t.Error(err)
		}
		if err := read(src.URL, nil); err == nil || !strings.Contains(err.Error(), "certificate") {
			t.Errorf("without the CA: %v", err)
		}
		other := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{})
		for _, status := range []int{http.StatusTemporaryRedirect, http.StatusInternalServerError} {
			echo := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Location", other.URL+r.URL.Path)
				w.WriteHeader(status)
				fmt.Fprintf(w, `{"error_code":50001,"message":%q}`, r.Header.Get("Authorization"))
			}))
			err := read(echo.URL, nil)
			echo.Close()
			if err == nil || strings.Contains(err.Error(), strings.Fields(header)[1]) || len(other.TakeRequests()) > 0 {
				t.Errorf("HTTP %d: %v, or the redirect was followed", status, err)
			}
		}
	}
}

//lockstep:race
func TestSplitSubject(t *testing.T) {
	t.Parallel()
	proto := content{Type: format.TypeProtobuf, Schema: "syntax = \"proto3\";\npackage a.b;\nmessage M {\n  enum E { X = 0; }\n  message N {}\n}\nmessage O{}"}
	for _, c := range []struct {
		subject string
		schema  content
		topic   string
	}{
		{"my-orders-value", content{}, "my-orders"},
		{"-value", content{}, ""},
		{"my-orders-a.b.M.N", proto, "my-orders"},
		{"orders-a.b.O", proto, "orders"},
		{"types/my-file.proto", proto, ""},
		{"orders-Big-Title", content{Type: format.TypeJSON, Schema: `{"title":"Big-Title","type":["object"]}`}, "orders"},
		{"orders-a.B", content{Schema: `{"type":"record","name":"a.B","namespace":"x"}`}, "orders"},
		{"orders-string", content{Schema: `"string"`}, "orders"},
		{"common-types", content{Schema: `["a.B"]`}, ""},
	} {
		if topic, _, _ := splitSubject(version{versionKey: versionKey{Subject: c.subject}, content: c.schema}); topic != c.topic {
			t.Errorf("%s belongs to topic %q, want %q", c.subject, topic, c.topic)
		}
	}
}

func FuzzSplitSubject(f *testing.F) {
	f.Add("t-a.M", format.TypeProtobuf, "package a; message M { } }")
	f.Add("t-a.M", "", `{"name":"M","namespace":"a"}`)
	f.Fuzz(func(t *testing.T, subject, kind, schema string) {
		if topic, suffix, ok := splitSubject(version{versionKey: versionKey{Subject: subject}, content: content{Type: kind, Schema: schema}}); ok && topic+"-"+suffix != strings.TrimPrefix(subject, contextOf(subject)) {
			t.Errorf("%q is split into %q and %q", subject, topic, suffix)
		}
	})
}
