package schemas

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockstep/config"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/internal/test/kafkatest"
)

// stateTopic stands in for a link's state topic.
type stateTopic struct {
	read func(statelog.Entry) error
	last statelog.Entry
}

func (s *stateTopic) Handle(_ string, fn func(statelog.Entry) error) { s.read = fn }
func (s *stateTopic) Barrier(ctx context.Context) error              { return ctx.Err() }

func (s *stateTopic) Put(ctx context.Context, entries ...statelog.Entry) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	s.last = entries[0]
	return s.read(s.last)
}

type fixture struct {
	t       *testing.T
	cfg     *config.Config
	link    config.Link
	state   *stateTopic
	journal *Journal
	*Syncer
}

// newFixture makes a link between two registries. keys are those of the link besides its name and clusters.
func newFixture(t *testing.T, src, dst, keys string) *fixture {
	t.Helper()
	cfg, err := config.Load(config.Source{Text: fmt.Appendf(nil, `
clusters:
  a: {brokers: ["a:1"], schema_registry: {url: %q}}
  b: {brokers: ["b:1"], schema_registry: {url: %q}}
links: [{name: l, source: a, target: b, %s}]`, src, dst, keys)})
	if err != nil {
		t.Fatal(err)
	}
	f := &fixture{t: t, cfg: cfg, link: cfg.Links[0], state: &stateTopic{}}
	f.journal = NewJournal(f.state, f.state)
	f.restart()
	return f
}

func (f *fixture) restart() {
	f.Syncer = NewSyncer(f.cfg, f.link, f.journal)
	f.t.Cleanup(f.Close)
}

func (f *fixture) pass() model.SchemaStatus { return f.Sync(f.t.Context(), f.link, nil) }

func (f *fixture) inSync(versions int) model.SchemaStatus {
	f.t.Helper()
	s := f.pass()
	if Err(s) != nil || s.Versions != versions || len(s.Warnings)+len(s.Importing) > 0 {
		f.t.Fatalf("status %+v, want %d versions in sync", s, versions)
	}
	return s
}

func registries(t *testing.T, target kafkatest.RegistryOptions) (src, dst *kafkatest.Registry) {
	t.Helper()
	src = kafkatest.NewRegistry(t, kafkatest.RegistryOptions{FirstID: 10, PageLimit: 3})
	src.Intercept(func(r *http.Request) int {
		if r.Method != http.MethodGet {
			t.Errorf("the source got %s %s", r.Method, r.URL)
		}
		return 0
	})
	return src, kafkatest.NewRegistry(t, target)
}

// avro returns a record with optional fields, and a field for each reference.
func avro(name string, fields []string, references ...kafkatest.RegistryReference) kafkatest.RegistrySchema {
	var list []string
	for _, f := range fields {
		list = append(list, fmt.Sprintf(`{"name":%q,"type":"int","default":0}`, f))
	}
	for i, r := range references {
		list = append(list, fmt.Sprintf(`{"name":"r%d","type":%q}`, i, r.Name))
	}
	return kafkatest.RegistrySchema{Schema: fmt.Sprintf(`{"type":"record","name":%q,"namespace":"shop","fields":[%s]}`, name, strings.Join(list, ",")), References: references}
}

func ref(name, subject string, version int) kafkatest.RegistryReference {
	return kafkatest.RegistryReference{Name: "shop." + name, Subject: subject, Version: version}
}

func wantBody(t *testing.T, c kafkatest.RegistryClient, path, want string) {
	t.Helper()
	if _, got := c.Do(http.MethodGet, path, ""); got != want {
		t.Errorf("GET %s: %s, want %s", path, got, want)
	}
}

func writes(requests []string) []string {
	return slices.DeleteFunc(requests, func(r string) bool { return strings.HasPrefix(r, "GET") || strings.HasSuffix(r, "?deleted=true") })
}

const (
	renaming = `topics: {include: ['prod\..*'], renames: [{match: 'prod\.(.*)', to: 'dr.$1'}]}, `
	keeping  = renaming + "schemas: {sync: true}"
)

// fillShop registers schemas of every naming strategy.
func fillShop(src kafkatest.RegistryClient) {
	src.Register("z/money-types", avro("Money", nil))
	src.Register("z/money-types", avro("Money", []string{"cents"}))
	src.Register("prod.users-value", avro("User", nil, ref("Money", "z/money-types", 2)))
	src.Register("prod.orders-value", avro("Order", nil, ref("User", "prod.users-value", 1)))
	src.Register("prod.orders-value", avro("Order", []string{"a"}, ref("User", "prod.users-value", 1)))
	src.Register("prod.orders-key", kafkatest.RegistrySchema{Schema: `"string"`})
	src.Register("prod.my-events-shop.Click", avro("Click", nil))
	src.Register("shop.Loose", avro("Loose", nil))
	src.Register("secret-value", avro("Secret", nil))
}

