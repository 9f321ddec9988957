package replicator

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// watchEvery is how often waiting lanes are checked. It has its own loop, because what they wait for may block the others.
const watchEvery = time.Second

// watchHung disconnects from hung brokers, and wakes the lanes that are ready to send but wait for one, or for a leader.
func (ss *senders) watchHung(lanes []*lane, now time.Time) {
	hung := map[*sender]bool{}
	for _, l := range lanes {
		if s := ss.disconnectIfHung(l, now); s != nil {
			hung[s] = true
		}
	}
	ss.mu.Lock()
	unrouted := len(ss.unrouted) > 0
	ss.mu.Unlock()
	if len(hung) > 0 || unrouted {
		ready := slices.DeleteFunc(lanes, func(l *lane) bool { return !l.sendable() })
		ss.wake(ready...) // a lane may be queued at a hung broker's sender, although it has another leader by now
		for _, l := range ready {
			ss.noteUnsent(l, hung, now)
		}
	}
}

// noteUnsent records a fault for a lane that is ready to send, but has no leader or waits behind the requests of other lanes at a
// hung broker. It has no request of its own that could fail.
func (ss *senders) noteUnsent(l *lane, hung map[*sender]bool, now time.Time) {
	leader, ok := ss.dstLeaders.Lookup(l.dstPart())
	if !ok {
		if reason, detail := l.fault.missingLeader(ss.dstLeaders, l.dstPart(), "the target cluster to name the partition's leader"); detail != "" {
			l.noteFault(reason, detail)
		}
		return
	}
	for s := range hung {
		if s.route == (route{broker: leader.Broker, slot: l.slot.Load()}) && s.throttle.Recent(now) == 0 {
			l.noteBlockedBy(s, now)
		}
	}
}

func (l *lane) noteBlockedBy(s *sender, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.fault.activeLocked() && len(l.send.inflight) == 0 && l.maySendLocked() {
		l.noteFaultLocked(model.ReasonLeaderUnavailable, s.name()+" does not respond to a produce request", now)
	}
}

// hungAfter is when a response of the target is overdue, so that the partition's leader and ISR are checked.
const hungAfter = 3 * time.Second

// targetLeaderAge, per lane, spaces out the routine metadata requests of a large link to its target. They are rarely needed
// there: a produce response reports a new leader, and disconnectIfHung requests metadata when there is no response.
const targetLeaderAge = 2 * time.Millisecond

// disconnectIfHung disconnects from a broker that has not responded to a lane whose leader has changed: a frozen broker keeps its
// connections open. The batches that were sent to it are looked for in the new leaders' logs. It returns the sender whose
// response to the lane is overdue, or nil.
func (ss *senders) disconnectIfHung(l *lane, now time.Time) *sender {
	s := l.send.overdueSender(now)
	if s == nil {
		return nil
	}
	ss.dstLeaders.Refresh()
	if leader, ok := ss.dstLeaders.Lookup(l.dstPart()); ok && leader.Broker != s.broker {
		ss.log.Info("a broker does not respond and is no longer the partition leader", "broker", s.broker, "lane", l.id.String())
		ss.disconnect(s)
	}
	return s
}

// whileLeader wraps work on lanes of one target broker. If that takes long and one of them gets another leader, it is cancelled.
func (lk *link) whileLeader(work func(context.Context, []*lane)) func(context.Context, []*lane) {
	return func(ctx context.Context, lanes []*lane) {
		first, _ := lk.dstLeaders.Lookup(lanes[0].dstPart())
		moved := func(l *lane) bool {
			leader, ok := lk.dstLeaders.Lookup(l.dstPart())
			return ok && leader.Broker != first.Broker
		}
		ctx, cancel := context.WithCancel(ctx)
		var wg sync.WaitGroup
		wg.Go(func() {
			for wait := hungAfter; pause.For(ctx, wait); wait = watchEvery {
				lk.dstLeaders.Refresh()
				if slices.ContainsFunc(lanes, moved) {
					cancel()
				}
			}
		})
		work(ctx, lanes)
		cancel()
		wg.Wait()
	}
}

const (
	// quietEvery is how often lanes are checked that no fetch response has included for quietAfter. That is normal for an idle
	// partition. Such a lane is stuck if it has also had a lag for behindFor.
	quietEvery = 15 * time.Second
	quietAfter = 45 * time.Second
	behindFor  = 15 * time.Second
	// fetchTimeout is how long a fetch may take before its client is replaced.
	fetchTimeout = time.Minute
)

// watchQuiet finds lanes that look healthy but are behind and get no records, because a broker or client has lost them. Their
// fetcher gets a new client and session.
func (fs *fetchers) watchQuiet(ctx context.Context) {
	now := fs.now()
	quiet, parts := byPart(fs.all(), (*lane).srcPart, func(l *lane) bool { return l.quiet(now) })
	if len(parts) == 0 {
		return
	}
	reqCtx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	ends := fs.src.ListOffsets(reqCtx, parts, kafka.AtEnd, !fs.opt.ReadUncommitted)
	now = fs.now()
	for p, end := range ends {
		if end.Err != nil {
			continue
		}
		if f := quiet[p].checkStuck(end.Offset, now); f != nil {
			f.stale.Store(true)
			f.signal()
		}
	}
}

// quiet reports whether the lane is fetching, but no response has included it for long and no fault explains that.
func (l *lane) quiet(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	fetching := l.fetchingLocked(now)
	if !fetching {
		l.fetch.behindSince = time.Time{}
	}
	return fetching && (!l.fault.activeLocked() || l.fault.noData) && !l.fault.hangingTxn && now.Sub(l.fetch.respondedAt) >= quietAfter
}

