package deploytest

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"lockstep/config"
	"lockstep/internal/test/kafkatest"
)

// setByChart reports whether a configuration key is the chart's own, and so not allowed in the value config.
func setByChart(path string) bool {
	section, _, _ := strings.Cut(path, ".")
	return section == "node" || section == "api" || section == "cluster" || path == "metrics.listen"
}

// keySchema returns the JSON Schema of a configuration key. Lockstep itself checks ranges, units and choices.
func keySchema(keys []config.Key, k config.Key, indent string) string {
	inner := func(suffix string) string {
		i := slices.IndexFunc(keys, func(c config.Key) bool { return c.Path == k.Path+suffix })
		return keySchema(keys, keys[i], indent)
	}
	if strings.HasSuffix(k.Path, ".merge") { // Helm reads off as false
		return `{"anyOf": [{"$ref": "#/definitions/scalar"}, {"const": false}]}`
	}
	if k.Single {
		return `{"anyOf": [{"$ref": "#/definitions/scalar"}, {"$ref": "#/definitions/list"}]}`
	}
	switch k.Type {
	case config.TypeSection:
		return sectionSchema(keys, k.Path+".", indent)
	case config.TypeMap:
		return `{"type": "object", "minProperties": 1, "additionalProperties": ` + inner(".*") + "}"
	case config.TypeSeq:
		return `{"type": "array", "items": ` + inner("[]") + "}"
	case config.TypeBool:
		return `{"type": "boolean"}`
	case config.TypeSecret:
		return `{"$ref": "#/definitions/secret"}`
	case config.TypeList:
		return `{"$ref": "#/definitions/list"}`
	default:
		return `{"$ref": "#/definitions/scalar"}`
	}
}

func sectionSchema(keys []config.Key, prefix, indent string) string {
	var properties, required []string
	for _, k := range keys {
		name, ok := strings.CutPrefix(k.Path, prefix)
		if !ok || strings.ContainsAny(name, ".[") || setByChart(k.Path) {
			continue
		}
		properties = append(properties, fmt.Sprintf("%s  %q: %s", indent, name, keySchema(keys, k, indent+"  ")))
		if k.Required && name != "brokers" { // a properties file may have the brokers
			required = append(required, fmt.Sprintf("%q", name))
		}
	}
	head := `{"type": "object", "additionalProperties": false, `
	if len(required) > 0 {
		head += `"required": [` + strings.Join(required, ", ") + "], "
	}
	return head + "\"properties\": {\n" + strings.Join(properties, ",\n") + "\n" + indent + "}}"
}

// A running node only logs a misspelt key, and the next pod to restart exits. So Helm must know every key.
func TestHelm_SchemaHasEveryConfigurationKey(t *testing.T) {
	t.Parallel()
	const file, start = chartDir + "/values.schema.json", "\n    \"config\": "
	got := readFile(t, file)
	want := got[:strings.LastIndex(got, start)] + start + sectionSchema(config.Keys(), "", "    ") + "\n  }\n}\n"
	if got != want && os.Getenv("UPDATE_GOLDEN") == "1" {
		must(t, os.WriteFile(file, []byte(want), 0o644))
	} else if got != want {
		t.Errorf("definitions.config in %s is outdated: run this test with UPDATE_GOLDEN=1", file)
	}
}

