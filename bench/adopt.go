package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/internal/test/kafkatest"
)

const (
	caseAdopt = "adopt"
	// adoptUnread is the share of each partition that the oldest group has not read yet.
	adoptUnread = 0.1
	// adoptMostRead limits the fetched bytes, as a multiple of the unread ones. Reading everything would give 1/adoptUnread.
	adoptMostRead = 2
	// adoptLimit bounds the other program's copy, and then the adoption.
	adoptLimit = 5 * time.Minute
)

// adopt has another program copy a topic, and counts in relays what lockstep run --adopt fetches until the groups are on the target.
func (s *stage) adopt(ctx context.Context) (checks []check, err error) {
	b := &backlog{topic: "adopt", partitions: 4, batches: 1000, batchRecords: 147, document: document}
	if _, err := s.load(ctx, b); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s.clearTarget(ctx)) }()
	prefix, err := s.mirrorByOther(ctx, b)
	if err != nil {
		return nil, err
	}
	groups := map[string]int64{"adopt-oldest": int64(float64(b.partitionRecords()) * (1 - adoptUnread)), "adopt-newest": b.partitionRecords() - 10}
	for group, offset := range groups {
		defer func() { _, _ = s.src.Kadm().DeleteGroup(ctx, group) }() // a leftover only adds a group to later cases
		if err := commitEverywhere(ctx, s.src.Kadm(), group, b, offset); err != nil {
			return nil, err
		}
	}
	var src, dst *kafkatest.Relay
	var srcAddr, dstAddr string
	if err := s.host.catch(func() {
		src, dst = kafkatest.NewRelay(s.host, s.src.Cluster), kafkatest.NewRelay(s.host, s.dst.Cluster)
		srcAddr, dstAddr = src.Brokers()[0], dst.Brokers()[0]
	}); err != nil {
		return nil, err
	}
	if err := s.runAdopt(ctx, srcAddr, dstAddr, prefix, b, groups); err != nil {
		return nil, err
	}
	for _, side := range []struct {
		name, topic string
		cluster     *cluster
		relay       *kafkatest.Relay
	}{{"source", b.topic, s.src, src}, {"target", prefix + b.topic, s.dst, dst}} {
		size, err := topicBytes(side.cluster, side.topic)
		if err != nil {
			return nil, err
		}
		fetched := float64(side.relay.Fetched())
		if fetched == 0 {
			return nil, fmt.Errorf("the relay of the %s saw no fetch", side.name)
		}
		say("%s: fetched %.1f MB from the %s, whose topic has %.0f MB", caseAdopt, fetched/1e6, side.name, size/1e6)
		checks = append(checks, atMost(caseAdopt, "bytes fetched from the "+side.name+" per byte after the oldest group's offset", fetched/(size*adoptUnread), adoptMostRead))
	}
	return checks, nil
}

// mirrorByOther copies a backlog with MirrorMaker 2, or with the bare loop if that is not among the copiers, and kills the program.
func (s *stage) mirrorByOther(ctx context.Context, b *backlog) (prefix string, err error) {
	other := bareLoop
	if slices.Contains(s.copiers, mirrorMaker) {
		other = mirrorMaker
	}
	j, err := s.plan(ctx, other, task{label: caseAdopt, topics: b.topic, partitions: b.partitions, tasks: 1, lingerMS: 20})
	if err != nil {
		return "", err
	}
	return j.prefix, runUntil(ctx, j, func(ctx context.Context) error {
		w := watch{admin: s.dst.Admin(), topic: j.prefix + b.topic, parts: b.partitions, every: pollEvery}
		return w.until(ctx, func(sum int64) bool { return sum >= b.records() })
	})
}

// runAdopt runs Lockstep until every group has its source offset on the target, where the other program kept the offsets equal.
func (s *stage) runAdopt(ctx context.Context, src, dst, prefix string, b *backlog, groups map[string]int64) error {
	j, err := s.plan(ctx, lockstep, task{label: caseAdopt, topics: b.topic})
	if err != nil {
		return err
	}
	text := fmt.Sprintf(lockstepYAML, src, dst, filepath.Join(s.dir, caseAdopt), caseAdopt, b.topic, prefix)
	if err := os.WriteFile(filepath.Join(j.dir, "lockstep.yaml"), []byte(text), 0o600); err != nil {
		return err
	}
	j.argv = append(j.argv, "--adopt")
	return runUntil(ctx, j, func(ctx context.Context) error {
		for group, offset := range groups {
			for !committedEverywhere(ctx, s.dst.Kadm(), group, prefix+b.topic, b.partitions, offset) {
				select {
				case <-ctx.Done():
					return fmt.Errorf("group %s is not at offset %d on the target: %w", group, offset, context.Cause(ctx))
				case <-time.After(200 * time.Millisecond):
				}
			}
		}
		return nil
	})
}

// runUntil starts a job, and kills it when wait returns.
func runUntil(ctx context.Context, j *job, wait func(context.Context) error) error {
	p, err := j.start()
	if err != nil {
		return err
	}
	defer p.kill()
	ctx, cancel := p.watched(ctx)
	defer cancel()
	ctx, cancel = context.WithTimeoutCause(ctx, adoptLimit, fmt.Errorf("not done in %s; see %s", adoptLimit, p.log))
	defer cancel()
	return wait(ctx)
}

func commitEverywhere(ctx context.Context, admin *kadm.Client, group string, b *backlog, offset int64) error {
	var offsets kadm.Offsets
	for p := range b.partitions {
		offsets.AddOffset(b.topic, p, offset, -1)
	}
	if err := admin.CommitAllOffsets(ctx, group, offsets); err != nil {
		return fmt.Errorf("commit the offsets of group %s: %w", group, err)
	}
	return nil
}

func committedEverywhere(ctx context.Context, admin *kadm.Client, group, topic string, partitions int32, offset int64) bool {
	got, err := admin.FetchOffsets(ctx, group)
	for p := range partitions {
		if o, ok := got.Lookup(topic, p); err != nil || !ok || o.At != offset {
			return false
		}
	}
	return true
}

// topicBytes returns the size of a topic's log segments.
func topicBytes(c *cluster, topic string) (size float64, err error) {
	segments, err := filepath.Glob(filepath.Join(c.LogDir(), topic+"-[0-9]", "*.log"))
	if err != nil {
		return 0, err
	}
	for _, segment := range segments {
		info, err := os.Stat(segment)
		if err != nil {
			return 0, err
		}
		size += float64(info.Size())
	}
	return size, nil
}
