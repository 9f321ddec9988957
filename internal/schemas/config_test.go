package schemas

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"lockstep/internal/test/kafkatest"
)

// wantConfig compares the configs that apply to a subject prod.NAME of the source and to its copy.
func wantConfig(t *testing.T, src, dst *kafkatest.Registry, subject string) {
	t.Helper()
	path := "/config/" + subject + "?defaultToGlobal=true"
	wantBody(t, dst.RegistryClient, strings.Replace(path, "prod.", "dr.", 1), src.Must("GET", path, ""))
}

func lookUpBody(s kafkatest.RegistrySchema) string {
	body, _ := json.Marshal(s)
	return string(body)
}

//lockstep:race
func TestSync_CopiesWholeConfigs(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{RuleSets: true}), kafkatest.NewRegistry(t, kafkatest.RegistryOptions{RuleSets: true})
	src.Must("PUT", "/config", `{"compatibility":"FULL","normalize":true}`)
	src.Must("PUT", "/config/:.team:", `{"compatibility":"FORWARD","validateFields":true}`)
	src.Must("PUT", "/config/prod.own-value", `{"compatibilityGroup":"major","defaultRuleSet":{"domainRules":[{"name":"r"}]},"future":[12345678901234567890]}`)
	subjects := []string{"prod.a-value", "prod.own-value", ":.team:prod.a-value"}
	for _, subject := range subjects {
		src.Register(subject, avro("A", nil))
	}
	f := newFixture(t, src.URL, dst.URL, keeping)
	check := func() {
		t.Helper()
		f.inSync(3)
		for _, subject := range subjects {
			wantConfig(t, src, dst, subject)
		}
		dst.TakeRequests()
		if f.inSync(3); len(writes(dst.TakeRequests())) > 0 {
			t.Error("a sync without changes wrote to the target")
		}
	}
	check()
	dst.Must("POST", "/subjects/dr.a-value", lookUpBody(avro("A", nil))) // as a producer with auto.register.schemas=false
	wantBody(t, dst.RegistryClient, "/config", `{"compatibilityLevel":"BACKWARD"}`)

	src.Must("DELETE", "/config/prod.own-value", "")
	src.Must("DELETE", "/config/:.team:", "")
	src.Must("PUT", "/config/prod.a-value", `{"compatibility":"NONE"}`)
	check()
}

//lockstep:race
func TestSync_CopiesAliases(t *testing.T) {
	t.Parallel()
	src, dst := registries(t, kafkatest.RegistryOptions{})
	for _, subject := range []string{"prod.a-value", "other-value", ":.team:prod.a-value"} {
		src.Register(subject, avro("A", nil))
	}
	for alias, subject := range map[string]string{"prod.b-value": "prod.a-value", "prod.c-value": "other-value", "unselected-value": "prod.a-value",
		":.team:prod.b-value": "prod.a-value"} {
		src.Must("PUT", "/config/"+alias, `{"alias":"`+subject+`"}`)
	}
	f := newFixture(t, src.URL, dst.URL, keeping)
	f.inSync(3)
	for alias, want := range map[string]string{"dr.b-value": "dr.a-value", "dr.c-value": "other-value", ":.team:dr.b-value": ":.team:dr.a-value", "unselected-value": ""} {
		if got, _ := dst.Version(alias, -1); got.Subject != want {
			t.Errorf("%s stands for %q, want %q", alias, got.Subject, want)
		}
	}

	// After its topic's failover, an alias belongs to the target.
	dst.Must("DELETE", "/config/dr.b-value", "")
	if f.Sync(t.Context(), f.link, map[string]bool{"prod.b": true}); strings.Contains(dst.Must("GET", "/config/dr.b-value?defaultToGlobal=true", ""), "alias") {
		t.Error("the alias of a topic that has failed over is copied")
	}
	f.inSync(3)

	// One alias is removed, and one becomes a subject while Lockstep is stopped.
	src.Must("DELETE", "/config/prod.c-value", "")
	f.inSync(2)
	wantConfig(t, src, dst, "prod.c-value")
	src.Must("DELETE", "/config/prod.b-value", "")
	src.Register("prod.b-value", avro("B", nil))
	f.restart()
	f.inSync(3)
	if got, _ := dst.Version("dr.b-value", -1); got.Subject != "dr.b-value" || got.Schema != avro("B", nil).Schema {
		t.Errorf("the former alias has %+v", got)
	}
}

//lockstep:race
func TestSync_TheTargetsConfigAltersNoSchema(t *testing.T) {
	t.Parallel()
	const altering = `{"normalize":true,"overrideMetadata":{"properties":{"owner":"ops"}}}`
	for _, keys := range []string{keeping, rewriting} {
		src, dst := registries(t, kafkatest.RegistryOptions{ImmutableModes: keys != keeping})
		dst.Must("PUT", "/config", altering)
		f := newFixture(t, src.URL, dst.URL, keys)
		for i, change := range [][2]string{{}, {"PUT", altering}, {}, {"DELETE"}} {
			if change[0] != "" {
				src.Must(change[0], "/config/prod.a-value", change[1])
			}
			src.Register("prod.a-value", avro("A", []string{strings.Repeat("x", i+1)}))
			f.inSync(i + 1)
			want, _ := src.Version("prod.a-value", -1)
			if got, _ := dst.Version("dr.a-value", -1); got.Schema != want.Schema || !bytes.Equal(got.Metadata, want.Metadata) {
				t.Errorf("the copy is %+v, want %+v", got, want)
			}
			dst.Must("POST", "/subjects/dr.a-value", lookUpBody(want))
		}
	}
}

//lockstep:race
func TestSync_WarnsOfAConfigThatTheTargetDoesNotKeep(t *testing.T) {
	t.Parallel()
	for want, rejects := range map[string]bool{`ignores defaultRuleSet of subject "dr.a-value"`: false, "HTTP 422": true} {
		src, dst := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{RuleSets: true}), kafkatest.NewRegistry(t, kafkatest.RegistryOptions{})
		src.Register("prod.a-value", avro("A", nil))
		src.Must("PUT", "/config/prod.a-value", `{"compatibility":"FULL","defaultRuleSet":{"domainRules":[]}}`)
		dst.Intercept(func(r *http.Request) int {
			body, _ := io.ReadAll(r.Body)
			r.Body = io.NopCloser(bytes.NewReader(body))
			if rejects && bytes.Contains(body, []byte("RuleSet")) {
				return http.StatusUnprocessableEntity
			}
			return 0
		})
		f := newFixture(t, src.URL, dst.URL, keeping)
		for range 2 {
			if s := f.pass(); Err(s) != nil || len(s.Warnings) != 1 || !strings.Contains(s.Warnings[0], want) {
				t.Errorf("status %+v, want a warning with %s", s, want)
			}
		}
		wantBody(t, dst.RegistryClient, "/config/dr.a-value", `{"compatibilityLevel":"FULL"}`)
		src.Must("DELETE", "/config/prod.a-value", "")
		f.inSync(1)
	}
}

func FuzzSubjectConfig(f *testing.F) {
	f.Add(`{"compatibilityLevel":"FULL","normalize":false,"alias":null,"defaultMetadata":{"b":1,"a":[2]}}`)
	f.Fuzz(func(t *testing.T, text string) {
		var first, second subjectConfig
		if json.Unmarshal([]byte(text), &first) != nil {
			return
		}
		written, err := json.Marshal(first)
		if err != nil || json.Unmarshal(written, &second) != nil || len(first.differences(second)) > 0 {
			t.Errorf("%s is written as %s and read as %s: %v", text, written, second, err)
		}
	})
}
