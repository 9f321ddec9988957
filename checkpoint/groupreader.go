package checkpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/parallel"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
)

const (
	// fetchMin and fetchMax are how many groups one request asks for: half of a coordinator's groups within these bounds.
	// An answer for the most, with ten positions each, has about a megabyte.
	fetchMin, fetchMax = 500, 2500
	fetchInFlight      = 16 // requests to one coordinator
)

// groupReader collects what the coordinators of one cluster answer.
type groupReader struct {
	c              *kafka.Cluster
	want           func(string) bool
	last           map[string]Group // of an earlier look; may be nil
	coordinatorErr error            // why the lists may be incomplete although all came

	mu       sync.Mutex // guards the fields below
	groups   map[string]Group
	failed   map[string]error
	listErrs map[int32]error // brokers that did not list their groups
}

func newGroupReader(c *kafka.Cluster, want func(string) bool) *groupReader {
	return &groupReader{c: c, want: want, groups: map[string]Group{}, failed: map[string]error{}, listErrs: map[int32]error{}}
}

// list asks one broker for its groups.
func (gr *groupReader) list(ctx context.Context, broker int32, heard func()) []kafka.GroupListing {
	groups, err := gr.c.ListGroups(ctx, broker, gr.want)
	heard()
	gr.recordListing(broker, len(groups), err)
	return groups
}

// readBroker asks one broker for its groups and their offsets.
func (gr *groupReader) readBroker(ctx context.Context, broker int32, heard func()) {
	groups := gr.list(ctx, broker, heard)
	supported := make([]kafka.GroupListing, 0, len(groups))
	for _, g := range groups {
		if group := groupOf(g); group.Supported() {
			supported = append(supported, g)
		} else {
			gr.addGroup(group)
		}
	}
	gr.fetch(ctx, broker, supported, heard)
}

// recordListing notes that a broker listed n groups, or why it did not.
func (gr *groupReader) recordListing(broker int32, n int, err error) {
	gr.mu.Lock()
	defer gr.mu.Unlock()
	if err != nil {
		gr.listErrs[broker] = err
		return
	}
	if len(gr.groups) == 0 {
		gr.groups = make(map[string]Group, n)
	}
}

// fetch reads the offsets of groups at their coordinator: the first request alone, since it tells whether the broker
// answers for many groups at a time.
func (gr *groupReader) fetch(ctx context.Context, broker int32, groups []kafka.GroupListing, heard func()) {
	if len(groups) == 0 {
		return
	}
	size := min(fetchMax, max(fetchMin, (len(groups)+1)/2))
	done := gr.fetchBatch(ctx, broker, groups[:min(len(groups), size)], heard)
	if done == 1 {
		size = 1
	}
	rest := groups[done:]
	requests := (len(rest) + size - 1) / size
	parallel.For(requests, fetchInFlight, func(i int) {
		gr.fetchBatch(ctx, broker, rest[i*size:min(len(rest), (i+1)*size)], heard)
	})
}

// fetchBatch asks for the offsets of some groups in one request and returns how many of them, from the first, are settled.
func (gr *groupReader) fetchBatch(ctx context.Context, broker int32, groups []kafka.GroupListing, heard func()) int {
	names := xslices.Map(groups, func(g kafka.GroupListing) string { return g.Name })
	responses, err := gr.c.FetchOffsets(ctx, broker, names)
	heard()
	if err != nil {
		gr.fail(err, names...)
		return len(groups)
	}
	if len(responses) == 1 {
		groups = groups[:1]
	}
	byName := make(map[string]*kmsg.OffsetFetchResponseGroup, len(responses))
	for i := range responses {
		byName[responses[i].Group] = &responses[i]
	}
	topics := map[string]string{}
	for _, g := range groups {
		gr.addResponse(groupOf(g), byName[g.Name], topics)
	}
	return len(groups)
}

// addResponse takes what a coordinator answered about one group. Topic names are kept once.
func (gr *groupReader) addResponse(g Group, resp *kmsg.OffsetFetchResponseGroup, topics map[string]string) {
	if resp == nil {
		gr.fail(errors.New("missing from the coordinator's response"), g.Name)
		return
	}
	switch err := kerr.ErrorForCode(resp.ErrorCode); {
	case err == nil:
		if was := gr.last[g.Name]; matchesResponse(was.Offsets, resp.Topics) {
			g.Offsets = was.Offsets
		} else {
			readOffsets(&g, resp.Topics, topics)
		}
		if !g.isEmpty() {
			gr.addGroup(g)
		}
	case errors.Is(err, kerr.GroupIDNotFound):
	default:
		gr.fail(fmt.Errorf("fetch offsets of group %s from cluster %s: %w", g.Name, gr.c.Name(), err), g.Name)
	}
}

