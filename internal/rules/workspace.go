package rules

import (
	"lockstep/internal/rules/format"
	"lockstep/internal/rules/keep"
	"lockstep/internal/rules/mask"
	"lockstep/replicator/batch"
)

// workspace is the memory that a rule needs while it is applied to one record. No result points into it.
type workspace struct {
	masker     *mask.Masker
	key, value partSpace
	input      keep.Input
	fresh      Buffers // empty for each record: for a caller that keeps its results
}

type partSpace struct {
	index   format.JSONIndex
	decoder keep.JSONDecoder
}

// release returns a workspace to its pool, without keeping the record's batch in memory.
func (s *Set) release(w *workspace) {
	w.key.index.Reset()
	w.value.index.Reset()
	w.input = keep.Input{}
	w.fresh = Buffers{}
	s.workspaces.Put(w)
}

func (w *workspace) of(root string) *partSpace {
	if root == mask.RootKey {
		return &w.key
	}
	return &w.value
}

// Buffers hold one masked record after another. The zero value is ready to use.
type Buffers struct {
	key, value format.Buffer
	headers    headerBuffer
}

type headerBuffer struct {
	headers []batch.RecordHeader
	values  []byte
}
