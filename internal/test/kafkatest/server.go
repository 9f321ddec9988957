package kafkatest

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"
)

// Server is a program that runs until the test ends.
type Server struct{ process *process }

// StartServer runs argv, and waits until ready returns no error.
func StartServer(t testing.TB, ready func() error, argv ...string) *Server {
	t.Helper()
	log := filepath.Join(t.TempDir(), "log")
	p, err := startProcess(log, argv...)
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{p}
	t.Cleanup(func() { s.Kill(t) })
	Eventually(t, time.Minute, func() (bool, string) {
		if p.exited() {
			t.Fatalf("the server exited: %v\n%s", p.err, tail(log, 20))
		}
		err := ready()
		return err == nil, fmt.Sprint(err, "\n", tail(log, 20))
	})
	return s
}

// Kill stops the server with SIGKILL.
func (s *Server) Kill(t testing.TB) {
	t.Helper()
	if err := s.process.kill(); err != nil {
		t.Fatal(err)
	}
}
