package kafka

import (
	"fmt"
	"iter"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/model"
)

// Position is a partition's fetch offset, with the other per-partition fields of a fetch request.
type Position struct {
	Offset      int64
	LeaderEpoch int32 // the current leader epoch, -1 if unknown; a leader of another epoch rejects the fetch
	LastEpoch   int32 // epoch of the last record before Offset, -1 if unknown; lets the leader report a diverging epoch
	MaxBytes    int32
}

// Epochs of a fetch session (KIP-227).
const (
	sessionFirst int32 = 0  // a full request that opens a new session, and closes the one whose id it carries
	sessionNone  int32 = -1 // a full request without a session; with an id it closes that session
)

// Session builds the fetch requests to one broker and tracks their incremental fetch session: after the first request,
// requests and responses carry only the partitions that changed. It does no I/O. One goroutine alternates between Next and
// Answer, and may call Set and Forget at any time, even while a request is in flight.
//
// A partition is fetched until a response has something to act on (see Answered), and is then dropped until it is Set again.
// Otherwise the broker's session, which keeps the old offset, would send the same records again, or repeat an error, a
// diverging epoch or a preferred read replica without waiting.
//
// If a response is lost, the broker may or may not have advanced the session's epoch. So the next request is a full one with
// the old session id: the broker closes that session and opens a new one.
type Session struct {
	want map[partKey]entry        // the partitions to fetch
	have map[partKey]entry        // the partitions in the broker's session once it has seen the newest request
	name map[model.TopicID]string // of every topic that was ever Set: responses carry only ids
	// touched holds the keys at which want may differ from have, so that unchanged partitions cost a request nothing.
	touched map[partKey]struct{}

	id     int32 // 0 while there is no session
	epoch  int32 // of the next request; sessionFirst makes it a full one
	pinned bool  // the session identifies topics by name, not by id
}

type entry struct {
	part Part
	pos  Position
}

// NewSession returns a session without partitions.
func NewSession() *Session {
	return &Session{want: map[partKey]entry{}, have: map[partKey]entry{}, name: map[model.TopicID]string{}, touched: map[partKey]struct{}{}}
}

// Set makes the following requests fetch a partition from pos. The same topic with another id replaces the old one.
func (s *Session) Set(p Part, pos Position) {
	if old, ok := s.have[p.key()]; ok && old.part.ID != p.ID {
		s.epoch = sessionFirst // one broker session must not hold two topics of the same name
	}
	if _, known := s.name[p.ID]; !known && !p.ID.IsZero() {
		for _, name := range s.name {
			if name == p.Topic {
				s.epoch = sessionFirst // nor other partitions of the former topic under that name
			}
		}
		s.name[p.ID] = p.Topic
	}
	s.want[p.key()] = entry{p, pos}
	s.touched[p.key()] = struct{}{}
}

// Forget removes a partition from the following requests.
func (s *Session) Forget(p Part) {
	delete(s.want, p.key())
	s.touched[p.key()] = struct{}{}
}

// Next returns the next request: the broker waits up to maxWait for at least one byte, sends at most maxBytes in all
// (more only if the first batch is larger), and shows only committed data when committed is set. A rack other than ""
// lets the broker name another replica to read from instead of sending data.
func (s *Session) Next(maxWait time.Duration, maxBytes int32, committed bool, rack string) kmsg.Request {
	if pin := s.needsNames(); pin != s.pinned {
		s.pinned, s.epoch = pin, sessionFirst // a session knows topics either by id or by name
	}
	req := s.request()
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.Rack = int32(maxWait.Milliseconds()), 1, maxBytes, rack
	if committed {
		req.IsolationLevel = 1
	}
	if s.epoch == sessionFirst {
		clear(s.have)
		for key := range s.want {
			s.touched[key] = struct{}{}
		}
	} else {
		req.ForgottenTopics = s.forget()
	}
	req.Topics = s.changed()
	clear(s.touched)
	return s.wrap(req)
}

func (s *Session) request() *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID, req.SessionID, req.SessionEpoch = -1, s.id, s.epoch
	return req
}

func (s *Session) wrap(req *kmsg.FetchRequest) kmsg.Request {
	if s.pinned {
		return Pinned{req, FetchByID - 1}
	}
	return req
}

func (s *Session) needsNames() bool {
	if s.pinned {
		for _, e := range s.want {
			if e.part.ID.IsZero() {
				return true
			}
		}
		return false
	}
	for key := range s.touched {
		if e, ok := s.want[key]; ok && e.part.ID.IsZero() {
			return true
		}
	}
	return false
}

// changed copies new and changed entries from want to have, and returns them. Their order is Go's random map order, so that
// without a session no partition is always the last to get its share of the bytes.
func (s *Session) changed() []kmsg.FetchRequestTopic {
	topics := map[Part]*kmsg.FetchRequestTopic{}
	for key := range s.touched {
		e, ok := s.want[key]
		if !ok || s.have[key] == e {
			continue
		}
		s.have[key] = e
		t := topics[e.part.TopicKey()]
		if t == nil {
			t = &kmsg.FetchRequestTopic{Topic: e.part.Topic, TopicID: e.part.ID}
			topics[e.part.TopicKey()] = t
		}
		t.Partitions = append(t.Partitions, e.request())
	}
	out := make([]kmsg.FetchRequestTopic, 0, len(topics))
	for _, t := range topics {
		out = append(out, *t)
	}
	return out
}

