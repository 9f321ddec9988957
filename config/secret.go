package config

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"

	"lockstep/internal/base/input"
)

// Redacted replaces a Secret in every printed or encoded form.
const Redacted = "[redacted]"

// Secret is a value that is never printed: fmt (any verb), slog, JSON, YAML and text encodings give "[redacted]".
//
// The text lives inside a function value and not in a field, because fmt prints the fields of a struct directly when
// the struct itself sits in an unexported field; what it finds there is an address.
type Secret struct {
	ref *secretRef // a pointer, so that structs with a Secret can be compared
}

type secretRef struct {
	source func() (kind, text string)
	lookup func(name string) (string, bool)
	// written is the file's path as the configuration has it, before it was located.
	written string
}

// NewSecret makes a secret from "env:NAME" (an environment variable of this process), "file:PATH" (a file that is
// read on each use) or a literal text.
func NewSecret(text string) Secret { return newSecret(text, os.LookupEnv) }

func newSecret(text string, lookup func(string) (string, bool)) Secret {
	kind, rest := "literal", text
	for _, k := range []string{"env", "file"} {
		if after, ok := strings.CutPrefix(text, k+":"); ok {
			kind, rest = k, after
		}
	}
	return Secret{&secretRef{source: func() (string, string) { return kind, rest }, lookup: lookup}}
}

// literalSecret makes a secret whose value is text, even if that starts with env: or file:.
func literalSecret(text string) Secret {
	return Secret{&secretRef{source: func() (string, string) { return "literal", text }}}
}

// IsSet reports whether the secret was given. It does not check that the secret can be read.
func (s Secret) IsSet() bool { return s.ref != nil }

// reference returns file:PATH or env:NAME as it was written, or "" if that could be the secret itself.
func (s Secret) reference() string {
	if !s.IsSet() {
		return ""
	}
	kind, text := s.ref.source()
	if kind == "literal" || input.HasPrivateKey(text) {
		return ""
	}
	return kind + ":" + cmp.Or(s.ref.written, text)
}

// IsZero reports whether the secret is not set, so that YAML and JSON can omit it.
func (s Secret) IsZero() bool { return !s.IsSet() }

// Reveal returns the secret's value. A file is read each time, so that a rotated secret is seen by the next connection.
// A byte order mark, line ends and blank lines around the value are left out; spaces in its line are kept. Errors name the
// variable or the file, never the content.
func (s Secret) Reveal() (string, error) {
	place, data, err := s.read(input.MaxSecret)
	if err != nil {
		return "", err
	}
	return secretLine(place, data)
}

// RevealBytes is Reveal for a value of several lines, such as PEM. It returns the value unchanged.
func (s Secret) RevealBytes() ([]byte, error) {
	place, data, err := s.read(input.MaxPEM)
	if err == nil && len(data) == 0 {
		err = fmt.Errorf("read secret: %s is empty", place)
	}
	return data, err
}

// read returns the value, and a description of its origin for messages.
func (s Secret) read(limit int64) (place string, data []byte, err error) {
	if !s.IsSet() {
		return "", nil, errors.New("read secret: none is set")
	}
	kind, text := s.ref.source()
	if kind != "literal" && input.HasPrivateKey(text) {
		return "", nil, fmt.Errorf("read secret: %s: takes a name, not the key itself", kind)
	}
	switch kind {
	case "env":
		value, ok := s.ref.lookup(text)
		if !ok {
			return "", nil, fmt.Errorf("read secret: the environment variable %q is not set", text)
		}
		return fmt.Sprintf("the environment variable %q", text), []byte(value), nil
	case "file":
		if data, err = input.ReadRegular(text, limit); err != nil {
			return "", nil, fmt.Errorf("read secret: %w", err)
		}
		return fmt.Sprintf("the file %q", text), data, nil
	}
	return "the value", []byte(text), nil
}

// secretLine returns the one line of data that is not blank.
func secretLine(place string, data []byte) (string, error) {
	text, err := input.Text(data)
	if err != nil {
		return "", fmt.Errorf("read secret: %s: %w", place, err)
	}
	lines := slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return input.Trim(line) == "" })
	switch len(lines) {
	case 0:
		return "", fmt.Errorf("read secret: %s is empty", place)
	case 1:
		return lines[0], nil
	}
	return "", fmt.Errorf("read secret: %s has %d lines: it must hold the password and nothing else", place, len(lines))
}

// Equal reports whether both secrets are made from the same text. It does not read variables or files. go-cmp uses it.
func (s Secret) Equal(o Secret) bool {
	if !s.IsSet() || !o.IsSet() {
		return s.IsSet() == o.IsSet()
	}
	ak, at := s.ref.source()
	bk, bt := o.ref.source()
	return ak == bk && at == bt
}

// String returns "[redacted]".
func (s Secret) String() string { return Redacted }

// GoString returns "[redacted]".
func (s Secret) GoString() string { return Redacted }

// Format writes "[redacted]" for every verb and flag.
func (s Secret) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, Redacted) }

// MarshalText returns "[redacted]".
func (s Secret) MarshalText() ([]byte, error) { return []byte(Redacted), nil }

// MarshalJSON returns "[redacted]" as a JSON string.
func (s Secret) MarshalJSON() ([]byte, error) { return json.Marshal(Redacted) }

// MarshalYAML returns "[redacted]".
func (s Secret) MarshalYAML() (any, error) { return Redacted, nil }

// LogValue returns "[redacted]".
func (s Secret) LogValue() slog.Value { return slog.StringValue(Redacted) }
