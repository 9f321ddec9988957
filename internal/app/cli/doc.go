// Package cli is the command line: the root command, run, and the commands that query or control a running service.
// Its tests also hold those of its subpackages that run a whole command line.
package cli
