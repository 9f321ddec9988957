package cli

import (
	"fmt"
	"strings"

	"lockstep/api"
)

// quorumWarning warns that the loss of another node would end the quorum; "" if it would not, or without a leader or a second voter.
func quorumWarning(c api.Cluster) string {
	var silent []string
	voters := 0
	for _, m := range c.Members {
		if !m.Voter {
			continue
		}
		if voters++; m.State == api.MemberSilent {
			silent = append(silent, m.ID)
		}
	}
	alive := voters - len(silent)
	if c.Leader == "" || voters < 2 || alive-1 > voters/2 {
		return ""
	}
	remedy := "add a node to cluster.peers"
	if len(silent) > 0 {
		remedy = "start " + strings.Join(silent, ", ")
	}
	return fmt.Sprintf("%d of %d voting nodes are alive: one more loss ends the quorum; %s", alive, voters, remedy)
}