func TestSync_KeepsIDsAndFollowsRenames(t *testing.T) {
	t.Parallel()
	for _, bulk := range []bool{true, false} {
		src, dst := registries(t, kafkatest.RegistryOptions{NoSchemaList: !bulk})
		fillShop(src.RegistryClient)
		src.Must("PUT", "/config", `{"compatibility":"FULL"}`)
		src.Must("PUT", "/config/prod.orders-value", `{"compatibility":"NONE"}`)
		f := newFixture(t, src.URL, dst.URL, keeping)
		f.inSync(8)
		wantBody(t, dst.RegistryClient, "/subjects", `["dr.my-events-shop.Click","dr.orders-key","dr.orders-value","dr.users-value","shop.Loose","z/money-types"]`)
		want := avro("Order", []string{"a"}, ref("User", "dr.users-value", 1))
		want.Subject, want.Version, want.ID = "dr.orders-value", 2, 14
		if got, _ := dst.Version("dr.orders-value", -1); !cmp.Equal(got, want) {
			t.Errorf("the copy is %+v, want %+v", got, want)
		}
		wantBody(t, dst.RegistryClient, "/config/dr.orders-value", `{"compatibilityLevel":"NONE"}`)
		wantBody(t, dst.RegistryClient, "/config/dr.users-value", `{"compatibilityLevel":"FULL"}`)
		wantBody(t, dst.RegistryClient, "/config", `{"compatibilityLevel":"BACKWARD"}`)

		dst.TakeRequests()
		f.restart()
		if f.inSync(8); f.HasNew(t.Context()) {
			t.Error("HasNew without a new schema")
		}
		if w := writes(dst.TakeRequests()); len(w) > 0 {
			t.Errorf("a sync without changes wrote %q", w)
		}
		if src.Register("prod.orders-key", kafkatest.RegistrySchema{Schema: `"long"`}); !f.HasNew(t.Context()) {
			t.Error("HasNew misses a new schema")
		}
		f.inSync(9)
		if id := dst.Register("dr.orders-value", avro("Order", []string{"b"})); id != 20 {
			t.Errorf("a producer on the target got id %d, want 20", id)
		}
	}
}

func TestSync_StagingGetsOnlyWhatItNeeds(t *testing.T) {
	t.Parallel()
	src, dst := registries(t, kafkatest.RegistryOptions{})
	fillShop(src.RegistryClient)
	newFixture(t, src.URL, dst.URL, renaming+`purpose: staging, unmasked: ['prod\.orders'], rules: [{topics: ['prod\.orders'], format: avro, sample: 0.5}], schemas: {sync: true, exclude: ['.*-key']}`).inSync(4)
	wantBody(t, dst.RegistryClient, "/subjects", `["dr.orders-value","prod.users-value","z/money-types"]`)
	wantBody(t, dst.RegistryClient, "/subjects/z%2Fmoney-types/versions", "[2]")
}

func TestSync_FollowsSoftDeletes(t *testing.T) {
	t.Parallel()
	for _, keys := range []string{keeping, renaming + "schemas: {sync: true, rewrite_values: ['.*']}"} {
		src, dst := registries(t, kafkatest.RegistryOptions{ImmutableModes: keys != keeping, FirstID: 10})
		first := src.Register("prod.a-value", avro("A", nil))
		src.Register("prod.a-value", avro("A", []string{"x"}))
		src.Must("DELETE", "/subjects/prod.a-value/versions/1", "")
		f := newFixture(t, src.URL, dst.URL, keys)
		f.inSync(2)
		wantBody(t, dst.RegistryClient, "/subjects/dr.a-value/versions", "[2]")
		if got, _ := dst.ByID(first); got.Schema != avro("A", nil).Schema {
			t.Errorf("the id of a soft-deleted version resolves to %+v", got)
		}
		src.Must("DELETE", "/subjects/prod.a-value/versions/2", "")
		src.Register("prod.a-value", avro("A", nil))
		f.inSync(2)
		wantBody(t, dst.RegistryClient, "/subjects/dr.a-value/versions", "[3]")
		src.Must("DELETE", "/subjects/prod.a-value/versions/2?permanent=true", "")
		f.inSync(1)
		wantBody(t, dst.RegistryClient, "/subjects/dr.a-value/versions?deleted=true", "[2,3]")
	}
}

