package replicator

import (
	"time"

	"lockstep/internal/model"
)

// planState tracks what must be durable before the batches after it are sent: jumps of source offsets, and new leader epochs.
type planState struct {
	pending []model.Jump // jumps that were not handed to a write yet
	durable int          // how many jumps of this opening are stored
	writes  int          // writes to the state topic in flight

	epochsTaken, epochsDurable int // how many of prepareState.at.epochs were handed to a write, and how many are stored

	awaitedSince time.Time // when the next batch was first seen to wait for a write; zero if it does not
}

// resetLocked starts an empty plan. The opening itself has stored that many leader epochs.
func (s *planState) resetLocked(epochs int) {
	s.durable = 0
	s.epochsTaken = epochs
	s.epochsDurable = epochs
}

// storedLocked records that a write is durable.
func (s *planState) storedLocked(p planWrite) {
	s.durable += len(p.jumps)
	s.epochsDurable = p.epochsN
	s.awaitedSince = time.Time{}
}

// coversLocked reports whether the jumps and leader epochs of a batch are durable. epochs is prepareState.at.epochs.
func (s *planState) coversLocked(o *outgoing, epochs []model.EpochStart) bool {
	unstored := epochs[s.epochsDurable:]
	return o.needPlan <= s.durable && (len(unstored) == 0 || o.srcTo <= unstored[0].Src)
}

// holdsBackLocked reports whether a batch waits longer for the plan than an earlier one. The jumps of one chunk are stored together.
func (s *planState) holdsBackLocked(o, earlier *outgoing, epochs []model.EpochStart) bool {
	return !s.coversLocked(o, epochs) && (s.coversLocked(earlier, epochs) || !o.fetched.Equal(earlier.fetched))
}
