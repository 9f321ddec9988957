package configs

import (
	"maps"
	"sync"
	"time"
)

const (
	// rejectionTTL is how long rejected changes are not retried. After that, the target's brokers may have changed.
	rejectionTTL = time.Hour
	// blockTTL is how long a blocked topic is skipped, so that not every pass journals and sends changes that must fail.
	blockTTL = 5 * time.Minute
)

// rejectedChange identifies a change that the target rejected. An empty topic means all topics: the target does not know the key.
type rejectedChange struct {
	topic, key string
	value      string
	remove     bool
}

// rejectionCache remembers the changes that the target rejected, and the blocked topics: those that cannot be altered at all,
// for lack of an ACL or of the API. Blocking the topic "" blocks all topics.
type rejectionCache struct {
	mu      sync.Mutex // guards the fields below
	reasons map[rejectedChange]string
	since   time.Time // when the oldest of reasons was added; all expire together
	blocked map[string]topicBlock
}

// topicBlock says why a topic is blocked, and until when.
type topicBlock struct {
	err   error
	until time.Time
}

func newRejectionCache() *rejectionCache {
	return &rejectionCache{reasons: make(map[rejectedChange]string), blocked: make(map[string]topicBlock)}
}

// reason returns why the target rejected a change, or "". A nil value is the deletion of the key.
func (r *rejectionCache) reason(topic, key string, value *string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if why, ok := r.reasons[rejectedChange{key: key}]; ok {
		return why
	}
	return r.reasons[newRejectedChange(topic, key, value)]
}

func newRejectedChange(topic, key string, value *string) rejectedChange {
	if value == nil {
		return rejectedChange{topic: topic, key: key, remove: true}
	}
	return rejectedChange{topic: topic, key: key, value: *value}
}

func (r *rejectionCache) add(x rejectedChange, why string, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reasons[x] = why
	if r.since.IsZero() {
		r.since = now
	}
}

// block blocks a topic for blockTTL. An existing block is not extended.
func (r *rejectionCache) block(topic string, err error, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, ok := r.blocked[topic]; !ok {
		r.blocked[topic] = topicBlock{err: err, until: now.Add(blockTTL)}
	}
}

// whyBlocked returns the error that blocks a topic, or nil.
func (r *rejectionCache) whyBlocked(topic string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if b, ok := r.blocked[""]; ok {
		return b.err
	}
	return r.blocked[topic].err
}

// expire drops the rejections and blocks whose TTL has passed.
func (r *rejectionCache) expire(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.since.IsZero() && now.Sub(r.since) > rejectionTTL {
		clear(r.reasons)
		r.since = time.Time{}
	}
	maps.DeleteFunc(r.blocked, func(_ string, b topicBlock) bool { return now.After(b.until) })
}

func (r *rejectionCache) reset() {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.reasons)
	clear(r.blocked)
	r.since = time.Time{}
}
