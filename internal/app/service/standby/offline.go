package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/app/service/apiview"
	"lockstep/internal/base/parallel"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator"
)

// Offline implements the API's queries without a running service, mainly from the targets' state topics and batch headers. Its
// queries write nothing.
type Offline struct {
	ctx    context.Context
	cancel context.CancelFunc
	cfg    *config.Config
	log    *slog.Logger
	wg     sync.WaitGroup

	clusters Clusters

	mu     parallel.Mutex // guards opened
	opened map[string]*State
}

var _ api.Backend = (*Offline)(nil)

// NewOffline returns a reader of the targets of cfg. It opens no connection; the caller closes it.
func NewOffline(ctx context.Context, cfg *config.Config, log *slog.Logger) *Offline {
	ctx, cancel := context.WithCancel(ctx)
	return &Offline{ctx: ctx, cancel: cancel, cfg: cfg, log: log, opened: make(map[string]*State), clusters: NewClusters(cfg, log)}
}

// Close stops reading the state topics and closes the clients.
func (o *Offline) Close() {
	o.cancel()
	o.wg.Wait()
	for _, l := range o.opened {
		l.StateLog.Close()
	}
	o.clusters.Close()
}

// Open returns a link's state, read up to the current end of its state topic. The state keeps updating until Close.
func (o *Offline) Open(ctx context.Context, name string) (*State, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if state, ok := o.opened[name]; ok {
		return state, state.View.Barrier(ctx)
	}
	cfg, ok := o.cfg.Link(name)
	if o.cfg.Invalid.Of(config.LinkPart(name)) != nil {
		return nil, api.NotFound("lockstep validate lists them", "the configuration of link %q has errors", name)
	}
	if !ok {
		return nil, api.NotFound("the configuration names the links", "no link %q", name)
	}
	dst, err := o.clusters.Target(cfg)
	if err != nil {
		return nil, err
	}
	state := new(NewState(dst, cfg.Name, o.log))
	if err := o.follow(ctx, state, cfg); err != nil {
		state.StateLog.Close()
		return nil, err
	}
	o.opened[name] = state
	return state, nil
}

// openWithSource is Open, and also returns the clients of the link's source.
func (o *Offline) openWithSource(ctx context.Context, name string) (*State, *kafka.Cluster, error) {
	state, err := o.Open(ctx, name)
	if err != nil {
		return nil, nil, err
	}
	src, err := o.clusters.Source(o.LinkConfig(name))
	return state, src, err
}

// follow reads the state topic to its end, and keeps consuming it in the background until o is closed.
func (o *Offline) follow(ctx context.Context, state *State, cfg config.Link) (err error) {
	exists, err := state.StateLog.Exists(ctx)
	if err != nil {
		return o.targetError(ctx, cfg, fmt.Errorf("reach cluster %s: %w", cfg.Target, err))
	}
	if !exists {
		return noStateError{explainMissingState(ctx, state.Dst, cfg)}
	}
	following, stop := context.WithCancel(o.ctx)
	defer func() {
		if err != nil {
			stop()
		}
	}()
	failed := make(chan error, 1)
	o.wg.Go(func() {
		defer stop()
		failed <- state.View.Run(following)
	})
	read := make(chan error, 1)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(o.ctx, cancel)()
	o.wg.Go(func() { read <- state.View.Barrier(ctx) })
	select {
	case err = <-failed:
	case err = <-read:
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", state.StateLog.Topic(), err)
	}
	return nil
}

