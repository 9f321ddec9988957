package kerberos

import (
	"encoding/asn1"
	"encoding/binary"
	"slices"

	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/types"
)

// Session is one login to a broker.
type Session struct {
	server   principal
	key      types.EncryptionKey
	sequence int64
}

// Begin returns the first message of a login with a service ticket (RFC 4121, section 4.1).
//
// Each login has a random subkey. So the broker's response cannot be a recorded one, and two logins within one microsecond differ
// for the broker's replay cache, which compares hashes of the authenticators.
func (t *Ticket) Begin() (*Session, []byte, error) {
	const bindingBytes = 16 // all zero: no channel binding
	options := append(binary.LittleEndian.AppendUint32(nil, bindingBytes), make([]byte, bindingBytes)...)
	options = binary.LittleEndian.AppendUint32(options, gssapi.ContextFlagInteg)
	subkey := types.EncryptionKey{KeyType: t.key.KeyType, KeyValue: randomBytes(len(t.key.KeyValue))}
	request, sequence, err := t.present(types.Checksum{CksumType: chksumtype.GSSAPI, Checksum: options}, subkey)
	if err != nil {
		return nil, nil, err
	}
	mechanism, err := asn1.Marshal(asn1.ObjectIdentifier(gssapi.OIDKRB5.OID()))
	if err != nil {
		return nil, nil, err
	}
	tokenID := []byte{1, 0} // an AP-REQ follows
	message, err := asn1.Marshal(asn1.RawValue{Class: asn1.ClassApplication, IsCompound: true, Bytes: slices.Concat(mechanism, tokenID, request)})
	return &Session{t.server, subkey, sequence}, message, err
}

// Finish checks the broker's signed offer of security layers, and returns the last message. Kafka uses no such layer.
func (s *Session) Finish(response []byte) ([]byte, error) {
	var offer gssapi.WrapToken
	valid := offer.Unmarshal(response, true) == nil
	if valid {
		valid, _ = offer.Verify(s.key, keyusage.GSSAPI_ACCEPTOR_SEAL) // the error has the right checksum in it
	}
	if !valid {
		return nil, errorf(PartService, "the broker did not prove that it is %s", s.server)
	}
	const noLayer = 1
	choice := gssapi.WrapToken{EC: offer.EC, SndSeqNum: uint64(s.sequence), Payload: []byte{noLayer, 0, 0, 0}}
	if err := choice.SetCheckSum(s.key, keyusage.GSSAPI_INITIATOR_SEAL); err != nil {
		return nil, err
	}
	return choice.Marshal()
}