// checkStuck returns the lane's fetcher, and records a fault, if the lane has been below end, the source's readable end, for
// behindFor without a fetch response. Otherwise it returns nil.
func (l *lane) checkStuck(end int64, now time.Time) *fetcher {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.fetch.next >= end || now.Sub(l.fetch.respondedAt) < quietAfter:
		l.fetch.behindSince = time.Time{}
		return nil
	case l.fetch.behindSince.Before(l.fetch.respondedAt):
		l.fetch.behindSince = now
		return nil
	case now.Sub(l.fetch.behindSince) < behindFor || l.fetch.via == nil:
		return nil
	}
	detail := fmt.Sprintf("the source has offsets up to %d and sends nothing from %d on, for %s: reconnecting to the source broker",
		end, l.fetch.next, now.Sub(l.fetch.respondedAt).Truncate(time.Second))
	l.fault.atSource = true
	l.fault.noData = true
	l.fetch.behindSince = time.Time{}
	if !l.fault.activeLocked() {
		l.fault.since = l.fetch.respondedAt
	}
	l.fault.cause = refusal{reason: model.ReasonInternal, detail: detail}
	l.showLastingFaultLocked(now)
	return l.fetch.via
}

// reconnect replaces a fetcher's client and session.
func (f *fetcher) reconnect(why string) {
	f.pool.metrics.rebuilt.WithLabelValues(f.pool.opt.Link).Inc()
	client, err := f.pool.opt.Source.NewFetch()
	if err != nil {
		f.pool.log.Error("recreate fetch client", "broker", f.broker, "error", err)
		return
	}
	f.pool.log.Warn("fetch stalled; reconnecting to source broker", "broker", f.broker, "why", why)
	f.client.Close()
	f.client = client
	f.session = kafka.NewSession()
	clear(f.requested)
	clear(f.byPart)
}

const (
	// txnEvery is how often open transactions are described, in partitions whose last stable offset has not moved for txnCheckAfter.
	txnEvery      = 5 * time.Second
	txnCheckAfter = 10 * time.Second
	// hangingAfter is how long the last stable offset stalls before the lane shows a hanging transaction.
	hangingAfter = time.Minute
)

// txnWait is a lane that has fetched up to the last stable offset, while an open transaction holds that below the high watermark.
type txnWait struct {
	lane    *lane
	stable  int64
	waiting int64 // source offsets after the last stable offset
	since   time.Time
}

// watchTransactions looks for hanging transactions. They hold the source's last stable offset, so nothing after their first
// record can be copied. A leader that does not respond, or denies the request, is skipped.
func (fs *fetchers) watchTransactions(ctx context.Context) {
	now := fs.now()
	waits := make(map[kafka.Part]txnWait)
	var parts []kafka.Part
	for _, l := range fs.all() {
		if w, ok := l.waitsForTxn(now); ok {
			p := l.srcPart()
			waits[p] = w
			parts = append(parts, p)
		}
	}
	oldest := time.Duration(0)
	if len(parts) > 0 {
		reqCtx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		for p, got := range fs.src.DescribeProducers(reqCtx, parts) {
			if got.Err != nil {
				fs.log.Debug("query open transactions", "lane", waits[p].lane.id.String(), "error", got.Err)
				continue
			}
			if x, ok := openTxn(got.Active, waits[p].stable); ok {
				age := txnAge(x, waits[p].since, now)
				oldest = max(oldest, age)
				waits[p].lane.showHangingTxn(waits[p], x, age, now)
			}
		}
	}
	fs.metrics.openTxn.WithLabelValues(fs.opt.Link).Set(oldest.Seconds())
}

// waitsForTxn reports whether the lane is at a last stable offset that has not moved for a while, below the high watermark.
func (l *lane) waitsForTxn(now time.Time) (txnWait, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	waits := l.phase == phaseCopying && !l.stopAt.ended() && !l.m.opt.ReadUncommitted && l.source.stable >= 0 && l.source.stable < l.source.end &&
		l.fetch.next >= l.source.stable && now.Sub(l.source.stableAt) >= txnCheckAfter
	return txnWait{lane: l, stable: l.source.stable, waiting: l.source.end - l.source.stable, since: l.source.stableAt}, waits
}

// openTxn returns the producer whose open transaction holds the last stable offset: the one that started first.
func openTxn(ps []kafka.Producer, stable int64) (first kafka.Producer, ok bool) {
	for _, p := range ps {
		if p.TxnStart < 0 || p.TxnStart > stable || ok && p.TxnStart >= first.TxnStart {
			continue
		}
		first, ok = p, true
	}
	return first, ok
}

// txnAge estimates an open transaction's age by its last record's timestamp. It is at least the time since the last stable
// offset moved.
func txnAge(p kafka.Producer, since, now time.Time) time.Duration {
	age := now.Sub(since)
	if p.LastTimestamp > 0 {
		age = max(age, now.Sub(time.UnixMilli(p.LastTimestamp)))
	}
	return age.Truncate(time.Second)
}

// showHangingTxn shows the transaction that blocks the lane, once it has lasted. That ends when the last stable offset moves.
func (l *lane) showHangingTxn(w txnWait, p kafka.Producer, age time.Duration, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.phase.open() || l.source.stable != w.stable || l.fault.activeLocked() || now.Sub(w.since) < hangingAfter {
		return
	}
	l.fault.hangingTxn = true
	l.reportLocked(model.StateRetrying, model.ReasonHangingTxn, fmt.Sprintf(
		"a transaction of producer id %d, epoch %d, open since source offset %d and %s old, holds %d source offsets back",
		p.PID, p.Epoch, p.TxnStart, age, w.waiting), now)
}
