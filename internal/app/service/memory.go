package service

import (
	"context"
	"math"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"

	"lockstep/config"
	"lockstep/internal/base/parallel"
	"lockstep/internal/base/pause"
)

// heapFloorBytes is allocated and never touched, so it is not resident. The garbage collector runs whenever the heap has grown by
// gcPercent: with only a few fetch responses in use, that would be dozens of times a second. Go has no setting for a minimum heap.
const heapFloorBytes = 40 << 20

// holdHeapFloor allocates the floor once, however many nodes the process runs.
var holdHeapFloor = sync.OnceValue(func() []byte { return make([]byte, heapFloorBytes) })

// gcPercent is lower than Go's 100. A collection that is short of CPU counts much garbage as in use, and the next one starts from that.
const gcPercent = 70

// heldBytes is how much of limits.buffer_bytes records may take while they are in use. The garbage collector lets the heap grow to
// nearly twice what is in use.
func heldBytes(cfg *config.Config) int64 { return cfg.Limits.BufferBytes / 2 }

const (
	// otherBytes is the memory besides limits.buffer_bytes that the heap may grow into before it is collected more often.
	otherBytes = 80 << 20
	// leastGrowthPercent is how far the heap may always grow, so that a process that needs more does not collect without pause.
	leastGrowthPercent = 25
	memoryEvery        = 500 * time.Millisecond
)

// limitMemory keeps Go's soft memory limit near limits.buffer_bytes until ctx ends, unless the operator tunes the collector.
func limitMemory(ctx context.Context, held func() int64) {
	if os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	defer debug.SetMemoryLimit(math.MaxInt64)
	samples := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/released:bytes"},
	}
	value := func(i int) int64 { return int64(samples[i].Value.Uint64()) }
	for ok := true; ok; ok = pause.For(ctx, memoryEvery) {
		metrics.Read(samples)
		// The budget is half of limits.buffer_bytes; see heldBytes.
		debug.SetMemoryLimit(memoryLimit(2*held(), value(0), value(1)-value(2)-value(3)-value(4)))
	}
}

// LimitMemory is limitMemory for a command that runs a [Copy].
func LimitMemory(ctx context.Context, cfg *config.Config) (stop func()) {
	return parallel.Start(ctx, func(ctx context.Context) { limitMemory(ctx, func() int64 { return heldBytes(cfg) }) })
}

// memoryLimit returns the limit for a heap with so many live bytes. overhead is the runtime's memory that holds no objects.
func memoryLimit(bufferBytes, live, overhead int64) int64 {
	planned := min(bufferBytes, math.MaxInt64/2) + otherBytes + heapFloorBytes
	return max(planned, live+live*leastGrowthPercent/100+overhead)
}
