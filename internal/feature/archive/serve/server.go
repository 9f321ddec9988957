// Package serve presents one state of an archive as a read-only Kafka cluster of one broker, for a link or for consumers.
package serve

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/feature/archive"
	"lockstep/internal/model"
)

// Without a listener the broker's address is only a name: the domain is reserved, and connections are pipes.
const (
	pipeHost = "archive.invalid"
	pipePort = 9092
)

// limits bound the memory of a connection.
type limits struct {
	requestBytes uint32
	readAhead    int // requests
}

// A pipe has no buffer, so a client's write would time out if requests were not read ahead.
var pipeLimits = limits{requestBytes: 32 << 20, readAhead: 64}

// Options say what a server shows.
type Options struct {
	Reader *archive.Reader
	State  *archive.State
	Topics []string // those of Reader
	// Start returns a partition's log start offset, which is not below Run.From.
	Start func(*archive.Run) int64
	// Overrides returns configs that replace those of a topic. It may be nil.
	Overrides func(topic string) map[string]string
	// SkipDamaged shows the offsets of a damaged object as empty. Otherwise a fetch of them fails.
	SkipDamaged bool
	Log         *slog.Logger
}

// Server responds to the requests of a link or of consumers. The caller closes it.
type Server struct {
	Options
	host      string
	port      int32
	listening bool

	ids    map[string]model.TopicID
	names  map[model.TopicID]string
	groups map[string][]kmsg.OffsetFetchResponseTopic

	ctx    context.Context // ends with Close
	cancel context.CancelFunc

	rejections sync.Map // of the texts that were logged

	mu       sync.Mutex // guards the fields below
	conns    sync.WaitGroup
	failures map[string]error // by their text
	storeErr error
}

// New returns a server that responds until it is closed, also after ctx has ended: a link needs its source to stop cleanly.
func New(ctx context.Context, o Options) *Server {
	s := &Server{Options: o, host: pipeHost, port: pipePort, failures: make(map[string]error)}
	s.ctx, s.cancel = context.WithCancel(context.WithoutCancel(ctx))
	s.indexTopics()
	s.indexGroups()
	return s
}

// Cluster returns the configuration with which this process reaches the server.
func (s *Server) Cluster(name string) config.Cluster {
	return config.Cluster{Name: name, Brokers: []string{fmt.Sprintf("%s:%d", pipeHost, pipePort)}, DialArchive: s.dial}
}

// Close ends all connections.
func (s *Server) Close() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.conns.Wait()
}

func (s *Server) dial() (net.Conn, error) {
	client, conn := net.Pipe()
	if !s.attach(conn, pipeLimits) {
		return nil, net.ErrClosed
	}
	return client, nil
}

// attach responds on a connection until either side closes it. It reports false if the server is closed.
func (s *Server) attach(conn net.Conn, l limits) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	ctx, cancel := context.WithCancel(s.ctx)
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	if ctx.Err() != nil {
		cancel()
		return false
	}
	requests := make(chan []byte, l.readAhead)
	s.conns.Go(func() {
		defer close(requests)
		defer cancel()
		s.readRequests(conn, l.requestBytes, requests)
	})
	s.conns.Go(func() {
		for request := range requests {
			if ctx.Err() == nil && s.respond(ctx, conn, request) != nil {
				cancel()
			}
		}
	})
	return true
}

func (s *Server) readRequests(conn io.Reader, maxBytes uint32, requests chan<- []byte) {
	for {
		var size uint32
		if binary.Read(conn, binary.BigEndian, &size) != nil {
			return
		}
		if size > maxBytes {
			s.rejected("a request that is too large, or is not Kafka's protocol without TLS")
			return
		}
		request := make([]byte, size)
		if _, err := io.ReadFull(conn, request); err != nil {
			return
		}
		requests <- request
	}
}

// rejected logs the first of each kind of rejection: most responses have no room for a reason.
func (s *Server) rejected(what string) {
	if _, logged := s.rejections.LoadOrStore(what, true); !logged && s.listening {
		s.Log.Warn("rejected a client", "cause", what)
	}
}

