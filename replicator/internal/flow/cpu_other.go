//go:build !unix

package flow

import "time"

// processCPU is not known on this system. A lane that waits for merges still names the CPU as its bottleneck.
func processCPU() time.Duration { return 0 }
