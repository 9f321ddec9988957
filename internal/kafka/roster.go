package kafka

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// avoidFor is how long a broker is remembered as slow, outdated or silent.
const avoidFor = 10 * time.Second

// roster tracks the addresses and responsiveness of a cluster's brokers. The zero value is ready to use.
type roster struct {
	mu       sync.Mutex // guards the fields below
	brokers  map[int32]*member
	listed   map[int32]string // the brokers of the newest accepted metadata; never changed in place
	listedAt time.Time
	turn     int
	took     time.Duration // a decaying maximum of the time that metadata responses take
}

// member is one broker that metadata has listed at some time.
type member struct {
	address  string
	avoided  time.Time // when its metadata was last late or outdated
	silent   time.Time // when a probe last got no response; zero after one that did
	probing  bool
	connects int // connections that were opened to it
	identity identity
}

// update calls f with a broker's entry under the lock.
func (r *roster) update(broker int32, f func(*member)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f(r.memberLocked(broker))
}

func (r *roster) memberLocked(broker int32) *member {
	if r.brokers == nil {
		r.brokers = map[int32]*member{}
	}
	if r.brokers[broker] == nil {
		r.brokers[broker] = &member{}
	}
	return r.brokers[broker]
}

// list records the brokers of accepted metadata.
func (r *roster) list(brokers map[int32]string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.listedAt = time.Now()
	if maps.Equal(r.listed, brokers) {
		return
	}
	r.listed = maps.Clone(brokers)
	for id, address := range brokers {
		r.memberLocked(id).address = address
	}
}

// live returns the addresses of the brokers that the newest accepted metadata lists. The caller must not change the map.
func (r *roster) live() map[int32]string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.listed
}

// fenced reports whether an address is that of a broker which recent metadata no longer lists.
func (r *roster) fenced(address string) (fenced bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, m := range r.brokers {
		if m.address != address {
			continue
		}
		if _, listed := r.listed[id]; listed {
			return false
		}
		fenced = true
	}
	return fenced && time.Since(r.listedAt) < avoidFor
}

// size returns how many brokers metadata has listed at some time.
func (r *roster) size() (n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.brokers {
		if m.address != "" {
			n++
		}
	}
	return n
}

// connects returns how many connections were opened to all brokers.
func (r *roster) connects() (n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.brokers {
		n += m.connects
	}
	return n
}

func (r *roster) avoid(brokers ...int32) {
	for _, id := range brokers {
		r.update(id, func(m *member) { m.avoided = time.Now() })
	}
}

// order sorts brokers into those to query first and those to avoid. The first broker differs from call to call.
func (r *roster) order(brokers map[int32]string) (good, avoided []int32) {
	ids := slices.Sorted(maps.Keys(brokers))
	r.mu.Lock()
	defer r.mu.Unlock()
	r.turn++
	for i := range ids {
		if id := ids[(r.turn+i)%len(ids)]; time.Since(r.memberLocked(id).avoided) < avoidFor {
			avoided = append(avoided, id)
		} else {
			good = append(good, id)
		}
	}
	return good, avoided
}

// candidates returns the brokers to try in turn with a request that any of them can serve.
func (r *roster) candidates() []int32 { return toTry(slices.Concat(r.order(r.live()))) }

// toTry returns the first few brokers, and then AnyBroker: the library's choice includes the configured addresses, in case all
// brokers have moved.
func toTry(brokers []int32) []int32 {
	return append(slices.Clone(brokers[:min(len(brokers), mostAsked)]), AnyBroker)
}

// timed records how long a metadata response took.
func (r *roster) timed(d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.took = max(d, r.took-r.took/8)
}

// hedgeDelay is how long a metadata request with topics may take before another broker gets it too. It grows where such
// responses are slow anyway, so that a large one is not transferred twice.
func (r *roster) hedgeDelay() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return hedgeAfter + min(2*r.took, time.Second)
}

// BrokerName returns "broker 3 at host:port" for messages, or "broker 3" if no metadata has listed that broker.
func (c *Cluster) BrokerName(broker int32) string {
	name := fmt.Sprintf("broker %d", broker)
	c.roster.update(broker, func(m *member) {
		if m.address != "" {
			name += " at " + m.address
		}
	})
	return name
}