// offers are the lowest and highest version of each request. Clients infer the record format from that of Produce, so it is offered
// and rejected. So are the requests that join a group or commit, without which some consumers wait forever.
var offers = map[kmsg.Key][2]int16{
	kmsg.ApiVersions: {0, 3}, kmsg.Metadata: {4, 12}, kmsg.Produce: {3, 9}, kmsg.Fetch: {4, 13}, kmsg.ListOffsets: {1, 6},
	kmsg.OffsetForLeaderEpoch: {2, 4}, kmsg.DescribeProducers: {0, 0}, kmsg.DescribeConfigs: {1, 4}, kmsg.ListGroups: {0, 5},
	kmsg.FindCoordinator: {0, 3}, kmsg.OffsetFetch: {2, 7}, kmsg.DescribeACLs: {1, 3}, kmsg.DescribeClientQuotas: {0, 1},
	kmsg.JoinGroup: {0, 7}, kmsg.ConsumerGroupHeartbeat: {0, 1}, kmsg.OffsetCommit: {2, 8},
}

func (s *Server) respond(ctx context.Context, conn io.Writer, request []byte) error {
	r := kbin.Reader{Src: request}
	key, version, correlation := kmsg.Key(r.Int16()), r.Int16(), r.Int32()
	r.NullableString() // the client id
	var memory buffers
	defer memory.release()
	var resp kmsg.Response
	switch offered, ok := offers[key]; {
	case ok && offered[0] <= version && version <= offered[1]:
		req := key.Request()
		if req.SetVersion(version); req.IsFlexible() {
			kmsg.SkipTags(&r)
		}
		if err := req.ReadFrom(r.Src); err != nil {
			return err
		}
		resp = s.handle(ctx, req, &memory)
		resp.SetVersion(version)
	case key == kmsg.ApiVersions:
		resp = apiVersions(kerr.UnsupportedVersion.Code)
	default:
		return kerr.UnsupportedVersion
	}
	const sizeField = 4
	out := kbin.AppendInt32(memory.get(sizeField + responseBytes(resp))[:sizeField], correlation)
	if resp.IsFlexible() && key != kmsg.ApiVersions {
		out = append(out, 0) // no tags
	}
	out = resp.AppendTo(out)
	binary.BigEndian.PutUint32(out, uint32(len(out)-sizeField))
	_, err := conn.Write(out)
	return err
}

func (s *Server) handle(ctx context.Context, req kmsg.Request, memory *buffers) kmsg.Response {
	switch req := req.(type) {
	case *kmsg.MetadataRequest:
		return s.metadata(req)
	case *kmsg.ProduceRequest:
		s.rejected(readOnly)
		return rejectProduce(req)
	case *kmsg.FetchRequest:
		return s.fetch(ctx, req, memory)
	case *kmsg.ListOffsetsRequest:
		return s.listOffsets(ctx, req)
	case *kmsg.OffsetForLeaderEpochRequest:
		return s.epochEnds(req)
	case *kmsg.DescribeProducersRequest:
		return noProducers(req)
	case *kmsg.DescribeConfigsRequest:
		return s.describeConfigs(req)
	case *kmsg.ListGroupsRequest:
		return s.listGroups(req)
	case *kmsg.FindCoordinatorRequest:
		return &kmsg.FindCoordinatorResponse{Host: s.host, Port: s.port}
	case *kmsg.OffsetFetchRequest:
		return s.committed(req)
	case *kmsg.JoinGroupRequest, *kmsg.ConsumerGroupHeartbeatRequest:
		return s.rejectJoin(req)
	case *kmsg.OffsetCommitRequest:
		return s.rejectCommit(req)
	case *kmsg.DescribeACLsRequest:
		return s.describeACLs()
	case *kmsg.DescribeClientQuotasRequest:
		return s.describeQuotas()
	}
	return apiVersions(0)
}

func apiVersions(code int16) kmsg.Response {
	resp := kmsg.NewPtrApiVersionsResponse()
	resp.ErrorCode = code
	for key, v := range offers {
		resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MinVersion: v[0], MaxVersion: v[1]})
	}
	return resp
}
