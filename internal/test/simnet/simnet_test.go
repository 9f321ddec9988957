package simnet

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func connect(t *testing.T) (l net.Listener, client, server net.Conn) {
	t.Helper()
	l, err := Listen(t.Context(), "127.0.0.1:0")
	if err == nil {
		client, err = Dial(t.Context(), "tcp", l.Addr().String())
	}
	if err == nil {
		server, err = l.Accept()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = errors.Join(l.Close(), client.Close(), server.Close()) })
	return l, client, server
}

// The same steps run on sockets, so that the imitation cannot drift from them.
func TestNetwork_BehavesLikeTCP(t *testing.T) {
	t.Parallel()
	steps := func(t *testing.T) {
		want := func(step string, err, want error) {
			t.Helper()
			if !errors.Is(err, want) {
				t.Errorf("%s: %v, want %v", step, err, want)
			}
		}
		l, client, server := connect(t)
		if _, isSocket := client.(*net.TCPConn); isSocket == Active() {
			t.Errorf("the connection is a %T", client)
		}
		_, err := Listen(t.Context(), l.Addr().String())
		want("listen twice", err, syscall.EADDRINUSE)

		want("set a deadline", client.SetReadDeadline(time.Now().Add(time.Millisecond)), nil)
		_, err = client.Read(make([]byte, 1))
		want("read past it", err, os.ErrDeadlineExceeded)

		_, err = io.WriteString(client, "abc")
		want("write while the peer does not read", err, nil)
		want("close", client.Close(), nil)
		if text, err := io.ReadAll(server); err != nil || string(text) != "abc" {
			t.Errorf("read %q, %v after the peer closed", text, err)
		}
		_, err = client.Read(make([]byte, 1))
		want("read after closing", err, net.ErrClosed)

		want("close the listener", l.Close(), nil)
		_, err = l.Accept()
		want("accept after that", err, net.ErrClosed)
	}
	steps(t)
	synctest.Test(t, steps)
}

func TestDial_IsRefusedWithoutAListener(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		if _, err := Dial(t.Context(), "tcp", "127.0.0.1:1"); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Error(err)
		}
	})
}

func TestConn_FullBufferHoldsTheWriter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, client, _ := connect(t)
		_, err := client.Write(make([]byte, bufferBytes))
		if err = errors.Join(err, client.SetDeadline(time.Now().Add(time.Hour))); err != nil {
			t.Fatal(err)
		}
		if _, err := client.Write([]byte{1}); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Error(err)
		}
	})
}

func TestConn_EndlessEchoLetsTimePass(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, client, server := connect(t)
		for _, end := range []net.Conn{client, server} {
			go func() { _, _ = io.Copy(end, end) }()
		}
		if _, err := client.Write([]byte{1}); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Second) // hangs if the echo never pauses
	})
}
