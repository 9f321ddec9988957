package kafkatest

import (
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

// A child process has copies of its parent's sockets until it executes its program.
func TestPort_IsFreeWhileProcessesStart(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var starter sync.WaitGroup
	defer starter.Wait()
	starter.Go(func() {
		defer cancel()
		for range 100 {
			if err := exec.Command("true").Run(); err != nil {
				t.Error(err)
				return
			}
		}
	})
	for i := 0; i < 1000 && ctx.Err() == nil; i++ {
		p, err := takePort()
		if err != nil {
			t.Fatal(err)
		}
		defer p.free() // held to the end, so that no port is drawn twice
		l, err := net.Listen("tcp", p.addr())
		if err != nil {
			t.Fatalf("port %d of this test: %v", i+1, err)
		}
		l.Close()
	}
}

// A file in the directory's place stands for another user's directory, which would not keep root out.
func TestPort_IsFoundAfterAnotherUsersTests(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	if err := os.WriteFile(filepath.Join(dir, "lockstep-test-ports"), nil, 0o400); err != nil {
		t.Fatal(err)
	}
	p, err := takePort()
	if err != nil {
		t.Fatal(err)
	}
	p.free()
}
