package kafkatest

import (
	"context"
	"encoding/binary"
	"io"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/simnet"
)

// Relay makes a plain-text cluster look like one that does not offer some requests: it removes them from ApiVersions, and
// fails the test if a client sends one anyway. It replaces the brokers' addresses in responses by its own, so any number of
// relays can stand in front of one cluster, and other clients are not affected.
type Relay struct {
	t       testing.TB
	cluster Target
	hidden  []kmsg.Key
	wg      sync.WaitGroup

	raisesMarkers bool // see WithVersion2Markers

	// mu guards the fields below.
	mu            sync.Mutex
	listeners     map[string]net.Listener // by the address of the broker
	conns         map[net.Conn]struct{}
	closed        bool
	limits        map[int16]int16 // highest versions by request key
	sent          map[kmsg.Key]int
	transactional int
	fetched       int64
	delays        map[kmsg.Key]time.Duration
	lag           time.Duration
	edit          func(kmsg.Response)
	refusing      bool
	silence       chan struct{} // closed when the silence ends
	onRequest     func()
}

// NewRelay starts a relay, closed by t.Cleanup.
func NewRelay(t testing.TB, cluster Target, hidden ...kmsg.Key) *Relay {
	t.Helper()
	r := &Relay{t: t, cluster: cluster, hidden: hidden, listeners: map[string]net.Listener{}, conns: map[net.Conn]struct{}{}, sent: map[kmsg.Key]int{},
		limits: map[int16]int16{}, delays: map[kmsg.Key]time.Duration{}}
	t.Cleanup(r.close)
	return r
}

// Limit makes later ApiVersions responses offer a request only up to a version.
func (r *Relay) Limit(key kmsg.Key, version int16) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.limits[key.Int16()] = version
}

// Delay holds back later requests of a kind, and those behind them on their connection.
func (r *Relay) Delay(key kmsg.Key, d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.delays[key] = d
}

// Lag makes each response on later connections arrive that much later, as a long network path does.
func (r *Relay) Lag(d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lag = d
}

// lagging returns a writer that passes responses to a client. flush delivers those that are under way.
func (r *Relay) lagging(client net.Conn) (_ io.Writer, flush func()) {
	r.mu.Lock()
	lag := r.lag
	r.mu.Unlock()
	if lag == 0 {
		return client, func() {}
	}
	from, to := io.Pipe()
	var carrying sync.WaitGroup
	carrying.Go(func() { Distance{RoundTrip: 2 * lag}.Carry(r.t.Context(), client, from) })
	return to, func() {
		_ = to.Close() // a pipe's never fails
		carrying.Wait()
	}
}

func (r *Relay) holdBack(key kmsg.Key) {
	r.mu.Lock()
	d, notify := r.delays[key], r.onRequest
	r.mu.Unlock()
	if notify != nil {
		notify()
	}
	if d > 0 {
		select {
		case <-time.After(d):
		case <-r.t.Context().Done():
		}
	}
}

// Edit has edit change later responses to ApiVersions, Metadata, FindCoordinator, DescribeCluster, DescribeConfigs and ListOffsets,
// before the brokers' addresses are replaced.
func (r *Relay) Edit(edit func(kmsg.Response)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.edit = edit
}

// Brokers returns the relay's addresses for clients.
func (r *Relay) Brokers() (addrs []string) {
	for _, broker := range r.cluster.Brokers() {
		addrs = append(addrs, r.addrFor(broker).String())
	}
	return addrs
}

// Admin returns the cluster's own client, from which nothing is hidden.
func (r *Relay) Admin() *kgo.Client { return r.cluster.Admin() }

// Sent returns how many requests of each kind clients have sent.
func (r *Relay) Sent() map[kmsg.Key]int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.sent)
}

// Fetched returns the bytes of all Fetch responses.
func (r *Relay) Fetched() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.fetched
}

