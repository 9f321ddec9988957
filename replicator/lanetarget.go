package replicator

import "sync"

// targetState is what is known of the target partition.
type targetState struct {
	mu *sync.Mutex // lane.mu

	start       int64          // log start offset up to which the state topic was trimmed
	end         int64          // offset after the last batch that this process wrote; -1: none
	unchecked   []foreignRange // offsets that another producer took and that are not inspected yet
	inspecting  bool           // mirrorChecks.inspect is reading such offsets
	belowMinISR string         // how the partition that the lane waits for falls short of min.insync.replicas; see watchISRs
	foreign     foreignState
}

func (s *targetState) noteISR(belowMinISR string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.belowMinISR = belowMinISR
}

func (s *targetState) noteTrimmed(start int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.start = start
}

// takeUnchecked returns the ranges to inspect, in order.
func (s *targetState) takeUnchecked() []foreignRange {
	s.mu.Lock()
	defer s.mu.Unlock()
	ranges := s.unchecked
	s.unchecked = nil
	s.inspecting = len(ranges) > 0
	return ranges
}
