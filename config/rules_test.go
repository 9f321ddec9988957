package config

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const (
	maskKey   = "hunter2-hunter2-hunter2"
	rulesBase = `
clusters:
  prod: {brokers: ["a:1"]}
  staging: {brokers: ["b:1"]}
links:
  - name: staging
    purpose: staging
    source: prod
    target: staging
    topics: {include: ['prod\..*']}
    mask_key: env:MASK_KEY
    unmasked: ['prod\.catalog', 'prod\.users']
    rules:
      - topics: ['prod\.users']
        format: json
        keep: 'value.country == "DE"'
        sample: 0.1
        on_error: drop
        mask:
          - {field: value.email, with: hash}
          - {field: "value.cards[*].no", with: remove}
        strict: true
      - topics: ['prod\.u.*']
        keep: |
          value.a == 1 &&
            value.b == 2
        strict: true
        allow: [value.id]
        mask:
          - {field: value.a, with: constant, value: 0}
          - {field: value.b, with: constant, value: true}
          - {field: value.c, with: constant, value: ""}
          - {field: value.d, with: last, n: 4}
`
)

func loadRules(text string, env ...string) (*Config, error) {
	return Load(Source{File: "lockstep.yaml", Text: []byte(text), Env: append(env, "MASK_KEY="+maskKey)})
}

func mustLoadRules(t *testing.T, text string, env ...string) *Config {
	t.Helper()
	c, err := loadRules(text, env...)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestLoad_Rules(t *testing.T) {
	t.Parallel()
	want := []Rule{
		{Topics: []string{`prod\.users`}, Format: "json", Keep: `value.country == "DE"`, Sample: 0.1, OnError: "drop", Allow: []string{}, SampleBy: []string{}, Strict: true,
			Mask: []Mask{{Field: "value.email", With: "hash"}, {Field: "value.cards[*].no", With: "remove"}}},
		{Topics: []string{`prod\.u.*`}, Format: "json", Keep: "value.a == 1 &&\n  value.b == 2\n", Sample: 1, OnError: "stop", Allow: []string{"value.id"}, SampleBy: []string{}, Strict: true,
			Mask: []Mask{{Field: "value.a", With: "constant", Value: "0"}, {Field: "value.b", With: "constant", Value: "true"},
				{Field: "value.c", With: "constant"}, {Field: "value.d", With: "last", N: 4}}},
	}
	if diff := cmp.Diff(want, mustLoadRules(t, rulesBase).Links[0].Rules); diff != "" {
		t.Errorf("rules (-want +got):\n%s", diff)
	}
}

func TestLoad_RulesFromVariables(t *testing.T) {
	t.Parallel()
	const first = "LOCKSTEP_LINKS__STAGING__RULES__0__"
	r := mustLoadRules(t, rulesBase, first+"SAMPLE=0.5", first+"MASK__2__FIELD=value.x", first+"MASK__2__WITH=remove").Links[0].Rules[0]
	if r.Sample != 0.5 || len(r.Mask) != 3 || r.Mask[2] != (Mask{Field: "value.x", With: "remove"}) {
		t.Errorf("rule = %+v", r)
	}
	for variable, want := range map[string]string{
		first + "MASK__3__WITH=remove":                  "links[0].rules[0].mask[3]: is too high a number; allowed: 0 to 1, or 2 for one entry more",
		"LOCKSTEP_LINKS__0__RULES__STAGING__SAMPLE=0.5": `"staging" is not a number`,
		first + "SAMPLE=0":                              `"0" is out of range`,
		first + "SAMPLE=NaN":                            `"NaN" is not a number`,
	} {
		if _, err := loadRules(rulesBase, variable); err == nil || len(asErrors(t, err).Faults) != 1 || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v\nwant one fault with %s", variable, err, want)
		}
	}
}

func TestLink_WithRulesFailsClosed(t *testing.T) {
	t.Parallel()
	head, _, _ := strings.Cut(rulesBase, "    rules:")
	for name, text := range map[string]string{"rules": rulesBase, "none": head, "empty": head + "    rules: []\n", "null": head + "    rules:\n"} {
		link := mustLoadRules(t, text).Links[0]
		if by, why := link.Excludes("prod.payments"); by != ExcludedNoRule || !strings.Contains(why, "unmasked") {
			t.Errorf("%s: a topic without a rule is excluded by %v: %s", name, by, why)
		}
		if ok, why := link.Selects("prod.catalog"); !ok || !link.Unchanged("prod.catalog") {
			t.Errorf("%s: an unmasked topic is not copied unchanged: %s", name, why)
		}
	}
	link := mustLoadRules(t, rulesBase).Links[0]
	if r, ok := link.RuleFor("prod.users"); !ok || r.Sample != 0.1 || link.Unchanged("prod.users") {
		t.Errorf("the first rule does not take precedence over the second and over unmasked: %+v", r)
	}
	link.Rules = link.Rules[:1]
	if ok, _ := link.Selects("prod.uploads"); ok {
		t.Error("a topic is selected by a rule that was removed")
	}
	link.MirrorMaker, link.Topics.Rename = MirrorMaker{Topics: true, Policy: PolicyDefault, Separator: "."}, "prod.{topic}"
	if link.CopiesHeartbeats("prod.app.heartbeats") {
		t.Error("a topic without a rule is copied as heartbeats")
	}
}