// Transactional returns how many requests asked for the producer id of a transactional id, or were part of a transaction.
func (r *Relay) Transactional() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.transactional
}

func (r *Relay) close() {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	r.Refuse()
	r.wg.Wait()
}

// addrFor returns the address that leads to a broker, and starts to listen on it if this is its first use.
func (r *Relay) addrFor(broker string) *net.TCPAddr {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.listeners[broker] == nil {
		if r.closed {
			return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} // for a response that has no connection left
		}
		r.listenLocked(broker, "127.0.0.1:0")
	}
	return r.listeners[broker].Addr().(*net.TCPAddr)
}

func (r *Relay) listenLocked(broker, addr string) {
	l, err := simnet.Listen(context.Background(), addr)
	if err != nil {
		panic("kafkatest: listen on loopback: " + err.Error())
	}
	r.listeners[broker] = l
	if r.refusing {
		l.Close() // its port is kept for Restore
	}
	r.wg.Go(func() { r.accept(l, broker) })
}

func (r *Relay) accept(l net.Listener, broker string) {
	for {
		client, err := l.Accept()
		if err != nil {
			return
		}
		r.wg.Go(func() { r.serve(client, broker) })
	}
}

// serve joins one client connection with one to the broker until either ends.
func (r *Relay) serve(client net.Conn, addr string) {
	defer client.Close()
	broker, err := simnet.Dial(context.Background(), "tcp", addr)
	if err != nil {
		return
	}
	defer broker.Close()
	if !r.track(client, broker) {
		return
	}
	var waiting sync.Map // requests by correlation id
	r.wg.Go(func() {
		defer broker.Close()
		forwardFrames(broker, client, func(frame []byte) []byte {
			r.waitOutSilence()
			return r.request(frame, &waiting)
		})
	})
	responses, flush := r.lagging(client)
	defer flush()
	forwardFrames(responses, broker, func(frame []byte) []byte {
		r.waitOutSilence()
		req, ok := waiting.LoadAndDelete(int32(binary.BigEndian.Uint32(frame)))
		if !ok {
			return frame
		}
		return r.response(req.(kmsg.Request), frame)
	})
}

// track remembers connections for Refuse; false while the relay refuses.
func (r *Relay) track(conns ...net.Conn) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range conns {
		r.conns[c] = struct{}{}
	}
	return !r.refusing
}

// forwardFrames copies Kafka's length-prefixed frames through change, until a connection ends or change returns nil.
func forwardFrames(dst io.Writer, src io.Reader, change func([]byte) []byte) {
	for {
		var size [4]byte
		if _, err := io.ReadFull(src, size[:]); err != nil {
			return
		}
		frame := make([]byte, binary.BigEndian.Uint32(size[:]))
		if _, err := io.ReadFull(src, frame); err != nil {
			return
		}
		if frame = change(frame); frame == nil {
			return
		}
		if _, err := dst.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...)); err != nil {
			return
		}
	}
}