func (e entry) request() kmsg.FetchRequestTopicPartition {
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = e.part.Partition, e.pos.Offset, e.pos.MaxBytes
	p.CurrentLeaderEpoch, p.LastFetchedEpoch = e.pos.LeaderEpoch, e.pos.LastEpoch
	return p
}

// forget removes the partitions that are no longer wanted from have, and returns them. A partition is never forgotten and set
// in one request, because brokers apply the forgotten topics last.
func (s *Session) forget() []kmsg.FetchRequestForgottenTopic {
	topics := map[Part]*kmsg.FetchRequestForgottenTopic{}
	for key := range s.touched {
		e, had := s.have[key]
		if _, wanted := s.want[key]; wanted || !had {
			continue
		}
		delete(s.have, key)
		t := topics[e.part.TopicKey()]
		if t == nil {
			t = &kmsg.FetchRequestForgottenTopic{Topic: e.part.Topic, TopicID: e.part.ID}
			topics[e.part.TopicKey()] = t
		}
		t.Partitions = append(t.Partitions, e.part.Partition)
	}
	out := make([]kmsg.FetchRequestForgottenTopic, 0, len(topics))
	for _, t := range topics {
		out = append(out, *t)
	}
	return out
}

// Answer applies the response to the newest request, or that request's error. It returns err, or the response's session error,
// in which case the response has no partitions. Next recovers from both, so the caller only has to continue.
func (s *Session) Answer(resp *kmsg.FetchResponse, err error) error {
	if err != nil {
		s.epoch = sessionFirst
		return fmt.Errorf("fetch: %w", err)
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		s.epoch = sessionFirst
		if resp.ErrorCode == kerr.FetchSessionIDNotFound.Code {
			s.id = 0
		}
		return fmt.Errorf("fetch: %w", err)
	}
	s.advance(resp.SessionID)
	for part, p := range s.Parts(resp) {
		s.settle(part, p)
	}
	return nil
}

// advance updates the session's id and epoch after a successful response. Id 0 means that the broker's session cache is full
// or has just evicted this session. Every request is then a full one that tries to open a session.
func (s *Session) advance(id int32) {
	full := s.epoch == sessionFirst
	switch {
	case id == 0:
		s.id, s.epoch = 0, sessionFirst
	case full:
		s.id, s.epoch = id, 1
	case id != s.id:
		s.epoch = sessionFirst // not our session: never guess
	case s.epoch == math.MaxInt32:
		s.epoch = 1
	default:
		s.epoch++
	}
}

// settle forgets a partition whose response is Answered, unless it was Set to another Position since the request.
func (s *Session) settle(part Part, p *kmsg.FetchResponseTopicPartition) {
	if p.ErrorCode == kerr.InconsistentTopicID.Code {
		s.epoch = sessionFirst // the broker's session holds an id that its log does not have
	}
	key := part.key()
	if Answered(p) && s.want[key] == s.have[key] {
		s.Forget(part)
	}
}

// Answered reports whether a partition's response carries something to act on: records, an error, a diverging epoch or a
// preferred read replica. Otherwise it only updates the high watermark, last stable offset or log start offset.
func Answered(p *kmsg.FetchResponseTopicPartition) bool {
	return len(p.RecordBatches) > 0 || p.ErrorCode != 0 || p.PreferredReadReplica >= 0 || Diverged(p)
}

// Diverged reports whether a partition's response says that the leader's log diverged before the fetch offset.
func Diverged(p *kmsg.FetchResponseTopicPartition) bool {
	return p.DivergingEpoch.EndOffset >= 0
}

// Parts iterates over the partitions in the response to the newest request, and skips those that were not requested. It
// matches topics by id or by name, depending on the response's version. Use it before calling Next again.
func (s *Session) Parts(resp *kmsg.FetchResponse) iter.Seq2[Part, *kmsg.FetchResponseTopicPartition] {
	return func(yield func(Part, *kmsg.FetchResponseTopicPartition) bool) {
		for i := range resp.Topics {
			t := &resp.Topics[i]
			name := t.Topic
			if resp.Version >= FetchByID {
				name = s.name[t.TopicID]
			}
			for j := range t.Partitions {
				e, ok := s.have[partKey{name, t.Partitions[j].Partition}]
				if !ok || resp.Version >= FetchByID && e.part.ID != t.TopicID {
					continue
				}
				if !yield(e.part, &t.Partitions[j]) {
					return
				}
			}
		}
	}
}

// End returns the request that closes the broker's session and frees its cache slot, or nil if there is no session. The
// response can be ignored.
func (s *Session) End() kmsg.Request {
	if s.id == 0 {
		return nil
	}
	req := s.request()
	req.SessionEpoch = sessionNone
	s.id, s.epoch = 0, sessionFirst
	return s.wrap(req)
}
