package topicsync

import (
	"lockstep/config"
)

// unmatchedAfter is how many consecutive passes a pattern must match no topic before Unmatched reports it, since topics may be
// absent briefly.
const unmatchedAfter = 2

// trackUnmatched counts the patterns of topics.include that match nothing in this pass, and logs each finding about the
// selection when it is new.
func (s *Syncer) trackUnmatched(pass *passState) {
	topics := sortedKeys(pass.src.Topics)
	misses, warnings := pass.link.Unmatched(topics), pass.link.SelectionWarnings(topics)
	s.mu.Lock()
	defer s.mu.Unlock()
	passes := make(map[string]int, len(misses))
	s.unmatched = nil
	for _, w := range warnings {
		passes[w] = 1
		if s.unmatchedFor[w] == 0 {
			s.log.Warn("check the link's topic patterns", "finding", w)
		}
	}
	for _, m := range misses {
		if s.unmatchedFor[m.Pattern] == 0 {
			s.log.Warn("check the link's topic patterns", "finding", m.String())
		}
		passes[m.Pattern] = s.unmatchedFor[m.Pattern] + 1
		if passes[m.Pattern] >= unmatchedAfter {
			s.unmatched = append(s.unmatched, m)
		}
	}
	s.unmatchedFor = passes
}

// Unmatched returns the patterns of topics.include that match no source topic, with suggested corrections.
func (s *Syncer) Unmatched() []config.Unmatched {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.unmatched
}
