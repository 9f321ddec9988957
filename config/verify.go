package config

import (
	"math"
	"time"
)

// Verify says how often, and how fast, the service compares a link's mirrors with the source.
type Verify struct {
	Every          Duration `yaml:"every" json:"every"`                       // 0 is never
	BytesPerSecond int64    `yaml:"bytes_per_second" json:"bytes_per_second"` // 0 is no limit
}

const (
	leastVerify       = time.Second // the shortest interval between scheduled runs
	defaultVerifyRate = 20_000_000  // the default of verify.bytes_per_second
)

func verifyKeys() []Key {
	return []Key{
		{Path: "links[].verify", Reload: ReloadLive, Type: TypeSection,
			Help: "Comparisons of source and target records that the service runs on a schedule."},
		{Path: "links[].verify.every", Type: TypeSpan, Default: "0s", Min: 0, Max: int64(366 * 24 * time.Hour),
			Allowed: "a duration with its unit, such as 1h, at least 1s; 0 for never",
			Help:    "Interval between comparisons; each resumes where the last one stopped.",
			Advice:  "Set it to have every copied record checked once, at the cost of reading it from both clusters."},
		{Path: "links[].verify.bytes_per_second", Type: TypeSize, Default: "20MB/s", Unit: "bytes per second", Min: 0, Max: math.MaxInt64,
			Help:   "Most that scheduled comparisons read from both clusters together; 0 is unlimited.",
			Advice: "Keep it above twice the link's throughput, or they fall behind."},
	}
}
