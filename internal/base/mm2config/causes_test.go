package mm2config_test

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"lockstep/config"
	"lockstep/internal/base/mm2config"
)

const targetLayout = `kind: KafkaMirrorMaker2
spec:
  target: {alias: b, bootstrapServers: "b:1"}
  mirrors:
  - source: {alias: a, bootstrapServers: "a:1"}
    sourceConnector:
      tasksMax: 1
`

func TestMM2_UnreadableFilesNameCauseAndLine(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ text, want string }{
		"Helm condition":    {"# ours\n{{- if .Values.on }}\n" + targetLayout + "{{- end }}\n", "2 helm template"},
		"Helm include":      {targetLayout + "      {{- include \"x\" . | nindent 6 }}\n", "8 helm template"},
		"Helm value":        {targetLayout + "    topicsPattern: {{ .Values.topics | quote }}\n", "8 helm template"},
		"Helm in quotes":    {targetLayout + "    topicsPattern: \"{{ join \",\" .Values.topics }}\"\n", "8 helm template"},
		"Jinja statement":   {"{% set x = 1 %}\n" + oneFlow, "1 template"},
		"Jinja filter":      {oneFlow + "replication.factor={{ n | default(3) }}\n", "5 template"},
		"Jinja aliases":     {"clusters={{ all | join(',') }}\n", "1 template"},
		"ERB":               {oneFlow + "b.bootstrap.servers=<%= @brokers %>\n", "5 template"},
		"shell variable":    {oneFlow + "b.bootstrap.servers=$BROKERS\n", "5 envsubst"},
		"shell default":     {oneFlow + "topics=${TOPICS:-.*}\n", "5 envsubst"},
		"variable as a key": {"clusters=a,b\n${FROM}->${TO}.enabled=true\n", "2 envsubst"},
		"angle brackets":    {oneFlow + "b.bootstrap.servers=<your-broker>:9092\n", "5 placeholder"},
		"braces":            {oneFlow + "b.bootstrap.servers={YOUR BROKERS}\n", "5 placeholder"},
		"after a number":    {oneFlow + "replication.factor=3 ; ours\n", "5 comment after"},
		"JSON variable":     {sourceJSON + ",\n\"tasks.max\": ${TASKS}}", "2 envsubst"},
		"JSON comment":      {sourceJSON + ",\n\n// all\n\"topics\": \".*\"}", "3 JSON has no comments"},
		"JSON, then #":      {sourceJSON + "}\n# end\n", "2 JSON has no comments"},
		"last comma":        {sourceJSON + ",\n}", "1 remove the comma"},
		"no comma":          {sourceJSON + "\n\"topics\": \"a\"}", "1 comma is missing"},
		"single quotes":     {sourceJSON + ",\n'topics': 'a'}", "2 straight double quotes"},
		"no quotes":         {sourceJSON + ",\n\"topics\": test}", "2 straight double quotes"},
		"inner quotes":      {sourceJSON + ",\n\"x\": \"password=\"planted\";\"}", `2 as \"`},
		"backslash":         {sourceJSON + ",\n\"topics\": \"a\\..*\"}", `2 as \\`},
		"open string":       {sourceJSON + ",\n\"topics\": \"a\n}", "2 not closed"},
		"no colon":          {sourceJSON + ",\n\"topics\" = \"a\"}", "2 colon"},
		"extra brace":       {sourceJSON + "}\n}", "2 after its closing bracket"},
		"YAML comment":      {"// ours\n" + targetLayout, "1 starts with //"},
		"YAML field off":    {targetLayout + "    // topicsPattern: a\n", "8 starts with //"},
		"conflict":          {targetLayout + "<<<<<<< HEAD\na: 1\n=======\n", "8 merge conflict"},
		"layouts disagree":  {targetLayout + "  connectCluster: c\n", "8 two layouts"},
		"no mirrors":        {"kind: KafkaMirrorMaker2\nspec: {replicas: 1}\n", "2 no mirror with a sourceConnector"},
		"unknown alias":     {"clusters=a,b\na->c.enabled=true\n", "2 not a flow between two aliases"},
		"ConfigMap":         {"kind: ConfigMap\ndata:\n  mm2.properties: |\n    clusters = a, b\n", "4 file of their own"},
		"script":            {"#!/bin/sh\ncurl -d '" + sourceJSON + "}'\n", "2 inside other text"},
		"MirrorMaker 1":     {"apiVersion: v1\nkind: KafkaMirrorMaker\n", "2 MirrorMaker 1"},
		"worker":            {"bootstrap.servers=b:1\noffset.storage.topic=o\n", "2 Connect worker"},
		"client":            {"bootstrap.servers=b:1\n", "1 one Kafka client"},
		"no class":          {"{\n\"source.cluster.alias\": \"a\"}", "2 without connector.class"},
		"status":            {`{"name": "m", "connector": {"state": "RUNNING", "worker_id": "w"}}`, "1 status"},
		"values":            {"mm2:\n  mirrors:\n  - sourceCluster: a\n", "3 without kind"},
		"Compose":           {"services:\n  mm2:\n    image: kafka\n", "3 container"},
		"only comments":     {"# clusters=a,b\n", "1 only comments"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := config.Load(config.Source{File: "f", Text: []byte(c.text), MM2: true})
			bad, ok := errors.AsType[*config.Errors](err)
			if !ok || strings.Contains(err.Error(), "planted") {
				t.Fatal(err)
			}
			wantFaults(t, "f", bad.Faults, []string{c.want})
		})
	}
}

