package xslices

import (
	"cmp"
	"iter"
	"maps"
	"slices"
)

// Filter returns the items for which keep is true in a new slice, or nil if there are none.
func Filter[T any](items []T, keep func(T) bool) (kept []T) {
	for _, item := range items {
		if keep(item) {
			kept = append(kept, item)
		}
	}
	return kept
}

// SetOf returns the items as a set. It never returns nil.
func SetOf[K comparable](items []K) map[K]bool { return Set(items, func(k K) K { return k }) }

// Pick returns the value of each item that has one, or nil if none has. Unlike Filter, it copies no item.
func Pick[T, V any](items []T, value func(*T) (V, bool)) (values []V) {
	for i := range items {
		if v, ok := value(&items[i]); ok {
			values = append(values, v)
		}
	}
	return values
}

// SortedKeys returns the items' keys in order, each once, or nil if there are none.
func SortedKeys[T any, K cmp.Ordered](items []T, key func(T) K) []K {
	return slices.Sorted(maps.Keys(Set(items, key)))
}

// Union yields each value of the sequences once, in no particular order.
func Union[K comparable](seqs ...iter.Seq[K]) iter.Seq[K] {
	all := make(map[K]bool)
	for _, seq := range seqs {
		for k := range seq {
			all[k] = true
		}
	}
	return maps.Keys(all)
}

// Group returns the items by their keys. Each group keeps the order of items.
func Group[T any, K comparable](items []T, key func(T) K) map[K][]T {
	groups := make(map[K][]T)
	for _, item := range items {
		k := key(item)
		groups[k] = append(groups[k], item)
	}
	return groups
}

// Runs yields the parts of items in which neighbours have the same key.
func Runs[T any, K comparable](items []T, key func(*T) K) iter.Seq[[]T] {
	return func(yield func([]T) bool) {
		for from, i := 0, 1; i <= len(items); i++ {
			if i < len(items) && key(&items[i]) == key(&items[from]) {
				continue
			}
			if !yield(items[from:i:i]) {
				return
			}
			from = i
		}
	}
}