func TestHelm_RejectsBadValues(t *testing.T) {
	t.Parallel()
	const link = "name: dr, source: primary, target: backup, topics: {include: [a]}"
	for _, c := range []struct{ values, want string }{
		{`replicas: 2`, "replicas"},
		{`replica: 3`, "replica"},
		{`image: {repository: ""}`, "repository"},
		{`api: {tokens: []}`, "tokens"},
		{`config: {api: {listen: "0.0.0.0:1"}}`, "api"},
		{`config: {links: []}`, "links"},
		{`config: {archives: [{name: a, source: main, url: /a, topics: {include: [a]}}]}`, `the cluster "main"`},
		{`config: {links: [{` + link + `, on_gaps: pause}]}`, "on_gaps"},
		{`config: {links: [{name: dr, source: main, target: backup, topics: {include: [a]}}]}`, `the cluster "main"`},
		{`config: {clusters: {primary: {sasl: {password: plain-text}}}}`, "password"},
		{`api: {tokens: [{name: a, role: admin, key: a, token: plain-text}]}`, "token"},
		{`secrets: [primary-cluster-ca-cert, backup-cluster-ca-cert, backup-user]`, "add primary-user to secrets"},
		{`config: {limits: {buffer_bytes: 1GiB}}`, "at least 1280Mi"},
		{`{config: {limits: {buffer_bytes: 1073741824}}, resources: {limits: {memory: 1.3G}}}`, "at least 1280Mi"},
		{`config: {links: [{name: dr, source: primary, target: backup, topics: {include: [a, "*"]}}]}`, `config.links[0].topics.include[1]: "*" is not an RE2 pattern`},
		{`config: {links: [{` + link + `, groups: {exclude: "a("}}]}`, `config.links[0].groups.exclude: "a("`},
		{`config: {archives: [{name: a, source: primary, url: /a, topics: {include: ['a\']}}]}`, `config.archives[0].topics.include[0]`},
		{`prometheusRule: {severities: {critical: page}}`, "critical"},
		{`fullnameOverride: 1st`, "cannot name a Service"},
		{`prometheusRule: {enabled: true}`, "needs serviceMonitor"},
		{`{serviceMonitor: {enabled: true}, prometheusRule: {enabled: true}}`, "runbookUrl is required"},
		{`{serviceMonitor: {enabled: true}, prometheusRule: {enabled: true, runbookUrl: "https://a", disabled: [Nope]}}`, "no alert Nope"},
	} {
		_, err := runProgram(t, "", "helm", append([]string{"template", "lockstep", chartDir}, valueFlags(t, c.values)...)...)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "plain-text") {
			t.Errorf("%s: want an error with %q and no secret, got %v", c.values, c.want, err)
		}
	}
}

func TestHelm_AcceptsArchivesWithoutLinks(t *testing.T) {
	t.Parallel()
	m := render(t, `config: {links: [], archives: [{name: vault, source: primary, url: /vault, key: "env:KEY", topics: {include: [a]}}]}`)
	if text := m.configMap(t, "lockstep")["lockstep.yaml"]; !strings.Contains(text, "url: /vault") {
		t.Errorf("the configuration lacks the archive:\n%s", text)
	}
}

// The chart finds patterns by the names of their keys.
func TestHelm_ChecksEveryKeyWithPatterns(t *testing.T) {
	t.Parallel()
	checked := regexp.MustCompile(regexp.MustCompile("regexMatch `(.*include.*)`").FindStringSubmatch(readFile(t, chartDir+"/templates/_helpers.tpl"))[1])
	for _, k := range config.Keys() {
		inLinkOrArchive := strings.HasPrefix(k.Path, "links[].") || strings.HasPrefix(k.Path, "archives[].")
		if got := inLinkOrArchive && k.Type != config.TypeSection && checked.MatchString(k.Path); got != strings.Contains(k.Allowed, "RE2") {
			t.Errorf("%s allows %q, and the chart checks it as a pattern: %v", k.Path, k.Allowed, got)
		}
	}
}

func TestHelm_CommandsInAPodHaveAToken(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"": "/secrets/lockstep-keys/admin.token",
		"api: {tokens: [{name: a, role: viewer, key: a}, {name: b, role: operator, key: b}, {name: c, role: operator, key: c}]}": "/secrets/lockstep-keys/b",
		"extraEnv: [{name: LOCKSTEP_TOKEN_FILE, value: /own}]":                                                                   "/own",
	} {
		var got []string
		for _, e := range object[statefulSet](t, render(t, values), "StatefulSet/lockstep").Spec.Template.Spec.Containers[0].Env {
			if e.Name == "LOCKSTEP_TOKEN_FILE" {
				got = append(got, e.Value)
			}
		}
		if !slices.Equal(got, []string{want}) {
			t.Errorf("%s: the token files are %q, want %s", values, got, want)
		}
	}
}

// helm upgrade --reuse-values passes the previous chart's values, and the user's may already mount /tmp.
func TestHelm_TakesTheValuesOfTheRelease(t *testing.T) {
	t.Parallel()
	m := render(t, `{startupWaitSeconds: null, grafanaDashboard: null, serviceMonitor: {enabled: true},
  prometheusRule: {enabled: true, runbookUrl: "https://a", severities: null},
  extraVolumes: [{name: tmp, emptyDir: {}}], extraVolumeMounts: [{name: tmp, mountPath: /tmp}]}`)
	for text, want := range map[string]int{"mountPath: /tmp": 1, "for=15s": 1, "lockstep-dashboard": 0} {
		if got := strings.Count(m.text, text); got != want {
			t.Errorf("%q is rendered %d times, want %d", text, got, want)
		}
	}
}

