package mm2config_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"
	"pgregory.net/rapid"

	"lockstep/config"
	"lockstep/internal/base/mm2config"
	"lockstep/internal/base/properties"
)

const oneFlow = "clusters=a,b\na.bootstrap.servers=a:1\nb.bootstrap.servers=b:1\na->b.enabled=true\n"

var env = []string{mm2config.SecretsVariable + "=testdata/secrets"}

func fixtures(t testing.TB, dir string) []string {
	t.Helper()
	files, err := filepath.Glob("testdata/" + dir + "/*")
	if err != nil || len(files) == 0 {
		t.Fatalf("no fixtures in %s: %v", dir, err)
	}
	return files
}

func read(t testing.TB, file string) []byte {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func write(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "f")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func load(t *testing.T, files ...string) *config.Config {
	t.Helper()
	cfg, err := config.Load(config.Source{File: files[0], MoreFiles: files[1:], MM2: true, Env: env})
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

func noEnv(string) (string, bool) { return "", false }

// secrets returns the values of a configuration's secrets.
func secrets(cfg *config.Config) map[string]string {
	values := map[string]string{}
	for name, c := range cfg.Clusters {
		all := map[string]config.Secret{}
		if c.TLS != nil {
			all["TLS_CA_PEM"], all["TLS_CERT_PEM"], all["TLS_KEY_PEM"], all["TLS_TRUSTSTORE_PASSWORD"] = c.TLS.CAPEM, c.TLS.CertPEM, c.TLS.KeyPEM, c.TLS.TruststorePassword
		}
		if c.SASL != nil {
			all["SASL_PASSWORD"], all["SASL_CLIENT_SECRET"] = c.SASL.Password, c.SASL.ClientSecret
		}
		for key, s := range all {
			if value, err := s.RevealBytes(); err == nil {
				values["KAFKA_"+strings.ToUpper(name)+"_"+key] = string(value)
			}
		}
	}
	return values
}

func TestMM2_ImportedYAMLEqualsTheFile(t *testing.T) {
	t.Parallel()
	for _, file := range fixtures(t, "runs") {
		text, warnings, err := config.ImportMM2([]string{file}, env)
		direct := load(t, file)
		if err != nil || !slices.Equal(warnings, direct.Warnings) {
			t.Fatalf("%s: %v, warnings %v, want %v", file, err, warnings, direct.Warnings)
		}
		var variables []string
		for name, value := range secrets(direct) {
			variables = append(variables, name+"="+value)
		}
		imported, err := config.Load(config.Source{Text: []byte(text), Env: variables})
		if err != nil {
			t.Fatalf("%s: %v\n%s", file, err, text)
		}
		changes := slices.DeleteFunc(config.Diff(direct, imported), func(c config.Change) bool { return c.Old == c.New }) // a secret from another place
		if diff := cmp.Diff(secrets(direct), secrets(imported)); len(changes) > 0 || diff != "" {
			t.Errorf("%s: %v\n%s", file, changes, diff)
		}
	}
}

func TestMM2_EveryKeyHasAComment(t *testing.T) {
	t.Parallel()
	for _, file := range fixtures(t, "runs") {
		text, _, _ := config.ImportMM2([]string{file}, env)
		golden := "testdata/imported/" + filepath.Base(file) + ".yaml"
		if _, err := os.Stat(golden); err == nil && os.Getenv("UPDATE_GOLDEN") != "" {
			if err := os.WriteFile(golden, []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		} else if err == nil {
			if diff := cmp.Diff(string(read(t, golden)), text); diff != "" {
				t.Errorf("%s: %s", file, diff)
			}
		}
		if filepath.Ext(file) != ".properties" {
			continue
		}
		entries, err := properties.Read(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range entries {
			if !strings.Contains(text, fmt.Sprintf("# %4d  %s: ", e.Line, e.Key)) {
				t.Errorf("%s: no comment on line %d:\n%s", file, e.Line, text)
			}
		}
	}
}

// wantFaults compares faults with "LINE text", in order.
func wantFaults(t *testing.T, file string, faults []config.Fault, want []string) {
	t.Helper()
	ok := len(faults) == len(want)
	for i := 0; ok && i < len(want); i++ {
		line, text, _ := strings.Cut(want[i], " ")
		ok = faults[i].Place.String() == file+":"+line && strings.Contains(faults[i].String(), text)
	}
	if !ok {
		t.Errorf("%s:\n%v\nwant %q", file, &config.Errors{Faults: faults}, want)
	}
}

func TestMM2_RefusalsNameTheLine(t *testing.T) {
	t.Parallel()
	want := map[string][]string{
		"typos.properties": {"5 mean tasks.max?", "6 mean sync.topic.configs.enabled?", "7 mean topics.exclude?",
			"8 mean east->west.sync.group.offsets.interval.seconds?", "9 mean east->west.emit.heartbeats.interval.seconds?", "10 mean tasks.max?",
			"11 mean west->east.enabled?", "12 mean west->east.topics?", "13 blank beside ->", "14 mean east.bootstrap.servers?",
			"15 mean emit.heartbeats.enabled?", "16 mean east->west.enabled?"},
		"patterns.properties": {"5 write .* and not *", "6 look-ahead", "7 character class", "8 comma splits", "9 possessive"},
		"classes.properties": {"5 com.example.NoPrefixPolicy", "6 com.example.Filter", "7 transform", "8 transform", "9 changes the bytes", "10 acks=all",
			"11 com.example.Decrypt"},
		"comments.properties":               {"5 comment after", "6 comment after", "7 no quotes"},
		"comment-after-clusters.properties": {"1 comment after"},
		"placeholders.properties":           {"5 placeholder", "6 placeholder"},
		"logins.properties":                 {"6 Kerberos", "9 never closed"},
		"identity-both-ways.properties":     {"7 circle"},
		"bad-broker.properties":             {"5 is not host:port"},
		"continuation.properties":           {"5 blanks after the backslash", "7 next key"},
		"no-clusters.properties":            {"1 lacks the key clusters"},
		"quoted-clusters.properties":        {"1 has quotes"},
		"no-flow.properties":                {"1 no flow is enabled"},
		"policies.json":                     {"6 differs from replication.policy.class (testdata/refused/policies.json:2)"},
		"syntax.json":                       {"2 not valid JSON"},
		"strimzi.yaml":                      {"4 connectCluster", "11 checkpointConnector.config", "12 mean topicsPattern?"},
		"other-tool.yaml":                   {"1 is no configuration of MirrorMaker 2"},
	}
	for _, file := range fixtures(t, "refused") {
		text, _, imported := config.ImportMM2([]string{file}, env)
		_, direct := config.Load(config.Source{File: file, MM2: true, Env: env})
		for _, err := range []error{imported, direct} {
			bad, ok := errors.AsType[*config.Errors](err)
			if !ok {
				t.Fatalf("%s: %v", file, err)
			}
			wantFaults(t, file, bad.Faults, want[filepath.Base(file)])
		}
		if _, err := config.Load(config.Source{Text: []byte(text)}); err == nil || !strings.Contains(text, "refused: ") {
			t.Errorf("%s: the YAML runs, or has no refusal:\n%s", file, text)
		}
	}
}

func TestMM2_WarningsNameTheLine(t *testing.T) {
	t.Parallel()
	for name, want := range map[string][]string{
		"two-way.properties":                  {"7 replication factor 1"},
		"filters.properties":                  {"5 never copies __team", "5 never copies __consumer_offsets", "6 write internal-.*", "8 write console-consumer-.*"},
		"clients.properties":                  {"12 write ALIAS.consumer.isolation.level"},
		"syntax.properties":                   {`7 write \\.`, `9 write \\.`, "10 line 11 gives it again", "11 comment after", "12 JSON", "13 belongs to a flow"},
		"blank-after-true.properties":         {"4 blanks after"},
		"blank-without-heartbeats.properties": {"5 does not start this flow"},
		"separator-not-internal.properties":   {"8 turns checkpoints off"},
		"strimzi-old.yaml":                    {"26 the whole flow"},
		"ibm-list.yaml":                       {"13 stopped"},
		"logins.properties":                   nil,
		"flat.json":                           nil,
	} {
		file := "testdata/runs/" + name
		wantFaults(t, file, load(t, file).Warnings, want)
	}
}

func TestMM2_SecretsAreUsedAndNeverPrinted(t *testing.T) {
	t.Parallel()
	const login = oneFlow + "a.security.protocol=SASL_SSL\na.sasl.mechanism=PLAIN\n"
	const module = "a.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=\"u\" "
	files := slices.Concat(fixtures(t, "runs"), fixtures(t, "refused"))
	for _, text := range []string{
		login + module + "\n password=\"planted\";\n",
		login + module + "password=\"pl\"anted planted=planted\";\n",
		login + module + "password=\"a\nplanted\nplanted.too\nssl.planted_=1\n",
		oneFlow + "a.ssl.keystore.key=-----BEGIN KEY-----\nplanted+A/==\nplanted+A/==\n",
		oneFlow + "a.ssl.key.pasword=planted\nc.ssl.key.password=planted\nx.y=planted\nx.y=planted2\n",
		oneFlow + "b.bootstrap.servers=user:planted@b:1\n",
		oneFlow + "a.security.protocol=SASL_SSL\na.sasl.mechanism=OAUTHBEARER\na.sasl.oauthbearer.token.endpoint.url=https://u:planted@h/\n",
		oneFlow + "a.ssl.keystore.location=x\\\na.ssl.keystore.password=planted\na.security.protocol=SSL\n",
		`{"connector.class": "MirrorSourceConnector", "source.cluster.ssl.key.password": planted}`,
		"kind: KafkaMirrorMaker2\nspec: {target: {config: {ssl.key.password: *planted}}}\n",
		"kind: KafkaMirrorMaker2\nspec: {target: {config: {ssl.key.password: a,planted}, authentication: {type: plain, password: a,planted}}}\n",
	} {
		files = append(files, write(t, text))
	}
	for _, file := range files {
		text, warnings, err := config.ImportMM2([]string{file}, env)
		cfg, loadErr := config.Load(config.Source{File: file, MM2: true, Env: env})
		if said := fmt.Sprintf("%s%v%v%+v%v", text, warnings, err, cfg, loadErr); strings.Contains(said, "planted") {
			t.Errorf("%s\nis shown in:\n%s", read(t, file), said)
		}
	}
	for file, want := range map[string]map[string]string{
		"logins.properties": {"KAFKA_SRC_SASL_PASSWORD": "planted-file", "KAFKA_SRC_TLS_TRUSTSTORE_PASSWORD": "planted-store"},
		"list.json":         {"KAFKA_OLD_SASL_PASSWORD": `planted;="x`},
		"strimzi-old.yaml":  {"KAFKA_A_SASL_PASSWORD": "planted-secret\n", "KAFKA_A_TLS_CA_PEM": "not read as a certificate\n"},
	} {
		if diff := cmp.Diff(want, secrets(load(t, "testdata/runs/"+file))); diff != "" {
			t.Errorf("%s: %s", file, diff)
		}
	}
}

func TestMM2_ImportNeedsNoSecrets(t *testing.T) {
	t.Parallel()
	file := write(t, oneFlow+`a.security.protocol=SASL_SSL
a.sasl.mechanism=PLAIN
a.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="u" password="${env:PW}";
a.ssl.truststore.location=/absent/ca.jks
a.ssl.truststore.password=${directory:/absent:store}
a.ssl.key.password=${file:/absent/p:key}
`)
	text, _, err := config.ImportMM2([]string{file}, nil)
	for _, want := range []string{"password: 'env:PW'", "truststore_password: 'file:/absent/store'", "key_password: 'env:KAFKA_A_TLS_KEY_PASSWORD'  # set"} {
		if err != nil || !strings.Contains(text, want) {
			t.Errorf("%v, want %s in:\n%s", err, want, text)
		}
	}
	_, err = config.Load(config.Source{File: file, MM2: true})
	bad, _ := errors.AsType[*config.Errors](err)
	wantFaults(t, file, bad.Faults, []string{`7 "PW" is not set`, "8 cannot be read", "9 /absent/store", "10 /absent/p"})
}

func TestMM2_SeveralFilesAndVariables(t *testing.T) {
	t.Parallel()
	const clusters = `"source.cluster.alias": "a", "target.cluster.alias": "b", "source.cluster.bootstrap.servers": "a:1", "target.cluster.bootstrap.servers": "b:1"`
	source := write(t, `{"connector.class": "MirrorSourceConnector", `+clusters+`}`)
	checkpoint := write(t, `{"groups": {"info": {"config": {"connector.class": "MirrorCheckpointConnector", "groups": "g", `+clusters+`}}}}`)
	cfg, err := config.Load(config.Source{File: source, MoreFiles: []string{checkpoint}, MM2: true, Env: []string{"LOCKSTEP_LINKS__A_TO_B__GROUPS__SYNC=true"}})
	if err != nil {
		t.Fatal(err)
	}
	if groups := cfg.Links[0].Groups; !groups.Sync || !slices.Equal(groups.Include, []string{"g"}) || !slices.Contains(cfg.Clusters["a"].PropertiesFiles, checkpoint) {
		t.Errorf("groups %+v, watched files %q", groups, cfg.Clusters["a"].PropertiesFiles)
	}
	other := write(t, `{"connector.class": "MirrorSourceConnector", `+strings.NewReplacer(`"b"`, `"c"`, "a:1", "x:1").Replace(clusters)+`}`)
	for want, files := range map[string][]string{"has no MirrorSourceConnector": {checkpoint}, "one alias must mean one cluster": {source, other}} {
		if _, _, err := config.ImportMM2(files, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

// A failover lists the topics that the configuration leaves out, which MirrorMaker 2's own are not.
func TestMM2_InternalTopicsAreNoChoiceOfTheUser(t *testing.T) {
	t.Parallel()
	link := load(t, write(t, oneFlow)).Links[0]
	for _, topic := range []string{"mm2-offset-syncs.b.internal", "mm2-offsets.b.internal", "b.checkpoints.internal"} {
		if by, why := link.Excludes(topic); by != config.ExcludedInternal {
			t.Errorf("%s: %s", topic, why)
		}
	}
}

func TestMM2_ReverseLinksOnRequest(t *testing.T) {
	t.Parallel()
	for _, file := range fixtures(t, "runs") {
		forward := load(t, file).Links
		cfg, err := config.Load(config.Source{File: file, MM2: true, Env: append([]string{mm2config.FailbackVariable + "=true"}, env...)})
		if err != nil {
			t.Fatal(err)
		}
		for _, l := range forward {
			if back, _ := cfg.Link(l.Name + "-back"); l.ReverseOf != "" || back.ReverseOf != l.Name || !slices.Equal(back.Topics.Include, l.Topics.Include) {
				t.Errorf("%s: link %s has the reverse link %+v", file, l.Name, back)
			}
		}
	}
}

func TestMM2_FileGivenAsYAMLPointsToTheFlag(t *testing.T) {
	t.Parallel()
	for _, file := range fixtures(t, "runs") {
		if _, err := config.Load(config.Source{File: file}); err == nil || !strings.Contains(err.Error(), "--mm2") || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: %v", file, err)
		}
	}
}

func linkName(t interface{ Fatalf(string, ...any) }, source, target string) string {
	text := fmt.Sprintf(`{"connector.class": "MirrorSourceConnector", "source.cluster.alias": %q, "target.cluster.alias": %q, "source.cluster.bootstrap.servers": "a:1",
		"target.cluster.bootstrap.servers": "b:1", "replication.policy.class": "org.apache.kafka.connect.mirror.IdentityReplicationPolicy"}`, source, target)
	cfg, err := config.Load(config.Source{File: "f", Text: []byte(text), MM2: true})
	if err != nil {
		t.Fatalf("%q to %q: %v", source, target, err)
	}
	return cfg.Links[0].Name
}

func TestMM2_LinkNamesAreStableAndDistinct(t *testing.T) {
	t.Parallel()
	for want, aliases := range map[string][2]string{"primary-to-backup": {"primary", "backup"}, "us_west-to-hub.6e93b842df80": {"us.west", "hub"}} {
		if got := linkName(t, aliases[0], aliases[1]); got != want {
			t.Errorf("%q: link %q, want %q: a link that changes its name loses its state", aliases, got, want)
		}
	}
	seen := map[string][2]string{}
	rapid.Check(t, func(t *rapid.T) {
		alias := rapid.StringMatching(`(a|-to|to-|-|\.|_|é|-back|x{60}){1,3}`)
		aliases := [2]string{alias.Draw(t, "source"), alias.Draw(t, "target")}
		if aliases[0] == aliases[1] {
			return
		}
		name := strings.ReplaceAll(linkName(t, aliases[0], aliases[1]), ".", "_")
		if other, ok := seen[name]; ok && other != aliases {
			t.Fatalf("%q and %q are both link %s", other, aliases, name)
		}
		seen[name] = aliases
	})
	if linkName(t, "a-to", "b") == linkName(t, "a", "to-b") || linkName(t, "a-to-b", "c") == linkName(t, "a", "b-to-c") {
		t.Error("two flows have one name")
	}
}

func TestMM2_PastedTextNamesTheCause(t *testing.T) {
	t.Parallel()
	resource, connector := string(read(t, "testdata/runs/strimzi-old.yaml")), string(read(t, "testdata/runs/flat.json"))
	for text, want := range map[string]string{
		"\n":                              "f:1: is empty",
		"```json\n" + connector + "```\n": "f:1: starts with a Markdown code fence",
		"// for the backup\n" + connector: "f:1: is not valid JSON",
		connector[:len(connector)/2]:      "cut off",
		strings.Replace(resource, "kind: ", "kind:\u00a0", 1):    "f:2: has the blank U+00A0",
		strings.Replace(resource, "  replicas", "\treplicas", 1): "f:5: not valid YAML: the line is indented with a tab",
	} {
		if _, err := config.Load(config.Source{File: "f", Text: []byte(text), MM2: true}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: %v, want %q", text, err, want)
		}
	}
}

// A topic takes a million paths through ten clusters, which the check for cycles must not follow.
func TestMM2_FullMeshLoads(t *testing.T) {
	t.Parallel()
	text := "enabled=true\nclusters=a,b,c,d,e,f,g,h,i,j\n"
	for _, alias := range "abcdefghij" {
		text += fmt.Sprintf("%c.bootstrap.servers=%[1]c:1\n", alias)
	}
	if links := load(t, write(t, text)).Links; len(links) != 90 {
		t.Errorf("%d links, want 90", len(links))
	}
}

func TestMM2_LimitsAreNamed(t *testing.T) {
	t.Parallel()
	aliases, bomb := "", "kind: List\na0: &a0 [x]\n"
	for i := range 30 {
		aliases += fmt.Sprintf("c%d,", i)
		bomb += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d]\n", i+1, i)
	}
	for text, want := range map[string]string{
		oneFlow + strings.Repeat("k=1\n", 100_000): "10000 keys",
		"enabled=true\nclusters=" + aliases:        "100 flows",
		strings.Repeat("[", 100_000):               "64 levels",
		bomb:                                       "200000 values",
	} {
		if _, _, err := config.ImportMM2([]string{write(t, text)}, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: %v, want the limit of %s", text, err, want)
		}
	}
}

// Whatever the input, each note has a line of it, and the output is YAML with no other keys than Lockstep's.
func FuzzConvert(f *testing.F) {
	for _, file := range slices.Concat(fixtures(f, "runs"), fixtures(f, "refused")) {
		f.Add(read(f, file))
	}
	readsFiles := regexp.MustCompile(`\$\{|pattern"?:`)
	f.Fuzz(func(t *testing.T, data []byte) {
		if readsFiles.Match(data) {
			return
		}
		r := mm2config.Convert([]mm2config.File{{Name: "f", Data: data}}, noEnv)
		refused := false
		for _, n := range r.Notes {
			refused = refused || n.Verdict == mm2config.Refused
			if n.File != "f" || n.Line < 1 || n.Line > len(data)+1 || n.Text == "" {
				t.Fatalf("note %+v", n)
			}
		}
		var out struct {
			Clusters map[string]yaml.Node
			Links    []yaml.Node
		}
		if err := yaml.Unmarshal([]byte(r.YAML()), &out); err != nil || len(out.Links) != len(r.Links) || !refused && len(r.Links) == 0 {
			t.Fatalf("%v:\n%s", err, r.YAML())
		}
	})
}
