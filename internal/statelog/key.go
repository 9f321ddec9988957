package statelog

import (
	"net/url"
	"strings"
)

// Key joins parts to a key with slashes between them. A slash, a percent sign or an unusual character inside a part is
// escaped, so that SplitKey gives the same parts back.
func Key(parts ...string) string {
	var b strings.Builder
	for i, p := range parts {
		if i > 0 {
			b.WriteByte('/')
		}
		b.WriteString(url.PathEscape(p))
	}
	return b.String()
}

// SplitKey takes a key apart. It reports false for bytes that Key never makes.
func SplitKey(key string) ([]string, bool) {
	parts := strings.Split(key, "/")
	for i, p := range parts {
		if !strings.Contains(p, "%") {
			continue
		}
		u, err := url.PathUnescape(p)
		if err != nil {
			return nil, false
		}
		parts[i] = u
	}
	return parts, true
}

// Keys converts between the keys of a [Table] and those of the topic.
type Keys[K comparable] struct {
	Format func(K) (key string, partition int32)
	Parse  func(key string) (K, bool)
}

// Named returns keys that consist of a prefix and a name, in [LinkPartition].
func Named(prefix ...string) Keys[string] {
	start := Key(prefix...) + "/"
	return Keys[string]{
		Format: func(name string) (string, int32) { return start + Key(name), LinkPartition },
		Parse: func(key string) (string, bool) {
			rest, ok := strings.CutPrefix(key, start)
			if !ok || strings.Contains(rest, "/") {
				return "", false
			}
			name, err := url.PathUnescape(rest)
			return name, err == nil
		},
	}
}

// Spread is [Named] with each key in the partition of its name.
func Spread(prefix ...string) Keys[string] {
	keys := Named(prefix...)
	keys.Format = func(name string) (string, int32) { return Key(prefix...) + "/" + Key(name), PartitionOf(name, 0) }
	return keys
}

// Only is the key of a table that has one record.
type Only struct{}

// Single returns the one key of such a table, in [LinkPartition].
func Single(parts ...string) Keys[Only] {
	only := Key(parts...)
	return Keys[Only]{
		Format: func(Only) (string, int32) { return only, LinkPartition },
		Parse:  func(key string) (Only, bool) { return Only{}, key == only },
	}
}
