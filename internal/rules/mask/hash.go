package mask

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"math/bits"
)

// Key holds what is derived from a link's mask_key. Masked records are stored, so the results for a given key must never change.
type Key struct {
	text        []byte
	numbers     cipher.Block
	fingerprint []byte
}

// NewKey derives a key from a secret.
func NewKey(secret []byte) (*Key, error) {
	derive := func(purpose string) []byte {
		mac := hmac.New(sha256.New, secret)
		mac.Write([]byte("lockstep mask " + purpose))
		return mac.Sum(nil)
	}
	block, err := aes.NewCipher(derive("numbers"))
	return &Key{text: derive("text"), numbers: block, fingerprint: derive("fingerprint")[:8]}, err
}

// Fingerprint tells keys apart, and may be shown.
func (k *Key) Fingerprint() []byte { return k.fingerprint }

// sum returns the HMAC-SHA-256 of data. It is valid until the next call.
func (m *Masker) sum(data []byte) []byte {
	if m.mac == nil {
		m.mac = hmac.New(sha256.New, m.key.text)
	}
	m.mac.Reset()
	m.mac.Write(data)
	return m.mac.Sum(m.scratch[:0])
}

// rangeBits are the bounds of int32, uint32, the integers that a double holds exactly, int64 and uint64.
var rangeBits = [...]int{31, 32, 53, 63, 64}

// permute maps an integer to another between the same two bounds, and no two to the same. So the result fits every type that
// the value fits, and does not depend on the type.
func (m *Masker) permute(v uint64, negative bool) uint64 {
	low := 0
	for _, high := range rangeBits {
		if bits.Len64(v) > high {
			low = high + 1
			continue
		}
		for { // cycle walking: it ends, because v is itself in the range
			v = m.feistel(v, high, negative)
			if n := bits.Len64(v); low <= n && n <= high {
				return v
			}
		}
	}
	return v
}

// feistelRounds is the number of rounds that NIST's FF1 has.
const feistelRounds = 10

// feistel is a keyed permutation of the numbers of the given width, rounded up to even, with AES as the round function.
func (m *Masker) feistel(v uint64, width int, negative bool) uint64 {
	half := (width + 1) / 2
	halfMask := uint64(1)<<half - 1
	left, right := v>>half, v&halfMask
	in, out := m.scratch[:aes.BlockSize], m.scratch[aes.BlockSize:]
	clear(in)
	in[0] = byte(width)
	if negative {
		in[1] = 1
	}
	for round := range byte(feistelRounds) {
		in[2] = round
		binary.BigEndian.PutUint64(in[8:], right)
		m.key.numbers.Encrypt(out, in)
		left, right = right, left^binary.BigEndian.Uint64(out)&halfMask
	}
	return left<<half | right
}

func (m *Masker) hashInt(v int64) int64 {
	if v < 0 {
		return ^int64(m.permute(uint64(^v), true))
	}
	return int64(m.permute(uint64(v), false))
}

// Within maps a number in [low, high] to another one there, and no two to the same.
func (m *Masker) Within(v, low, high int64) int64 {
	last, at := uint64(high-low), uint64(v-low)
	for {
		if at = m.feistel(at, bits.Len64(last), low < 0); at <= last {
			return low + int64(at)
		}
	}
}
