package schemas

import (
	"strings"
	"testing"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

func TestSync_WithoutTheSourcesRegistryRecordsShowNewerSchemas(t *testing.T) {
	t.Parallel()
	src, dst := registries(t, kafkatest.RegistryOptions{})
	removed := src.Register("other-value", avro("Other", nil))
	first := src.Register("prod.a-value", avro("A", nil))
	proxy, garble := garbled(t, src.URL)
	b := newBroker(t)
	b.values("prod.a", encoded(first))
	f := b.fixture(proxy, dst.URL, keeping)
	f.inSync(1)
	wantMissing := func(when string, want int) {
		t.Helper()
		for by, s := range map[string]model.SchemaStatus{"check": f.check(), "sync": f.pass()} {
			if s.Missing != want || len(s.Problems) != want || s.Error == "" {
				t.Fatalf("the %s %s: %+v, want %d missing", by, when, s, want)
			}
		}
	}

	garble("", 401, "")
	b.values("prod.a", encoded(first), encoded(removed), encoded(1<<30, 2))
	b.values("prod.binary", encoded(first+1, 2))
	f.restart()
	wantMissing("with known ids, an old one and binary data", 0)

	second := src.Register("prod.a-value", avro("A", []string{"a"}))
	b.values("prod.a", encoded(second, 2))
	wantMissing("with a newer id", 1)
	f.restart()
	wantMissing("after a restart", 1)
	if p := f.Stored().Problems[0]; p.ID != second || p.Topic != "prod.a" {
		t.Errorf("the problem is %+v", p)
	}

	garble("^$", 401, "")
	f.inSync(3) // with the old id, which a record has
}

//lockstep:race
func TestSync_AContextThatTheTargetCannotTakeIsRefusedOnlyIfNeeded(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		subject, keys    string
		used, referenced bool
		refused          int
	}{
		"another team's":           {subject: ":.us:shop.Wallet"},
		"a twin of a topic's":      {subject: ":.us:prod.a-value"},
		"a topic's only one":       {subject: ":.us:prod.b-value", refused: 1},
		"in a record":              {subject: ":.us:shop.Wallet", used: true, refused: 1},
		"referenced":               {subject: ":.us:shop.Wallet", referenced: true, refused: 2},
		"named by schemas.include": {subject: ":.us:shop.Wallet", keys: `, include: [':\.us:shop.*']`, refused: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			src, dst := registries(t, kafkatest.RegistryOptions{Flavour: kafkatest.Confluent})
			src.Register("prod.a-value", avro("A", nil))
			src.Register(":.us:prod.a-key", avro("Key", nil))
			src.Register("prod.a-key", avro("Key", nil))
			src.Register(":.us:prod.a-key", avro("Key", []string{"k"}))
			id := src.Register(c.subject, avro("Wallet", []string{"w"}))
			b := newBroker(t)
			b.values("prod.a", []byte("text"))
			if c.used {
				b.values("prod.c", encoded(id, 2))
			}
			if c.referenced {
				src.Register("prod.c-value", avro("C", nil, ref("Wallet", c.subject, 1)))
			}
			f := b.fixture(src.URL, dst.URL+"/contexts/.standby", renaming+`schemas: {sync: true`+c.keys+`}`)
			for _, s := range []model.SchemaStatus{f.Preview(t.Context(), f.link, nil), f.pass()} {
				warned := len(s.Warnings) == 1 && strings.Contains(s.Warnings[0], ":.us:prod.a-key")
				if s.Error != "" || (s.Refused > 0) != (c.refused > 0) || !warned || strings.Contains(s.Warnings[0], c.subject) != (c.refused == 0 || c.used) {
					t.Errorf("status %+v", s)
				}
			}
			f.restart()
			f.Sampling(nil)
			if s := f.pass(); s.Missing != c.refused || c.refused > 0 && !strings.Contains(Err(s).Error(), "ends in /contexts/.us") {
				t.Errorf("%d versions are missing, want %d: %+v", s.Missing, c.refused, s.Problems)
			}
		})
	}
}

//lockstep:race
func TestSync_WithoutTheSourcesRegistryNewerSchemasNeedNoSubjectOfTheTopic(t *testing.T) {
	t.Parallel()
	src, dst := registries(t, kafkatest.RegistryOptions{})
	proxy, garble := garbled(t, src.URL)
	b := newBroker(t)
	b.values("prod.a", encoded(src.Register("shop.A", avro("A", []string{"a"})), 2))
	f := b.fixture(proxy, dst.URL, keeping)
	f.inSync(1)
	garble("", 401, "")
	b.values("prod.a", encoded(src.Register("shop.B", avro("B", []string{"b"})), 2))
	running := f.pass()
	f.restart()
	for by, s := range map[string]model.SchemaStatus{"the running sync": running, "a check": f.check()} {
		if s.Missing != 1 {
			t.Errorf("%s: %+v", by, s)
		}
	}
}

func TestCheck_WithoutTheSourcesRegistryTheTargetLosesASchemaAndGetsItBack(t *testing.T) {
	t.Parallel()
	src, dst := registries(t, kafkatest.RegistryOptions{})
	proxy, garble := garbled(t, src.URL)
	schema := avro("A", nil)
	schema.ID = int(src.Register("prod.a-value", schema))
	dst.Must("PUT", "/mode", `{"mode":"IMPORT"}`)
	dst.Register("prod.a-value", schema)
	b := newBroker(t)
	b.values("prod.a", encoded(int32(schema.ID)))
	f := b.fixture(proxy, dst.URL, unsynced)
	if s := f.pass(); Err(s) != nil || s.InRecords != 1 {
		t.Fatalf("status %+v", s)
	}

	garble("", 401, "")
	dst.Must("DELETE", "/subjects/prod.a-value", "")
	dst.Must("DELETE", "/subjects/prod.a-value?permanent=true", "")
	running := f.Syncer
	f.restart()
	if s := f.check(); s.Missing == 0 {
		t.Errorf("the check of another process: %+v", s)
	}
	f.Syncer = running
	if s := f.pass(); s.Missing != 1 {
		t.Errorf("the running check: %+v", s)
	}
	dst.Register("prod.a-value", schema)
	if s := f.pass(); s.Missing != 0 || len(s.Problems) != 0 {
		t.Errorf("after an import: %+v", s)
	}
}

// A failover of one topic counts only the problems that name it.
func TestSync_WithoutTheSourcesRegistryEachTopicOfANewerSchemaIsNamed(t *testing.T) {
	t.Parallel()
	src, dst := registries(t, kafkatest.RegistryOptions{})
	proxy, garble := garbled(t, src.URL)
	b := newBroker(t)
	topics := []string{"prod.a", "prod.b"}
	for _, topic := range topics {
		b.values(topic, encoded(src.Register(topic+"-value", avro("A", nil))))
	}
	f := b.fixture(proxy, dst.URL, keeping)
	f.inSync(2)
	garble("", 401, "")
	for _, topic := range topics {
		b.values(topic, encoded(src.Register(topic+"-value", avro("A", []string{"a"})), 2))
	}
	if s := f.pass(); len(s.Problems) != 2 || s.Problems[0].ID != s.Problems[1].ID || s.Problems[0].Topic == s.Problems[1].Topic {
		t.Errorf("status %+v", s)
	}
}
