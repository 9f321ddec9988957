package kerberos

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"strings"
	"time"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

const (
	// ticketService, followed by a realm, names the server of a ticket-granting ticket.
	ticketService = "krbtgt/"
	// requestedLifetime is shortened by the KDC's policy.
	requestedLifetime = 24 * time.Hour
	// minCipherBytes is an AES block and the longest checksum. The library panics on less than a checksum.
	minCipherBytes = 16 + 24
)

var errDecrypt = errors.New("the KDC's response cannot be decrypted")

type principal struct{ name, realm string }

func (p principal) String() string { return p.name + "@" + p.realm }

func (p principal) encoded() types.PrincipalName {
	return types.PrincipalName{NameType: nametype.KRB_NT_PRINCIPAL, NameString: strings.Split(p.name, "/")}
}

// Ticket is a ticket with its session key. It never changes.
type Ticket struct {
	Expires time.Time // by this machine's clock

	client *Client
	owner  principal // as the KDC spells it
	server principal
	sealed messages.Ticket
	key    types.EncryptionKey
}

func newRequest(kind int, server principal, encryptionTypes []int32) messages.KDCReqFields {
	name := server.encoded()
	name.NameType = nametype.KRB_NT_SRV_HST // MIT's KDC gives referrals only for this type
	if strings.HasPrefix(server.name, ticketService) {
		name.NameType = nametype.KRB_NT_SRV_INST
	}
	return messages.KDCReqFields{PVNO: iana.PVNO, MsgType: kind, ReqBody: messages.KDCReqBody{
		KDCOptions: types.NewKrbFlags(), Realm: server.realm, SName: name, EType: encryptionTypes,
		Till: time.Now().UTC().Add(requestedLifetime), Nonce: int(binary.BigEndian.Uint32(randomBytes(4)) >> 1),
	}}
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b) // never fails
	return b
}

// openTicket decrypts a response, and checks that it belongs to the request. The ticket may be a referral to another realm.
func (c *Client) openTicket(request messages.KDCReqBody, response messages.KDCRepFields, key types.EncryptionKey, usage uint32) (*Ticket, error) {
	if len(response.EncPart.Cipher) < minCipherBytes || len(response.Ticket.SName.NameString) == 0 {
		return nil, errNotKDC
	}
	var part messages.EncKDCRepPart
	if plain, err := crypto.DecryptEncPart(response.EncPart, key, usage); err != nil || part.Unmarshal(plain) != nil {
		return nil, errDecrypt
	}
	t := &Ticket{
		client: c, sealed: response.Ticket, key: part.Key,
		owner: principal{response.CName.PrincipalNameString(), response.CRealm}, server: principal{part.SName.PrincipalNameString(), part.SRealm},
	}
	// Active Directory ignores the case of names.
	if part.Nonce != request.Nonce || !strings.EqualFold(t.owner.String(), c.name.String()) || !strings.EqualFold(t.server.realm, request.Realm) ||
		t.grantsIn() == "" && !strings.EqualFold(t.server.name, request.SName.PrincipalNameString()) {
		return nil, errors.New("the KDC's response does not match the request")
	}
	issued := part.StartTime
	if issued.IsZero() {
		issued = part.AuthTime
	}
	if c.isSkewed(issued) {
		return nil, clockError(issued)
	}
	t.Expires = time.Now().Add(part.EndTime.Sub(issued))
	return t, nil
}

// grantsIn returns the realm whose KDC accepts a ticket-granting ticket, and "" for any other ticket.
func (t *Ticket) grantsIn() string {
	if realm, ok := strings.CutPrefix(t.server.name, ticketService); ok {
		return realm
	}
	return ""
}

// present returns an AP-REQ with a new authenticator, and the authenticator's sequence number. The subkey may be zero.
func (t *Ticket) present(checksum types.Checksum, subkey types.EncryptionKey) (message []byte, sequence int64, err error) {
	authenticator, err := types.NewAuthenticator(t.owner.realm, t.owner.encoded())
	if err != nil {
		return nil, 0, err
	}
	authenticator.Cksum, authenticator.SubKey = checksum, subkey
	request, err := messages.NewAPReq(t.sealed, t.key, authenticator)
	if err != nil {
		return nil, 0, err
	}
	message, err = request.Marshal()
	return message, authenticator.SeqNumber, err
}
