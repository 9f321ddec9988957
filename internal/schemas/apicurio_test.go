package schemas

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

func TestApicurio(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	registry := kafkatest.Apicurio(t, kafkatest.ApicurioVersion2)
	respondsLikeOurs(t, registry)

	src := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{FirstID: 100})
	fillShop(src.RegistryClient)
	proto := src.Register("prod.p-value", kafkatest.RegistrySchema{Type: "PROTOBUF", Schema: `syntax = "proto3"; package shop; message P { string a = 1; }`})
	src.Register("prod.gone-value", avro("Gone", nil))
	src.Must("DELETE", "/subjects/prod.gone-value", "")
	src.Must("DELETE", "/subjects/prod.orders-value/versions/1", "")
	if err := Err(newFixture(t, src.URL, registry.URL, keeping).pass()); !model.IsRefused(err) || !strings.Contains(err.Error(), "allows no import") {
		t.Errorf("without rewriting: %v", err)
	}
	f := newFixture(t, src.URL, registry.URL, rewriting)
	f.inSync(10)
	f.restart()
	f.inSync(10)
	wantBody(t, registry, "/subjects/dr.orders-value/versions", "[2]")
	wantBody(t, registry, "/subjects/dr.orders-value/versions?deleted=true", "[1,2]")
	wantBody(t, registry, "/subjects/dr.gone-value/versions?deleted=true", "[1]")
	wantBody(t, registry, "/config/dr.orders-value", `{"compatibilityLevel":"BACKWARD"}`)
	for topic, id := range map[string]int32{"orders": 104, "p": proto} {
		want, _ := registry.Version("dr."+topic+"-value", -1)
		if r, err := f.rewrite("prod."+topic, id); err != nil || !bytes.Equal(r.Value, framed(int32(want.ID))) {
			t.Errorf("%s: value %x, %v; want id %d", topic, r.Value, err, want.ID)
		}
	}

	// As the source.
	dst := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{})
	s := newFixture(t, registry.URL, dst.URL, `topics: {include: ['dr\..*']}, schemas: {sync: true}`).pass()
	if Err(s) != nil || s.Versions != 9 || len(s.Warnings) != 1 || !strings.Contains(s.Warnings[0], "dr.gone-value") {
		t.Errorf("status %+v, want 9 versions and a warning of the soft-deleted subject", s)
	}
	want, _ := registry.Version("dr.orders-value", 2)
	if got, _ := dst.ByID(int32(want.ID)); got.Schema != want.Schema {
		t.Errorf("id %d is %+v, want %+v", want.ID, got, want)
	}
}

func TestApicurio3(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	registry := kafkatest.Apicurio(t, kafkatest.ApicurioVersion3)
	ours := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{Flavour: kafkatest.Apicurio3})
	one, two := avro("A", nil), avro("A", []string{"x"})
	body := func(s kafkatest.RegistrySchema) string { text, _ := json.Marshal(s); return string(text) }
	two.ID, two.Version = 77, 7
	for _, r := range [][3]string{
		{"GET", "/contexts"}, {"GET", "/mode"}, {"GET", "/schemas/ids/1"}, {"POST", "/subjects/a-key/versions", body(one)}, {"GET", "/mode/a-key"},
		{"PUT", "/mode/a-key?force=true", `{"mode":"IMPORT"}`}, {"POST", "/subjects/a-key/versions", body(two)}, {"DELETE", "/mode/a-key"},
		{"GET", "/subjects/a-key/versions/2"}, {"GET", "/schemas/ids/1?subject=other"}, {"DELETE", "/subjects/a-key"}, {"GET", "/subjects?deleted=true&offset=1"},
		{"GET", "/subjects/a-key/versions?deleted=true"}, {"GET", "/subjects/a-key/versions/1?deleted=true"}, {"GET", "/schemas/ids/1/versions?deleted=true"},
	} {
		if want, got := essence(registry.Do(r[0], r[1], r[2])), essence(ours.Do(r[0], r[1], r[2])); got != want {
			t.Errorf("%s %s\nApicurio: %s\nours:     %s", r[0], r[1], want, got)
		}
	}
	if listed := registry.Must("GET", "/schemas?deleted=true", ""); strings.Contains(listed, `"subject":"a-key"`) {
		t.Errorf("GET /schemas names subjects, unlike ours: %s", listed)
	}
	registry.Must("DELETE", "/subjects/a-key?permanent=true", "")
	asSource(t, registry)
	asTarget(t, registry, false)
}

