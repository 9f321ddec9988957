package kerberos

import (
	"cmp"
	"context"
	"errors"
	"net"
	"reflect"
	"slices"
	"strings"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/iana/patype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// Client is a principal with its keys and its krb5.conf, as the files were at one time. It never changes.
type Client struct {
	conf     *conf
	name     principal
	keys     keys
	keyTypes []int32       // those of keys that may be used, by preference
	resolver *net.Resolver // nil is the system's
}

// Load reads a keytab and a krb5.conf. An empty confFile means KRB5_CONFIG, or else /etc/krb5.conf.
func Load(name, keytabFile, confFile string) (c *Client, err error) {
	c = &Client{}
	c.conf, err = readConf(confFile)
	if err != nil {
		return nil, err
	}
	name, realm, _ := strings.Cut(name, "@")
	c.name = (principal{name, cmp.Or(realm, c.conf.option("default_realm"))})
	if c.name.realm == "" {
		return nil, errorf(PartPrincipal, "the principal has no @REALM, and %s has no default_realm", c.conf.source)
	}
	c.keys, err = readKeys(keytabFile, c.name)
	if err != nil {
		return nil, err
	}
	allowed := c.conf.encryptionTypes("default_tkt_enctypes")
	if len(allowed) == 0 || len(c.conf.encryptionTypes("default_tgs_enctypes")) == 0 {
		return nil, errorf(PartConf, "the enctypes of %s exclude AES, and Lockstep supports no other cipher", c.conf.source)
	}
	c.keyTypes = slices.DeleteFunc(allowed, func(id int32) bool { return c.keys.byType[id].KeyValue == nil })
	if len(c.keyTypes) == 0 {
		return nil, errorf(PartKeytab, "the keytab %s has no AES key of %s that %s allows, and Lockstep supports no other cipher", keytabFile, c.name, c.conf.source)
	}
	return c, nil
}

// Equal reports whether both clients were loaded from the same content.
func (c *Client) Equal(o *Client) bool { return reflect.DeepEqual(c, o) }

// LogIn returns a ticket-granting ticket.
func (c *Client) LogIn(ctx context.Context) (*Ticket, error) {
	server := principal{ticketService + c.name.realm, c.name.realm}
	// The KDC encrypts its response with the first type that it can. The session key may need a type that the keytab lacks.
	others := slices.DeleteFunc(c.conf.encryptionTypes("default_tkt_enctypes"), func(id int32) bool { return slices.Contains(c.keyTypes, id) })
	request := messages.ASReq{KDCReqFields: newRequest(msgtype.KRB_AS_REQ, server, slices.Concat(c.keyTypes, others))}
	request.ReqBody.CName = c.name.encoded()
	response, err := c.sendLogin(ctx, request)
	if e, ok := errors.AsType[messages.KRBError](err); ok && e.ErrorCode == errorcode.KDC_ERR_PREAUTH_REQUIRED && !c.isSkewed(e.STime) {
		request.PAData, err = encryptedTimestamp(c.keyFor(e))
		if err == nil {
			response, err = c.sendLogin(ctx, request)
		}
	}
	if err != nil {
		return nil, c.explain(err, server)
	}
	ticket, err := c.openTicket(request.ReqBody, response.KDCRepFields, c.keys.byType[response.EncPart.EType], keyusage.AS_REP_ENCPART)
	if errors.Is(err, errDecrypt) { // without pre-authentication, the KDC does not notice
		return nil, c.keyError()
	}
	return ticket, err
}

func (c *Client) sendLogin(ctx context.Context, request messages.ASReq) (response messages.ASRep, err error) {
	data, err := request.Marshal()
	if err == nil {
		data, err = c.send(ctx, c.name.realm, data)
	}
	if err == nil && response.Unmarshal(data) != nil {
		err = errNotKDC
	}
	return response, err
}

// keyFor returns the key whose type the KDC requires for pre-authentication.
func (c *Client) keyFor(required messages.KRBError) types.EncryptionKey {
	var methods types.PADataSequence
	_ = methods.Unmarshal(required.EData) // without the hint, the preferred key is tried
	for _, method := range methods {
		hints, _ := method.GetETypeInfo2() // fails for other methods
		for _, hint := range hints {
			if slices.Contains(c.keyTypes, hint.EType) {
				return c.keys.byType[hint.EType]
			}
		}
	}
	return c.keys.byType[c.keyTypes[0]]
}

func encryptedTimestamp(key types.EncryptionKey) (types.PADataSequence, error) {
	now, err := types.GetPAEncTSEncAsnMarshalled()
	if err != nil {
		return nil, err
	}
	encrypted, err := crypto.GetEncryptedData(now, key, keyusage.AS_REQ_PA_ENC_TIMESTAMP, 0)
	if err != nil {
		return nil, err
	}
	value, err := encrypted.Marshal()
	return types.PADataSequence{{PADataType: patype.PA_ENC_TIMESTAMP, PADataValue: value}}, err
}
