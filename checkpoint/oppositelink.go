package checkpoint

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

const (
	// oppositeTimeout bounds how long a pass waits for another link's state topic. Reading continues in the background.
	oppositeTimeout = 5 * time.Second
	// oppositeRetry is how long passes do not wait for a state topic that could not be read.
	oppositeRetry = 10 * time.Second
)

// sourceLink is a link that has its state topic on this link's source. It is an opposite link if it copies from this link's
// target.
type sourceLink struct {
	name    string
	topicID model.TopicID // of the state topic

	view  *offsetsync.View // nil while the state topic is not followed
	bases *Bases
	ended chan struct{} // closed when the view has stopped
	stop  func()

	unrelated bool  // the link copies from another cluster, or is a failback's reverse link; it is not read again
	err       error // why the last read failed
	retryAt   time.Time

	// As of the last read that succeeded:
	mirrors   map[Key]mirror          // by partition on this link's source; only those under another name than their originals
	copies    map[string]string       // mirror's name by original's name, for each topic that the link copies
	committed map[string]map[Key]Base // the link's bases, by group and partition on this link's target
	reversed  bool                    // a failback has handed its mirrors to its reverse link, which syncs the offsets in them
}

// mirror is a partition that an opposite link writes.
type mirror struct {
	original string // the topic on this link's target
	identity model.Identity
	opening  uint64
	inverse  *offsetsync.Map // nil if err is set
	err      error
}

// read catches up with the link's state topic. It records a failure in l.err.
func (l *sourceLink) read(ctx context.Context, src *kafka.Cluster, targetID string) {
	if l.unrelated || l.err != nil && time.Now().Before(l.retryAt) {
		return
	}
	l.follow(ctx, src)
	ctx, cancel := context.WithTimeoutCause(ctx, oppositeTimeout, errStateTimeout)
	defer cancel()
	if err := l.view.Barrier(ctx); err != nil {
		if _, reason := kafka.Classify(err); reason == model.ReasonNotAuthorized {
			err = fmt.Errorf("READ on topic %s of the source is needed: %w", statelog.Topic(l.name), err)
		}
		l.err, l.retryAt = err, time.Now().Add(oppositeRetry)
		return
	}
	l.err = nil
	stops := l.view.Stops()
	switch claim, ok := l.view.Claim(); {
	case !ok: // the link has not started yet
	case claim.SourceCluster != targetID, slices.ContainsFunc(stops, func(s offsetsync.Stop) bool { return s.ID == offsetsync.BirthStop }):
		l.close()
		l.unrelated = true
		l.mirrors = nil
		l.committed = nil
	default:
		l.invert()
		l.committed = l.bases.All()
		l.reversed = slices.ContainsFunc(stops, func(s offsetsync.Stop) bool { return s.Reversed && !s.Lifted })
	}
}

// follow starts a view of the state topic, unless one is running. The view outlives ctx, until close.
func (l *sourceLink) follow(ctx context.Context, src *kafka.Cluster) {
	if l.view != nil {
		select {
		case <-l.ended:
			l.close()
		default:
			return
		}
	}
	log := statelog.New(src, l.name, statelog.Options{})
	ended := make(chan struct{})
	l.view = offsetsync.NewView(log)
	l.bases = NewBases(l.view, log)
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	followed := l.view.Start(ctx)
	go func() {
		defer close(ended)
		_ = followed() // Barrier returns the error
	}()
	l.ended = ended
	l.stop = func() {
		cancel()
		<-ended
		log.Close()
	}
}

func (l *sourceLink) close() {
	if l.view != nil {
		l.stop()
		l.view, l.bases = nil, nil
	}
}

// invert rebuilds l.mirrors and l.copies, and extends each mirror's inverse offset map. l.mirrors omits mirrors with the name
// of their original: they belong to a standby, whose commits must not reach the primary, or to a failback.
func (l *sourceLink) invert() {
	before := l.mirrors
	l.mirrors, l.copies = make(map[Key]mirror, len(before)), make(map[string]string)
	for id, m := range l.view.Maps() {
		l.copies[id.Topic] = m.Identity.DstTopic
		if m.Identity.DstTopic == id.Topic {
			continue
		}
		k := Key{m.Identity.DstTopic, id.Partition}
		current := mirror{original: id.Topic, identity: m.Identity, opening: m.Opening, err: m.Fault}
		if current.err == nil {
			var earlier *offsetsync.Map
			if was := before[k]; was.opening == m.Opening && was.original == id.Topic {
				earlier = was.inverse
			}
			current.inverse, current.err = m.Map.Inverse(earlier)
		}
		l.mirrors[k] = current
	}
}
