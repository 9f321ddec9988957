package verify

import (
	"time"

	"lockstep/internal/model"
)

// Options select what a run compares. The zero value compares everything.
type Options struct {
	// Topics are names on the source, or regular expressions; empty means all that the link copies.
	Topics []string
	// Since starts each lane at its first source record with this timestamp or a later one.
	Since time.Time
	// Sample is the share of each lane's offsets to compare, in ranges chosen at random; 0 and 1 mean all.
	Sample float64
	// Resume has the Lane.Next of earlier runs. Lanes without a position start at the source's log start.
	Resume map[model.Lane]Position
	// MaxBytes ends the run when so much was read from both clusters together; 0 is no limit. A compacted partition that was
	// started is finished.
	MaxBytes int64
	// BytesPerSecond limits the rate of fetching from both clusters together; 0 is no limit.
	BytesPerSecond int64
	// Progress, if set, is called about five times a second, by one goroutine.
	Progress func(Progress)
}

// Progress is how far a run is.
type Progress struct {
	Done, Total int64 // source offsets
	Bytes       int64
}
