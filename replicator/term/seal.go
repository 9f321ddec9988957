package term

import (
	"context"
	"log/slog"
	"math"
	"sync"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// Way is a link's seal method. A link keeps the first method that worked: once a producer id has had a real transaction, a
// direct marker needs the coordinator epoch, which a partition no longer reports after the id has expired there.
type Way string

// The seal methods.
const (
	WayUnknown     Way = ""            // not decided yet: the next Seal finds out
	WayDirect      Way = "direct"      // WriteTxnMarkers to each leader; needs Alter on the cluster
	WayTransaction Way = "transaction" // an empty aborted transaction; needs the transactional id and Write on the topics
	WayNone        Way = "none"        // neither is allowed or offered: there is no seal on this link
)

// Target is a partition to seal.
type Target struct {
	kafka.Part
	// From is a lower bound for the marker's offset, such as the lane's stored cursor; 0 if none is known. The search for the
	// marker starts at From only if the leader does not report its end offset.
	From int64
	// Ends is the term to fence: the last one that wrote to the partition. The zero Term means none or unknown, and counts as
	// having the sealing term's producer id.
	Ends model.Term
}

// Outcome is the result of sealing one partition, which is sealed only if Err is nil. Marker is then the marker's offset, and
// every batch of an older term is below it. PID and Epoch are the marker's.
//
// Where an operator or the caller can act, Err wraps ErrDenied, ErrSuperseded, ErrNoLeader, ErrUnknownPartition,
// ErrBelowMinISR, ErrNoMarker, ErrOldID or ErrNoSeal. Otherwise it is the broker's error. A later Seal may succeed, except
// after ErrSuperseded and ErrNoSeal.
type Outcome struct {
	Marker int64
	PID    int64
	Epoch  int16
	Way    Way
	// LeaderEpoch is the leader epoch in the marker's batch header; -1 if the partition is not sealed.
	LeaderEpoch int32
	// Was is the fenced producer's state from DescribeProducers before the marker; nil if the leader did not list it. After the
	// marker, the leader no longer reports the last sequence.
	Was *kafka.Producer
	Err error
}

// Sealed reports whether the partition's older terms are fenced. The zero Outcome is not sealed.
func (o Outcome) Sealed() bool { return o.Err == nil && o.Way != WayUnknown && o.Marker >= 0 }

// Options configure a Sealer. The zero value is ready to use.
type Options struct {
	Logger *slog.Logger
	// Way is the seal method that the link stored after an earlier Seal.
	Way Way
	// Timeout bounds each Seal; 30 s when 0.
	Timeout time.Duration
}

const (
	// lastEpoch is the highest producer epoch. No coordinator assigns it to a client, so a marker with it fences every epoch of
	// its producer id on that partition.
	lastEpoch = math.MaxInt16

	defaultTimeout = 30 * time.Second
)

// Sealer seals partitions of one link's target. It is safe for concurrent use. Calls run in parallel, so that a broker that
// hangs delays only its own partitions. Only transactions are serialized, because a transactional id has one open at a time.
type Sealer struct {
	dst     *kafka.Cluster
	link    string
	log     *slog.Logger
	timeout time.Duration
	perTxn  int           // partitions of one transaction
	txnSlot chan struct{} // holds an element while a transaction is open

	mu  sync.Mutex // guards way
	way Way
}

// NewSealer returns a sealer of a link's target. It does no I/O.
func NewSealer(dst *kafka.Cluster, link string, o Options) *Sealer {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Timeout <= 0 {
		o.Timeout = defaultTimeout
	}
	return &Sealer{
		dst: dst, link: link, timeout: o.Timeout, perTxn: partitionsPerTxn,
		log: o.Logger.With("link", link), txnSlot: make(chan struct{}, 1), way: o.Way,
	}
}

// Seal fences every term older than t on each partition. It returns one outcome per target, and the seal method, which the
// caller stores with the link and passes back in Options.Way. Markers of t's producer id carry t's epoch, so t must be that
// id's newest term.
//
// A target whose Ends has another producer id than t always gets a direct marker of that old id, with the highest epoch (see
// the package comment). The others use the link's method: direct markers, or a transaction if the leaders reject those with
// CLUSTER_AUTHORIZATION_FAILED and none accepts one. With both methods, a partition is sealed only once its marker has been
// read back from its log. A partition that cannot be sealed does not block the others. When ctx ends or the timeout expires,
// the partitions whose markers have not been read back are reported as not sealed.
//
// For a target that does not offer WriteTxnMarkers, see sealWithoutMarkers. For a topic that rejects markers, see awaitRejected.
func (s *Sealer) Seal(ctx context.Context, t model.Term, targets []Target) (map[kafka.Part]Outcome, Way) {
	ctx, cancel := s.withTimeout(ctx)
	defer cancel()
	jobs := makeJobs(t, targets)
	var wg sync.WaitGroup
	wg.Go(func() { s.prepare(ctx, jobs) }) // in parallel, because a broker that hangs delays both calls
	caps, err := s.dst.Capabilities(ctx)
	wg.Wait()
	own, old := splitJobs(jobs, t.PID)
	switch offered := caps.Seals(); {
	case err != nil:
		fail(jobs, err)
	case offered.Direct:
		s.sealDirectly(ctx, old)
		markOldID(old)
		s.sealCurrentID(ctx, t, own, offered)
	default:
		s.sealWithoutMarkers(ctx, t, own, old, offered)
	}
	s.awaitRejected(ctx, jobs)
	s.readBack(ctx, jobs)
	s.logOutcomes(jobs)
	return outcomes(jobs), s.Way()
}

// Way returns the link's seal method; WayUnknown until one is chosen.
func (s *Sealer) Way() Way {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.way
}

// decideWay chooses the link's seal method from the responses to direct markers, and returns it. It never changes WayDirect or
// WayTransaction, so the first of several concurrent calls decides for all.
func (s *Sealer) decideWay(jobs []*job) Way {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.way == WayUnknown || s.way == WayNone {
		s.way = chooseWay(s.way, jobs)
	}
	return s.way
}

// setWay sets the link's seal method. After WayNone the next Seal tries both methods again, since they may be allowed by then.
func (s *Sealer) setWay(w Way) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.way = w
}

