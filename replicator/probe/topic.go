package probe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/grants"
	"lockstep/internal/kafka"
)

// TopicPrefix starts the name of every scratch topic.
const TopicPrefix = "lockstep.probe."

const (
	adminTimeout = 15 * time.Second
	// leftoverAge is the age from which a scratch topic is assumed to belong to a probe that was killed.
	leftoverAge = 15 * time.Minute
)

// newID returns the part of a scratch topic's name after the prefix: the time, which identifies leftovers, and a random number.
func newID(now time.Time) string {
	return strconv.FormatInt(now.Unix(), 36) + "." + strconv.FormatUint(uint64(rand.Uint32()), 36)
}

// createdAt parses the creation time from a scratch topic's name. It returns false for other topics.
func createdAt(topic string) (time.Time, bool) {
	id, ok := strings.CutPrefix(topic, TopicPrefix)
	stamp, _, cut := strings.Cut(id, ".")
	sec, err := strconv.ParseInt(stamp, 36, 64)
	return time.Unix(sec, 0), ok && cut && err == nil
}

// removeLeftovers deletes the scratch topics of probes that were killed. A failure is not an error: the report lists the topics.
func (p *prober) removeLeftovers(ctx context.Context) {
	meta, err := p.dst.Metadata(ctx)
	if err != nil {
		return // createTopic reports an unreachable cluster
	}
	for topic := range meta.Topics {
		if at, ok := createdAt(topic); ok && time.Since(at) > leftoverAge {
			p.report.Leftovers = append(p.report.Leftovers, topic)
		}
	}
	slices.Sort(p.report.Leftovers)
	for _, topic := range p.report.Leftovers {
		p.opt.Progress("deleting " + topic + ", left over from an older probe")
		if p.deleteTopic(ctx, topic) == nil {
			p.report.Removed = append(p.report.Removed, topic)
		}
	}
}

// createTopic creates the scratch topic and waits until its leader responds.
func (p *prober) createTopic(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	parts, created, err := p.dst.MakeScratch(ctx, p.report.Topic, 1)
	p.topicCreated = created
	switch {
	case !created && (errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.ClusterAuthorizationFailed)):
		return fmt.Errorf("create scratch topic %s on cluster %s: %w; nothing was tried. Grant it: %s", p.report.Topic, p.dst.Name(), err,
			grants.Hint("All", grants.Named(grants.Topic, grants.Name{Text: TopicPrefix, Prefixed: true})))
	case err != nil:
		return fmt.Errorf("create scratch topic %s on cluster %s: %w", p.report.Topic, p.dst.Name(), err)
	}
	p.part = parts[0]
	return p.findLeader(ctx)
}

func (p *prober) findLeader(ctx context.Context) error {
	meta, err := p.dst.Metadata(ctx, p.report.Topic)
	if err != nil {
		return err
	}
	part, ok := meta.Topics[p.report.Topic].Part(0)
	if !ok || part.Leader < 0 {
		return fmt.Errorf("find the leader of %s: %w", p.report.Topic, kerr.LeaderNotAvailable)
	}
	p.leader = part.Leader
	p.replication = int16(len(part.Replicas))
	p.endOffset, err = p.logEnd(ctx)
	return err
}

func (p *prober) logEnd(ctx context.Context) (int64, error) {
	o := p.dst.ListOffsets(ctx, []kafka.Part{p.part}, kafka.AtEnd, false)[p.part]
	return o.Offset, o.Err
}

// deleteTopic deletes a scratch topic. A topic that does not exist is not an error.
func (p *prober) deleteTopic(ctx context.Context, topic string) error {
	err := p.dst.DeleteTopic(ctx, topic)
	if err == nil || p.neverCreated(topic, err) {
		return nil
	}
	return fmt.Errorf("delete scratch topic %s on cluster %s: %w; delete it manually: kafka-topics.sh --delete --topic %s", topic, p.dst.Name(), err, topic)
}

// neverCreated reports whether err denies the deletion of a topic that this probe could not create. A broker does not reveal
// to a principal without Describe that a topic does not exist.
func (p *prober) neverCreated(topic string, err error) bool {
	return topic == p.report.Topic && !p.topicCreated && errors.Is(err, kerr.TopicAuthorizationFailed)
}

// topicConfigs returns the effective configs of the scratch topic.
func (p *prober) topicConfigs(ctx context.Context) (map[string]string, error) {
	got, err := p.dst.DescribeTopic(ctx, p.report.Topic)
	if got.Err != nil && got.Message != "" {
		return nil, fmt.Errorf("%w (%s)", got.Err, got.Message)
	}
	return got.Values(), cmp.Or(err, got.Err)
}
