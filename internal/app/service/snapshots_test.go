package service_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/test/kafkatest"
	"lockstep/snapshot"
)

// A running service takes snapshots as soon as its file says so, of the clusters that it names, and ends when it does not.
//
//lockstep:race
func TestSnapshots_ServiceFollowsItsFile(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		const link = "  - {name: dr, source: a, target: b, topics: {include: [orders]}}\n"
		p := servicetest.Start(t, link)
		metrics := func(want bool) {
			t.Helper()
			kafkatest.Eventually(t, 30*time.Second, func() (bool, string) {
				text := p.Metrics()
				return text != "" && strings.Contains(text, `lockstep_snapshot_age_seconds{cluster="b"}`) == want && !strings.Contains(text, `{cluster="a"}`),
					fmt.Sprintf("%d bytes of metrics", len(text))
			})
		}
		metrics(false)
		p.Reload(link + "snapshots: {every: 1s, clusters: [b]}\n")
		metrics(true)
		kafkatest.Eventually(t, 30*time.Second, func() (bool, string) {
			s, err := snapshot.Open(t.Context(), filepath.Join(filepath.Dir(p.File), "snapshots"), false)
			if err != nil {
				return false, err.Error()
			}
			defer s.Close()
			es, err := s.List(t.Context(), "")
			return err == nil && len(es) > 1 && es[0].Good() && es[0].Cluster == "b", fmt.Sprint(es, err)
		})
		p.Reload(link)
		metrics(false)
	})
}
