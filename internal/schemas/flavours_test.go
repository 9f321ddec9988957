package schemas

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

var flavours = []kafkatest.Flavour{kafkatest.Confluent, kafkatest.Karapace, kafkatest.Apicurio3, kafkatest.Redpanda}

// fillWithDeletes registers three schemas for topics with a prefix, and soft-deletes the first and the subject of the last.
func fillWithDeletes(src kafkatest.RegistryClient, prefix string) (old, current, gone int32) {
	old = src.Register(prefix+"orders-value", avro("Order", []string{prefix[:1]}))
	current = src.Register(prefix+"orders-value", avro("Order", []string{prefix[:1], "x"}))
	gone = src.Register(prefix+"gone-value", avro("Gone", []string{prefix[:1]}))
	src.Must("DELETE", "/subjects/"+prefix+"orders-value/versions/1", "")
	src.Must("DELETE", "/subjects/"+prefix+"gone-value", "")
	return old, current, gone
}

// asSource syncs from a registry, with and without rewriting.
func asSource(t *testing.T, src kafkatest.RegistryClient) {
	old, current, gone := fillWithDeletes(src, "prod.")
	b := newBroker(t)
	b.values("prod.orders", encoded(old, 2), encoded(current, 2, 2))
	b.values("prod.gone", encoded(gone, 2))
	for _, keys := range []string{keeping, rewriting} {
		dst := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{ImmutableModes: keys == rewriting, FirstID: 500})
		f := b.fixture(src.URL, dst.URL, keys)
		if s := f.check(); s.Missing != 3 || s.Error != "" {
			t.Errorf("before the sync: %+v", s)
		}
		if s := f.inSync(3); s.InRecords != 3 {
			t.Errorf("after the sync: %+v", s)
		}
		wantBody(t, dst.RegistryClient, "/subjects/dr.orders-value/versions", "[2]")
		wantBody(t, dst.RegistryClient, "/subjects", `["dr.orders-value"]`)
		for id, topic := range map[int32]string{old: "prod.orders", current: "prod.orders", gone: "prod.gone"} {
			want, _ := src.ByID(id)
			if got, _ := dst.ByID(f.targetsID(topic, id)); got.Schema != want.Schema {
				t.Errorf("schema %d is %+v on the target, want %+v", id, got, want)
			}
		}
	}
}

// asTarget syncs to a registry, which needs rewriting unless it imports.
func asTarget(t *testing.T, dst kafkatest.RegistryClient, imports bool) {
	src := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{FirstID: 100})
	old, current, gone := fillWithDeletes(src.RegistryClient, "eu.")
	b := newBroker(t)
	b.values("eu.orders", encoded(old, 2), encoded(current, 2, 2))
	b.values("eu.gone", encoded(gone, 2))
	f := b.fixture(src.URL, dst.URL, `topics: {include: ['eu\..*']}, schemas: {sync: true}`)
	if !imports {
		for _, s := range []model.SchemaStatus{f.pass(), f.pass()} {
			if err := Err(s); !model.IsRefused(err) || s.Missing != 3 || !strings.Contains(err.Error(), "schemas.rewrite_values") {
				t.Errorf("without rewriting: %+v", s)
			}
		}
		if s := f.check(); s.Missing != 3 {
			t.Errorf("the check without rewriting: %+v", s)
		}
		f = b.fixture(src.URL, dst.URL, `topics: {include: ['eu\..*']}, schemas: {sync: true, rewrite_values: ['.*']}`)
	}
	f.inSync(3)
	f.restart()
	if s := f.check(); Err(s) != nil || s.InRecords != 3 {
		t.Errorf("the check after the sync: %+v", s)
	}
	wantBody(t, dst, "/subjects/eu.orders-value/versions", "[2]")
	for id, topic := range map[int32]string{old: "eu.orders", current: "eu.orders", gone: "eu.gone"} {
		want, _ := src.ByID(id)
		if got, _ := dst.ByID(f.targetsID(topic, id)); got.Schema != want.Schema {
			t.Errorf("schema %d is %+v on the target, want %+v", id, got, want)
		}
	}
}

