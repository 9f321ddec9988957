package replicator

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/test/linktest"
	"lockstep/replicator/batch"
	"lockstep/replicator/term"
)

const worldLink = "dr"

// chooser makes all decisions of a world: a number below n.
type chooser interface{ pick(n int) int }

// shared is what worlds have in common because it is costly to make and keeps nothing of them.
type shared struct {
	codecs  *batch.Codecs
	metrics *Metrics
	budget  *Budget
	quiet   *slog.Logger
	nowhere *kafka.Cluster // is never asked
}

func newShared(t testing.TB) *shared {
	t.Helper()
	codecs, err := batch.NewCodecs(1 << 20)
	if err != nil {
		t.Fatal(err)
	}
	cl := linktest.DialWith(t, config.Cluster{Name: "none", Brokers: []string{"127.0.0.1:1"}}, kafka.Options{})
	return &shared{codecs: codecs, metrics: NewMetrics(prometheus.NewRegistry()), budget: NewBudget(1 << 40),
		quiet: slog.New(slog.DiscardHandler), nowhere: cl}
}

// world is two clusters, the link's state topic, and the processes that copy: everything that Lockstep's promises are
// about, in one thread. The processes are the product's own code. See worldSteps for what can happen.
type world struct {
	*shared
	choose chooser
	fault  fault
	traits traits
	way    term.Way

	now         time.Time
	sources     []*source
	targets     []*target
	exist       int // how many of the lanes exist by now
	state       stateTopic
	coordinator coordinator
	procs       []*proc
	ghosts      []*conn // abandoned connections, whose requests may still arrive
	running     *task
	later       []func()

	truths  []*truth
	terms   map[producer]uint64
	pids    int64
	born    int
	healing bool // no more faults
	lost    bool // the state topic was wiped
	stopped bool // a failover's stop is stored in the state topic
	// rulesChanged says that a recovery may be unable to compare copies: see TestCase_RulesChangeAfterACrashAndElections.
	rulesChanged bool

	given    [worldLanes]uint64 // the newest assignment of each lane
	holders  [worldLanes]*proc  // who it names
	survivor *proc              // while the world heals: who is to have all lanes

	features []feature
	reached  map[string]bool // see reach

	failure string
	trace   []string
	tracing bool
}

// traits are what a whole run has in common.
type traits struct {
	aged        bool // records are two days old: a broker forgets their producer at any sweep
	txnWay      bool // terms are sealed by transaction
	twoOwners   bool
	compacted   bool // the target topic is compacted
	trims       bool // the target deletes records
	strangers   bool // another producer writes to the mirror
	truncations bool
	noEpochEnds bool // the source does not offer OffsetForLeaderEpoch
	lateEpochs  bool // source epochs are stored only with cursors, as earlier releases do
	failover    bool
	restarts    bool // processes are restarted in a loop
	wiped       bool // the state topic gets deleted
	manyRecords bool // the lane's count is near the end of the sequences
	// workers says that several processes of one owner share the lanes. It has runs of its own: see TestWorld_WorkersOfOneOwner.
	workers bool
	// stress says that lanes merge whatever waits, and move between two connections. Two runs in three have it.
	stress bool
	// scattered says that chunks are prepared and merged as under steady traffic.
	scattered bool
	// uses are the features of the run. Only their own tests draw them: see TestWorld_Features.
	uses uses
}

// producer is a producer id in one epoch.
type producer struct {
	pid   int64
	epoch int16
}

func producerOf(pid int64, epoch int16) producer { return producer{pid, epoch} }

const worldLanes = 2

func newWorld(sh *shared, c chooser, f fault, tr traits) *world {
	w := &world{shared: sh, choose: c, fault: f, traits: tr, way: term.WayDirect, now: time.UnixMilli(1_700_000_000_000),
		terms: make(map[producer]uint64), pids: 100, exist: 1, reached: make(map[string]bool)}
	if tr.txnWay {
		w.way = term.WayTransaction
	}
	for i := range int32(worldLanes) {
		lane := model.Lane{Link: worldLink, Topic: "orders", Partition: i}
		part := kafka.Part{Topic: "orders", ID: model.TopicID{1}, Partition: i}
		w.sources = append(w.sources, &source{w: w, lane: lane, part: part, open: make(map[int64]int64)})
		part.ID = model.TopicID{2}
		w.targets = append(w.targets, &target{w: w, lane: lane, part: part, origin: -1, known: make(map[int64]*remembered), alone: make(map[placed]bool), refuses: c.pick(3)})
	}
	w.addFeatures()
	return w
}

