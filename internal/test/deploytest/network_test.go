package deploytest

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"lockstep/internal/test/kafkatest"

	"github.com/compose-spec/compose-go/v2/types"
)

// network stands for the compose file's: each address of a container has a place on this machine's loopback.
type network struct {
	t      *testing.T
	hosts  *regexp.Regexp
	places map[string]string // "lockstep-1:7481" to host:port
}

// newNetwork knows the services' names. known are the places that others gave, such as those of brokers.
func newNetwork(t *testing.T, p *types.Project, known map[string]string) *network {
	t.Helper()
	names := slices.Sorted(maps.Keys(p.Services))
	for i, n := range names {
		names[i] = regexp.QuoteMeta(n)
	}
	hosts := regexp.MustCompile(`\b(` + strings.Join(names, "|") + `|0\.0\.0\.0|127\.0\.0\.1|localhost):(\d+)\b`)
	return &network{t: t, hosts: hosts, places: maps.Clone(known)}
}

// rewrite puts places for the addresses in a text of the service: its own, and others'.
func (n *network) rewrite(service, text string) string {
	n.t.Helper()
	return n.hosts.ReplaceAllStringFunc(text, func(addr string) string {
		host, port, _ := strings.Cut(addr, ":")
		if host == "0.0.0.0" || host == "127.0.0.1" || host == "localhost" {
			host = service
		}
		return n.place(host + ":" + port)
	})
}

// place returns where an address of the compose network is; a new one gets a free port.
func (n *network) place(addr string) string {
	n.t.Helper()
	if _, ok := n.places[addr]; !ok {
		n.places[addr] = kafkatest.Address(n.t)
	}
	return n.places[addr]
}

func TestNetwork_Rewrite(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, project(t), map[string]string{"kafka-primary:9092": "127.0.0.1:1", "lockstep-1:7481": "127.0.0.1:2", "lockstep-2:7481": "127.0.0.1:3"})
	got := n.rewrite("lockstep-2", `{listen: "0.0.0.0:7481", peers: [n1=lockstep-1:7481], brokers: ["kafka-primary:9092"], other: "elsewhere-9:9092", user: 65532:65532}`)
	want := `{listen: "127.0.0.1:3", peers: [n1=127.0.0.1:2], brokers: ["127.0.0.1:1"], other: "elsewhere-9:9092", user: 65532:65532}`
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if a, b := n.place("lockstep-1:7482"), n.place("lockstep-2:7482"); a == b || a != n.rewrite("lockstep-1", "127.0.0.1:7482") {
		t.Errorf("places %s and %s", a, b)
	}
}
