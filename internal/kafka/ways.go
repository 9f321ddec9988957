package kafka

import (
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The pool sizes, and so the maximum connections to one broker. A broker serves one request per connection at a time.
const (
	commitWays = 4
	bulkWays   = 16
)

// ways is a pool of clients for concurrent requests. It starts with one client, and grows on demand up to most.
type ways struct {
	most int

	mu    sync.Mutex // guards the fields below
	all   []*way
	ended bool
}

// way is a pooled client and the number of its requests in flight.
type way struct {
	cl   *kgo.Client
	busy int
}

// take returns the least busy client, or a new one if all are busy and the pool may grow. The caller releases it with give.
func (w *ways) take(make func() (*kgo.Client, error)) *way {
	w.mu.Lock()
	defer w.mu.Unlock()
	least := w.all[0]
	for _, o := range w.all {
		if o.busy < least.busy {
			least = o
		}
	}
	if least.busy > 0 && len(w.all) < w.most && !w.ended {
		if cl, err := make(); err == nil { // on an error, share an existing client
			least = &way{cl: cl}
			w.all = append(w.all, least)
		}
	}
	least.busy++
	return least
}

func (w *ways) give(o *way) {
	w.mu.Lock()
	defer w.mu.Unlock()
	o.busy--
}

// close closes all clients but the first, which the Cluster owns.
func (w *ways) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ended = true
	for _, o := range w.all[min(1, len(w.all)):] {
		o.cl.Close()
	}
}
