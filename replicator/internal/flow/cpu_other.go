//go:build !unix

package flow

import "time"

// processCPU returns 0: the CPU time is unknown on this system. A lane that waits for merges still reports a CPU bottleneck.
func processCPU() time.Duration { return 0 }