func TestHelm_OnlyProcessKeysRestartPods(t *testing.T) {
	t.Parallel()
	before := render(t).podTemplate(t)
	if render(t, `api: {tokens: [{name: oncall, role: admin, key: admin.token}, {name: second, role: admin, key: second}]}`, `config: {log: {level: debug}, limits: {buffer_bytes: 64MiB}, clusters: {primary: {rack: a}}}`,
		`config: {links: [{name: other, source: backup, target: primary, topics: {include: [a]}}]}`).podTemplate(t) != before {
		t.Error("keys that reload restart the pods")
	}
	changes := map[string]string{"log.format": "config: {log: {format: json}}", "metrics.per_lane": "config: {metrics: {per_lane: false}}"}
	reload := map[string]config.Reload{}
	for _, k := range config.Keys() {
		parent := k.Path[:max(0, strings.LastIndexAny(k.Path, ".["))]
		reload[k.Path] = cmp.Or(k.Reload, reload[parent])
		if reload[k.Path] == config.ReloadRestart && k.Type != config.TypeSection && !setByChart(k.Path) {
			if render(t, changes[k.Path]).podTemplate(t) == before {
				t.Errorf("%s needs a restart, and does not change the pods", k.Path)
			}
			delete(changes, k.Path)
		}
	}
	if len(changes) > 0 {
		t.Errorf("these need no restart: %v", changes)
	}
}

// Lockstep loads the rendered file with its real addresses. Helm reads numbers as floats, and braces as templates.
func TestHelm_ConfigurationSurvivesRendering(t *testing.T) {
	t.Parallel()
	const pattern = `orders\.(eu|us)-\d{2,3}[{{]?<x>&'#: y`
	m := render(t, `
config:
  limits: {buffer_bytes: 268435456}
  clusters:
    primary: {tls: {ca_file: ""}, sasl: {password: "env:PASSWORD"}}
    backup: {tls: {ca_file: "", cert_file: "", key_file: ""}}
  links:
    - name: "123"
      source: primary
      target: backup
      topics: {include: ['`+strings.ReplaceAll(pattern, "'", "''")+`', "on"], rename: "{topic}.copy"}
      groups: {max_rewind: 10000000}
      limits: {bytes_per_second: 12345678901}
      merge: off
      merge_topics: [{topics: [large], merge: 2097152}]
`)
	dir := t.TempDir()
	certs, err := kafkatest.NewCerts(dir)
	must(t, err)
	projectFiles(t, dir+"/secrets/lockstep-tls", files{"tls.crt": readFile(t, certs.CertFile), "tls.key": readFile(t, certs.KeyFile)})
	projectFiles(t, dir+"/secrets/lockstep-keys", files{"viewer.token": rand.Text(), "operator.token": rand.Text(), "admin.token": rand.Text(),
		"cluster.secret": rand.Text() + rand.Text()})
	text := strings.ReplaceAll(m.configMap(t, "lockstep")["lockstep.yaml"], "/secrets/", dir+"/secrets/")
	cfg, err := config.Load(config.Source{File: "lockstep.yaml", Text: []byte(text), Env: []string{"LOCKSTEP_NODE__ID=lockstep-2", "PASSWORD=a"}})
	must(t, err)
	l := cfg.Links[0]
	if m := l.Merging(); m.Largest("orders") != 0 || m.Largest("large") != 2<<20 {
		t.Errorf("merge is %q, and merge_topics %v", l.Merge, l.MergeTopics)
	}
	got := fmt.Sprintln(cfg.Limits.BufferBytes, l.Name, l.Topics.Include, l.Topics.Rename, l.Groups.MaxRewind, l.Limits.BytesPerSecond, cfg.Members.Addresses()["lockstep-2"])
	if want := "268435456 123 [" + pattern + " on] {topic}.copy 10000000 12345678901 lockstep-2.lockstep-nodes.kafka.svc:7481\n"; got != want {
		t.Errorf("got  %swant %s", got, want)
	}
	if cfg.Members.Unsecured() {
		t.Error("the nodes do not authenticate each other")
	}
}
