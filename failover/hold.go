package failover

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"lockstep/internal/base/pause"
	"lockstep/internal/base/waiting"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

const (
	// The holder of the lease writes a heartbeat every heartbeatInterval. Another process considers the holder dead after
	// heartbeatTimeout without one, measured on its own clock.
	heartbeatInterval     = time.Second
	heartbeatTimeout      = 6 * time.Second
	heartbeatPollInterval = 100 * time.Millisecond
	// releaseTimeout bounds releasing the lease. If the release is not stored, the next holder waits for heartbeatTimeout.
	releaseTimeout = 3 * time.Second
)

// BusyError says that another process holds the lease on the link's runs.
type BusyError struct {
	Run, Host string
	Since     time.Time
}

// Error implements error.
func (e *BusyError) Error() string {
	return fmt.Sprintf("run %s is under way on %s since %s: wait for it, stop it there, or take it over with --take-over", e.Run, e.Host, e.Since.UTC().Format(time.RFC3339))
}

// ErrTaken ends a run that another machine has taken over.
var ErrTaken = errors.New("another machine has taken the run over")

// Hold is the exclusive lease on a link's runs. It lasts until Close, or until another process takes it over.
type Hold struct {
	journal *Journal
	id      string
	run     string
	stop    func()        // stops the heartbeats
	done    chan struct{} // closed once they have stopped
	kept    atomic.Int64  // numbers the versions of kept data
}

