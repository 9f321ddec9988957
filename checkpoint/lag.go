package checkpoint

import (
	"time"

	"lockstep/internal/model"
)

// Lag returns a row's consumer lag on the source: the number of offsets from the committed one to Lane.Readable, and how long
// the first unread record has been readable. With atLeast the age is a lower bound. known is false, which differs from a lag
// of 0, if the committed offset is missing or unreadable, the source's end offset is unknown, or the source topic was replaced.
func Lag(r Row, l Lane, ages Ages) (records int64, age time.Duration, atLeast, known bool) {
	records, known = offsetLag(&r, &l)
	if records > 0 && ages != nil {
		age, atLeast = ages.Age(r.Key, r.Source)
	}
	return records, age, atLeast, known
}

// offsetLag returns the lag in offsets. Those below the source's log start do not count.
func offsetLag(r *Row, l *Lane) (records int64, known bool) {
	if l.Held == model.ReasonSourceDeleted {
		return 0, true // nothing is left to read
	}
	if r.Source < 0 || r.State == StateSourceUnreadable || l.Readable < 0 || topicReplaced(l.Held) {
		return 0, false
	}
	return max(0, l.Readable-max(r.Source, l.SrcStart)), true
}

// topicReplaced reports whether a lane is held because its source topic is no longer the one it copied. The committed offset
// and the lane's offsets may then belong to different logs.
func topicReplaced(r model.Reason) bool {
	return r == model.ReasonRecreated || r == model.ReasonSourceReplaced
}
