package keystore

import (
	"bytes"
	"crypto/sha1"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"slices"
)

// Tags of the entries of a JKS file.
const (
	jksKey         = 1
	jksCertificate = 2
)

var errJKS = errors.New("it is a JKS store that is cut off or damaged")

// openJKS reads Java's own format. As in Java, the password only checks the file's integrity, and is optional.
func openJKS(data []byte, password string) (*store, error) {
	if len(data) < sha1.Size {
		return nil, errJKS
	}
	body, sum := data[:len(data)-sha1.Size], data[len(data)-sha1.Size:]
	r := &jksReader{rest: body}
	r.take(4) // the magic number
	r.typed = r.uint32() == 2
	s := &store{}
	for n := r.uint32(); n > 0 && !r.failed; n-- {
		r.entry(s)
	}
	if r.failed || len(r.rest) > 0 {
		return nil, errJKS
	}
	if want := sha1.Sum(slices.Concat(utf16BE(password), []byte("Mighty Aphrodite"), body)); password != "" && !bytes.Equal(want[:], sum) {
		return nil, errStorePassword
	}
	return s, nil
}

// jksReader reads big-endian fields. After the first one that is cut off it returns zeros.
type jksReader struct {
	rest   []byte
	typed  bool // certificates start with the name of their type
	failed bool
}

func (r *jksReader) take(n uint32) (field []byte) {
	r.failed = r.failed || uint64(n) > uint64(len(r.rest))
	if r.failed {
		return make([]byte, 4)
	}
	field, r.rest = r.rest[:n], r.rest[n:]
	return field
}

func (r *jksReader) uint32() uint32 { return binary.BigEndian.Uint32(r.take(4)) }

func (r *jksReader) skipText() { r.take(uint32(binary.BigEndian.Uint16(r.take(2)))) }

func (r *jksReader) certificate() []byte {
	if r.typed {
		r.skipText()
	}
	return r.take(r.uint32())
}

func (r *jksReader) entry(s *store) {
	tag := r.uint32()
	r.skipText() // the alias
	r.take(8)    // the time of creation
	switch tag {
	case jksCertificate:
		s.others = append(s.others, r.certificate())
	case jksKey:
		key := r.take(r.uint32())
		s.keys = append(s.keys, func(password string) ([]byte, error) { return decryptPKCS8(key, password) })
		for n := r.uint32(); n > 0 && !r.failed; n-- {
			s.own = append(s.own, r.certificate())
		}
	default:
		r.failed = true
	}
}

// decryptJKSKey reads a salt, the key XORed with a chain of SHA-1 sums, and a checksum.
func decryptJKSKey(data []byte, password string) ([]byte, error) {
	if len(data) <= 2*sha1.Size {
		return nil, errJKS
	}
	secret := utf16BE(password)
	pad, key, sum := [sha1.Size]byte(data), bytes.Clone(data[sha1.Size:len(data)-sha1.Size]), data[len(data)-sha1.Size:]
	for block := range slices.Chunk(key, sha1.Size) {
		pad = sha1.Sum(slices.Concat(secret, pad[:]))
		subtle.XORBytes(block, block, pad[:])
	}
	if want := sha1.Sum(slices.Concat(secret, key)); !bytes.Equal(want[:], sum) {
		return nil, errDecrypt
	}
	return key, nil
}
