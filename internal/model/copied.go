package model

import "time"

// Copied is what one node had copied of a link at some time, counted from when it started the link.
type Copied struct {
	Lanes          int
	Records, Bytes int64
	At             time.Time
}

// SumCopied adds up the lanes that a node has or had. A lane that moved to another node still counts, so the sum grows unless a topic is retired.
func SumCopied(lanes []LaneStatus, at time.Time) Copied {
	c := Copied{At: at, Lanes: len(lanes)}
	for i := range lanes {
		c.Records += lanes[i].Records
		c.Bytes += lanes[i].Bytes
	}
	return c
}
