package failover

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/checkpoint"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// MemberKind says what consumes in a source group. It is "" for members of the classic protocol.
type MemberKind string

// The kinds of members.
const (
	MembersConsumer MemberKind = "consumer" // members of the consumer protocol
	MembersNone     MemberKind = "none"     // the group has commits, and has never had a member
)

// withMembers returns the inventory with the member kinds of the groups that were read. The groups for which unread is true
// keep theirs.
func (inv Inventory) withMembers(read map[string]checkpoint.Group, unread func(group string) bool) Inventory {
	next := make(map[string]MemberKind)
	for name, kind := range inv.Members {
		if read[name].Type == "" && unread(name) {
			next[name] = kind
		}
	}
	for name, g := range read {
		if g.Type == checkpoint.TypeConsumer {
			next[name] = MembersConsumer
		} else if g.Type == checkpoint.TypeClassic && g.Protocol == "" {
			next[name] = MembersNone
		}
	}
	if len(next) == 0 {
		next = nil
	}
	inv.Members = next
	return inv
}

// clientsText says what to do with clients, and names those that cannot keep running. Its advice is for all of them, because
// brokers may not know of a consumer that uses assign(), and a client id need not name its library.
func (j *job) clientsText() string {
	p := &j.observed
	restartClients := "stop all consumers and producers, then restart them on " + j.Dst.Name() + " (lockstep runbook applications)"
	covered := xslices.Set(p.Groups, func(r checkpoint.Row) string { return r.Group })
	var streams, shares, renamed, seen []string
	for _, name := range slices.Sorted(maps.Keys(p.Inventory.Groups)) {
		switch g := p.Inventory.Groups[name]; {
		case g.Streams && covered[name]:
			streams = append(streams, name)
		case g.Type == checkpoint.TypeShare && len(j.opts.Topics) == 0:
			shares = append(shares, name)
		}
	}
	if filter, err := j.Link.Groups.Filter(); err == nil {
		renamed = xslices.Filter(slices.Sorted(maps.Keys(covered)), func(group string) bool { return filter.Target(group) != group })
	}
	add := func(format string, names []string) {
		if len(names) > 0 {
			seen = append(seen, fmt.Sprintf(format, phrase.ListUpTo(namedItems, names)))
		}
	}
	add("Kafka Streams (%s)", streams)
	add("share groups (%s)", shares)
	add("groups that have had no member, as with assign() (%s)", j.groupsOf(p.Groups, MembersNone))
	add("renamed groups (%s)", renamed)
	add("clients of renamed topics (%s)", topicsWhere(p.Lanes, func(l Lane) bool { return l.Part.Topic != l.Topic }))
	transactional := j.Seen.TransactionalTopics()
	add("transactional producers of %s", topicsWhere(p.Lanes, func(l Lane) bool { return transactional[l.Topic] || l.Seen.OpenTransaction }))
	add("producers of %s, where one has Lockstep's producer id and would see failed sends", topicsWhere(j.sharingLanes(), func(Lane) bool { return true }))
	if _, known := j.highestProducerID(); !known {
		seen = append(seen, "idempotent producers, since no producer id of the source is stored")
	} else {
		add("idempotent producers of %s, since the source has not listed them", j.unlistedTopics())
	}
	if len(seen) == 0 {
		return restartClients
	}
	return restartClients + ". Restart in any case: " + strings.Join(seen, "; ")
}

// unlistedTopics returns the topics that may have producers of which no lane has fetched a batch.
func (j *job) unlistedTopics() []string {
	seen := j.Seen.All(j.Link.Name)
	copies := j.stillCopied()
	return topicsWhere(j.observed.Lanes, func(l Lane) bool {
		return copies(l.Topic) && !l.Extra && !l.deleted() && !seen[l.Lane].Producers.Listed
	})
}

// topicsWhere returns the source topics with a matching lane, except those of completed waves.
func topicsWhere(lanes []Lane, match func(Lane) bool) []string {
	topics := xslices.Pick(lanes, func(l *Lane) (string, bool) { return l.Topic, !l.Moved && match(*l) })
	slices.Sort(topics)
	return slices.Compact(topics)
}

func protocolWarning(groups []string, cause error) model.Finding {
	names := phrase.ListUpTo(namedItems, groups)
	return finding.RestartConsumers.New(fmt.Sprintf("%s cannot get the consumer protocol on the target (%v)", names, cause),
		model.Say("restart the members of "+names+", with group.protocol=classic if the target has no other"), groups...)
}

func (j *job) producerIDWarning(cause error) model.Finding {
	return finding.RestartProducers.New(fmt.Sprintf("the producer ids of %s cannot be moved past the source's (%v)", j.Dst.Name(), cause),
		model.Say("restart all idempotent producers: a running one can lose records when a new one gets its id"))
}

func sharedIDWarning(topics []string, cause error) model.Finding {
	names := phrase.ListUpTo(namedItems, topics)
	return finding.RestartProducers.New(fmt.Sprintf("a producer of %s has Lockstep's producer id, which cannot be fenced (%v)", names, cause),
		model.Say("restart the producers of "+names+": a running one can lose records"), topics...)
}

// warn adds a warning's remedy to the run's advice on clients, and returns the text for the step's detail. An interrupted step is
// repeated, so it adds nothing.
func warn(ctx context.Context, run *model.FailoverRun, f model.Finding) string {
	if ctx.Err() == nil && !strings.Contains(run.Plan.Clients, f.Remedy) {
		run.Plan.Clients = "Warning: " + f.Remedy + ". Also: " + run.Plan.Clients
	}
	run.Warn(f.String())
	return "warning: " + f.Detail
}
