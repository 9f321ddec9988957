// Package network is where a test build replaces TCP. With the tag synctests, a test on simulated time gets the connections
// in memory of package simnet. Every other build has the functions of tcp.go, which add nothing to the standard library.
package network

import (
	"context"
	"net"
)

// DialFunc opens a connection.
type DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)
