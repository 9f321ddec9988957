//go:build unix

package demo

import (
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

// notifyKill relays the signal that kills the primary, and returns the command that sends it.
func notifyKill(c chan<- os.Signal) (command string) {
	// SIGTTIN would suspend a background job that waits for Enter, and SIGPIPE would end the demo without cleaning up.
	signal.Ignore(syscall.SIGTTIN, syscall.SIGPIPE)
	signal.Notify(c, syscall.SIGUSR1)
	return fmt.Sprintf("kill -USR1 %d", os.Getpid())
}
