package serve

import "sync"

const (
	// largeBuffer has room for a fetch response, which may exceed maxFetch by a block.
	largeBuffer = maxFetch + 2<<20
	smallBuffer = 512 << 10
)

var largeBuffers = sync.Pool{New: func() any { return new([largeBuffer]byte) }}

// buffers are the memory of one response. Reusing it saves the time to clear it.
type buffers []*[largeBuffer]byte

// get returns an empty slice with room for size bytes, which is valid until release.
func (b *buffers) get(size int) []byte {
	if size <= smallBuffer || size > largeBuffer {
		return make([]byte, 0, size)
	}
	large := largeBuffers.Get().(*[largeBuffer]byte)
	*b = append(*b, large)
	return large[:0]
}

func (b *buffers) release() {
	for _, large := range *b {
		largeBuffers.Put(large)
	}
}