// request counts a request, and notes it in waiting if its response is changed or counted. A hidden one closes the connection,
// as it would on a broker.
func (r *Relay) request(frame []byte, waiting *sync.Map) []byte {
	b := kbin.Reader{Src: frame}
	key, version, id := kmsg.Key(b.Int16()), b.Int16(), b.Int32()
	if slices.Contains(r.hidden, key) {
		r.t.Errorf("%s was sent although the cluster does not offer it", key.Name())
		return nil
	}
	r.holdBack(key)
	req := key.Request()
	req.SetVersion(version)
	transactional := key == kmsg.EndTxn
	switch key {
	case kmsg.ApiVersions, kmsg.Metadata, kmsg.FindCoordinator, kmsg.DescribeCluster, kmsg.DescribeConfigs, kmsg.ListOffsets:
		waiting.Store(id, req)
	case kmsg.Fetch:
		if _, fake := r.cluster.(*Fake); !fake || readBody(req, b) == nil {
			waiting.Store(id, req)
		}
	case kmsg.OffsetForLeaderEpoch:
		if _, fake := r.cluster.(*Fake); fake && readBody(req, b) == nil {
			waiting.Store(id, req)
		}
	case kmsg.InitProducerID:
		transactional = readBody(req, b) != nil || req.(*kmsg.InitProducerIDRequest).TransactionalID != nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sent[key]++
	if transactional {
		r.transactional++
	}
	return frame
}

// readBody decodes a request whose header has been read up to the client id.
func readBody(req kmsg.Request, b kbin.Reader) error {
	b.NullableString()
	if req.IsFlexible() {
		kmsg.SkipTags(&b)
	}
	return req.ReadFrom(b.Src)
}

// response removes the hidden requests from a response, and replaces the brokers' addresses. It counts a fetch's bytes.
func (r *Relay) response(req kmsg.Request, frame []byte) []byte {
	fake, isFake := r.cluster.(*Fake)
	var full bool
	if fetch, ok := req.(*kmsg.FetchRequest); ok {
		r.mu.Lock()
		r.fetched += int64(len(frame))
		r.mu.Unlock()
		full = isFake && mayBeFull(fetch, len(frame))
		if !r.raisesMarkers && !full {
			return frame
		}
	}
	b := kbin.Reader{Src: frame[4:]}
	if req.Key() == kmsg.ApiVersions.Int16() { // its header never has tags
		if binary.BigEndian.Uint16(b.Src) != 0 {
			return frame // an error comes in version 0, and the client asks again
		}
	} else if req.IsFlexible() {
		kmsg.SkipTags(&b)
	}
	resp := req.ResponseKind()
	if err := resp.ReadFrom(b.Src); err != nil {
		r.t.Errorf("relay: read the response to %s: %v", kmsg.NameForKey(req.Key()), err)
		return nil
	}
	r.mu.Lock()
	edit := r.edit
	r.mu.Unlock()
	if edit != nil {
		edit(resp)
	}
	switch resp := resp.(type) {
	case *kmsg.ApiVersionsResponse:
		resp.ApiKeys = slices.DeleteFunc(resp.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return slices.Contains(r.hidden, kmsg.Key(k.ApiKey)) })
		r.limit(resp.ApiKeys)
	case *kmsg.FetchResponse:
		if full && listAborted(r.t.Context(), fake, resp) != nil {
			return nil // the client fetches again
		}
		if r.raisesMarkers {
			raiseMarkerEpochs(resp)
		}
	case *kmsg.OffsetForLeaderEpochResponse:
		endPastEpochs(fake, req.(*kmsg.OffsetForLeaderEpochRequest), resp)
	case *kmsg.MetadataResponse:
		for i := range resp.Brokers {
			r.redirect(&resp.Brokers[i].Host, &resp.Brokers[i].Port)
		}
	case *kmsg.DescribeClusterResponse:
		for i := range resp.Brokers {
			r.redirect(&resp.Brokers[i].Host, &resp.Brokers[i].Port)
		}
	case *kmsg.FindCoordinatorResponse:
		r.redirect(&resp.Host, &resp.Port)
		for i := range resp.Coordinators {
			r.redirect(&resp.Coordinators[i].Host, &resp.Coordinators[i].Port)
		}
	}
	return resp.AppendTo(slices.Clone(frame[:len(frame)-len(b.Src)]))
}

func (r *Relay) limit(keys []kmsg.ApiVersionsResponseApiKey) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, k := range keys {
		if version, ok := r.limits[k.ApiKey]; ok {
			keys[i].MaxVersion = min(k.MaxVersion, version)
		}
	}
}

func (r *Relay) redirect(host *string, port *int32) {
	if *port > 0 {
		addr := r.addrFor(net.JoinHostPort(*host, strconv.Itoa(int(*port))))
		*host, *port = addr.IP.String(), int32(addr.Port)
	}
}