func (s *Sealer) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, s.timeout)
}

// sealCurrentID seals the partitions of t's own producer id with the link's method, and chooses one if the link has none. Only
// an accepted or a denied direct marker decides that; an unreachable leader does not.
func (s *Sealer) sealCurrentID(ctx context.Context, t model.Term, jobs []*job, offered kafka.Seals) {
	if s.Way() == WayTransaction {
		s.retryPrepare(ctx, jobs)
		_ = s.sealByTransaction(ctx, t, jobs, offered) // the jobs hold the error
		return
	}
	s.sealDirectly(ctx, jobs)
	if s.decideWay(jobs) != WayTransaction {
		return
	}
	rest := resetDenied(jobs)
	if err := s.sealByTransaction(ctx, t, rest, offered); txnIDUnusable(err) {
		s.setWay(WayNone)
		failBothWays(rest)
	}
}

// chooseWay returns WayDirect if any direct marker was written, else WayTransaction if any was denied, else way.
func chooseWay(way Way, jobs []*job) Way {
	for _, j := range jobs {
		switch {
		case j.written:
			return WayDirect
		case j.directDenied != nil:
			way = WayTransaction
		}
	}
	return way
}

// logOutcomes logs how many partitions were sealed, and names the first. Failures are logged only at debug level: the caller
// reports them, because it knows how long they have lasted.
func (s *Sealer) logOutcomes(jobs []*job) {
	for _, j := range jobs {
		if j.err != nil {
			s.log.Debug("partition not sealed", "topic", j.Topic, "partition", j.Partition, "epoch", j.epoch, "error", j.err)
		}
	}
	if sealed := withoutError(jobs); len(sealed) > 0 {
		s.log.Info("sealed partitions", "way", s.Way(), "sealed", len(sealed), "unsealed", len(jobs)-len(sealed),
			"dst_topic", sealed[0].Topic, "partition", sealed[0].Partition)
	}
}
