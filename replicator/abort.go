package replicator

import "lockstep/internal/model"

// Abort stops every lane for a reason that concerns the whole link, and makes Run return err without storing anything.
func (m *Manager) Abort(reason model.Reason, err error) {
	m.beginDrain()
	m.standby.Store(nil)
	for _, l := range m.all() {
		if !l.closed() {
			l.stop(reason, err.Error())
		}
	}
	m.fail(err)
}
