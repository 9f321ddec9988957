package pending

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/base/failpoint"
	"lockstep/internal/base/pause"
	"lockstep/internal/feature/cut"
	"lockstep/internal/kafka"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

// Scope is what a link copies at one time.
type Scope struct {
	Link          config.Link
	Cluster       string                 // the id that the source must have, or ""
	Moved         map[string]bool        // the topics of completed waves
	Paused        map[string]bool        // by topic; "" is the whole link
	Transactional map[string]bool        // the topics in which lanes have seen transactions
	Stopped       map[cut.Partition]bool // the lanes that wait for an operator
	Syncs         func(group string) bool
	// Patience, unless 0, is how long lanes may wait for a cut, because a command waits for them.
	Patience time.Duration
}

func (s Scope) copies(topic string) bool {
	selected, _ := s.Link.Selects(topic)
	return selected && !s.Moved[topic]
}

func (s Scope) paused(topic string) bool { return s.Paused[""] || s.Paused[topic] }

// selection changes whenever the link may select topics or groups whose earlier transactions no cut has covered.
func (s Scope) selection() string {
	topics, groups := s.Link.Topics, s.Link.Groups
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q %t", topics.Include, topics.Exclude, groups.Include, groups.Exclude, groups.Sync)))
}

// Keeper makes a link's cuts on its leader.
type Keeper struct {
	Source, Target *kafka.Cluster
	View           *offsetsync.View
	Log            *Log
	Bases          *checkpoint.Bases
	Scope          func() Scope
	Logger         *slog.Logger
	MaxBytes       int64 // replaces the bound of the pending records, unless it is 0

	searching atomic.Bool
}

// HoldsGroups reports whether committed offsets that were read before the call may be beyond a cut, now or later. Otherwise the
// next search has yet to begin, and its first cut will include their transactions.
func (k *Keeper) HoldsGroups() bool {
	c, _ := k.Log.Newest()
	return k.searching.Load() || c.Promised()
}

// giveUpError ends the promise, so that lanes copy without waiting for whole transactions.
type giveUpError struct{ error }

func giveUp(format string, args ...any) error { return giveUpError{fmt.Errorf(format, args...)} }

const (
	// maxWriteFailures in a row end the promise: until then, transactional records reach the target by neither way.
	maxWriteFailures = 3
	retryAfter       = time.Second
	// caughtUpWithin is the lag up to which lanes have caught up, besides the time between surveys. It is also the least time
	// between two searches that give up.
	caughtUpWithin = 5 * time.Second
	// deleteEvery is how often pending records are deleted, and how long they stay for a plan that has read an older cut.
	deleteEvery = 10 * time.Second
	// stateBytesPerSecond spaces out large cuts, since a failover reads the state topic.
	stateBytesPerSecond = 50 << 10
)

// leader is one generation of cuts. Only one goroutine uses it.
type leader struct {
	*Keeper
	name   string
	parts  []kafka.Part // of the last survey
	stored *Cut         // never nil
	// encoded and progress are what was written last, and nextStore is when more may be.
	encoded   []byte
	progress  Progress
	nextStore time.Time

	names     names
	blockedBy wait        // for which a search waited in vain, as the next one would
	deleted   []Partition // whose lanes still hold batches

	written       Span // empty, at the end of the pending topic
	writeFailures int
	deletable     Span
	deletedAt     time.Time
}

// Run makes cuts until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	for {
		err := (&leader{Keeper: k, name: uuid.NewString()}).lead(ctx)
		if !pause.For(ctx, retryAfter) {
			return
		}
		k.Logger.Debug("cuts start over", "error", err)
	}
}

// lead alternates between catching up and searching. It returns with an error of the state topic.
func (l *leader) lead(ctx context.Context) error {
	if err := l.Log.claim(ctx, l.name); err != nil {
		return err
	}
	l.stored, l.progress = l.Log.Newest()
	l.stored = cmp.Or(l.stored, &Cut{NoPromise: "the link has not found its first cut yet"})
	l.written = Span{ID: l.stored.Pending.ID, From: l.stored.Pending.To, To: l.stored.Pending.To}
	why := l.stored.NoPromise
	for rest := time.Duration(0); ; {
		if why != "" {
			if err := l.catchUp(ctx, why, time.Now().Add(rest)); err != nil {
				return err
			}
		}
		l.searching.Store(true)
		err := l.search(ctx)
		_, gaveUp := errors.AsType[giveUpError](err)
		_, unwritable := errors.AsType[writeError](err)
		if !gaveUp && !unwritable || ctx.Err() != nil {
			return err
		}
		why = err.Error()
		rest = caughtUpWithin
		if !l.stored.Promised() {
			continue
		}
		if unwritable && l.writeFailures < maxWriteFailures {
			l.writeFailures++
			why = ""
			pause.For(ctx, retryAfter)
			if err := l.Log.claim(ctx, l.name); err != nil { // waits while the whole target is down
				return err
			}
			continue
		}
		rest = 0
		l.Logger.Warn("a failover would not keep transactions whole until the link has caught up", "cause", why)
	}
}

