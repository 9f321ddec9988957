package model

import "time"

// Copied is what one node had copied of a link at some time, counted from when it started the link.
type Copied struct {
	Records, Bytes int64
	At             time.Time
}

// SumCopied adds up the lanes that a node has or had. A lane that moved to another node still counts, so the sum only grows.
func SumCopied(lanes []LaneStatus, at time.Time) Copied {
	c := Copied{At: at}
	for i := range lanes {
		c.Records += lanes[i].Records
		c.Bytes += lanes[i].Bytes
	}
	return c
}
