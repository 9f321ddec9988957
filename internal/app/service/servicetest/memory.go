package servicetest

import (
	"os"
	"runtime/debug"
)

// ShareMemory is for the TestMain of a package that runs many nodes and commands at once. Each would tune the garbage collector as if it
// had the process to itself, and together they would spend most of its time collecting. A node leaves the collector alone if GOGC is
// set, and a command such as verify if GOMEMLIMIT is.
func ShareMemory() {
	if os.Getenv("GOGC") == "" && os.Setenv("GOGC", "200") == nil {
		debug.SetGCPercent(200)
	}
	if os.Getenv("GOMEMLIMIT") == "" {
		_ = os.Setenv("GOMEMLIMIT", "off") // fails only for an invalid name or value
	}
}