// isEmpty reports whether a listed group is as good as gone: it has neither members nor positions. Brokers answer so for a
// group that was deleted since it was listed.
func (g Group) isEmpty() bool {
	return g.Idle() && g.hasConsumerProtocol() && len(g.Offsets)+len(g.Unstable) == 0
}

// hasConsumerProtocol reports whether the group is one of consumers, of Kafka Streams, or of a client that only commits.
func (g Group) hasConsumerProtocol() bool {
	return g.Protocol == "" || g.Protocol == "consumer" || g.Protocol == streamsProtocol
}

// addGroup notes a group. Of two coordinators that list it, because it moves, the one that could be read counts.
func (gr *groupReader) addGroup(g Group) {
	gr.mu.Lock()
	defer gr.mu.Unlock()
	if was, ok := gr.groups[g.Name]; ok && len(was.Offsets) > len(g.Offsets) {
		return
	}
	gr.groups[g.Name] = g
	delete(gr.failed, g.Name)
}

func (gr *groupReader) fail(err error, names ...string) {
	gr.mu.Lock()
	defer gr.mu.Unlock()
	for _, n := range names {
		if _, ok := gr.groups[n]; !ok {
			gr.failed[n] = err
		}
	}
}

func (gr *groupReader) result() Picture {
	gr.mu.Lock()
	defer gr.mu.Unlock()
	p := Picture{Groups: gr.groups, Failed: gr.failed, Partial: gr.coordinatorErr}
	for _, broker := range slices.Sorted(maps.Keys(gr.listErrs)) {
		p.Partial = errors.Join(p.Partial, gr.listErrs[broker])
	}
	return p
}

func groupOf(g kafka.GroupListing) Group {
	return Group{Name: g.Name, Type: cmp.Or(GroupType(g.Type), TypeClassic), Protocol: g.Protocol, State: g.State}
}

// readOffsets fills in a group's positions. An offset of -1 is no position: some clients commit nothing that way.
func readOffsets(g *Group, resp []kmsg.OffsetFetchResponseGroupTopic, topics map[string]string) {
	n := 0
	for i := range resp {
		n += len(resp[i].Partitions)
	}
	g.Offsets = make(map[Key]Committed, n)
	for i := range resp {
		topic, ok := topics[resp[i].Topic]
		if !ok {
			topic = resp[i].Topic
			topics[topic] = topic
		}
		for j := range resp[i].Partitions {
			readOffset(g, topic, &resp[i].Partitions[j])
		}
	}
}

// matchesResponse reports whether an answer says just what is known.
func matchesResponse(known map[Key]Committed, resp []kmsg.OffsetFetchResponseGroupTopic) bool {
	n := 0
	for i := range resp {
		for j := range resp[i].Partitions {
			p := &resp[i].Partitions[j]
			if p.ErrorCode != 0 {
				return false
			}
			if p.Offset < 0 {
				continue
			}
			if o, ok := known[Key{resp[i].Topic, p.Partition}]; !ok || o != committedOf(p) {
				return false
			}
			n++
		}
	}
	return n > 0 && n == len(known)
}

func committedOf(p *kmsg.OffsetFetchResponseGroupTopicPartition) Committed {
	o := Committed{Offset: p.Offset, LeaderEpoch: p.LeaderEpoch}
	if p.Metadata != nil {
		o.Metadata = *p.Metadata
	}
	return o
}

func readOffset(g *Group, topic string, p *kmsg.OffsetFetchResponseGroupTopicPartition) {
	key := Key{topic, p.Partition}
	if p.ErrorCode != 0 {
		if g.Unstable == nil {
			g.Unstable = map[Key]error{}
		}
		g.Unstable[key] = kerr.ErrorForCode(p.ErrorCode)
		return
	}
	if p.Offset < 0 {
		return
	}
	g.Offsets[key] = committedOf(p)
}