func (w *world) assignments() (as []Assignment) {
	for i := range w.exist {
		as = append(as, Assignment{Lane: w.targets[i].lane, Born: i > 0,
			Identity: model.Identity{DstTopic: "orders", Src: w.sources[i].part.ID, Dst: w.targets[i].part.ID}})
	}
	return as
}

func (w *world) sourceOf(p kafka.Part) *source { return w.sources[p.Partition] }
func (w *world) targetOf(p kafka.Part) *target { return w.targets[p.Partition] }

func (w *world) recordTime() int64 {
	if w.traits.aged {
		return w.now.Add(-48 * time.Hour).UnixMilli()
	}
	return w.now.UnixMilli()
}

// failf notes the first promise that was broken.
func (w *world) failf(format string, args ...any) {
	if w.failure == "" {
		w.failure = fmt.Sprintf(format, args...)
		w.logf("BROKEN: %s", w.failure)
	}
}

func (w *world) logf(format string, args ...any) {
	if w.tracing {
		w.trace = append(w.trace, fmt.Sprintf(format, args...))
	}
}

// conn is a process's connection for producing: the broker works on its requests in their order.
type conn struct {
	p       *proc
	s       *sender
	queue   []*request // sent
	handled []*request // processed by the broker; the response is in flight
}

// request is one batch under way.
type request struct {
	o    *outgoing
	lane *lane
	t    *target
	raw  []byte
	base int64
	err  error
	// appendTime is set in the response to a duplicate.
	appendTime int64
	marking    *kafka.Marking // in place of a batch
}

func (w *world) dial(p *proc, slot int32) *conn {
	return &conn{p: p, s: &sender{pool: p.m.senders, route: route{slot: slot}}}
}

// abandon leaves a connection's requests to their fate.
func (w *world) abandon(c *conn) {
	if c != nil && len(c.queue) > 0 {
		w.ghosts = append(w.ghosts, c)
	}
}

// send sends the lane's next batch, if it may be sent.
func (p *proc) send(i int) bool {
	l := p.lane(i)
	if l == nil || p.frozen {
		return false
	}
	for _, c := range p.conns {
		o := l.take(c.s)
		if o == nil && len(l.send.merges) > 0 {
			p.pumpMerges()
			o = l.take(c.s)
		}
		if o == nil && !p.m.filler.queue.empty() {
			p.pump()
			if p.w.healing || p.w.choose.pick(3) > 0 {
				p.finishTask("fill")
				o = l.take(c.s)
			}
		}
		if o != nil {
			p.judgeSend(c, l, o)
			c.queue = append(c.queue, &request{o: o, lane: l, t: p.w.targets[i], raw: slices.Clone(o.raw)})
			return true
		}
	}
	return false
}

// sentKey names a batch by its first record.
type sentKey struct {
	lane    *lane
	opening uint64
	term    producer
	count   int64
}

// judgeSend checks two rules that recovery would otherwise hide, at the price of a new term: a batch is sent again byte for byte,
// and a lane has batches in flight on one connection only.
func (p *proc) judgeSend(c *conn, l *lane, o *outgoing) {
	key := sentKey{l, l.opening.n, producerOf(l.opening.term.PID, l.opening.term.Epoch), o.count}
	if before, ok := p.sent[key]; ok && before != string(o.raw) {
		p.w.failf("%s: the batch at count %d is sent again with other bytes", l.id, o.count)
	}
	p.sent[key] = string(o.raw)
	for _, f := range p.w.features {
		f.sent(p, p.w.targets[l.id.Partition], p.w.decoded(o.raw))
	}
	for _, other := range p.conns {
		if other != c && slices.ContainsFunc(slices.Concat(other.queue, other.handled), func(r *request) bool { return r.lane == l }) {
			p.w.failf("%s has batches in flight on two connections", l.id)
		}
	}
}

// handleAll lets the broker work on everything that the process has sent.
func (p *proc) handleAll() {
	for _, c := range p.conns {
		for len(c.queue) > 0 {
			c.handle()
		}
	}
}

// answer delivers the oldest produce response of one of the process's connections.
func (p *proc) answer() bool {
	for _, c := range p.shuffled() {
		if p.alive && c.answer() {
			return true
		}
	}
	return false
}

// shuffled returns the process's connections in any order: they have none between them.
func (p *proc) shuffled() []*conn {
	if len(p.conns) > 1 && p.w.choose.pick(2) == 0 {
		return []*conn{p.conns[1], p.conns[0]}
	}
	return p.conns
}

