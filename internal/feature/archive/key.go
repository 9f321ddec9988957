package archive

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"filippo.io/age"

	"lockstep/internal/base/input"
)

// Key encrypts and decrypts the objects of an archive. The zero value is for one without encryption.
type Key struct {
	identities []age.Identity
	recipients []age.Recipient
	names      []string // of the recipients, sorted
}

// KeyName returns the end of a public key, by which an archive lists it.
func KeyName(publicKey string) string { return publicKey[max(len(publicKey)-10, 0):] }

// ErrKey is wrapped by the errors about a key that does not open an object.
var ErrKey = errors.New("wrong key")

// These say that a whole archive has another setting of encryption than its reader or writer. They match ErrKey.
const (
	ErrEncrypted    = encryptionError("the archive is encrypted, and no key is given")
	ErrNotEncrypted = encryptionError("the archive is not encrypted, and a key is given")
)

type encryptionError string

func (e encryptionError) Error() string { return string(e) }

func (encryptionError) Unwrap() error { return ErrKey }

// The same, of one object.
var (
	errEncrypted    = fmt.Errorf("%w: it is encrypted, and no key is given", ErrKey)
	errNotEncrypted = fmt.Errorf("%w: it is not encrypted, and a key is given", ErrKey)
)

// opensNothing returns the error for a key that opens no commit, from that of one.
func opensNothing(err error) error {
	switch {
	case errors.Is(err, errEncrypted):
		return ErrEncrypted
	case errors.Is(err, errNotEncrypted):
		return ErrNotEncrypted
	}
	return err
}

// GenerateKey returns the text of a new age identity file, and its public key.
func GenerateKey() (fileText, recipient string, err error) {
	id, err := age.GenerateHybridIdentity()
	if err != nil {
		return "", "", fmt.Errorf("generate a key: %w", err)
	}
	return fmt.Sprintf("# public key: %s\n%s\n", id.Recipient(), id), id.Recipient().String(), nil
}

// ParseKey reads an age identity file. All its identities decrypt; the first one and the further recipients encrypt.
// No error repeats any of the input.
func ParseKey(file []byte, recipients ...string) (Key, error) {
	text, err := input.Text(file)
	if err != nil {
		return Key{}, err
	}
	var k Key
	missing := errors.New("it holds no private key, which is a line that starts with " + keyPrefix)
	for i, line := range strings.Split(text, "\n") {
		if line = input.Trim(line); line == "" || line[0] == '#' {
			if keyText.MatchString(line) { // beside other keys, it is a retired one
				missing = fmt.Errorf("line %d contains a key, but is a comment: put the key on a line of its own", i+1)
			}
			continue
		}
		id, recipient, err := parseIdentity(line)
		if err != nil {
			return Key{}, fmt.Errorf("line %d %s", i+1, whyNoKey(line))
		}
		k.identities = append(k.identities, id)
		if k.recipients == nil {
			k.recipients = append(k.recipients, recipient)
		}
	}
	if !k.encrypts() {
		return Key{}, missing
	}
	for i, text := range recipients {
		r, err := age.ParseHybridRecipient(text)
		if err != nil {
			return Key{}, fmt.Errorf("recipient %d is not a post-quantum public key, which starts with age1pq1: lockstep archive keygen writes one", i+1)
		}
		k.recipients = append(k.recipients, r)
	}
	for _, r := range k.recipients {
		k.names = append(k.names, KeyName(fmt.Sprint(r)))
	}
	slices.Sort(k.names)
	_, err = k.encrypt(nil, nil) // age rejects a mix of post-quantum and other recipients
	return k, err
}

const keyPrefix = "AGE-SECRET-KEY-"

var keyText = regexp.MustCompile(`(?i)` + keyPrefix + `(PQ-)?[A-Z0-9]*`)

// whyNoKey says what is wrong with a line that parseIdentity rejects, without repeating any of it.
func whyNoKey(line string) string {
	found := keyText.FindAllString(line, -1)
	switch {
	case strings.Contains(line, "\x1b"):
		return "has a terminal's colour codes in it: remove them"
	case len(found) > 1:
		return fmt.Sprintf("contains %d keys: put each on a line of its own", len(found))
	case len(found) == 0 && strings.HasPrefix(line, "age1"):
		return "is a public key: the file must hold the private key, which starts with " + keyPrefix
	case len(found) == 0:
		return "is not a key as lockstep archive keygen or age-keygen writes it; a comment starts with #"
	}
	if _, _, err := parseIdentity(strings.ToUpper(found[0])); err != nil {
		return "has the start of a key, but the rest is cut off or mistyped; a key takes one line, without spaces"
	}
	before, after, _ := strings.Cut(line, found[0])
	switch {
	case before+after == "":
		return "contains a key: write it in capital letters"
	case before != "" && after != "" && strings.Trim(before+after, "\"'`“”‘’") == "":
		return "contains a key: remove the quotes around it"
	case after == "":
		return "contains a key: remove the text before it"
	case before == "":
		return "contains a key: remove the text after it"
	}
	return "contains a key: remove the text before and after it"
}

func parseIdentity(line string) (age.Identity, age.Recipient, error) {
	if id, err := age.ParseHybridIdentity(line); err == nil {
		return id, id.Recipient(), nil
	}
	id, err := age.ParseX25519Identity(line)
	if err != nil {
		return nil, nil, err
	}
	return id, id.Recipient(), nil
}

func (k Key) encrypts() bool { return len(k.identities) > 0 }

// encrypt appends data to dst, as one age file.
func (k Key) encrypt(dst, data []byte) ([]byte, error) {
	if !k.encrypts() {
		return append(dst, data...), nil
	}
	out := bytes.NewBuffer(dst)
	w, err := age.Encrypt(out, k.recipients...)
	if err != nil {
		return nil, fmt.Errorf("encrypt: %w", err)
	}
	_, err = w.Write(data)
	err = errors.Join(err, w.Close())
	return out.Bytes(), err
}

// decrypt overwrites data: each part of the content is written after its longer ciphertext was read.
func (k Key) decrypt(data []byte) ([]byte, error) {
	if !k.encrypts() {
		return data, nil
	}
	r, err := age.Decrypt(bytes.NewReader(data), k.identities...)
	if _, wrong := errors.AsType[*age.NoIdentityMatchError](err); wrong {
		return nil, fmt.Errorf("%w: it was encrypted for another one", ErrKey)
	}
	out := bytes.NewBuffer(data[:0])
	if err == nil {
		_, err = io.Copy(out, r)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: it cannot be decrypted", ErrDamaged)
	}
	return out.Bytes(), nil
}
