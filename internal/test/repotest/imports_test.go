package repotest

import (
	"go/parser"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// rule forbids imports to some packages. Folders and import paths cover what lies below them.
type rule struct {
	name   string
	of     []string // folders the rule is for; empty: all
	except []string // folders that it is not for
	deny   []string // forbidden import paths
	allow  []string // exceptions from deny
	tests  bool     // the rule holds in test files too
}

const self = "lockstep"

// foundation is internal/base, and the other packages of its layer.
var foundation = []string{"internal/base", "internal/kafka", "internal/logscan", "internal/model", "internal/rules", "internal/statelog", "internal/when", "config", "replicator/batch"}

func importPaths(dirs []string) (paths []string) {
	for _, dir := range dirs {
		paths = append(paths, self+"/"+dir)
	}
	return paths
}

// rules are the product's layers, as ARCHITECTURE.md lists them.
var rules = []rule{
	{
		name: "internal/model is standard library only", of: []string{"internal/model"},
		deny: []string{self, "*."},
	},
	{
		name: "config reads settings and knows nothing of Kafka", of: []string{"config"},
		deny: []string{self, "github.com/twmb"}, allow: []string{self + "/internal/rules/keep", self + "/internal/rules/mask", self + "/internal/base/phrase", self + "/internal/base/xslices", self + "/internal/when", self + "/internal/base/input", self + "/internal/base/properties", self + "/internal/base/mm2config"},
	},
	{
		name: "only config imports koanf", except: []string{"config"}, tests: true,
		deny: []string{"github.com/knadh/koanf"},
	},
	{
		name: "only internal/kafka, cluster and apitls know TLS or SASL", except: []string{"internal/kafka", "internal/test/kafkatest", "cluster", "internal/app/apitls"},
		deny: []string{"crypto/tls", "github.com/twmb/franz-go/pkg/sasl"},
	},
	{
		name: "the copy plane meets Raft through its own interfaces", tests: true,
		of:   []string{"replicator", "offsetsync", "checkpoint", "topicsync", "failover", "verify"},
		deny: []string{"github.com/hashicorp/raft", "github.com/hashicorp/raft-boltdb", "go.etcd.io/bbolt", self + "/cluster"},
	},
	{
		name: "cluster knows no Kafka", of: []string{"cluster"},
		deny: []string{"github.com/twmb", self + "/internal/kafka", self + "/internal/statelog", self + "/replicator", self + "/offsetsync", self + "/topicsync", self + "/checkpoint"},
	},
	{
		name: "replicator/batch does no I/O", of: []string{"replicator/batch"},
		deny: []string{self + "/internal/kafka", self + "/internal/statelog", self + "/offsetsync", self + "/config", "net", "net/http", "os"},
	},
	{
		name: "offsetsync is below the copy plane", of: []string{"offsetsync"},
		deny: []string{self}, allow: []string{self + "/internal/model", self + "/internal/statelog", self + "/replicator/batch"},
	},
	{
		name: "copying does not know of failovers: they meet in the state topic", tests: true,
		of:   []string{"replicator", "offsetsync", "checkpoint", "topicsync", "verify"},
		deny: []string{self + "/failover"},
	},
	{
		name: "snapshot works on one cluster and knows no links", of: []string{"snapshot"},
		deny: []string{self + "/config", self + "/replicator", self + "/offsetsync", self + "/internal/statelog", self + "/cluster", self + "/failover", self + "/api", self + "/cmd", self + "/internal/app/service", self + "/internal/app/cli"},
	},
	{
		name: "only internal/base/bucket knows object stores", except: []string{"internal/base/bucket"}, tests: true,
		deny: []string{"gocloud.dev", "cloud.google.com", "google.golang.org/api", "github.com/Azure"},
	},
	{
		name: "only the export of archives knows Parquet", except: []string{"internal/feature/archive/export"}, tests: true,
		deny: []string{"github.com/parquet-go"},
	},
	{
		name: "the in-process S3 server stays in tests", except: []string{"internal/test/storetest"},
		deny: []string{"github.com/johannesboyne/gofakes3"},
	},
	{
		name: "internal/base/bucket knows nothing of what it stores", of: []string{"internal/base/bucket"},
		deny: []string{self, "github.com/twmb"}, allow: []string{self + "/internal/base/waiting", self + "/internal/base/pause"},
	},
	{
		name: "only internal/base/bucket, the login to MSK and storetest know AWS", except: []string{"internal/base/bucket", "internal/kafka/login", "internal/test/storetest"}, tests: true,
		deny: []string{"github.com/aws"},
	},
	{
		name: "api shows values and asks nobody", of: []string{"api"}, tests: true,
		deny: []string{self, "github.com/twmb"}, allow: []string{self + "/internal/model", self + "/internal/base/network", self + "/internal/test/kafkatest"},
	},
	{
		name: "only the application imports the application and the API", tests: true,
		of:     []string{"internal", "config", "replicator", "offsetsync", "checkpoint", "topicsync", "failover", "verify", "snapshot"},
		except: []string{"internal/app"},
		deny:   []string{self + "/cmd", self + "/api", self + "/bench", self + "/e2e", self + "/internal/app"},
	},
	{
		name: "replication imports no feature", of: []string{"replicator", "offsetsync", "checkpoint", "topicsync", "cluster", "internal/outcome", "internal/slicelog"},
		deny: []string{self + "/internal/feature", self + "/internal/schemas", self + "/verify", self + "/snapshot"},
	},
	{
		name: "the foundation imports only the foundation", of: foundation, except: []string{"internal/base/network"},
		deny: []string{self}, allow: importPaths(foundation),
	},
	{
		name: "the service knows no commands and no terminal", of: []string{"internal/app/service", "internal/app/restore"}, tests: true,
		deny: []string{self + "/internal/app/cli", self + "/internal/app/ui", self + "/internal/app/demo", "github.com/spf13/cobra"},
	},
	{
		name: "the parts of the service do not import it or each other", tests: true,
		of:   []string{"internal/app/service/standby", "internal/app/service/member", "internal/app/service/apiview", "internal/app/service/diagnosis"},
		deny: []string{self + "/internal/app/service"}, allow: []string{self + "/internal/app/service/apiview", self + "/internal/app/service/diagnosis"},
	},
	{
		name: "terminal output knows no brokers and no service", of: []string{"internal/app/ui"},
		deny: []string{self, "github.com/twmb"}, allow: []string{self + "/api", self + "/config", self + "/internal/model", self + "/internal/base/phrase", self + "/internal/base/waiting", self + "/internal/when"},
	},
	{
		name: "groups of commands share only command and move",
		of:   []string{"internal/app/cli/archives", "internal/app/cli/keygen", "internal/app/cli/offsets", "internal/app/cli/setup", "internal/app/cli/snapshots", "internal/app/cli/support", "internal/app/cli/recovery", "internal/app/cli/validate", "internal/app/cli/verification", "internal/app/demo"},
		deny: []string{self + "/internal/app/cli"}, allow: []string{self + "/internal/app/cli/command", self + "/internal/app/cli/move"},
	},
	{
		name: "kafkatest, soakcheck and the oracle cannot inherit a fault of the product",
		of:   []string{"internal/test/kafkatest", "internal/test/soakcheck", "internal/test/oracle", "internal/test/simnet"},
		deny: []string{self}, allow: []string{self + "/internal/test/simnet", self + "/internal/test/soakcheck"},
	},
	{
		name:   "test brokers stay in tests, the demo and the benchmark",
		except: []string{"internal/test", "internal/base/network", "internal/app/service/servicetest", "internal/app/cli/clitest", "internal/app/demo", "bench", "e2e"},
		deny:   []string{self + "/internal/test", "github.com/twmb/franz-go/pkg/kfake", "testing"},
	},
	{
		name: "the bare loop of the benchmark is independent of the product", of: []string{"bench"},
		deny: []string{self}, allow: []string{self + "/internal/test/kafkatest", self + "/internal/test/storetest", self + "/replicator/batch"},
	},
}

// applies reports whether the rule is for this file.
func (r rule) applies(s source) bool {
	if s.Test && !r.tests {
		return false
	}
	in := len(r.of) == 0
	for _, d := range r.of {
		in = in || below(s.Dir, d)
	}
	for _, d := range r.except {
		in = in && !below(s.Dir, d)
	}
	return in
}

// forbids reports whether the rule forbids this import. The pattern "*." stands for every module that is not the
// standard library: their first path element has a dot.
func (r rule) forbids(imported string) bool {
	for _, p := range r.allow {
		if below(imported, p) {
			return false
		}
	}
	for _, p := range r.deny {
		first, _, _ := strings.Cut(imported, "/")
		if below(imported, p) || p == "*." && strings.Contains(first, ".") {
			return true
		}
	}
	return false
}

func below(name, prefix string) bool {
	return name == prefix || strings.HasPrefix(name, prefix+"/")
}

// violations lists "file imports package: rule" for every forbidden import.
func violations(t *testing.T, repo fs.FS) []string {
	t.Helper()
	var out []string
	for _, s := range sources(t, repo, parser.ImportsOnly) {
		for _, r := range rules {
			for _, imported := range s.imports() {
				if r.applies(s) && r.forbids(imported) && !inside(s, imported) {
					out = append(out, s.File+" imports "+imported+": "+r.name)
				}
			}
		}
	}
	return out
}

// inside: a package's external tests import the package itself, and commands' folders may have sub-packages.
func inside(s source, imported string) bool {
	return below(imported, self+"/"+s.Dir)
}

func TestImports_RulesHold(t *testing.T) {
	t.Parallel()
	for _, v := range violations(t, repository(t)) {
		t.Error(v)
	}
}

// A rule that never bites proves nothing: each must see a violation that is planted for it.
func TestImports_EveryRuleBites(t *testing.T) {
	t.Parallel()
	planted := map[string][2]string{
		"internal/model is standard library only":                                   {"internal/model/x.go", "github.com/google/uuid"},
		"config reads settings and knows nothing of Kafka":                          {"config/x.go", "lockstep/internal/kafka"},
		"only config imports koanf":                                                 {"cmd/lockstep/x.go", "github.com/knadh/koanf/v2"},
		"only internal/kafka, cluster and apitls know TLS or SASL":                  {"internal/statelog/x.go", "crypto/tls"},
		"the copy plane meets Raft through its own interfaces":                      {"replicator/term/x.go", "github.com/hashicorp/raft"},
		"cluster knows no Kafka":                                                    {"cluster/assign/x.go", "github.com/twmb/franz-go/pkg/kgo"},
		"replicator/batch does no I/O":                                              {"replicator/batch/x.go", "os"},
		"offsetsync is below the copy plane":                                        {"offsetsync/x.go", "lockstep/replicator"},
		"copying does not know of failovers: they meet in the state topic":          {"offsetsync/x.go", "lockstep/failover"},
		"snapshot works on one cluster and knows no links":                          {"snapshot/x.go", "lockstep/replicator"},
		"only the export of archives knows Parquet":                                 {"failover/x.go", "github.com/parquet-go/parquet-go"},
		"the in-process S3 server stays in tests":                                   {"internal/base/bucket/x.go", "github.com/johannesboyne/gofakes3"},
		"internal/base/bucket knows nothing of what it stores":                      {"internal/base/bucket/x.go", "lockstep/snapshot"},
		"only internal/base/bucket knows object stores":                             {"cmd/lockstep/x.go", "gocloud.dev/blob"},
		"only internal/base/bucket, the login to MSK and storetest know AWS":        {"internal/kafka/x.go", "github.com/aws/aws-sdk-go-v2/aws"},
		"api shows values and asks nobody":                                          {"api/x.go", "lockstep/internal/kafka"},
		"only the application imports the application and the API":                  {"internal/feature/archive/x.go", "lockstep/internal/app/ui"},
		"replication imports no feature":                                            {"replicator/x.go", "lockstep/internal/feature/adopt"},
		"the foundation imports only the foundation":                                {"internal/base/grants/x.go", "lockstep/topicsync"},
		"the service knows no commands and no terminal":                             {"internal/app/service/x.go", "github.com/spf13/cobra"},
		"the parts of the service do not import it or each other":                   {"internal/app/service/member/x.go", "lockstep/internal/app/service/standby"},
		"terminal output knows no brokers and no service":                           {"internal/app/ui/x.go", "lockstep/internal/app/service"},
		"groups of commands share only command and move":                            {"internal/app/cli/snapshots/x.go", "lockstep/internal/app/cli/offsets"},
		"kafkatest, soakcheck and the oracle cannot inherit a fault of the product": {"internal/test/kafkatest/x.go", "lockstep/replicator/batch"},
		"test brokers stay in tests, the demo and the benchmark":                    {"topicsync/x.go", "github.com/twmb/franz-go/pkg/kfake"},
		"the bare loop of the benchmark is independent of the product":              {"bench/x.go", "lockstep/internal/kafka"},
	}
	for _, r := range rules {
		p, ok := planted[r.name]
		if !ok {
			t.Errorf("no violation is planted for %q", r.name)
			continue
		}
		repo := fstest.MapFS{p[0]: {Data: []byte("package x\n\nimport _ \"" + p[1] + "\"\n")}}
		want := p[0] + " imports " + p[1] + ": " + r.name
		if got := violations(t, repo); !slices.Contains(got, want) {
			t.Errorf("%q is not seen; seen: %q", want, got)
		}
	}
}

func TestMainPackage_OnlyStartsTheProcess(t *testing.T) {
	t.Parallel()
	const limit = 300
	repo, lines := repository(t), 0
	for _, s := range sources(t, repo, parser.PackageClauseOnly) {
		if below(s.Dir, "cmd/lockstep") && !s.Test {
			lines += strings.Count(read(t, repo, s.File), "\n")
		}
	}
	if lines == 0 || lines >= limit {
		t.Errorf("cmd/lockstep has %d lines, want 1 to %d: commands belong in internal/app/cli, the service in internal/app/service", lines, limit-1)
	}
}
