package schemas

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"lockstep/config"
	"lockstep/internal/rules/format"
	"lockstep/internal/test/kafkatest"
	"lockstep/replicator/batch"
)

func protobuf(text string) kafkatest.RegistrySchema {
	return kafkatest.RegistrySchema{Type: format.TypeProtobuf, Schema: `syntax = "proto3"; ` + text}
}

// forbid rejects the requests whose path and query contain a text, unless that is empty.
func forbid(r *kafkatest.Registry, text string) {
	r.Intercept(func(req *http.Request) int {
		if text != "" && strings.Contains(req.URL.RequestURI(), text) {
			return http.StatusForbidden
		}
		return 0
	})
}

func TestOpenRules_MasksUnderTheSchemaOfTheRecordsContext(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ addr, url, forbidden, fails string }{
		"another context":                    {addr: ":.us:addr-value"},
		"the context in the URL":             {addr: ":.us:addr-value", url: "/contexts/.us"},
		"a record's name":                    {addr: "Addr"},
		"a record's name in that context":    {addr: ":.us:Addr", url: "/contexts/.us/"},
		"a forbidden subject":                {addr: "Addr", forbidden: "addr-value"},
		"a forbidden subject in the context": {addr: ":.us:Addr", url: "/contexts/.us", forbidden: "addr-value"},
		"a forbidden subject among contexts": {addr: ":.us:addr-value", forbidden: "addr-value", fails: `allow this user to read subject "addr-value"`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			src, dst := registries(t, kafkatest.RegistryOptions{})
			money := src.Register("money-value", protobuf("message Money { int64 c = 1; }"))
			addr := src.Register(c.addr, protobuf("message Addr { string street = 1; string city = 2; }"))
			forbid(src, c.forbidden)
			f := newFixture(t, src.URL+c.url, dst.URL, `purpose: staging, topics: {include: ['.*']}, rules: [
 {topics: [addr], format: protobuf, strict: true, allow: [key as any, value as any, headers as any], mask: [{field: value.street, with: remove}]}, {topics: [money], format: protobuf, strict: true, allow: [key as any, value as any, headers as any], mask: [{field: value.c, with: remove}]}]`)
			set, err := OpenRules(f.cfg, f.link)
			if err != nil {
				t.Fatal(err)
			}
			masked := func(name string, id int32, message string) (string, error) {
				topic, err := set.For(name, false)
				if err != nil {
					t.Fatal(err)
				}
				prefix := []byte{0, 0, 0, 0, byte(id), 0}
				r, _, err := topic.Apply(t.Context(), batch.Record{Value: append(prefix, message...)})
				return string(bytes.TrimPrefix(r.Value, prefix)), err
			}
			if c.url == "" { // first, so that its id is cached
				if got, err := masked("money", money, "\x08\x07"); got != "" || err != nil {
					t.Errorf("money becomes %q, %v", got, err)
				}
			}
			got, err := masked("addr", addr, "\x0a\x06Elm St\x12\x04Bonn")
			if c.fails == "" && got != "\x12\x04Bonn" || c.fails != "" && (isUnreadable(err) || !strings.Contains(fmt.Sprint(err), c.fails)) {
				t.Errorf("the address becomes %q, %v", got, err)
			}
		})
	}
}

// Both contexts have the same schema with the same id and GUID. They differ only in the reference of its reference.
//
//lockstep:race
func TestSchema_ReferencesAreThoseOfItsContext(t *testing.T) {
	t.Parallel()
	order := avro("Order", nil, ref("User", "user", 1))
	for name, c := range map[string]struct {
		opt kafkatest.RegistryOptions
		ref format.Ref
	}{
		"by id":             {ref: format.Ref{ID: 3}},
		"by id, before 8.0": {ref: format.Ref{ID: 3}, opt: kafkatest.RegistryOptions{Before8: true}},
		"by GUID":           {ref: format.Ref{GUID: order.GUID()}},
	} {
		src := kafkatest.NewRegistry(t, c.opt)
		for prefix, topic := range map[string]string{"": "euros", ":.us:": "dollars"} {
			src.Register(prefix+"money", avro("Money", []string{topic}))
			src.Register(prefix+"user", avro("User", nil, ref("Money", "money", 1)))
			src.Register(prefix+topic+"-value", order)
		}
		for url, topics := range map[string][]string{"": {"euros", "dollars"}, "/contexts/.us": {"dollars"}} {
			source := sourceOf(t, config.SchemaRegistry{URL: src.URL + url})
			for _, topic := range topics {
				c.ref.Subject = topic + "-value"
				if s, err := source.Schema(t.Context(), c.ref); err != nil || !strings.Contains(s.References[0].Schema.References[0].Schema.Text, topic) {
					t.Errorf("%s at %q: %s has another context's references, or %v", name, url, topic, err)
				}
			}
		}
	}
}

