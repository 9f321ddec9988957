package mask

import (
	"crypto/sha256"
	"encoding/base32"
	"encoding/binary"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"github.com/brianvoe/gofakeit/v7/data"
)

type wordLists struct {
	first, last []string
	either      []string // those in both lists
	digest      []byte
}

var words = sync.OnceValue(func() (w wordLists) {
	w.first, w.last = slices.Sorted(slices.Values(data.Person["first"])), slices.Sorted(slices.Values(data.Person["last"]))
	for _, name := range w.last {
		if _, found := slices.BinarySearch(w.first, name); found {
			w.either = append(w.either, name)
		}
	}
	sum := sha256.Sum256(fmt.Append(nil, w.first, w.last))
	w.digest = sum[:8]
	return w
})

func pick(list []string, random uint64) string { return list[random%uint64(len(list))] }

// IsEmail reports whether the email mask can read s.
func IsEmail(s string) bool { return strings.Contains(s, "@") }

// email returns an address of at most 50 characters. Its names and the 12 characters after them hold 79 random bits. No mail
// reaches example.com (RFC 2606).
func (m *Masker) email(s string) string {
	r := m.draw(Email, s)
	suffix := base32.HexEncoding.EncodeToString(binary.BigEndian.AppendUint64(nil, r[2]))[:12]
	return strings.ToLower(pick(words().first, r[0]) + "." + pick(words().last, r[1]) + "." + suffix + "@example.com")
}

var nameWord = regexp.MustCompile(`[^\s\pZ.,-]+`)

// name replaces each word on its own, so that a full name agrees with its parts in other fields. A word does not show whether it is a
// first or a last name, so it gets a name that can be either. The result is empty for a text without letters.
func (m *Masker) name(s string) string {
	if !strings.ContainsFunc(s, unicode.IsLetter) {
		return ""
	}
	return nameWord.ReplaceAllStringFunc(s, func(word string) string {
		lower, upper := strings.ToLower(word), strings.ToUpper(word)
		name := word
		for r := m.draw(Name, lower)[0] >> 1; strings.EqualFold(name, word); r++ {
			if name = pick(words().either, r); utf8.RuneCountInString(word) == 1 && lower != upper { // an initial
				name = name[:1]
			}
		}
		switch {
		case lower == upper: // a script without case
		case word == lower:
			return strings.ToLower(name)
		case word == upper:
			return strings.ToUpper(name)
		}
		return name
	})
}
