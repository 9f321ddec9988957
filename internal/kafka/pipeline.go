package kafka

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ErrNotSent is wrapped by every error that Send returns: nothing was sent, and done is never called.
var ErrNotSent = errors.New("the request was not sent")

var errPipelineEnded = fmt.Errorf("%w: the pipeline to the broker is closed", ErrNotSent)

// Pipeline keeps several requests in flight on one connection to one broker. They are written in the order of Send, and one
// goroutine delivers their responses in that order. A request is retried only if none of its bytes were written.
//
// The client library keeps no order between goroutines, so it gets a request only after it has called AppendTo on the previous
// one. From there on, its queue to a broker is first in, first out.
//
// The order does not survive a cut connection: a broker may process the last bytes of the old connection after the first ones
// of the new. Only the batches' sequences and epochs guard against that.
type Pipeline struct {
	cl     *kgo.Client
	broker int32

	slots chan struct{} // one entry per request whose done has not returned
	turn  chan struct{} // held by the Send that waits for its request to be serialised
	calls chan *call    // in order of issue; never blocks, since it has the capacity of slots

	ctx    context.Context // of all requests; cancelled only when Run's context is
	cancel context.CancelFunc

	mu     sync.Mutex // guards closed, and orders the last send on calls before drain empties it
	closed bool
}

// call is one request in flight.
type call struct {
	ended chan struct{} // closed once resp and err are set
	resp  kmsg.Response
	err   error
	done  func(kmsg.Response, error)
}

// NewPipeline returns a pipeline to a broker with at most window requests in flight. Nothing else may be sent with cl on the
// same kind of connection. Responses are delivered only while Run runs.
func NewPipeline(cl *kgo.Client, broker int32, window int) *Pipeline {
	ctx, cancel := context.WithCancel(context.Background())
	window = max(window, 1)
	return &Pipeline{
		cl: cl, broker: broker,
		slots: make(chan struct{}, window), turn: make(chan struct{}, 1), calls: make(chan *call, window),
		ctx: ctx, cancel: cancel,
	}
}

// Send issues a request after all earlier ones, and returns when it has been serialised or has failed before that. It blocks
// while window requests are in flight. After a nil error, Run calls done exactly once, after the done of all earlier requests.
// Any error wraps ErrNotSent: the request was not sent, and done is never called.
//
// ctx cancels only the wait for a free slot. Cancelling a request in flight would close the connection, with all other
// requests on it. done must not call Send.
func (p *Pipeline) Send(ctx context.Context, req kmsg.Request, done func(kmsg.Response, error)) error {
	if err := p.acquire(ctx, p.turn); err != nil {
		return err
	}
	defer func() { <-p.turn }()
	if err := p.acquire(ctx, p.slots); err != nil {
		return err
	}
	w := &ordered{Request: req, serialised: make(chan struct{})}
	c := &call{ended: make(chan struct{}), done: done}
	if !p.enqueue(c) {
		<-p.slots
		return errPipelineEnded
	}
	go p.do(c, w)
	select {
	case <-w.serialised:
	case <-c.ended:
	}
	return nil
}

// acquire takes the semaphore place, unless ctx is done or the pipeline closes first.
func (p *Pipeline) acquire(ctx context.Context, place chan<- struct{}) error {
	if ctx.Err() == nil {
		select {
		case place <- struct{}{}:
			return nil
		case <-ctx.Done():
		case <-p.ctx.Done():
			return errPipelineEnded
		}
	}
	return fmt.Errorf("%w: %w", ErrNotSent, context.Cause(ctx))
}

func (p *Pipeline) enqueue(c *call) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return false
	}
	p.calls <- c
	return true
}

func (p *Pipeline) do(c *call, req kmsg.Request) {
	if req.Key() == kmsg.WriteTxnMarkers.Int16() { // with a Timeout method it would not share the connection of ListOffsets
		req = struct{ kmsg.Request }{req}
	}
	c.resp, c.err = BrokerOf(p.ctx, p.cl, p.broker).Request(p.ctx, req)
	close(c.ended)
}

// Outstanding returns the number of requests whose done has not returned yet.
func (p *Pipeline) Outstanding() int { return len(p.slots) }

// Run delivers responses until ctx is done. It then cancels any requests in flight, which closes the connection, calls their
// done with the response or error, and returns. Call Run only once.
func (p *Pipeline) Run(ctx context.Context) {
	stop := context.AfterFunc(ctx, p.cancel)
	defer stop()
	defer p.cancel()
	for {
		select {
		case c := <-p.calls:
			p.finish(c)
		case <-ctx.Done():
			p.drain()
			return
		}
	}
}

func (p *Pipeline) finish(c *call) {
	<-c.ended
	c.done(c.resp, c.err)
	<-p.slots
}

func (p *Pipeline) drain() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	for {
		select {
		case c := <-p.calls:
			p.finish(c)
		default:
			return
		}
	}
}

// ordered signals when its request has been serialised. The library calls AppendTo right before it writes, and again when
// nothing could be written and it tries a new connection; nothing is written in between.
//
// The wrapper also hides the request's type from the library, which would replace a produce request's acks. Key selects the
// connection and Timeout the read timeout, so both are passed through.
type ordered struct {
	kmsg.Request
	once       sync.Once
	serialised chan struct{}
}

// AppendTo implements kmsg.Request.
func (o *ordered) AppendTo(dst []byte) []byte {
	dst = o.Request.AppendTo(dst)
	o.once.Do(func() { close(o.serialised) })
	return dst
}

// Timeout implements kmsg.TimeoutRequest.
func (o *ordered) Timeout() int32 { return waitMillis(o.Request) }