func TestMM2_OddFilesThatRunNameCauseAndLine(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		text string
		want []string
	}{
		"comments":      {oneFlow + "// one\n// two\n;a.ssl.key.password=planted\n", []string{"5 starts with //", "6 starts with //", "7 starts with ;"}},
		"block comment": {oneFlow + "/*\ntopics=a\n*/\n", []string{"5 still count", "7 starts with */"}},
		"after a value": {oneFlow + "topics=a ; ours\ngroups=g /* ours */\n", []string{"5 comment after", "6 comment after"}},
		"heading":       {"[mirror]\n" + oneFlow, []string{"1 heading"}},
		"conflict":      {oneFlow + "<<<<<<< HEAD\n", []string{"5 merge conflict"}},
		"Jinja":         {oneFlow + "{% if planted %}\ntopics=a\n{% endif %}\n", []string{"5 template", "7 template"}},
		"variable":      {oneFlow + "topics=$TOPICS\ntasks.max=$TASKS\n", []string{"5 envsubst"}},
		"Helm section":  {targetLayout + "      config: {{ toYaml .Values.config }}\n", []string{"8 template"}},
		"no template":   {targetLayout + "    topicsPattern: '(?<name>a{2})$'\nmetadata: {annotations: {a: '{{ with secret }}'}}\n", nil},
		"stray key":     {sourceJSON + ",\n\"_comment\": \"planted\"}", []string{"2 _comment: is not a key"}},
		"clusters":      {sourceJSON + `, "clusters": "a,b"}`, []string{"1 clusters: has no effect in a connector"}},
		"stray in YAML": {targetLayout + "      config: {planted: x}\n", []string{"8 no key of MirrorMaker 2"}},
		"beside config": {`{"name": "m", "config": ` + sourceJSON + "},\n\"topics\": \"a\"}", []string{"2 outside"}},
		"both layouts": {targetLayout + "    sourceCluster: c\n  connectCluster: b\n  clusters: [{alias: c, bootstrapServers: 'c:1'}]\n",
			[]string{"8 two layouts", "9 two layouts", "10 two layouts"}},
	} {
		t.Run(name, func(t *testing.T) {
			cfg, err := config.Load(config.Source{File: "f", Text: []byte(c.text), MM2: true})
			if err != nil {
				t.Fatal(err)
			}
			wantFaults(t, "f", cfg.Warnings, c.want)
			if said := fmt.Sprint(cfg.Warnings); strings.Contains(said, "planted") || strings.Contains(said, "backslash") {
				t.Error(said)
			}
		})
	}
}

func TestMM2_UncommentingAsToldAddsTheReverseLinks(t *testing.T) {
	t.Parallel()
	for _, file := range fixtures(t, "runs") {
		convert := func(failback string) string {
			lookup := func(name string) (string, bool) { return failback, name == mm2config.FailbackVariable }
			return mm2config.Convert([]mm2config.File{{Name: file, Data: read(t, file)}}, lookup).YAML()
		}
		_, below, found := strings.Cut(convert(""), "remove the first # of each line below.\n")
		links := regexp.MustCompile(`(?m)^#`).ReplaceAllString(below, "")
		if !found || !strings.Contains(links, "reverse_of") || !strings.HasSuffix(convert("true"), links) {
			t.Fatalf("%s: these are not the reverse links:\n%s", file, links)
		}
	}
}

func TestMM2_MistypedFailbackVariableIsNamed(t *testing.T) {
	t.Parallel()
	cfg, err := config.Load(config.Source{File: "f", Text: []byte(oneFlow), MM2: true, Env: []string{mm2config.FailbackVariable + "=1"}})
	if err != nil {
		t.Fatal(err)
	}
	wantFaults(t, "f", cfg.Warnings, []string{"4 neither true nor false"})
}
