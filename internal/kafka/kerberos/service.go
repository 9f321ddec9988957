package kerberos

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/iana/patype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

const maxReferrals = 8

// ServiceTicket uses a ticket-granting ticket to get one for service/host. If that fails for an IP address or a short name, it
// tries the host's full name, which is what Java's client requests.
func (t *Ticket) ServiceTicket(ctx context.Context, service, host string) (*Ticket, error) {
	host = plainHost(host)
	ticket, err := t.forHost(ctx, service, host)
	if err != nil && PartOf(err) == PartService {
		if full := t.client.fullName(ctx, host); full != host {
			return t.forHost(ctx, service, full)
		}
	}
	return ticket, err
}

// CanonicalTicket follows a ServiceTicket that failed with cause. If the KDC does not know alias, it gets a ticket for the name
// that DNS gives to peer, the alias's IP address, as Java's client does for bootstrap servers (KIP-235). Else it returns cause.
func (t *Ticket) CanonicalTicket(ctx context.Context, service, alias string, peer netip.Addr, cause error) (*Ticket, error) {
	alias = plainHost(alias)
	if PartOf(cause) != PartService || net.ParseIP(alias) != nil || t.client.conf.disables("dns_canonicalize_hostname") {
		return nil, cause
	}
	names, _ := t.client.resolver.LookupAddr(ctx, peer.String())
	for _, name := range names {
		// The owner of an address can give it any name, so the name must lead back to it.
		addrs, _ := t.client.resolver.LookupHost(ctx, name)
		if name = plainHost(name); name == alias || !slices.Contains(addrs, peer.String()) {
			continue
		}
		ticket, err := t.forHost(ctx, service, name)
		if err != nil {
			return nil, errorf(PartOf(err), "%v; for its canonical name, %v", cause, err)
		}
		return ticket, nil
	}
	return nil, cause
}

func plainHost(host string) string { return strings.ToLower(strings.TrimSuffix(host, ".")) }

// fullName returns host itself if the resolver has no better name.
func (c *Client) fullName(ctx context.Context, host string) string {
	isAddress := net.ParseIP(host) != nil
	if !isAddress && strings.Contains(host, ".") || c.conf.disables("dns_canonicalize_hostname") {
		return host
	}
	addrs, _ := c.resolver.LookupHost(ctx, host)
	for _, addr := range addrs {
		names, _ := c.resolver.LookupAddr(ctx, addr)
		for _, name := range names {
			if name = plainHost(name); isAddress || strings.HasPrefix(name, host+".") {
				return name
			}
		}
	}
	return host
}

// forHost looks for a host that [domain_realm] lacks in the client's realm, as MIT Kerberos does, then in the default realm, as Java does.
func (t *Ticket) forHost(ctx context.Context, service, host string) (*Ticket, error) {
	name, mapped, fallback := service+"/"+host, t.client.conf.realmOf(host), t.client.conf.option("default_realm")
	ticket, err := t.forServer(ctx, principal{name, cmp.Or(mapped, t.grantsIn())})
	if err != nil && PartOf(err) == PartService && mapped == "" && fallback != "" && fallback != t.grantsIn() {
		if ticket, err := t.forServer(ctx, principal{name, fallback}); err == nil {
			return ticket, nil
		}
	}
	return ticket, err
}

// forServer crosses the realms of [capaths] to that of the server.
func (t *Ticket) forServer(ctx context.Context, server principal) (ticket *Ticket, err error) {
	ticket = t
	for _, realm := range append(t.client.conf.list("capaths", t.grantsIn(), server.realm), server.realm) {
		if realm == "." || realm == ticket.grantsIn() {
			continue
		}
		if ticket, err = ticket.followReferrals(ctx, ticketService+realm); err != nil {
			return nil, err
		}
	}
	return ticket.followReferrals(ctx, server.name)
}

func (t *Ticket) followReferrals(ctx context.Context, name string) (ticket *Ticket, err error) {
	ticket = t
	for range maxReferrals {
		server := principal{name, ticket.grantsIn()}
		if ticket, err = ticket.request(ctx, server); err != nil {
			return nil, t.client.explain(err, server)
		}
		if !slices.Contains(aesTypes, ticket.key.KeyType) {
			return nil, errorf(PartKDC, "the session key for %s is not AES, and Lockstep supports no other cipher", server)
		}
		if strings.EqualFold(ticket.server.name, name) {
			return ticket, nil
		}
	}
	return nil, errorf(PartConf, "the KDCs' referrals for %s form a loop", name)
}

func (t *Ticket) request(ctx context.Context, server principal) (*Ticket, error) {
	request := newRequest(msgtype.KRB_TGS_REQ, server, t.client.conf.encryptionTypes("default_tgs_enctypes"))
	types.SetFlag(&request.ReqBody.KDCOptions, flags.Canonicalize) // allows referrals
	data, err := t.sign(messages.TGSReq{KDCReqFields: request})
	if err == nil {
		data, err = t.client.send(ctx, server.realm, data)
	}
	if err != nil {
		return nil, err
	}
	var response messages.TGSRep
	if response.Unmarshal(data) != nil {
		return nil, errNotKDC
	}
	return t.client.openTicket(request.ReqBody, response.KDCRepFields, t.key, keyusage.TGS_REP_ENCPART_SESSION_KEY)
}

// sign encodes a request with the ticket in it. The library's NewTGSReq names the wrong client from the third realm on.
func (t *Ticket) sign(request messages.TGSReq) ([]byte, error) {
	cipher, err := crypto.GetEtype(t.key.KeyType)
	if err != nil {
		return nil, err
	}
	body, err := request.ReqBody.Marshal()
	if err != nil {
		return nil, err
	}
	sum, err := cipher.GetChecksumHash(t.key.KeyValue, body, keyusage.TGS_REQ_PA_TGS_REQ_AP_REQ_AUTHENTICATOR_CHKSUM)
	if err != nil {
		return nil, err
	}
	proof, _, err := t.present(types.Checksum{CksumType: cipher.GetHashID(), Checksum: sum}, types.EncryptionKey{})
	if err != nil {
		return nil, err
	}
	request.PAData = types.PADataSequence{{PADataType: patype.PA_TGS_REQ, PADataValue: proof}}
	return request.Marshal()
}