//lockstep:race
func TestSync_Refusals(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		target  kafkatest.RegistryOptions
		subject string // that the target has already
		want    []string
	}{
		"id":        {kafkatest.RegistryOptions{FirstID: 10}, "theirs-value", []string{"id 10", `"prod.a-value"`, `"theirs-value"`, "add topic prod.a to schemas.rewrite_values"}},
		"version":   {kafkatest.RegistryOptions{}, "dr.a-value", []string{"has id 10 on the source", `"dr.a-value" version 1 has id 1`}},
		"no import": {kafkatest.RegistryOptions{ImmutableModes: true}, "theirs-value", []string{"allows no import", "mode.mutability", "schemas.rewrite_values"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			src, dst := registries(t, c.target)
			src.Register("prod.a-value", avro("A", nil))
			dst.Register(c.subject, avro("Theirs", nil))
			before := dst.Must("GET", "/schemas?deleted=true", "")
			s := newFixture(t, src.URL, dst.URL, keeping).pass()
			err := Err(s)
			if !model.IsRefused(err) || s.Missing != 1 || len(s.Importing) > 0 {
				t.Fatalf("status %+v, want a refusal", s)
			}
			for _, want := range c.want {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("%v\nlacks %s", err, want)
				}
			}
			wantBody(t, dst.RegistryClient, "/schemas?deleted=true", before)

			// The remedy works, and overwrites nothing.
			newFixture(t, src.URL, dst.URL, renaming+`schemas: {sync: true, rewrite_values: ['prod\.a']}`).inSync(1)
			if got, _ := dst.Version(c.subject, 1); got.Schema != avro("Theirs", nil).Schema {
				t.Errorf("the target's own schema is now %+v", got)
			}
			if got, _ := dst.Version("dr.a-value", -1); got.Schema != avro("A", nil).Schema {
				t.Errorf("the copy is %+v", got)
			}
		})
	}
}

//lockstep:race
func TestSync_FollowsASchemaThatIsRegisteredAgain(t *testing.T) {
	t.Parallel()
	src, dst := registries(t, kafkatest.RegistryOptions{})
	src.Register("prod.a-value", avro("A", nil))
	f := newFixture(t, src.URL, dst.URL, keeping)
	f.inSync(1)
	for _, between := range []bool{false, true} {
		if between {
			src.Register("prod.a-value", avro("A", []string{"x"}))
		}
		src.Must("DELETE", "/subjects/prod.a-value", "")
		src.Register("prod.a-value", avro("A", nil))
		if s := f.pass(); Err(s) != nil || len(s.Warnings) > 0 {
			t.Fatalf("status %+v", s)
		}
		wantBody(t, dst.RegistryClient, "/subjects/dr.a-value/versions", src.Must("GET", "/subjects/prod.a-value/versions", ""))
	}
	dst.TakeRequests()
	if f.pass(); len(writes(dst.TakeRequests())) > 0 {
		t.Error("a sync without changes wrote to the target")
	}
}

//lockstep:race
func TestCheck_CountsMissingSchemasWithoutTheSource(t *testing.T) {
	t.Parallel()
	src, dst := registries(t, kafkatest.RegistryOptions{})
	src.Register("prod.a-value", avro("A", nil))
	f := newFixture(t, src.URL, dst.URL, keeping)
	f.inSync(1)
	src.Register("prod.b-value", avro("B", nil))
	if s := f.Check(t.Context(), f.link, nil); s.Missing != 1 || s.Error != "" || s.Problems[0].Topic != "prod.b" {
		t.Errorf("with both registries: %+v", s)
	}
	dst.SetDown(true)
	f.pass()
	dst.SetDown(false)
	src.SetDown(true)
	f.pass()
	f.restart()
	if s := f.Check(t.Context(), f.link, nil); s.Missing != 1 || s.Error == "" || s.Problems[0].Subject != "prod.b-value" {
		t.Errorf("without the source: %+v", s)
	}
	dst.Must("DELETE", "/subjects/dr.a-value", "")
	dst.Must("DELETE", "/subjects/dr.a-value?permanent=true", "")
	if s := f.Check(t.Context(), f.link, nil); s.Missing != 2 {
		t.Errorf("with an emptied target: %+v", s)
	}
}

func TestSync_FewRequestsWhenNothingChanged(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{}), kafkatest.NewRegistry(t, kafkatest.RegistryOptions{})
	const subjects = 1100
	for i := range subjects {
		src.Register(fmt.Sprintf("prod.t%d-value", i), avro(fmt.Sprint("T", i), nil))
	}
	f := newFixture(t, src.URL, dst.URL, keeping)
	f.inSync(subjects)
	src.TakeRequests()
	dst.TakeRequests()
	f.inSync(subjects)
	if s, d := len(src.TakeRequests()), len(dst.TakeRequests()); s > 35 || d > 35 {
		t.Errorf("%d requests to the source and %d to the target, want at most 35 each", s, d)
	}
}

// The record stays readable for ever.
func TestJournal_ReadsTheStoredForm(t *testing.T) {
	t.Parallel()
	state := &stateTopic{}
	j, golden := NewJournal(state, state), readFile(t, "testdata/status-v1.json")
	if err := state.read(statelog.Entry{Key: "schemas/status", Value: []byte(golden)}); err != nil || j.Status().Problems[0].ID != 7 {
		t.Fatalf("read %+v, %v", j.Status(), err)
	}
	if err := j.store(t.Context(), j.Status()); err != nil || string(state.last.Value) != golden {
		t.Errorf("stored %s, %v; want %s", state.last.Value, err, golden)
	}
}
