// Command lockstep keeps one Kafka cluster as an exact standby of another. This package only starts the process.
package main

import (
	"os"
	"runtime/debug"

	"lockstep/internal/app/cli"
	"lockstep/internal/app/cli/command"
)

func main() {
	e := command.NewEnv(os.Stdout, os.Stderr)
	e.Version, e.LowerPriority = buildVersion(), lowerPriority
	os.Exit(cli.Run(e, os.Args[1:]))
}

// version is set by the build.
var version = ""

// buildVersion is the version set by the build, else the revision that the Go tool recorded.
func buildVersion() string {
	if version != "" {
		return version
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" && len(s.Value) >= 12 {
			return "devel-" + s.Value[:12]
		}
	}
	return "devel"
}
