//go:build !synctests

package network

import (
	"context"
	"net"
)

// Dialer returns dial.
func Dialer(dial DialFunc) DialFunc { return dial }

// Listen opens a host:port for TCP.
func Listen(ctx context.Context, addr string) (net.Listener, error) {
	return new(net.ListenConfig).Listen(ctx, "tcp", addr)
}
