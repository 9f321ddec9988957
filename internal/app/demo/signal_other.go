//go:build !unix

package demo

import "os"

// notifyKill returns no command: this system has no user-defined signals.
func notifyKill(chan<- os.Signal) (command string) { return "" }
