package config

import (
	"strings"
	"testing"
)

const openBase = `
clusters:
  prod: {brokers: ["a:1"]}
  test: {brokers: ["b:1"]}
  backup: {brokers: ["c:1"]}
links:
  - {name: dr, source: prod, target: backup, topics: {include: [users]}}
  - name: staging
    purpose: staging
    source: prod
    target: test
    topics: {include: ['.*']}
    mask_key: env:MASK_KEY
`

func TestOpenRules_StopTheirLinkAndPrintLinesThatLoad(t *testing.T) {
	t.Parallel()
	const email = "mask: [{field: value.a.email, with: hash}]"
	for keys, c := range map[string]struct{ rule, link string }{
		email:                                    {rule: "strict: true and allow: [key as any, value as any, headers as any]"},
		"mask: [{tag: PII, with: hash}]":         {rule: "strict: true and allow: [key as any, value as any, headers as any]"},
		`allow: [key, 'value["it''s"]']`:         {rule: `strict: true and allow: [key as any, 'value["it''s"] as any']`},
		"allow: [value.b as number]":             {rule: "strict: true and allow: [value.b as number]"},
		"allow: [value.b], " + email:             {rule: "strict: true and allow: [value.b as any]"},
		"keep: value.a == 1":                     {link: `unmasked: [clicks, 'users\..*']`},
		"sample: 0.1":                            {link: `unmasked: [clicks, 'users\..*']`},
		"start: earliest, stop_at: never":        {link: `unmasked: [clicks, 'users\..*']`},
		"allow: [value.a], " + email:             {},
		"mask: [{field: key.email, with: hash}]": {},
		"on_error: drop, " + email:               {},
	} {
		file := func(unmasked, keys string) string {
			return openBase + "    " + unmasked + "\n    rules: [{topics: [clicks, 'users\\..*'], " + keys + "}]\n"
		}
		cfg, err := Load(Source{File: "my file.yaml", Text: []byte(file("unmasked: [clicks]", keys)), Env: []string{"MASK_KEY=" + maskKey}, Isolate: true})
		if err != nil || len(cfg.Links) != 1 || cfg.Links[0].Name != "dr" {
			t.Fatalf("%s: the standby does not run alone: %v", keys, err)
		}
		text := cfg.Invalid.Of(LinkPart("staging")).Error()
		hasLines := c.rule+c.link != ""
		if !strings.HasSuffix(text, "run: lockstep rules suggest staging -c 'my file.yaml'") || !strings.Contains(text, c.rule+c.link) ||
			strings.Contains(text, "to keep doing so") != hasLines {
			t.Errorf("%s: %s", keys, text)
		}
		switch {
		case c.link != "":
			_, err = loadRules(file(c.link, keys))
		case c.rule != "":
			_, err = loadRules(file("unmasked: [clicks]", strings.Replace(c.rule, " and ", ", ", 1)))
		}
		if err != nil {
			t.Errorf("%s: the printed lines do not load: %v", keys, err)
		}
	}
}

func TestOpenRules_ManyOfThemStopOnlyTheirLink(t *testing.T) {
	t.Parallel()
	text := openBase + "    rules:\n" + strings.Repeat("      - {topics: [a], sample: 0.5}\n", 2*maxFaults)
	cfg, err := Load(Source{Text: []byte(text), Env: []string{"MASK_KEY=" + maskKey}, Isolate: true})
	if err != nil || len(cfg.Links) != 1 {
		t.Fatalf("the standby does not run alone: %v", err)
	}
	if errs := cfg.Invalid.Err().Error(); !strings.Contains(errs, "197 more such rules") {
		t.Error(errs)
	}
}

func TestLink_StagingCopiesOnlyNamedTopics(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		"":                 "",
		"rules: []":        "",
		"rules:":           "",
		"unmasked: [a]":    "a",
		"unmasked: ['.*']": "a ab b",
		"rules: [{topics: [b], strict: true, mask: [{field: value.x, with: hash}]}]":       "b",
		`unmasked: [a, 'a\..*']` + "\n    " + `rules: [{topics: ['a\.b.*'], sample: 0.5}]`: "a",
		// unmasked matches the pattern's text, but only some of its topics.
		"unmasked: ['a..']\n    rules: [{topics: ['a.*'], sample: 0.5}]": "",
	} {
		link := mustLoadRules(t, openBase+"    "+keys+"\n").Links[1]
		var selected []string
		for _, topic := range []string{"a", "ab", "b"} {
			if ok, _ := link.Selects(topic); ok {
				selected = append(selected, topic)
			} else if link.Unchanged(topic) || len(link.WithoutRule([]string{topic})) == 0 {
				t.Errorf("%q: topic %s is unchanged, or is not reported", keys, topic)
			}
		}
		if got := strings.Join(selected, " "); got != want {
			t.Errorf("%q selects %q, want %q", keys, got, want)
		}
	}
}
