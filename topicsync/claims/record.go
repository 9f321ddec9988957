package claims

import (
	"slices"
	"time"

	"lockstep/internal/model"
)

// state is the stage of a claim. Only a held claim allows writing the mirror.
type state string

const (
	pending  state = "pending"
	held     state = "held"
	released state = "released"
)

// claim is the stored claim of a link on the mirror of one source topic.
type claim struct {
	Stored bool   `json:"-"` // the claim was read from the state topic
	Mirror string `json:"mirror"`
	State  state  `json:"state"`
	// Stops is how often the link had been failed over when it made the claim. After another failover it has to claim again.
	Stops int `json:"stops,omitempty"`
	// Origins are the links that the topic came through, in order. The last one is the claiming link. Empty once released.
	Origins []hop `json:"origins,omitempty"`
	// Refusal is why the link may not write the mirror. It stays until the claim is held or the topic is not selected.
	Refusal *Refusal `json:"refusal,omitempty"`
}

// hop is one link on a topic's path from cluster to cluster.
type hop struct {
	Cluster string `json:"cluster"` // id of the link's source
	Link    string `json:"link"`
	Pending bool   `json:"pending,omitempty"` // that link's claim is not held yet
	// Since is when the link made its claim, in milliseconds since 1970; 0 for a mirror that is older than claims.
	Since int64 `json:"since,omitempty"`
}

// Refusal says why a link may not copy a topic.
type Refusal struct {
	Reason model.Reason `json:"reason"` // other_link or cycle
	Detail string       `json:"detail"`
	Remedy string       `json:"remedy"`
}

// Error implements error.
func (r *Refusal) Error() string { return r.Detail }

// Warning names state topics that a link cannot read, or another link that ignores its claim. The link copies all the same.
type Warning struct {
	Detail string `json:"detail"`
	Remedy string `json:"remedy"`
}

// lastHop returns the hop of the claiming link.
func (c claim) lastHop() hop {
	if len(c.Origins) == 0 {
		return hop{}
	}
	return c.Origins[len(c.Origins)-1]
}

func (c claim) age(now time.Time) time.Duration { return now.Sub(time.UnixMilli(c.lastHop().Since)) }

func (c claim) equal(o claim) bool {
	sameRefusal := c.Refusal == o.Refusal || c.Refusal != nil && o.Refusal != nil && *c.Refusal == *o.Refusal
	return c.Mirror == o.Mirror && c.State == o.State && c.Stops == o.Stops && slices.Equal(c.Origins, o.Origins) && sameRefusal
}