// respondsLikeOurs compares an empty registry with kafkatest.Registry, in the requests that both offer.
func respondsLikeOurs(t *testing.T, registry kafkatest.RegistryClient) {
	ours := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{})
	body := func(s kafkatest.RegistrySchema) string { text, _ := json.Marshal(s); return string(text) }
	one, two := body(avro("A", nil)), body(avro("A", []string{"x"}))
	for _, r := range [][3]string{
		{"GET", "/subjects"}, {"GET", "/schemas/ids/1"}, {"GET", "/schemas/ids/1/versions"}, {"GET", "/subjects/a-key/versions"}, {"POST", "/subjects/a-key", one},
		{"POST", "/subjects/a-key/versions", one}, {"POST", "/subjects/a-key/versions", one}, {"POST", "/subjects/a-key", two}, {"POST", "/subjects/a-key/versions", two},
		{"POST", "/subjects/b-key/versions", body(avro("C", nil, ref("A", "a-key", 2)))},
		{"POST", "/subjects/c-key/versions", two}, // the last registration, since Apicurio skips an id here
		{"GET", "/subjects/b-key/versions/1"}, {"DELETE", "/subjects/a-key/versions/2"}, {"GET", "/schemas/ids/1/versions"}, {"GET", "/subjects/a-key/versions/3"},
		{"PUT", "/config/a-key", `{"compatibility":"FULL"}`}, {"GET", "/config/a-key"}, {"DELETE", "/subjects/a-key/versions/1"}, {"GET", "/subjects/a-key/versions"},
		{"GET", "/subjects/a-key/versions?deleted=true"}, {"GET", "/subjects/a-key/versions/1"}, {"GET", "/subjects/a-key/versions/1?deleted=true"},
		{"GET", "/schemas/ids/1"}, {"POST", "/subjects/a-key?deleted=true", one}, {"GET", "/subjects?deleted=true"},
	} {
		if want, got := essence(registry.Do(r[0], r[1], r[2])), essence(ours.Do(r[0], r[1], r[2])); got != want {
			t.Errorf("%s %s\nApicurio: %s\nours:     %s", r[0], r[1], want, got)
		}
	}
}

// essence is a response without its message, and without empty lists of references.
func essence(status int, body string) string {
	var fields map[string]json.RawMessage
	if json.Unmarshal([]byte(body), &fields) != nil {
		return fmt.Sprint(status, " ", body)
	}
	if delete(fields, "message"); string(fields["references"]) == "[]" {
		delete(fields, "references")
	}
	return fmt.Sprintf("%d %s", status, fields)
}

func TestSync_ThousandsOfSubjectsFarAway(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	const subjects = 2000
	far := kafkatest.RegistryOptions{Delay: 70 * time.Millisecond}
	src, dst := kafkatest.NewRegistry(t, far), kafkatest.NewRegistry(t, far)
	for i := range subjects {
		src.Register(fmt.Sprintf("prod.t%d-value", i), avro(fmt.Sprint("T", i), nil))
	}
	f := newFixture(t, src.URL, dst.URL, keeping)
	for _, most := range []int{8 * subjects, 70} {
		began := time.Now()
		f.inSync(subjects)
		requests := len(src.TakeRequests()) + len(dst.TakeRequests())
		if t.Logf("%d requests in %s", requests, time.Since(began)); requests > most {
			t.Errorf("want at most %d requests", most)
		}
	}
}