//lockstep:race
func TestSync_EachRegistryAsSourceAndTarget(t *testing.T) {
	t.Parallel()
	for _, flavour := range flavours {
		t.Run(cmp.Or(string(flavour), "Confluent"), func(t *testing.T) {
			t.Parallel()
			asSource(t, kafkatest.NewRegistry(t, kafkatest.RegistryOptions{Flavour: flavour}).RegistryClient)
			asTarget(t, kafkatest.NewRegistry(t, kafkatest.RegistryOptions{Flavour: flavour}).RegistryClient, flavour == kafkatest.Confluent)
		})
	}
}

//lockstep:race
func TestSync_FollowsTheNumbersOfATargetThatIgnoresImports(t *testing.T) {
	t.Parallel()
	src, dst := registries(t, kafkatest.RegistryOptions{Flavour: kafkatest.Apicurio3})
	fillShop(src.RegistryClient)
	src.Must("DELETE", "/subjects/z%2Fmoney-types/versions/1", "")
	src.Must("DELETE", "/subjects/z%2Fmoney-types/versions/1?permanent=true", "")
	newFixture(t, src.URL, dst.URL, rewriting).inSync(7)
	if got, _ := dst.Version("dr.users-value", 1); len(got.References) != 1 || got.References[0].Version != 1 {
		t.Errorf("the copy is %+v, want a reference to version 1", got)
	}
}

func TestList_HasSoftDeletedVersionsAndAllPages(t *testing.T) {
	t.Parallel()
	for _, flavour := range flavours {
		src := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{Flavour: flavour, PageLimit: 2})
		subjects := map[bool]int{true: 1001, false: 5}[flavour == kafkatest.Apicurio3]
		for i := range subjects {
			src.Register(fmt.Sprint("s", i), avro("A", nil))
		}
		src.Register("s0", avro("A", []string{"x"}))
		src.Must("DELETE", "/subjects/s0/versions/1", "")
		all, err := newFixture(t, src.URL, "http://b", keeping).src.list(t.Context())
		if err != nil || len(all) != subjects+1 || !all[0].deleted || all[0].hidden() || all[1].deleted {
			t.Errorf("%s: %d versions, %v; the first are %+v", flavour, len(all), err, all[:min(2, len(all))])
		}
	}
}

