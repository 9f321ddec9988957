package drill

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/checkpoint"
	"lockstep/internal/base/grants"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/model"
	"lockstep/replicator/term"
)

// The scratch topic has a partition for each broker, within these bounds.
const (
	minScratchPartitions = 3
	maxScratchPartitions = 12
)

// Write implements Trials. It proves that the target accepts writes without touching a mirror: it creates the scratch topic,
// writes and reads back a record in each partition, and returns the number of partitions.
func (s *Sides) Write(ctx context.Context, topic string) (int, error) {
	// Without DeleteTopics every drill would leave a topic behind.
	if err := s.Target.Require(ctx, kmsg.CreateTopics, kmsg.DeleteTopics); err != nil {
		return 0, fmt.Errorf("%w: %w", ErrNotTried, err)
	}
	meta, err := s.Target.Metadata(ctx, topic)
	if err != nil {
		return 0, err
	}
	parts, made, err := s.Target.MakeScratch(ctx, topic, int32(max(minScratchPartitions, min(maxScratchPartitions, len(meta.Brokers)))))
	if err != nil {
		err = fmt.Errorf("make topic %s: %w", topic, err)
		if !made {
			err = withGrantHint(err, "All", grants.Named(grants.Topic, grants.Name{Text: TopicPrefix, Prefixed: true}), kerr.TopicAuthorizationFailed, kerr.ClusterAuthorizationFailed)
		}
		if !made && kafka.Rejects(err) {
			err = fmt.Errorf("%w: %w; the cluster's topic policy has to allow topics whose names start with %s", ErrNotTried, err, TopicPrefix)
		}
		return 0, err
	}
	cl, err := s.Target.NewClient("drill", kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RequiredAcks(kgo.AllISRAcks()), kgo.ProducerLinger(0))
	if err != nil {
		return 0, err
	}
	defer cl.Close()
	for _, p := range parts {
		if err := s.writeOne(ctx, cl, p); err != nil {
			return 0, fmt.Errorf("%s: %w", p, err)
		}
	}
	return len(parts), nil
}

// writeOne writes one record and reads it back.
func (s *Sides) writeOne(ctx context.Context, cl *kgo.Client, p kafka.Part) error {
	sent := &kgo.Record{Topic: p.Topic, Partition: p.Partition, Key: []byte("canary"), Value: []byte("lockstep tries whether this cluster takes writes")}
	if err := cl.ProduceSync(ctx, sent).FirstErr(); err != nil {
		return fmt.Errorf("write: %w", err)
	}
	w, err := s.Read(ctx, Target, checkpoint.Key{Topic: p.Topic, Partition: p.Partition}, sent.Offset, sent.Offset, 1)
	if err != nil {
		return fmt.Errorf("read back: %w", err)
	}
	if len(w.Records) == 0 || !bytes.Equal(w.Records[0].Value, sent.Value) {
		return fmt.Errorf("the record written to offset %d was not read back from there", sent.Offset)
	}
	return nil
}

// Seal implements Trials. It uses a transactional id named after the topic, so the link's term is not fenced.
func (s *Sides) Seal(ctx context.Context, topic string) (Sealed, error) {
	meta, err := s.Target.Metadata(ctx, topic)
	if err != nil {
		return Sealed{}, err
	}
	name := strings.TrimPrefix(topic, "lockstep.")
	began := time.Now()
	t, err := term.Take(ctx, s.Target, name, model.Term{}, "drill")
	if errors.Is(err, term.ErrNoTransactions) {
		t, err = term.TakePlain(ctx, s.Target, model.Term{}, "drill")
	}
	took := time.Since(began)
	if errors.Is(err, term.ErrDenied) {
		return Sealed{}, fmt.Errorf("%w: take a term: %w", ErrNotTried, err)
	}
	if err != nil {
		return Sealed{}, err
	}
	targets := xslices.Map(logscan.PartsOf(meta.Topics[topic]), func(p kafka.Part) term.Target { return term.Target{Part: p} })
	began = time.Now()
	outcomes, way := term.NewSealer(s.Target, name, term.Options{Logger: s.Logger}).Seal(ctx, t, targets)
	out := Sealed{Partitions: len(targets), Way: string(way), Term: took, Took: time.Since(began)}
	for p, o := range outcomes {
		switch {
		case way == term.WayNone:
			return out, fmt.Errorf("%w: %w", ErrNoSeal, o.Err)
		case !o.Sealed():
			return out, fmt.Errorf("%s is not sealed: %w", p, o.Err)
		}
	}
	return out, nil
}
