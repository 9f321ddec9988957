package e2e

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"testing"
	"time"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
)

// askPatience bounds one question to a node, which may be frozen.
const askPatience = 5 * time.Second

// unassignedAtMost is how long a lane may be without a living node.
const unassignedAtMost = 30 * time.Second

// tryGet asks one node by a connection of its own: one to a run that was killed must not be tried for the next.
func tryGet(t testing.TB, url string) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), askPatience)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("get %s: status %d: %s", url, resp.StatusCode, b)
	}
	return string(b), err
}

// cluster is what a node says of the cluster now.
func (s *service) cluster() (api.Cluster, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), askPatience)
	defer cancel()
	return s.client.Cluster(ctx)
}

// clusterText is that in short, for messages.
func (s *service) clusterText() string {
	a, err := s.cluster()
	if err != nil {
		return err.Error()
	}
	text := fmt.Sprintf("%q leads, %d lanes are with nobody", a.Leader, a.Unassigned)
	for _, m := range a.Members {
		text += fmt.Sprintf("; %s is %s with %d lanes %v", m.ID, m.State, m.Lanes, m.Conflict)
	}
	return text
}

// leader waits until the given nodes agree on who leads, one of them, and returns it.
func (c *trio) leader(nodes ...int) (leader int) {
	c.t.Helper()
	kafkatest.Eventually(c.t, 30*time.Second, func() (bool, string) {
		said := make([]string, 3)
		for _, i := range nodes {
			a, err := c.nodes[i].cluster()
			if err != nil {
				return false, fmt.Sprintf("%s: %v", nodeName(i), err)
			}
			said[i] = a.Leader
		}
		leader = slices.IndexFunc([]int{0, 1, 2}, func(i int) bool { return said[nodes[0]] == nodeName(i) })
		agreed := slices.Contains(nodes, leader)
		for _, i := range nodes {
			agreed = agreed && said[i] == said[nodes[0]]
		}
		return agreed, fmt.Sprintf("of %v, leaders are %q", nodes, said)
	})
	return leader
}

// worker is a node that does not lead, while all three are well.
func (c *trio) worker() int {
	c.t.Helper()
	return others(c.leader(0, 1, 2))[c.rand.IntN(2)]
}

// memberOf is what is said of one node.
func memberOf(a api.Cluster, i int) (m api.ClusterMember) {
	for _, m := range a.Members {
		if m.ID == nodeName(i) {
			return m
		}
	}
	return m
}

// noneUnassigned waits until no lane is without a living node, as each of the nodes says.
func (c *trio) noneUnassigned(nodes ...int) {
	c.t.Helper()
	for _, i := range nodes {
		kafkatest.Eventually(c.t, unassignedAtMost, func() (bool, string) {
			n := c.nodes[i].metric("lockstep_lanes_unassigned")
			return n == 0, fmt.Sprintf("%s says that %v lanes are not assigned", nodeName(i), n)
		})
	}
}
