package fields

import (
	"iter"
	"slices"
	"strings"
)

const (
	minSought   = 4  // bytes; shorter values are equal by chance
	minDistinct = 8  // bytes of a value that is not part of a longer word by chance
	maxSought   = 96 // bytes; longer values are found by their start
)

var placeholders = set(`true false null none unknown default undefined 1970-01-01 1970-01-01t00:00:00z __debezium_unavailable_value`)

// trivial reports whether finding a value in another place would mean nothing.
func trivial(value string) bool {
	if number.MatchString(value) {
		return len(strings.Trim(strings.Replace(value, ".", "", 1), "-0")) <= minSought
	}
	return len(value) < minSought || placeholders[value] || strings.Trim(value, value[:1]+"- ") == ""
}

// index finds many values in a text at once, in any case. Each value has the first owner that was added with it.
type index[T any] struct {
	owners  map[string]T
	lengths map[string][]int // of the values with these first bytes
}

func newIndex[T any]() index[T] { return index[T]{map[string]T{}, map[string][]int{}} }

// lower changes only ASCII letters, since strings.ToLower would make all bytes equal that are not UTF-8.
func lower(text string) string {
	b := []byte(text)
	for i, c := range b {
		if 'A' <= c && c <= 'Z' {
			b[i] += 'a' - 'A'
		}
	}
	return string(b)
}

func (x index[T]) add(value string, owner T) {
	value = lower(strings.TrimSpace(value[:min(len(value), maxSought)]))
	if _, known := x.owners[value]; known || trivial(value) {
		return
	}
	x.owners[value] = owner
	if start := value[:minSought]; !slices.Contains(x.lengths[start], len(value)) {
		x.lengths[start] = append(x.lengths[start], len(value))
	}
}

// in yields the values that text holds, also encoded, with their owners. Short values and numbers count only as whole words.
func (x index[T]) in(text string) iter.Seq2[string, T] {
	return func(yield func(string, T) bool) {
		if len(x.owners) == 0 {
			return
		}
		for _, text := range readings(text) {
			text = lower(text)
			for i := 0; i+minSought <= len(text); i++ {
				for _, n := range x.lengths[text[i:i+minSought]] {
					end := min(i+n, len(text))
					if owner, ok := x.owners[text[i:end]]; ok && meant(text, i, end) && !yield(text[i:end], owner) {
						return
					}
				}
			}
		}
	}
}

// meant reports whether text[i:end] is more than a chance part of a word or number.
func meant(text string, i, end int) bool {
	whole := (i == 0 || !inWord(rune(text[i-1]))) && (end == len(text) || !inWord(rune(text[end])))
	return whole || end-i >= minDistinct && !number.MatchString(text[i:end])
}
