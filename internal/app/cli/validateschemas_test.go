package cli

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// Lockstep's user may list the subjects and nothing else. That is enough for a link that does not sync schemas.
func TestValidate_SchemasThatCannotBeChecked(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	from, to := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{}), kafkatest.NewRegistry(t, kafkatest.RegistryOptions{})
	id := from.Register("orders-value", kafkatest.RegistrySchema{Schema: `"int"`})
	kafkatest.CreateTopic(t, src, kafkatest.TopicOptions{Name: "orders"})
	kafkatest.Produce(t, src, "orders", 0, []*kgo.Record{{Value: []byte{0, 0, 0, 0, byte(id), 2}}})
	from.Intercept(func(r *http.Request) int {
		if r.URL.Path == "/subjects" {
			return 0
		}
		return http.StatusUnauthorized
	})
	for sync, want := range map[bool]int{false: ui.ExitOK, true: ui.ExitFailed} {
		text := fmt.Sprintf(`clusters:
  primary: {brokers: [%q], schema_registry: {url: %q}}
  backup: {brokers: [%q], schema_registry: {url: %q}}
links:
  - {name: dr, source: primary, target: backup, topics: {include: [orders]}, schemas: {sync: %t}}
`, src.Brokers()[0], from.URL, dst.Brokers()[0], to.URL, sync)
		file := clitest.TempFile(t, "lockstep.yaml", text)
		if out, errs, code := lockstep(t).Run("validate", "-c", file); code != want || !strings.Contains(out, "not checked") {
			t.Errorf("sync %t: exit code %d, want %d:\n%s%s", sync, code, want, out, errs)
		}
	}
}

// A proxy is never used for a loopback address.
//
//lockstep:race
func TestValidate_ProxyAlwaysWithoutAProxy(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	file := clitest.TempFile(t, "lockstep.yaml", fmt.Sprintf(`clusters:
  primary: {brokers: [%q], schema_registry: {url: %q, proxy: always}}
  backup: {brokers: [%q]}
links: [{name: dr, source: primary, target: backup, topics: {include: [orders]}}]
`, src.Brokers()[0], kafkatest.NewRegistry(t, kafkatest.RegistryOptions{}).URL, dst.Brokers()[0]))
	mustContain(t, lockstep(t).Want(ui.ExitOK, "validate", "--width", "200", "-c", file).Stdout, "names no proxy")
}
