package cli

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/api"
)

//lockstep:race
func TestQuorumWarning(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		alive, silent, nonVoters int
		says                     string
	}{
		{alive: 3}, {alive: 4, silent: 1}, {alive: 1},
		{alive: 2, silent: 1, says: "2 of 3 voting nodes are alive: one more loss ends the quorum; start n2"},
		{alive: 2, silent: 1, nonVoters: 1, says: "2 of 3 voting"},
		{alive: 3, silent: 2, says: "start n3, n4"},
		{alive: 2, says: "add a node to cluster.peers"},
	} {
		cluster := api.Cluster{Leader: "n0"}
		for i := range c.alive + c.silent + c.nonVoters {
			m := api.ClusterMember{ID: fmt.Sprint("n", i), State: api.MemberAlive, Voter: i < c.alive+c.silent}
			if m.Voter && i >= c.alive {
				m.State = api.MemberSilent
			}
			cluster.Members = append(cluster.Members, m)
		}
		if got := quorumWarning(cluster); !strings.Contains(got, c.says) || (got == "") != (c.says == "") {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
