package serve

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
)

func TestParseLoopback(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{"127.0.0.1:9092": true, "127.8.0.1:0": true, "[::1]:9092": true, "localhost:9092": true,
		"": false, ":9092": false, "0.0.0.0:9092": false, "[::]:9092": false, "192.0.2.1:9092": false, "[::ffff:192.0.2.1]:9092": false,
		"localhost.example:9092": false, "127.0.0.1.example:9092": false, "127.0.0.1": false, "localhost:65536": false} {
		if _, err := ParseLoopback(text); (err == nil) != want {
			t.Errorf("%q: %v", text, err)
		}
	}
}

//lockstep:race
func TestListen_BoundsRequestsAndConnections(t *testing.T) {
	t.Parallel()
	s, _, _ := serveGolden(t, 3)
	at, err := ParseLoopback("localhost:0")
	must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	bound, done := make(chan string, 1), make(chan error, 1)
	go func() {
		defer close(bound)
		done <- s.Listen(ctx, at, func(address string) error { bound <- address; return nil })
	}()
	address := <-bound
	// responds reports whether a new connection gets a response, as opposed to being closed.
	responds := func(request []byte) (net.Conn, bool) {
		conn, err := net.Dial("tcp", address)
		must(t, err)
		t.Cleanup(func() { conn.Close() })
		must(t, conn.SetDeadline(time.Now().Add(time.Minute)))
		if _, err = conn.Write(request); err == nil {
			_, err = conn.Read(make([]byte, 1))
		}
		if errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatal(err)
		}
		return conn, err == nil
	}
	versions := kmsg.NewRequestFormatter().AppendRequest(nil, kmsg.NewPtrApiVersionsRequest(), 1)
	var open []net.Conn
	for range maxConnections {
		conn, ok := responds(versions)
		if open = append(open, conn); !ok {
			t.Fatalf("connection %d was closed", len(open))
		}
	}
	if _, ok := responds(versions); ok {
		t.Error("a connection above the limit got a response")
	}
	for _, conn := range open[1:] {
		must(t, conn.Close())
	}
	kafkatest.Eventually(t, 5*time.Second, func() (bool, string) { _, ok := responds(versions); return ok, "no connection is free" })
	for _, request := range []string{"GET / HTTP/1.1\r\n\r\n", "\x00\x10\x00\x01", "\x00\x00\x00\x02\x00\x01"} {
		if _, ok := responds([]byte(request)); ok {
			t.Errorf("%q got a response", request)
		}
	}
	cancel()
	must(t, <-done)
	s.Close()
	_, err = io.ReadAll(open[0])
	must(t, err)
}

func FuzzRespond(f *testing.F) {
	for key, versions := range offers {
		for _, version := range versions {
			req := key.Request()
			req.SetVersion(version)
			f.Add(kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)[4:])
		}
	}
	s, _, _ := serveGolden(f, 3)
	ended, cancel := context.WithCancel(f.Context())
	cancel() // so that a fetch does not wait
	f.Fuzz(func(t *testing.T, request []byte) {
		var out counter
		if err := s.respond(ended, &out, request); (err == nil) != (out > 0) {
			t.Errorf("%d bytes were sent, with the error %v", out, err)
		}
	})
}

type counter int

func (c *counter) Write(b []byte) (int, error) {
	*c += counter(len(b))
	return len(b), nil
}