// Hold acquires the lease for a run. It returns a [BusyError] if the present holder still sends heartbeats, which takeOver
// ignores, or if another process acquires the lease first. The returned context is cancelled when the lease is taken over.
func (j *Journal) Hold(ctx context.Context, run string, takeOver bool) (context.Context, *Hold, error) {
	if err := j.view.Barrier(ctx); err != nil {
		return nil, nil, err
	}
	last, held := j.currentHold()
	if held && !takeOver {
		if err := j.awaitRelease(ctx, last); err != nil {
			return nil, nil, err
		}
	}
	h := &Hold{journal: j, id: uuid.NewString(), run: run, done: make(chan struct{})}
	rec := holdRecord{V: recordVersion, ID: h.id, Prev: last.ID, Run: run, Host: Host(), At: j.now(), Versions: true}
	if err := j.put(ctx, statelog.Key(kindRun, keyHold, h.id), rec); err != nil {
		return nil, nil, fmt.Errorf("store the owner of run %s: %w", run, err)
	}
	if err := j.view.Barrier(ctx); err != nil {
		return nil, nil, err
	}
	if now, _ := j.currentHold(); now.ID != h.id {
		return nil, nil, &BusyError{Run: now.Run, Host: now.Host, Since: now.At}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	beating, stop := context.WithCancel(waiting.Untracked(context.WithoutCancel(ctx)))
	h.stop = stop
	go func() {
		defer close(h.done)
		h.sendHeartbeats(beating, cancel)
	}()
	return ctx, h, nil
}

// Host returns this process's host name and process id, for display.
func Host() string {
	name, err := os.Hostname()
	if err != nil {
		name = "unknown"
	}
	return name + ":" + strconv.Itoa(os.Getpid())
}

// awaitRelease waits until the last holder has released the lease, or has sent no heartbeat for heartbeatTimeout. It returns a
// BusyError as soon as a new heartbeat arrives.
func (j *Journal) awaitRelease(ctx context.Context, last holdRecord) error {
	defer waiting.BeginUnlimited(ctx, fmt.Sprintf("a heartbeat of %s, which had run %s, for up to %s", last.Host, last.Run, heartbeatTimeout)).End(ctx)
	for since, first := j.now(), j.lastHeartbeat(last.ID); ; {
		now := j.lastHeartbeat(last.ID)
		switch {
		case now.Over:
			return nil
		case now.Seq != first.Seq:
			return &BusyError{Run: last.Run, Host: last.Host, Since: last.At}
		case j.now().Sub(since) >= heartbeatTimeout:
			return nil
		}
		if !pause.For(ctx, heartbeatPollInterval) {
			return context.Cause(ctx)
		}
	}
}

func (j *Journal) lastHeartbeat(hold string) beatRecord {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.beats[hold]
}

func (j *Journal) put(ctx context.Context, key string, v any) error {
	value, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return j.log.Put(ctx, statelog.Entry{Partition: statelog.LinkPartition, Key: key, Value: value})
}

// sendHeartbeats writes heartbeats until ctx is cancelled. If the lease is taken over, it calls lost and returns.
func (h *Hold) sendHeartbeats(ctx context.Context, lost context.CancelCauseFunc) {
	for seq := uint64(1); ; seq++ {
		// A failed write does not end the lease, and the next one may succeed.
		_ = h.journal.put(ctx, statelog.Key(kindRun, keyBeat, h.id), beatRecord{V: recordVersion, Seq: seq, At: h.journal.now()})
		if err := h.Check(); err != nil {
			lost(err)
			return
		}
		if !pause.For(ctx, heartbeatInterval) {
			return
		}
	}
}

// Check returns [ErrTaken] if the records read from the state topic so far show another holder.
func (h *Hold) Check() error {
	if now, _ := h.journal.currentHold(); now.ID != h.id {
		return fmt.Errorf("%w: %s", ErrTaken, now.Host)
	}
	return nil
}

// readAndCheck reads the state topic to its end, and returns [ErrTaken] if it shows another holder.
func (h *Hold) readAndCheck(ctx context.Context) error {
	if err := h.journal.view.Barrier(ctx); err != nil {
		return err
	}
	return h.Check()
}

// Save stores the run. It fails once the lease has been taken over.
func (h *Hold) Save(ctx context.Context, run model.FailoverRun) error {
	if err := h.Check(); err != nil {
		return err
	}
	rec, err := h.prepareRecord(ctx, run)
	if err == nil {
		err = h.journal.put(ctx, statelog.Key(kindRun, keyState, run.ID, h.id), rec)
	}
	if err != nil {
		return fmt.Errorf("store run %s: %w", run.ID, err)
	}
	return h.readAndCheck(ctx) // a takeover that precedes this record in the log wins
}

// Keep stores data under a name, one record per part, for later steps or runs. It replaces all earlier parts of that name.
// When it succeeds, [Journal.Kept] returns the new parts. It fails once the lease has been taken over.
func (h *Hold) Keep(ctx context.Context, name string, parts [][]byte) error {
	j := h.journal
	earlier, version := j.version(h.run, name), fmt.Sprintf("%s@%s-%d", name, h.id, h.kept.Add(1))
	if err := h.putParts(ctx, name, j.replacement(h.run, version, append([][]byte{[]byte("{}")}, parts...))); err != nil {
		return err
	}
	// The version counts, so these records do no harm if they are late.
	return h.putParts(ctx, name, append(j.replacement(h.run, earlier, nil), j.replacement(h.run, name, parts)...))
}

// putParts writes records of kept data. It fails if a takeover may precede them in the log.
func (h *Hold) putParts(ctx context.Context, name string, entries []statelog.Entry) error {
	if err := h.Check(); err != nil {
		return err
	}
	if err := h.journal.log.Put(ctx, entries...); err != nil {
		return fmt.Errorf("store %s of run %s: %w", name, h.run, err)
	}
	return h.readAndCheck(ctx)
}

// Close releases the lease, so that the next holder need not wait for a timeout. It also deletes the oldest runs from the journal.
func (h *Hold) Close(ctx context.Context) {
	h.stop()
	<-h.done
	if h.Check() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(waiting.Untracked(ctx), releaseTimeout)
	defer cancel()
	_ = h.journal.put(ctx, statelog.Key(kindRun, keyBeat, h.id), beatRecord{V: recordVersion, Over: true, At: h.journal.now()})
	if old := h.journal.expiredTombstones(); len(old) > 0 {
		_ = h.journal.log.Put(ctx, old...)
	}
}
