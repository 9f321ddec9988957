package failover

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/google/uuid"

	"lockstep/internal/base/pause"
	"lockstep/internal/base/waiting"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

const (
	// heartbeatInterval is how often whoever is at a run shows that it lives, heartbeatTimeout how long a judge hears nothing, on its own
	// clock, before it takes it for dead.
	heartbeatInterval     = time.Second
	heartbeatTimeout      = 6 * time.Second
	heartbeatPollInterval = 100 * time.Millisecond
	// releaseTimeout bounds letting go. If that is not stored, the next holder waits for heartbeatTimeout.
	releaseTimeout = 3 * time.Second
)

// BusyError says that somebody else is at a run of the link.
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

// Hold is the right to be at a link's runs. It lasts until Close, or until somebody else takes it.
type Hold struct {
	journal *Journal
	id      string
	run     string
	stop    func()
	done    chan struct{}
}

// Hold makes this process the one that is at a run, or returns a [BusyError] when another one lives: takeOver does not look
// whether it does. The returned context ends when somebody else takes the run over.
func (j *Journal) Hold(ctx context.Context, run string, takeOver bool) (context.Context, *Hold, error) {
	if err := j.view.Barrier(ctx); err != nil {
		return nil, nil, err
	}
	last, _, held := j.currentHold()
	if held && !takeOver {
		if err := j.awaitRelease(ctx, last); err != nil {
			return nil, nil, err
		}
	}
	h := &Hold{journal: j, id: uuid.NewString(), run: run, done: make(chan struct{})}
	rec := holdRecord{V: recordVersion, ID: h.id, Prev: last.ID, Run: run, Host: Host(), At: j.now()}
	if err := j.put(ctx, statelog.Key(kindRun, keyHold, h.id), rec); err != nil {
		return nil, nil, fmt.Errorf("store the owner of run %s: %w", run, err)
	}
	if err := j.view.Barrier(ctx); err != nil {
		return nil, nil, err
	}
	if now, _, _ := j.currentHold(); now.ID != h.id {
		return nil, nil, &BusyError{Run: now.Run, Host: now.Host, Since: now.At}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	beating, stop := context.WithCancel(waiting.Untracked(context.WithoutCancel(ctx)))
	h.stop = stop
	go func() { defer close(h.done); h.sendHeartbeats(beating, cancel) }()
	return ctx, h, nil
}

// Host names this process for people: the machine and the process id.
func Host() string {
	name, err := os.Hostname()
	if err != nil {
		name = "unknown"
	}
	return name + ":" + strconv.Itoa(os.Getpid())
}

// awaitRelease returns a BusyError as soon as the holder shows that it lives, and nil once it has let go or was silent for long
// enough.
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

// sendHeartbeats shows that the holder lives, and ends its work when somebody else has taken it over.
func (h *Hold) sendHeartbeats(ctx context.Context, lost context.CancelCauseFunc) {
	for seq := uint64(1); ; seq++ {
		// One that cannot be written says nothing; the next one may.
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

// Check returns an error when somebody else is at the link's runs now, as far as the state topic was read.
func (h *Hold) Check() error {
	if now, _, _ := h.journal.currentHold(); now.ID != h.id {
		return fmt.Errorf("%w: %s", ErrTaken, now.Host)
	}
	return nil
}

// Save stores the run as it stands. It refuses once somebody else has taken it over.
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
	if err := h.journal.view.Barrier(ctx); err != nil {
		return err
	}
	return h.Check() // whoever took it over in front of this record counts
}

// Keep stores what a step of the run has for later ones, or for a later run. Fewer parts than before take the place of all.
func (h *Hold) Keep(ctx context.Context, name string, parts [][]byte) error {
	if err := h.Check(); err != nil {
		return err
	}
	var entries []statelog.Entry
	for i := range max(len(parts), len(h.journal.Kept(h.run, name))) {
		e := statelog.Entry{Partition: statelog.LinkPartition, Key: statelog.Key(kindRun, keyKept, h.run, name, strconv.Itoa(i))}
		if i < len(parts) {
			e.Value = parts[i]
		}
		entries = append(entries, e)
	}
	if err := h.journal.log.Put(ctx, entries...); err != nil {
		return fmt.Errorf("store %s of run %s: %w", name, h.run, err)
	}
	return nil
}

// Close lets the run go, so that nobody has to wait for this process's silence.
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
