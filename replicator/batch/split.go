package batch

import (
	"errors"
	"iter"
)

// Split yields the batches of a fetch response in order, each with its bytes, which point into raw. A message of magic 0 or 1
// counts as one batch. A truncated last batch is skipped, because brokers cut responses at a size limit. The sequence stops
// silently at bytes that cannot be parsed; [SplitErr] reports them.
func Split(raw []byte) iter.Seq2[Header, []byte] { return SplitErr(raw, nil) }

// SplitErr is [Split], and stores in *fault why the sequence stopped early. The error wraps [ErrCorrupt] for bytes that are
// not a batch. It wraps [ErrCut] if the first batch is truncated, so that a larger fetch is needed (or the length field is
// corrupt). A truncated batch after complete ones is not an error. *fault is set to nil when the iteration starts, and is
// final once the loop has run to its end.
func SplitErr(raw []byte, fault *error) iter.Seq2[Header, []byte] {
	return func(yield func(Header, []byte) bool) {
		setError(fault, nil)
		for rest := raw; len(rest) > 0; {
			h, err := parseFirst(rest)
			if err != nil {
				if !errors.Is(err, ErrCut) || len(rest) == len(raw) {
					setError(fault, err)
				}
				return
			}
			n := h.Size()
			// The capacity ends with the batch: an append to it cannot reach the next one.
			if !yield(h, rest[:n:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}

func setError(dst *error, err error) {
	if dst != nil {
		*dst = err
	}
}
