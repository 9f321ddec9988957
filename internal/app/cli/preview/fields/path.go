package fields

import (
	"strings"

	"lockstep/internal/rules/mask"
)

// Every is the step of a path for a list's elements and a map's values.
const Every = "[*]"

// Steps splits a path into its steps as they are written, such as value, .cards, [*] and ["a.b"].
func Steps(path string) (out []string) {
	for path != "" {
		end := len(path)
		switch {
		case len(out) == 1 && out[0] == mask.RootHeaders:
		case strings.HasPrefix(path, `["`), strings.HasPrefix(path, "['"):
			if i := strings.Index(path[2:], path[1:2]+"]"); i >= 0 {
				end = i + 4
			}
		default:
			if i := strings.IndexAny(path[1:], ".["); i >= 0 {
				end = i + 1
			}
		}
		out, path = append(out, path[:end]), path[end:]
	}
	return out
}

// Name returns the name in a step, or "" for Every and for a document.
func Name(step string) string {
	if IsDocument(step) {
		return ""
	}
	if step[0] == '[' {
		return step[min(2, len(step)):max(min(2, len(step)), len(step)-2)]
	}
	return strings.TrimPrefix(step, ".")
}

// Root returns key, value or headers.
func Root(path string) string {
	if i := strings.IndexAny(path, ".["); i >= 0 {
		return path[:i]
	}
	return path
}

// Within reports whether path is outer, or a field in it.
func Within(path, outer string) bool {
	rest, ok := strings.CutPrefix(path, outer)
	return ok && (rest == "" || rest[0] == '.' || rest[0] == '[')
}

// IsDocument reports whether a step leads into a document.
func IsDocument(step string) bool { return mask.DocumentAt(step) != 0 }

// names returns those in a path after its root. MongoDB's wrappers such as $oid say only what type a value has.
func names(path string) (out []string) {
	for _, step := range Steps(path)[1:] {
		if name := Name(step); name != "" && !mongoWrappers[name] {
			out = append(out, name)
		}
	}
	return out
}

var mongoWrappers = set(`$oid $date $numberLong $numberInt $numberDouble $numberDecimal $uuid $timestamp`)
