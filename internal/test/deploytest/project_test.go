package deploytest

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"

	"lockstep/internal/test/kafkatest"
)

func TestMain(m *testing.M) { kafkatest.Main(m) }

const (
	root        = "../../.."
	composeFile = root + "/docker-compose.yml"
)

// project is the compose file as Docker reads it, with everything in it whatever its profile. Nothing of this machine's
// environment goes into it.
func project(t *testing.T) *types.Project {
	t.Helper()
	dir, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	details := types.ConfigDetails{WorkingDir: dir, ConfigFiles: types.ToConfigFiles([]string{filepath.Join(dir, "docker-compose.yml")}), Environment: types.Mapping{}}
	p, err := loader.LoadWithContext(t.Context(), details, func(o *loader.Options) {
		o.ResolvePaths = true
		o.Profiles = []string{"*"}
	})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// named returns the services whose names begin so, in order.
func named(t *testing.T, p *types.Project, prefix string) []types.ServiceConfig {
	t.Helper()
	var out []types.ServiceConfig
	for _, name := range slices.Sorted(maps.Keys(p.Services)) {
		if strings.HasPrefix(name, prefix) {
			out = append(out, p.Services[name])
		}
	}
	if len(out) == 0 {
		t.Fatalf("no service is named %s*", prefix)
	}
	return out
}

// value is a variable of a service's environment.
func value(s types.ServiceConfig, name string) string {
	if v := s.Environment[name]; v != nil {
		return *v
	}
	return ""
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}
