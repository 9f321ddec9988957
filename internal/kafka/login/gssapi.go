package login

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"

	"lockstep/config"
	"lockstep/internal/kafka/kerberos"
)

const (
	// wrongKeyPause lies between two logins with a key that the KDC has rejected, since each counts towards locking the account.
	wrongKeyPause = time.Minute
	// grantTimeout is below fetchTimeout, so that the fetch of a service ticket learns why there is no ticket-granting ticket.
	grantTimeout = fetchTimeout - time.Second
)

var kerberosKeys = map[kerberos.Part]string{
	kerberos.PartConf:      "krb5_conf_file",
	kerberos.PartKDC:       "krb5_conf_file, and the KDC",
	kerberos.PartKeytab:    "keytab_file and principal",
	kerberos.PartKey:       "keytab_file",
	kerberos.PartPrincipal: "principal",
	kerberos.PartService:   "service_name, and that brokers and advertised.listeners have the host names of the brokers' principals",
}

// gssapi is Kerberos. Each ticket-granting ticket comes from a new login with the keytab, so the KDC's renewable lifetime is no limit.
type gssapi struct {
	cfg      config.SASL
	log      *slog.Logger
	granting *renewer[*kerberos.Ticket]
	wrongKey rejectedKey // used only by granting's fetches, which do not overlap

	mu     sync.Mutex // guards the fields below
	byHost map[brokerHost]*renewer[*kerberos.Ticket]
	// aliases are the bootstrap hosts that the KDC did not know. Their tickets depend on the IP address.
	aliases map[string]bool
	closed  bool
}

// brokerHost is what a service ticket is for.
type brokerHost struct {
	name string
	peer netip.Addr // only for an alias
}

type rejectedKey struct {
	client *kerberos.Client
	at     time.Time
	err    error
}

func newGSSAPI(cfg config.SASL, log *slog.Logger) *gssapi {
	cfg.ServiceName = cmp.Or(cfg.ServiceName, "kafka")
	g := &gssapi{cfg: cfg, log: log, byHost: map[brokerHost]*renewer[*kerberos.Ticket]{}, aliases: map[string]bool{}}
	g.granting = &renewer[*kerberos.Ticket]{fetch: g.fetchGranting, log: log}
	return g
}

// fetchGranting reads the keytab and krb5.conf each time.
func (g *gssapi) fetchGranting(ctx context.Context) (lease[*kerberos.Ticket], error) {
	client, err := kerberos.Load(g.cfg.Principal, g.cfg.KeytabFile, g.cfg.Krb5ConfFile)
	if err != nil {
		return leaseOf(nil, err)
	}
	if time.Since(g.wrongKey.at) < wrongKeyPause && client.Equal(g.wrongKey.client) {
		return leaseOf(nil, g.wrongKey.err)
	}
	ctx, cancel := context.WithTimeout(ctx, grantTimeout)
	defer cancel()
	ticket, err := client.LogIn(ctx)
	if err != nil && kerberos.PartOf(err) == kerberos.PartKey {
		g.wrongKey = rejectedKey{client, time.Now(), err}
	}
	return leaseOf(ticket, err)
}

func (g *gssapi) fetchService(ctx context.Context, host brokerHost) (none lease[*kerberos.Ticket], err error) {
	granting, err := g.granting.get(ctx)
	if err != nil {
		return none, err
	}
	ticket, err := granting.ServiceTicket(ctx, g.cfg.ServiceName, host.name)
	if err != nil && host.peer.IsValid() {
		ticket, err = granting.CanonicalTicket(ctx, g.cfg.ServiceName, host.name, host.peer, err)
	}
	if err != nil {
		g.granting.rejected() // it may be revoked, or krb5.conf may have been corrected since
	}
	return leaseOf(ticket, err)
}

func leaseOf(ticket *kerberos.Ticket, err error) (none lease[*kerberos.Ticket], _ error) {
	if err != nil {
		return none, kerberosError(err)
	}
	return expiring(ticket, ticket.Expires), nil
}

func kerberosError(err error) error {
	if kerberos.PartOf(err) == kerberos.PartClock {
		return &Error{Cause: err.Error(), Remedy: "synchronise both clocks, for example by NTP"}
	}
	return &Error{Cause: err.Error(), Keys: kerberosKeys[kerberos.PartOf(err)]}
}

// ticket returns a service ticket for a host. peer is the IP address of the connection if the host is a bootstrap server.
func (g *gssapi) ticket(ctx context.Context, host string, peer netip.Addr) (*kerberos.Ticket, error) {
	g.mu.Lock()
	alias := g.aliases[host]
	g.mu.Unlock()
	if !alias {
		ticket, err := g.ticketsFor(brokerHost{name: host}).get(ctx)
		if failed, ok := errors.AsType[*Error](err); !ok || failed.Keys != kerberosKeys[kerberos.PartService] || !peer.IsValid() {
			return ticket, err
		}
		g.mu.Lock()
		g.aliases[host] = true
		g.mu.Unlock()
	}
	return g.ticketsFor(brokerHost{host, peer}).get(ctx)
}

// ticketsFor returns the service tickets for the brokers on a host.
func (g *gssapi) ticketsFor(host brokerHost) *renewer[*kerberos.Ticket] {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.byHost[host] == nil {
		g.byHost[host] = &renewer[*kerberos.Ticket]{log: g.log.With("broker", host.name), closed: g.closed,
			fetch: func(ctx context.Context) (lease[*kerberos.Ticket], error) { return g.fetchService(ctx, host) }}
	}
	return g.byHost[host]
}

func (g *gssapi) Mechanism() sasl.Mechanism { return gssapiMechanism{g, &Peers{}} }

func (g *gssapi) Who() string { return fmt.Sprintf("principal %q", g.cfg.Principal) }

// Principal follows the default of sasl.kerberos.principal.to.local.rules, which drops host and realm.
func (g *gssapi) Principal() (string, error) {
	name, _, _ := strings.Cut(g.cfg.Principal, "@")
	name, _, _ = strings.Cut(name, "/")
	return name, nil
}

func (g *gssapi) Remedy(key string) string {
	return "the KDC accepts the keytab, so check that " + key + ".service_name (" + g.cfg.ServiceName + ") and the broker's host name are those of the broker's " +
		"principal, then the broker's keytab, clock and sasl.kerberos.principal.to.local.rules"
}

func (g *gssapi) Rejected() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, tickets := range g.byHost {
		tickets.rejected()
	}
}

func (g *gssapi) Close() {
	g.mu.Lock()
	g.closed = true
	all := slices.Collect(maps.Values(g.byHost))
	g.mu.Unlock()
	for _, tickets := range append(all, g.granting) {
		tickets.close()
	}
}

// gssapiMechanism hides Close, as iamMechanism does.
type gssapiMechanism struct {
	login *gssapi
	peers *Peers
}

func (gssapiMechanism) Name() string { return "GSSAPI" }

func (m gssapiMechanism) Authenticate(ctx context.Context, address string) (sasl.Session, []byte, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, nil, err
	}
	ticket, err := m.login.ticket(ctx, host, m.peers.at(address))
	if err != nil {
		return nil, nil, err
	}
	session, first, err := ticket.Begin()
	return gssapiSession{session}, first, err
}

type gssapiSession struct{ *kerberos.Session }

func (s gssapiSession) Challenge(response []byte) (done bool, last []byte, err error) {
	if last, err = s.Finish(response); err != nil {
		return false, nil, kerberosError(err)
	}
	return true, last, nil
}
