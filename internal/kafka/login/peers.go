package login

import (
	"net"
	"net/netip"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/sasl"
)

// Peers are the IP addresses that one client has reached at its bootstrap addresses. An alias may have one for each broker, and a
// Kerberos ticket must be for the broker that is connected. The client library gives a mechanism only the address, but it dials
// and logs in to an address one connection at a time.
type Peers struct {
	Bootstrap []string

	mu     sync.Mutex // guards latest
	latest map[string]netip.Addr
}

// Dialed notes a new connection.
func (p *Peers) Dialed(address string, conn net.Conn) {
	remote, ok := conn.RemoteAddr().(*net.TCPAddr)
	if !ok || !slices.Contains(p.Bootstrap, address) {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.latest == nil {
		p.latest = map[string]netip.Addr{}
	}
	p.latest[address] = remote.AddrPort().Addr().Unmap()
}

// Mechanism returns the mechanism of a login for this client.
func (p *Peers) Mechanism(l Login) sasl.Mechanism {
	if g, ok := l.(*gssapi); ok {
		return gssapiMechanism{g, p}
	}
	return l.Mechanism()
}

// at returns the zero value for all but a bootstrap address.
func (p *Peers) at(address string) netip.Addr {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.latest[address]
}
