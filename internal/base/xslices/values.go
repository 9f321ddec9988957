package xslices

// PutIn sets m[outer][inner], and makes the inner map if there is none.
func PutIn[M ~map[K]I, I ~map[L]V, K, L comparable, V any](m M, outer K, inner L, value V) {
	if m[outer] == nil {
		m[outer] = make(I)
	}
	m[outer][inner] = value
}

// ValueOr returns *p, or otherwise if p is nil.
func ValueOr[T any](p *T, otherwise T) T {
	if p == nil {
		return otherwise
	}
	return *p
}

// OneIf returns 1 for true and 0 for false, for a gauge or a sort key.
func OneIf(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// Cached returns a function that calls f once for each key. It is not safe for concurrent use.
func Cached[K comparable, V any](f func(K) V) func(K) V {
	known := make(map[K]V)
	return func(key K) V {
		value, ok := known[key]
		if !ok {
			value = f(key)
			known[key] = value
		}
		return value
	}
}
