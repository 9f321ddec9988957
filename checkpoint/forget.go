package checkpoint

import "context"

// Forget removes all groups' bases in the given source partitions, which no longer exist. Otherwise the committed offsets in a
// later topic of the same name would look rewound.
func (s *Syncer) Forget(ctx context.Context, keys map[Key]bool) error {
	if err := s.acquire(ctx); err != nil { // a running pass could store them again
		return err
	}
	defer s.release()
	all := s.opt.Store.All
	if b, ok := s.opt.Store.(*Bases); ok {
		all = b.withExpired
	}
	var rows []Row
	for group, bases := range all() {
		for k := range bases {
			if keys[k] {
				rows = append(rows, Row{Group: group, Key: k, Forget: true})
			}
		}
	}
	return s.opt.Store.Save(ctx, rows)
}
