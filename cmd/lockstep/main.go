// Command lockstep keeps one Kafka cluster as an exact standby of another. This package only starts the process.
package main

import (
	"os"

	"lockstep/internal/app/cli"
	"lockstep/internal/app/cli/command"
)

func main() {
	e := command.NewEnv(os.Stdout, os.Stderr)
	e.Version, e.LowerPriority = buildVersion(), lowerPriority
	os.Exit(cli.Run(e, os.Args[1:]))
}