func TestLoad_RulesPastTheirLimits(t *testing.T) {
	t.Parallel()
	for more, want := range map[string]string{
		strings.Repeat("          - {field: value.x, with: remove}\n", maxMasks):                   "rules[1].mask: has more than the limit of 200",
		"      - {topics: [a], allow: [" + strings.Repeat("value.x, ", maxAllowed) + "value.y]}\n": "rules[2].allow: has more than the limit of 1000",
		strings.Repeat("      - {topics: [a], sample: 0.5}\n", maxEntries):                         "rules: has more than the limit of 1000",
	} {
		if _, err := loadRules(rulesBase + more); err == nil || len(asErrors(t, err).Faults) != 1 || !strings.Contains(err.Error(), want) {
			t.Errorf("%v\nwant one fault with %s", err, want)
		}
	}
}

// Without quotes, YAML would drop the "!" and keep exactly the records that should be left out.
func TestLoad_KeepWithUnquotedNegation(t *testing.T) {
	t.Parallel()
	with := func(keep string) string { return strings.Replace(rulesBase, `'value.country == "DE"'`, keep, 1) }
	for _, keep := range []string{"! value.private", "!value.private", "!has(value.a)"} {
		if _, err := loadRules(with(keep)); err == nil || !strings.Contains(err.Error(), "lockstep.yaml:16: links[0].rules[0].keep: starts with !") {
			t.Errorf("%s: %v", keep, err)
		}
	}
	if got := mustLoadRules(t, with("'! value.private'")).Links[0].Rules[0].Keep; got != "! value.private" {
		t.Errorf("keep = %q", got)
	}
}

func TestDiff_Rules(t *testing.T) {
	t.Parallel()
	base := mustLoadRules(t, rulesBase)
	if again := mustLoadRules(t, rulesBase); !base.Links[0].Equal(again.Links[0]) || len(Diff(base, again)) > 0 {
		t.Error("the same rules differ")
	}
	for _, c := range []struct {
		from, to, key string
		shared        bool
	}{
		{"n: 4", "n: 3", "rules", true}, {"sample: 0.1", "sample: 0.2", "rules", true}, {"catalog", "prices", "unmasked", true},
		{"env:MASK_KEY", maskKey, "mask_key", false},
	} {
		next := mustLoadRules(t, strings.Replace(rulesBase, c.from, c.to, 1))
		changes := Diff(base, next)
		if len(changes) != 1 || changes[0].Key != "links[staging]."+c.key || changes[0].Reload != ReloadLive || base.Links[0].Equal(next.Links[0]) {
			t.Errorf("%s: changes %v", c.to, changes)
		}
		if differs := Fingerprint(base.Digest()) != Fingerprint(next.Digest()); differs != c.shared {
			t.Errorf("%s: the digests differ: %v", c.to, differs)
		}
		var out bytes.Buffer
		fmt.Fprintf(&out, "%v %+v %#v", changes, next, next.Links[0])
		if err := errors.Join(next.WriteYAML(&out), json.NewEncoder(&out).Encode(next)); err != nil || strings.Contains(out.String(), "hunter2") {
			t.Errorf("the key is shown (%v):\n%s", err, &out)
		}
	}
	changes := Diff(loadText(t, diffBase), loadText(t, strings.Replace(diffBase, "name: dr,", "name: dr, purpose: staging,", 1)))
	if len(changes) == 0 || changes[0].Key != "links[dr].purpose" || changes[0].Reload != ReloadLink {
		t.Errorf("another purpose: %v", changes)
	}
}

func TestDigest_HasNoKeyOfStagingForAStandby(t *testing.T) {
	t.Parallel()
	for key := range loadText(t, diffBase).Digest() {
		if _, last, _ := strings.Cut(key, "]."); slices.Contains([]string{"purpose", "mask_key", "unmasked", "rules"}, last) {
			t.Errorf("older nodes would see a conflict in %s", key)
		}
	}
}

func TestLink_SelectionWarningsAboutRules(t *testing.T) {
	t.Parallel()
	link := mustLoadRules(t, rulesBase).Links[0]
	for topics, want := range map[string][]string{
		"prod.users prod.uploads prod.catalog other": nil,
		"prod.users prod.uploads prod.payments":      {"not copied, because neither a rule nor unmasked matches: prod.payments"},
		"prod.user":                                  {`rules[0].topics "prod\\.users" matches no selected topic: there is a topic "prod.user"`},
		"prod.users":                                 {`rules[1].topics "prod\\.u.*" has no effect: only the first matching rule applies, which for "prod.users" is rules[0]`},
	} {
		if got := link.SelectionWarnings(strings.Fields(topics)); !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", topics, got, want)
		}
	}
}

func TestLoad_StagingIsNotTrimmedByDefault(t *testing.T) {
	t.Parallel()
	byDefault, asked := mustLoadRules(t, rulesBase), mustLoadRules(t, rulesBase, "LOCKSTEP_LINKS__0__CONFIGS__RETENTION=open")
	if a, b := byDefault.Links[0].Configs.Retention, asked.Links[0].Configs.Retention; a != "source" || b != "open" {
		t.Errorf("configs.retention is %s by default, and %s if set to open", a, b)
	}
}

// Nodes of different versions share lanes only if their digests are equal.
func TestDigest_OfMasksWithoutTagOrOptionalIsAsReleased(t *testing.T) {
	t.Parallel()
	const released = "1c5eb2102fca"
	for keys, same := range map[string]bool{"field: value.email": true, "field: value.email, optional: false": true, "field: value.email, optional: true": false, "tag: PII": false} {
		text := strings.NewReplacer("field: value.email", keys, "        strict: true\n", "").Replace(rulesBase)
		cfg, err := Load(Source{Text: []byte(text), Env: []string{"MASK_KEY=" + maskKey}, OpenRules: true})
		if err != nil {
			t.Fatal(err)
		}
		if got := Fingerprint(cfg.Digest()); (got == released) != same {
			t.Errorf("with %s the fingerprint is %s; the released one is %s", keys, got, released)
		}
	}
}
