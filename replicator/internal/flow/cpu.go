package flow

import (
	"sync/atomic"
	"time"
)

// CPUMeter measures how many cores the process used between the last two samples.
type CPUMeter struct {
	sampledAt time.Time // only Sample accesses sampledAt and used
	used      time.Duration

	MilliCores atomic.Int64
}

// Sample takes a sample. Only one goroutine may call it.
func (c *CPUMeter) Sample(now time.Time) {
	used := processCPU()
	if passed := now.Sub(c.sampledAt); !c.sampledAt.IsZero() && passed > 0 {
		c.MilliCores.Store(int64(1000 * (used - c.used).Seconds() / passed.Seconds()))
	}
	c.sampledAt, c.used = now, used
}

// Cores returns the cores that were used.
func (c *CPUMeter) Cores() float64 { return float64(c.MilliCores.Load()) / 1000 }
