package servicetest

import (
	"os"
	"runtime/debug"
)

// ShareMemory is for the TestMain of a package that runs many nodes at once. Each node would tune the garbage collector as if it had the
// process to itself, and together they would spend half of its time collecting. A node leaves the collector alone if GOGC is set.
func ShareMemory() {
	if os.Getenv("GOGC") == "" && os.Setenv("GOGC", "200") == nil {
		debug.SetGCPercent(200)
	}
}