// garbled returns the URL of a proxy of a registry, and a function that has it replace the responses to matching requests.
func garbled(t *testing.T, registry string) (string, func(pattern string, status int, body string)) {
	target, _ := url.Parse(registry)
	proxy := httputil.NewSingleHostReverseProxy(target)
	var replace atomic.Pointer[func(http.ResponseWriter, *http.Request) bool]
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if f := replace.Load(); f == nil || !(*f)(w, r) {
			proxy.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL, func(pattern string, status int, body string) {
		f := func(w http.ResponseWriter, r *http.Request) bool {
			matches := regexp.MustCompile(pattern).MatchString(r.URL.Path)
			if matches {
				w.WriteHeader(status)
				_, _ = fmt.Fprint(w, body) // the client may have gone
			}
			return matches
		}
		replace.Store(&f)
	}
}

func TestSync_AResponseThatIsNotUnderstoodIsNotAnEmptyRegistry(t *testing.T) {
	t.Parallel()
	type response struct {
		path   string
		status int
		body   string
	}
	responses := []response{{"^/subjects$", 200, "[]"}, {"^/subjects$", 200, `[""]`}, {"", 200, "[]"}, {"", 401, ""}, {"", 404, "<html>"}, {"", 302, ""}}
	for _, path := range []string{"^/subjects$", "^/schemas$", "^/schemas/ids/"} {
		for _, body := range []string{"null", "{}", "<html>Log in</html>", "", "[{}]", "[null]", `{"error_code":40401}`} {
			responses = append(responses, response{path, 200, body})
		}
	}
	b := newBroker(t)
	b.values("prod.a", encoded(10))
	for _, side := range []string{"source", "target"} {
		src, dst := registries(t, kafkatest.RegistryOptions{})
		src.Register("prod.a-value", avro("A", nil))
		urls := map[string]string{"source": src.URL, "target": dst.URL}
		proxy, garble := garbled(t, urls[side])
		urls[side] = proxy
		f := b.fixture(urls["source"], urls["target"], keeping)
		f.inSync(1)
		for _, r := range responses {
			garble(r.path, r.status, r.body)
			for by, s := range map[string]model.SchemaStatus{"check": f.check(), "sync": f.pass()} {
				if s.Unknown == "" && s.Missing == 0 || Err(s) == nil {
					t.Errorf("the %s after %v from the %s: %+v", by, r, side, s)
				}
			}
			garble("^$", 0, "")
			if s := f.inSync(1); s.Unknown != "" {
				t.Fatalf("after %v has ended: %+v", r, s)
			}
		}
	}
}

func TestCheck_AnOutageKeepsWhatWasNotUnderstood(t *testing.T) {
	t.Parallel()
	src, dst := registries(t, kafkatest.RegistryOptions{})
	proxy, garble := garbled(t, src.URL)
	f := newFixture(t, proxy, dst.URL, keeping)
	f.inSync(0)
	garble("", 503, "")
	if s := f.check(); s.Unknown != "" || s.Error == "" {
		t.Errorf("an outage: %+v", s)
	}
	garble("", 200, "null")
	f.pass()
	garble("", 503, "")
	if s := f.check(); s.Unknown == "" {
		t.Errorf("an outage after a response that was not understood: %+v", s)
	}
}

//lockstep:race
func TestSync_ALongOutageOfTheTargetIsUnknown(t *testing.T) {
	t.Parallel()
	src, dst := registries(t, kafkatest.RegistryOptions{})
	f := newFixture(t, src.URL, dst.URL, keeping)
	f.inSync(0)
	dst.SetDown(true)
	for _, long := range []bool{false, true} {
		ctx, cancel := context.WithTimeout(t.Context(), shortDeadline) // which rules out retries
		if s := f.Sync(ctx, f.link, nil); s.Error == "" || (s.Unknown != "") != long {
			t.Errorf("long %t: %+v", long, s)
		}
		cancel()
		f.targetListed = f.targetListed.Add(-time.Hour)
	}
}

//lockstep:race
func TestSync_ReadsTheSubjectsThatTheListOfSchemasLacks(t *testing.T) {
	t.Parallel()
	src, dst := registries(t, kafkatest.RegistryOptions{})
	fillShop(src.RegistryClient)
	proxy, garble := garbled(t, src.URL)
	garble("^/schemas$", 200, "[]")
	f := newFixture(t, proxy, dst.URL, keeping)
	f.inSync(8)
	for _, body := range []string{"[]", "[0]", "null"} {
		if garble("^/schemas$|/versions$", 200, body); f.check().Unknown == "" {
			t.Errorf("versions %s: %+v", body, f.check())
		}
	}
}

// fillContexts gives two contexts the same ids for different schemas.
func fillContexts(src kafkatest.RegistryClient) {
	for prefix, topic := range map[string]string{"": "euros", ":.us:": "dollars"} {
		src.Register(prefix+"prod.money-value", avro("Money", []string{topic}))
		src.Register(prefix+"prod."+topic+"-value", avro("Order", nil, ref("Money", "prod.money-value", 1)))
	}
}

//lockstep:race
func TestSync_CopiesEveryContext(t *testing.T) {
	t.Parallel()
	src, dst := registries(t, kafkatest.RegistryOptions{})
	fillContexts(src.RegistryClient)
	src.Register(":.eu:shop.Wallet", avro("Wallet", nil, ref("Money", ":.us:prod.money-value", 1)))
	b := newBroker(t)
	b.values("prod.euros", encoded(11, 2))
	b.values("prod.dollars", encoded(11, 2))
	f := b.fixture(src.URL, dst.URL, keeping)
	if s := f.inSync(5); s.InRecords != 2 || s.OtherIDs != 0 {
		t.Errorf("status %+v", s)
	}
	wantBody(t, dst.RegistryClient, "/subjects", `[":.eu:shop.Wallet",":.us:dr.dollars-value",":.us:dr.money-value","dr.euros-value","dr.money-value"]`)
	for subject, want := range map[string]string{":.us:dr.dollars-value": "dr.money-value", ":.eu:shop.Wallet": ":.us:dr.money-value"} {
		if got, _ := dst.Version(subject, 1); got.References[0].Subject != want {
			t.Errorf("%s refers to %+v, want %s", subject, got.References, want)
		}
	}
	src.Register(":.us:prod.dollars-key", avro("Key", nil))
	if first, second := f.HasNew(t.Context()), f.HasNew(t.Context()); first == second {
		t.Errorf("HasNew is %t twice after one new schema in one of two contexts", first)
	}
	f.inSync(6)

	// The target's consumers find this one first.
	dst.Must("PUT", "/mode/dr.dollars-value", `{"mode":"IMPORT"}`)
	same, _ := dst.Version("dr.euros-value", 1)
	dst.Register("dr.dollars-value", same)
	if s := f.check(); s.Missing != 1 || !strings.Contains(s.Problems[0].Detail, "another schema") || s.Problems[0].Topic != "prod.dollars" {
		t.Errorf("with the same text but other references in the default context: %+v", s)
	}
}

func TestSync_RefusesContextsThatTheTargetCannotTake(t *testing.T) {
	t.Parallel()
	src := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{})
	src.Register(":.us:prod.a-value", avro("A", nil))
	for _, flavour := range flavours {
		dst := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{Flavour: flavour, FirstID: 50})
		target, why := dst.URL, "has no contexts"
		if flavour == kafkatest.Confluent {
			target, why = dst.URL+"/contexts/.staging", "names the one context .staging"
		}
		f := newFixture(t, src.URL, target, keeping)
		for _, s := range []model.SchemaStatus{f.Preview(t.Context(), f.link, nil), f.pass()} {
			if err := Err(s); !model.IsRefused(err) || !strings.Contains(err.Error(), why) || !strings.Contains(err.Error(), "ends in /contexts/.us") {
				t.Errorf("%s: %v", flavour, err)
			}
		}
		wantBody(t, dst.RegistryClient, "/subjects", "[]")

		// Both remedies work.
		newFixture(t, src.URL, target, renaming+`schemas: {sync: true, exclude: [':\.us:.*']}`).inSync(0)
		f = newFixture(t, src.URL+"/contexts/.us", target, rewriting)
		f.inSync(1)
		if r, err := f.rewrite("prod.a", 1); err != nil || bytes.Equal(r.Value, framed(50)) == (flavour == kafkatest.Confluent) {
			t.Errorf("%s: value %x, %v", flavour, r.Value, err)
		}
	}
}

