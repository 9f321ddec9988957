package kafka

import "lockstep/internal/model"

// Transient reports whether an error is one that a broker's restart causes: a failed connection, or a leader or coordinator
// that is moving.
func Transient(err error) bool {
	_, reason := Classify(err)
	return reason == model.ReasonNetwork || reason == model.ReasonLeaderUnavailable
}
