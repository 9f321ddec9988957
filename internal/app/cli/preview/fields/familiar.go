package fields

import (
	_ "embed"
	"slices"
	"strings"
	"sync"
)

//go:embed familiar.txt
var familiarText string

// familiarWords say nothing about a person. No list of sensitive words is complete, so only names made of these are allowed.
var familiarWords = sync.OnceValue(func() map[string]bool { return set(familiarText) })

// familiar reports whether a name consists of familiar words and single letters.
func familiar(name string) bool {
	return !slices.ContainsFunc(words(name), func(word string) bool { return len(word) > 1 && !familiarCompound(word) })
}

func familiarWord(word string) bool {
	known := familiarWords()
	if has(known, word) || has(entities, word) || known[strings.TrimSuffix(word, "es")] {
		return true
	}
	for _, ending := range []string{"ed", "ing"} {
		stem, ok := strings.CutSuffix(word, ending)
		if ok && len(stem) > 2 && (known[stem] || known[stem+"e"] || known[stem[:len(stem)-1]] || known[strings.TrimSuffix(stem, "i")+"y"]) {
			return true
		}
	}
	return false
}

// shortEndings may follow a word without a separator. Other words that short would make most names familiar.
var shortEndings = set(`id ids at ts no key`)

// familiarCompound also accepts two words without a separator, as in ordertime.
func familiarCompound(word string) bool {
	for i := 4; i < len(word)-1 && len(word) <= maxCode; i++ {
		if rest := word[i:]; familiarWord(word[:i]) && (shortEndings[rest] || len(rest) > 3 && familiarWord(rest)) {
			return true
		}
	}
	return familiarWord(word)
}