//lockstep:race
func TestSchema_WithoutTheVersionsOfItsID(t *testing.T) {
	t.Parallel()
	src := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{Before8: true})
	for prefix, topic := range map[string]string{"": "euros", ":.us:": "dollars"} {
		src.Register(prefix+"money", avro("Money", nil))
		src.Register(prefix+topic+"-value", avro(topic, nil, ref("Money", "money", 1)))
	}
	forbid(src, "/ids/2/versions")
	source := sourceOf(t, config.SchemaRegistry{URL: src.URL})
	if _, err := source.Schema(t.Context(), format.Ref{ID: 2, Subject: "euros-value"}); err != nil {
		t.Errorf("in the default context: %v", err)
	}
	if _, err := source.Schema(t.Context(), format.Ref{ID: 2, Subject: "dollars-value"}); err == nil || errors.Is(err, format.ErrUnknownSchema) {
		t.Errorf("in another context: %v, want a temporary error", err)
	}
}

func TestSchema_HasTheTagsOfItsMetadata(t *testing.T) {
	t.Parallel()
	src, user := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{}), avro("User", []string{"age"})
	untagged := src.Register("users-value", user)
	user.Metadata = []byte(`{"tags":{"**.age":["PII"]},"properties":{"owner":"shop"}}`)
	tagged, source := src.Register("users-value", user), sourceOf(t, config.SchemaRegistry{URL: src.URL})
	for ref, want := range map[format.Ref][]string{{ID: untagged}: nil, {ID: tagged}: {"PII"}, {GUID: user.GUID()}: {"PII"}} {
		if s, err := source.Schema(t.Context(), ref); err != nil || !slices.Equal(s.Tags["**.age"], want) {
			t.Errorf("%v: %+v, %v", ref, s, err)
		}
	}
	if _, err := source.Schema(t.Context(), format.Ref{GUID: [16]byte{1}}); !errors.Is(err, format.ErrUnknownSchema) {
		t.Errorf("an unknown GUID: %v", err)
	}
}

func TestSchema_IsHeldOnceForManyTopics(t *testing.T) {
	t.Parallel()
	const topics = 3000
	src := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{})
	src.Register("large", avro("Large", []string{strings.Repeat("a", 2*schemaCacheBytes/topics)}))
	id := src.Register("shop.Order", avro("Order", nil, ref("Large", "large", 1)))
	source, distinct := sourceOf(t, config.SchemaRegistry{URL: src.URL}), map[*format.Schema]bool{}
	cachedOnly, cancel := context.WithCancel(t.Context())
	cancel()
	for _, ctx := range []context.Context{t.Context(), cachedOnly} {
		for i := range topics {
			s, err := source.Schema(ctx, format.Ref{ID: id, Subject: fmt.Sprint(i, "-value")})
			if err != nil {
				t.Fatal(err)
			}
			distinct[s] = true
		}
	}
	if n := len(src.TakeRequests()); n != topics+1 || len(distinct) != 1 {
		t.Errorf("%d requests gave %d schemas", n, len(distinct))
	}
}

//lockstep:race
func TestSchema_IsReadAgainAfterItsEviction(t *testing.T) {
	t.Parallel()
	src := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{})
	source := sourceOf(t, config.SchemaRegistry{URL: src.URL})
	source.schemas.limit = 1
	for _, name := range []string{"First", "Second", "First"} {
		if s, err := source.Schema(t.Context(), format.Ref{ID: src.Register(name, avro(name, nil))}); err != nil || !strings.Contains(s.Text, name) {
			t.Errorf("%s: %+v, %v", name, s, err)
		}
	}
}

//lockstep:race
func TestRewrite_RejectsTheIDOfAnotherContext(t *testing.T) {
	t.Parallel()
	src, dst := registries(t, kafkatest.RegistryOptions{ImmutableModes: true})
	src.Register("prod.money-value", avro("Money", nil))
	ids := map[string]int32{
		"prod.addr":   src.Register(":.us:prod.addr-value", avro("Addr", nil)), // Money's id
		"prod.orders": src.Register(":.us:prod.orders-key", avro("Key", nil)),  // one that the default context lacks
	}
	f := newFixture(t, src.URL, dst.URL, rewriting)
	if s := f.pass(); s.Versions != 3 || s.Refused != 2 || !strings.Contains(s.Problems[0].Remedy, "ends in /contexts/.us") {
		t.Errorf("status %+v, want both versions of the context refused", s)
	}
	for topic, id := range ids {
		if r, err := f.rewrite(topic, id); err == nil || !strings.Contains(err.Error(), "not in the default context") {
			t.Errorf("%s: value %x, %v", topic, r.Value, err)
		}
	}
}
