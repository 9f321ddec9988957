//go:build synctests

package network

import (
	"context"
	"net"

	"lockstep/internal/test/simnet"
)

// Dialer returns dial, except on simulated time.
func Dialer(dial DialFunc) DialFunc {
	if simnet.Active() {
		return simnet.Dial
	}
	return dial
}

// Listen opens a host:port for TCP, or in memory on simulated time.
func Listen(ctx context.Context, addr string) (net.Listener, error) { return simnet.Listen(ctx, addr) }