// SourceTopics returns the source topics that a link copies, by the names of their mirrors.
func (o *Offline) SourceTopics(ctx context.Context, name string) (map[string]string, error) {
	state, err := o.Open(ctx, name)
	if _, missing := errors.AsType[noStateError](err); missing {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	link := o.LinkConfig(name)
	sources := make(map[string]string)
	for src, dst := range state.Claims.Held() {
		if link.TargetTopic(src) == dst {
			sources[dst] = src
		}
	}
	return sources, nil
}

// Links implements api.Backend.
func (o *Offline) Links(context.Context) ([]api.Link, error) {
	var out []api.Link
	for _, l := range o.cfg.Links {
		out = append(out, api.Link{Name: l.Name, Source: l.Source, Target: l.Target, State: api.LinkStateStopped, Seal: "unknown",
			SafeToFailOver: api.SafetyUnknown(), Lanes: api.Counts{ByState: map[string]int{}}, Groups: api.Counts{ByState: map[string]int{}}})
		if a := &out[len(out)-1]; l.Staging() {
			a.Staging = true
			a.SafeToFailOver = api.SafetyNotApplicable()
		}
	}
	return out, nil
}

// Lanes implements api.Backend.
func (o *Offline) Lanes(ctx context.Context, name string) ([]api.Lane, error) {
	state, err := o.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	return storedLanes(state), nil
}

// storedLanes returns the lanes that a link's state topic has, sorted.
func storedLanes(state *State) []api.Lane {
	var out []api.Lane
	for _, id := range state.View.Lanes() {
		if st, ok := state.View.Lane(id); ok {
			out = append(out, api.NewLane(model.LaneStatus{Lane: id, DstTopic: st.Opening.Identity.DstTopic, State: model.StateClosed,
				Term: st.Opening.Term.N, Opening: st.Opening.N, Cursor: st.Cursor, SrcStart: -1, SrcStable: -1, SrcEnd: -1, Readable: -1, DstEnd: -1}))
		}
	}
	for id, next := range state.Repartitioned.Cursors() {
		if ident, ok := state.Repartitioned.Identity(id.Topic); ok {
			out = append(out, api.NewLane(model.LaneStatus{Lane: id, DstTopic: ident.DstTopic, State: model.StateClosed,
				Cursor: model.Cursor{Src: next, Dst: -1}, SrcStart: -1, SrcStable: -1, SrcEnd: -1, Readable: -1, DstEnd: -1}))
		}
	}
	slices.SortFunc(out, func(a, b api.Lane) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return out
}

// Lane implements api.Backend.
func (o *Offline) Lane(ctx context.Context, name, topic string, partition int32) (api.LaneDetail, error) {
	state, err := o.Open(ctx, name)
	if err != nil {
		return api.LaneDetail{}, err
	}
	for _, a := range storedLanes(state) {
		if a.Topic == topic && a.Partition == partition {
			return apiview.LaneDetail(a, state.View), nil
		}
	}
	return api.LaneDetail{}, api.NotFound("", "no lane %s:%s/%d", name, topic, partition)
}

// Gaps implements api.Backend.
func (o *Offline) Gaps(ctx context.Context, name string) ([]api.Gap, error) {
	state, err := o.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	return apiview.Gaps(state.View), nil
}

// Translate implements api.Backend. It extends the stored offset maps with [State.Landed], so that it is exact for every
// record on the target.
func (o *Offline) Translate(ctx context.Context, name string, req api.TranslateRequest) ([]api.Offset, error) {
	state, err := o.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	var committed []apiview.GroupOffset
	if req.OfGroups() {
		if committed, err = o.groupOffsets(ctx, name, state, req); err != nil {
			return nil, err
		}
	}
	landed := make(map[model.Lane]offsetsync.LaneState)
	return apiview.Translate(name, req, committed, func(id model.Lane) (offsetsync.LaneState, bool, error) {
		if st, ok := landed[id]; ok {
			return st, true, nil
		}
		st, ok := state.View.Lane(id)
		if !ok {
			return st, false, nil
		}
		out, err := state.Landed(ctx, map[model.Lane]offsetsync.LaneState{id: st})
		if err != nil {
			return st, false, err
		}
		landed[id] = out[id]
		return out[id], true, nil
	})
}

// Landed extends the lanes' cursors and offset maps by the batches that reached the target after the last stored cursor.
func (s *State) Landed(ctx context.Context, lanes map[model.Lane]offsetsync.LaneState) (map[model.Lane]offsetsync.LaneState, error) {
	out, errs := replicator.Landed(ctx, s.Dst, lanes)
	for id, err := range errs {
		return nil, fmt.Errorf("read the copied records of %s/%d: %w", lanes[id].Opening.Identity.DstTopic, id.Partition, err)
	}
	return out, nil
}

// Order rejects every operator command: only the service that owns a link may act on it.
func (o *Offline) Order(context.Context, string, model.Order) ([]model.OrderStep, error) {
	return nil, api.Refused("start lockstep run, or name the running one with --server", "no service runs here")
}

// Ready implements api.Backend.
func (o *Offline) Ready(context.Context) error { return nil }
