package demo

import (
	"net"
	"strings"
	"testing"
)

//lockstep:race
func TestWebAddress_IsFreeLoopbackAndNotTheServicePort(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", loopback(0))
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for listen, want := range map[string]string{
		"7490":                "not a host and a port",
		"127.0.0.1:http":      "not a host and a port",
		":7490":               "not a loopback address",
		"0.0.0.0:7490":        "not a loopback address",
		"localhost:07480":     "a real service",
		taken.Addr().String(): "already in use",
	} {
		if addr, err := webAddress(listen); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("--listen %s gives %q, %v; want an error with %q", listen, addr, err, want)
		}
	}
	if l, err := net.Listen("tcp", loopback(webPort)); err == nil { // otherwise it is taken already
		defer l.Close()
	}
	if addr, err := webAddress(""); err != nil || addr == loopback(webPort) || !strings.HasPrefix(addr, "127.0.0.1:") {
		t.Errorf("with the default port taken, the address is %q, %v", addr, err)
	}
}