// handle lets the broker work on a connection's oldest request.
func (c *conn) handle() {
	r := c.queue[0]
	c.queue = c.queue[1:]
	if r.marking != nil {
		r.base, r.err = r.t.fill(r.marking)
		return
	}
	w, end := c.p.w, r.t.end
	r.base, r.err = r.t.produce(r.raw)
	switch {
	case r.err != nil || r.lane == nil:
	case r.t.end == end && w.fault != faultDuplicateTrusted:
		r.appendTime = r.o.maxTS
		if r.lane.dense.continued {
			w.reach("duplicate of another writer")
		}
	case !slices.Contains(c.p.conns, c):
		r.t.delayedTo = r.t.end
	}
	c.handled = append(c.handled, r)
}

// answer delivers the oldest produce response, unless its batch still awaits replication.
func (c *conn) answer() bool {
	if len(c.handled) == 0 {
		return false
	}
	r := c.handled[0]
	if r.err == nil && r.base+r.o.n > r.t.hw && r.t.end >= r.base+r.o.n {
		return false
	}
	c.handled = c.handled[1:]
	c.p.settle(r, r.base, r.err)
	return true
}

func (p *proc) settle(r *request, base int64, err error) {
	p.m.senders.deliver(r.o, partitionResponse{base: base, appendTime: r.appendTime, err: err})
	p.pump()
}

// cut breaks the process's connections.
func (p *proc) cut(err error) {
	for _, c := range slices.Clone(p.conns) {
		if p.alive {
			c.cut(err)
		}
	}
}

// cut breaks the connection: all requests in flight fail with an unknown outcome.
func (c *conn) cut(err error) {
	p := c.p
	lost := append(c.handled, c.queue...)
	c.handled = nil
	p.w.abandon(c)
	p.conns[c.s.slot] = p.w.dial(p, c.s.slot)
	for _, r := range lost {
		p.settle(r, -1, err)
	}
}

// alive returns the processes that run, frozen ones only when asked for.
func (w *world) alive(frozen bool) (ps []*proc) {
	for _, p := range w.procs {
		if p.alive && (frozen || !p.frozen) {
			ps = append(ps, p)
		}
	}
	return ps
}

// settleLater does what had to wait until no task was running.
func (w *world) settleLater() {
	for len(w.later) > 0 {
		f := w.later[0]
		w.later = w.later[1:]
		f()
	}
}

// close ends all coroutines.
func (w *world) close() {
	for _, p := range w.procs {
		p.end("the run is over")
	}
}

// drain begins a process's clean end.
func (p *proc) drain() {
	if p.draining || !p.owned {
		return
	}
	p.draining = true
	p.m.drainer.beginDrain()
}

// finish shuts a draining process down once no request is in flight.
func (p *proc) finish() {
	if !p.draining || p.has("finish") || p.has("enter") || p.has("flush") || p.has("trim") || !p.m.drainer.drained() {
		return
	}
	p.start("finish", func(ctx context.Context) {
		p.m.recorder.flush(ctx, true)
		p.m.owner.releaseClaim(ctx)
		p.w.later = append(p.w.later, func() { p.end("clean") })
	})
}

// story says how a world went, for people.
func (w *world) story() string {
	var b strings.Builder
	fmt.Fprintf(&b, "traits %+v\n%s\n", w.traits, strings.Join(w.trace, "\n"))
	for i := range w.exist {
		t, s := w.targets[i], w.sources[i]
		fmt.Fprintf(&b, "source %d: %d to %d, stable %d\n", i, s.start, s.end, s.stable())
		for _, x := range s.log {
			fmt.Fprintf(&b, "  %d+%d leader epoch %d pid %d transactional %v control %v: %v\n", x.BaseOffset, x.LastOffsetDelta, x.LeaderEpoch, x.PID, x.Transactional(), x.Control(), x.recs)
		}
		fmt.Fprintf(&b, "target %d: %d to %d, hw %d, sealed %d\n", i, t.start, t.end, t.hw, t.sealed)
		for _, x := range t.log {
			fmt.Fprintf(&b, "  %d+%d pid %d epoch %d seq %d control %v: %v\n", x.BaseOffset, x.LastOffsetDelta, x.PID, x.Epoch, x.BaseSeq, x.Control(), x.recs)
		}
		for _, p := range w.procs {
			if l := p.lane(i); l != nil {
				fmt.Fprintf(&b, "  %s alive %v: %s %s %s; cursor %+v, out %d, inflight %d\n", p.name, p.alive, l.state, l.reason, l.detail, l.landing.cursor, len(l.send.queue), len(l.send.inflight))
			}
		}
	}
	return b.String()
}