//lockstep:race
func TestSync_BetweenContextsInURLs(t *testing.T) {
	t.Parallel()
	src, dst := registries(t, kafkatest.RegistryOptions{FirstID: 10})
	fillContexts(src.RegistryClient)
	src.Must("PUT", "/config/:.us:prod.dollars-value", `{"compatibility":"FULL"}`)
	dst.Register("dr.dollars-value", avro("Theirs", nil))
	b := newBroker(t)
	b.values("prod.dollars", encoded(11, 2))
	f := b.fixture(src.URL+"/contexts/.us", dst.URL+"/contexts/.staging/", keeping)
	f.inSync(2)
	if f.restart(); f.inSync(2).InRecords != 1 {
		t.Errorf("status %+v", f.Stored())
	}
	wantBody(t, dst.RegistryClient, "/subjects", `[":.staging:dr.dollars-value",":.staging:dr.money-value","dr.dollars-value"]`)
	wantBody(t, dst.RegistryClient, "/config/:.staging:dr.dollars-value", `{"compatibilityLevel":"FULL"}`)

	// One registry for both, whose copies are not copied again.
	both := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{})
	both.Register("prod.a-value", avro("A", nil))
	f = b.fixture(both.URL, both.URL+"/contexts/.staging", `topics: {include: ['prod.*']}, schemas: {sync: true}`)
	f.inSync(1)
	f.inSync(1)
	wantBody(t, both.RegistryClient, "/subjects", `[":.staging:prod.a-value","prod.a-value"]`)
}
