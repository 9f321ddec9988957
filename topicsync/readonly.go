package topicsync

import "context"

// Look runs a read-only pass, which updates Topics and Scope but changes no cluster and offers no lane. A lane counts as
// offered if Options.Known has it with the topics' current identity.
func (s *Syncer) Look(ctx context.Context) error {
	pass, err := s.observe(ctx)
	if err != nil {
		return err
	}
	s.applyStoredRefusals(pass)
	for _, w := range pass.wanted {
		id, ok := w.Identity()
		if !ok || s.o.Known == nil {
			continue
		}
		for _, p := range w.Src.Parts {
			if was, ok := s.o.Known(s.lane(w, p.Partition)); ok && was == id {
				s.withTopic(w.Src.Name, func(t *trackedTopic) { t.offered[p.Partition] = id })
			}
		}
	}
	s.loadDeletedTopics(ctx, pass)
	s.saveScope(pass)
	s.publishStatus(pass)
	return nil
}
