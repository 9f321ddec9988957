package archive

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// Version is the highest version of the format. A reader ignores fields that it does not know, and refuses a higher version.
const Version = 2

// The folders of an archive.
const (
	commitFolder = "log/"
	packFolder   = "pack/"
	stateFolder  = "state/"
	patchFolder  = "repair/"
)

// A commit or state begins with the magic, the version, whether it is encrypted, the length of its document, and the SHA-256 of
// those fields and the document.
const (
	magic       = "LSAR"
	atVersion   = 4
	atEncrypted = 5
	atLength    = 6
	atHash      = 10
	headerSize  = atHash + sha256.Size
)

// maxDecoded bounds a document or compressed block.
const maxDecoded = 256 << 20

// ErrDamaged is wrapped by the errors about an object that is missing, or is not what was written.
var ErrDamaged = errors.New("damaged")

// errNewer says that an object needs a later release.
var errNewer = errors.New("a newer Lockstep wrote it")

// The constructors fail only for invalid options.
var (
	compressor = sync.OnceValue(func() *zstd.Encoder {
		e, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(2), zstd.WithWindowSize(blockBytes))
		return e
	})
	decompressor = sync.OnceValue(func() *zstd.Decoder {
		d, _ := zstd.NewReader(nil, zstd.WithDecoderMaxMemory(maxDecoded))
		return d
	})
)

func objectName(folder string, number int64) string { return fmt.Sprintf("%s%012d", folder, number) }

// numberOf returns the number of the commit that an object belongs to. ok is false for a file of another program.
func numberOf(folder, name string) (number int64, ok bool) {
	if folder == packFolder || folder == patchFolder {
		name, _, _ = strings.Cut(name, "-")
	}
	number, err := strconv.ParseInt(strings.TrimPrefix(name, folder), 10, 64)
	return number, err == nil && number > 0 && name == objectName(folder, number)
}

func hashOf(parts ...[]byte) []byte {
	h := sha256.New()
	for _, p := range parts {
		h.Write(p)
	}
	return h.Sum(nil)
}

// stored describes the header and document of an object.
type stored struct {
	hash   string
	size   int64
	object string
}

type document interface {
	commit | State
	version() byte
}

func encode[D document](k Key, doc *D) ([]byte, stored, error) {
	text, err := json.Marshal(doc)
	if err != nil {
		return nil, stored{}, err
	}
	if len(text) > maxDecoded {
		return nil, stored{}, fmt.Errorf("topics and groups take %d bytes to describe, the limit is %d: divide them among several archives", len(text), maxDecoded)
	}
	return encodeText(k, (*doc).version(), text)
}

func encodeText(k Key, version byte, text []byte) ([]byte, stored, error) {
	out, err := k.encrypt(make([]byte, headerSize), compressor().EncodeAll(text, nil))
	if err != nil {
		return nil, stored{}, err
	}
	copy(out, magic)
	if out[atVersion] = version; k.encrypts() {
		out[atEncrypted] = 1
	}
	binary.BigEndian.PutUint32(out[atLength:], uint32(len(out)-headerSize))
	copy(out[atHash:], hashOf(out[:atHash], out[headerSize:]))
	return out, stored{hash: hex.EncodeToString(out[atHash:headerSize]), size: int64(len(out))}, nil
}

// documentEnd returns where the document of an object ends, from its first bytes.
func documentEnd(raw []byte) (int64, error) {
	if len(raw) < headerSize || string(raw[:atVersion]) != magic || binary.BigEndian.Uint32(raw[atLength:]) > maxDecoded {
		return 0, fmt.Errorf("%w: it has no valid header", ErrDamaged)
	}
	return headerSize + int64(binary.BigEndian.Uint32(raw[atLength:])), nil
}

func decode[D document](k Key, raw []byte) (*D, stored, error) {
	end, err := documentEnd(raw)
	switch {
	case err != nil:
	case int64(len(raw)) < end || string(hashOf(raw[:atHash], raw[headerSize:end])) != string(raw[atHash:headerSize]):
		err = fmt.Errorf("%w: its content does not match its hash", ErrDamaged)
	case raw[atVersion] > Version:
		err = fmt.Errorf("%w, in format version %d", errNewer, raw[atVersion])
	case raw[atEncrypted] != 0 && !k.encrypts():
		err = errEncrypted
	case raw[atEncrypted] == 0 && k.encrypts():
		err = errNotEncrypted
	}
	if err != nil {
		return nil, stored{}, err
	}
	text, err := k.open(raw[headerSize:end], true)
	if err != nil {
		return nil, stored{}, err
	}
	doc := new(D)
	if err := json.Unmarshal(text, doc); err != nil {
		return nil, stored{}, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return doc, stored{hash: hex.EncodeToString(raw[atHash:headerSize]), size: end}, nil
}

// open returns the content of a document or block.
func (k Key) open(raw []byte, compressed bool) ([]byte, error) {
	data, err := k.decrypt(raw)
	if err != nil || !compressed {
		return data, err
	}
	if data, err = decompressor().DecodeAll(data, nil); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return data, nil
}