// catchUp stores the last stable offsets as limits, until the lanes keep up with them and it is past notBefore.
func (l *leader) catchUp(ctx context.Context, why string, notBefore time.Time) error {
	if err := l.releaseDeleted(ctx, why); err != nil {
		return err
	}
	var goal *Cut
	var goalAt time.Time
	for {
		v := survey{scope: l.Scope(), at: time.Now(), pace: retryAfter}
		listing, cancel := context.WithTimeout(kafka.SkipSilent(ctx), surveyTimeout)
		err := v.listStable(listing, l.Source, l.parts)
		cancel()
		if errors.Is(err, errNewPartitions) {
			l.parts = v.parts
			l.blockedBy = wait{}
			continue
		}
		c := l.limitsOf(v, why)
		if goal == nil || time.Since(goalAt) > caughtUpWithin+2*v.pace {
			goal = c
			goalAt = v.at
		}
		var progress Progress
		if err != nil {
			progress.HeldBy = err.Error()
		} else {
			w := l.stillWaitsFor(ctx, v, goal)
			l.names.explain(w, &progress)
		}
		if err := l.store(ctx, c, progress); err != nil {
			return err
		}
		l.searching.Store(false)
		if progress.HeldBy == "" && !time.Now().Before(notBefore) {
			l.blockedBy = wait{}
			return nil
		}
		if !pause.For(ctx, max(v.pace-time.Since(v.at), time.Until(l.nextStore))) {
			return ctx.Err()
		}
	}
}

// releaseDeleted lets the lanes of deleted partitions send what they hold, before topic sync stops them.
func (l *leader) releaseDeleted(ctx context.Context, why string) error {
	if len(l.deleted) == 0 {
		return nil
	}
	c := &Cut{NoPromise: why, Partitions: l.deleted, Pending: l.stored.Pending}
	l.deleted = nil
	err := l.store(ctx, c, Progress{})
	pause.For(ctx, retryAfter) // nodes follow only the newest cut
	return err
}

// limitsOf returns a cut without a promise. A partition that could not be listed keeps its limit.
func (l *leader) limitsOf(v survey, why string) *Cut {
	c := &Cut{NoPromise: why, Pending: l.written}
	before := l.stored.byName()
	for _, p := range l.parts {
		limit, listed := v.Stable[nameOf(p)]
		if was := before[nameOf(p)]; !listed && was.ID == p.ID {
			limit = was.Limit
		}
		if !isOffsets(p) {
			c.Partitions = append(c.Partitions, Partition{Topic: p.Topic, ID: p.ID, Number: p.Partition, Limit: limit})
		}
	}
	return c
}

// store writes what has changed. c is nil if there is no new cut.
func (l *leader) store(ctx context.Context, c *Cut, progress Progress) (err error) {
	var encoded []byte
	if c != nil {
		encoded, err = c.Encode()
		if err != nil {
			return err
		}
	}
	if bytes.Equal(encoded, l.encoded) {
		encoded = nil
	}
	if encoded != nil || !bytes.Equal(statelog.Marshal(progress), statelog.Marshal(l.progress)) {
		failpoint.Pass("before_stored_cut")
		if err := l.Log.store(ctx, l.name, encoded, progress); err != nil {
			return err
		}
		failpoint.Pass("after_stored_cut")
	}
	l.progress = progress
	if encoded != nil {
		if c.Promised() && !l.stored.Promised() {
			l.Logger.Info("a failover keeps transactions whole from now on")
		}
		l.stored = c
		l.encoded = encoded
		l.nextStore = time.Now().Add(min(time.Duration(len(encoded))*time.Second/stateBytesPerSecond, longestPace))
	}
	l.deletePending(ctx)
	return nil
}

// deletePending deletes the pending records that no cut has needed since the last time.
func (l *leader) deletePending(ctx context.Context) {
	if time.Since(l.deletedAt) < deleteEvery {
		return
	}
	if l.deletable.From > 0 && l.deletable.ID == l.written.ID {
		ctx, cancel := context.WithTimeout(kafka.SkipSilent(ctx), time.Second)
		defer cancel()
		part := kafka.Part{Topic: Topic(l.Scope().Link.Name), ID: l.deletable.ID}
		if err := l.Target.DeleteRecords(ctx, map[kafka.Part]int64{part: l.deletable.From})[part].Err; err != nil {
			l.Logger.Debug("cannot delete pending records", "error", err)
		}
	}
	l.deletable = l.stored.Pending
	l.deletedAt = time.Now()
}
