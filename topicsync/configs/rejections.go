package configs

import (
	"sync"
	"time"
)

const (
	// rejectionTTL is how long a setting that the target refused is not asked for again: its brokers may be other ones by then.
	rejectionTTL = time.Hour
	// blockTTL is how long a topic that may not be changed is left alone: nothing is stored and tried in vain each pass.
	blockTTL = 5 * time.Minute
)

// rejectedChange is a change that a target does not take. The zero topic stands for all topics: it does not know the key.
type rejectedChange struct {
	topic, key string
	value      string
	remove     bool
}

// rejectionCache remember what a target does not take, and which of its topics may not be changed; "" stands for all of them.
type rejectionCache struct {
	mu      sync.Mutex // guards the fields below
	reasons map[rejectedChange]string
	since   time.Time // when the first was refused
	blocked map[string]topicBlock
}

// topicBlock is why a topic may not be changed for the time being.
type topicBlock struct {
	err   error
	until time.Time
}

func newRejectionCache() *rejectionCache {
	return &rejectionCache{reasons: make(map[rejectedChange]string), blocked: make(map[string]topicBlock)}
}

// reason says why the target does not take a change of a topic; value nil removes the key.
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

// block has a topic left alone for a while. One that is barred already is not barred for longer.
func (r *rejectionCache) block(topic string, err error, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, ok := r.blocked[topic]; !ok {
		r.blocked[topic] = topicBlock{err: err, until: now.Add(blockTTL)}
	}
}

// whyBlocked says why a topic may not be changed, nil when it may be tried.
func (r *rejectionCache) whyBlocked(topic string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if b, ok := r.blocked[""]; ok {
		return b.err
	}
	return r.blocked[topic].err
}

// expire forgets what was long ago.
func (r *rejectionCache) expire(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.since.IsZero() && now.Sub(r.since) > rejectionTTL {
		clear(r.reasons)
		r.since = time.Time{}
	}
	for topic, b := range r.blocked {
		if now.After(b.until) {
			delete(r.blocked, topic)
		}
	}
}

// reset forgets everything.
func (r *rejectionCache) reset() {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.reasons)
	clear(r.blocked)
	r.since = time.Time{}
}
