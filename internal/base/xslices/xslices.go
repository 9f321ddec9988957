// Package xslices has the functions on slices, maps and values that the standard library lacks.
package xslices

// Map returns f of each item. The result is never nil.
func Map[T, U any](items []T, f func(T) U) []U {
	out := make([]U, len(items))
	for i, item := range items {
		out[i] = f(item)
	}
	return out
}

// Set returns the set of the items' keys.
func Set[T any, K comparable](items []T, key func(T) K) map[K]bool {
	set := make(map[K]bool)
	for _, item := range items {
		set[key(item)] = true
	}
	return set
}

// Count returns the number of items that match.
func Count[T any](items []T, match func(T) bool) (n int) {
	for _, item := range items {
		if match(item) {
			n++
		}
	}
	return n
}
