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
	// An OffsetFetch request names half of a coordinator's groups, within fetchMin and fetchMax. A response for fetchMax groups
	// with ten offsets each has about a megabyte.
	fetchMin, fetchMax = 500, 2500
	fetchInFlight      = 16 // requests to one coordinator
)

// groupReader collects the responses of a cluster's coordinators into one Picture. Its methods call heard after each response,
// so that kafka.Cluster.EachBroker knows that the broker is making progress.
type groupReader struct {
	c              *kafka.Cluster
	want           func(string) bool
	last           map[string]Group // the previous read, whose unchanged offset maps are reused; may be nil
	coordinatorErr error            // why groups may be missing although every broker responded

	mu       sync.Mutex // guards the fields below
	groups   map[string]Group
	failed   map[string]error
	listErrs map[int32]error // by broker
}

func newGroupReader(c *kafka.Cluster, want func(string) bool) *groupReader {
	return &groupReader{c: c, want: want, groups: map[string]Group{}, failed: map[string]error{}, listErrs: map[int32]error{}}
}

// list returns the wanted groups that one broker coordinates.
func (gr *groupReader) list(ctx context.Context, broker int32, heard func()) []kafka.GroupListing {
	groups, err := gr.c.ListGroups(ctx, broker, gr.want)
	heard()
	gr.recordListing(broker, len(groups), err)
	return groups
}

// readBroker lists one broker's groups and fetches their offsets.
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

// recordListing records a broker's ListGroups error, or else presizes the map for its n groups.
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

// fetch reads the offsets of groups from their coordinator. The first request goes alone, because its response shows whether
// the broker supports several groups per request.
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

// fetchBatch sends one OffsetFetch request, and returns how many of the first groups are now read or failed. An old broker
// responds for the first group only.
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

// addResponse records one group's part of an OffsetFetch response. topics interns the topic names.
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

// isEmpty reports whether a consumer group has neither members nor offsets, and so counts as deleted. Brokers respond that way
// for a group that was deleted after it was listed.
func (g Group) isEmpty() bool {
	return g.Idle() && g.hasConsumerProtocol() && len(g.Offsets)+len(g.Unstable) == 0
}

// hasConsumerProtocol reports whether the group belongs to consumers, to Kafka Streams, or to a client that only commits.
func (g Group) hasConsumerProtocol() bool {
	return g.Protocol == "" || g.Protocol == "consumer" || g.Protocol == streamsProtocol
}

// addGroup records a group. Two coordinators may list a group that is moving: success then wins over an error, and more
// offsets win over fewer.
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

// readOffsets fills in g.Offsets and g.Unstable. It skips offsets of -1, which some clients commit to mean none.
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

// matchesResponse reports whether resp has no errors and exactly the offsets in known, which are at least one.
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
