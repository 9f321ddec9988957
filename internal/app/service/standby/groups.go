package standby

import (
	"context"
	"maps"
	"slices"
	"time"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/app/service/apiview"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// Groups returns a link's groups, with the source's committed offsets as last stored in the state topic, and the target's
// current ones.
func (o *Offline) Groups(ctx context.Context, name string) ([]api.Group, error) {
	v, err := o.groupView(ctx, name)
	return v.All(), err
}

// Group implements api.GroupReader.
func (o *Offline) Group(ctx context.Context, name, group string) (api.GroupDetail, error) {
	v, err := o.groupView(ctx, name)
	if err != nil {
		return api.GroupDetail{}, err
	}
	return v.One(group)
}

// GroupHistory implements api.GroupReader.
func (o *Offline) GroupHistory(ctx context.Context, name, group string) ([]api.GroupMoment, error) {
	state, err := o.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	return apiview.GroupHistory(state.History, name, group)
}

func (o *Offline) groupView(ctx context.Context, name string) (apiview.Groups, error) {
	v := apiview.Groups{Link: name, Now: time.Now()}
	state, err := o.Open(ctx, name)
	if err != nil {
		return v, err
	}
	filter, err := o.LinkConfig(name).Groups.Filter()
	if err != nil {
		return v, err
	}
	v.Pass, err = state.previewGroupSync(ctx, name, filter)
	return v, err
}

// LinkConfig returns the configuration of a link; the zero value for an unknown name.
func (o *Offline) LinkConfig(name string) config.Link {
	cfg, _ := o.cfg.Link(name)
	return cfg
}

// previewGroupSync plans one pass of group sync from the last stored source offsets. It commits nothing, and pending rows say
// that no service will.
func (s *State) previewGroupSync(ctx context.Context, name string, filter checkpoint.Filter) (checkpoint.Pass, error) {
	bases := s.Bases.All()
	lanes, err := s.landedLanes(ctx, name, bases)
	if err != nil {
		return checkpoint.Pass{}, err
	}
	in := checkpoint.Input{Now: time.Now(), Source: checkpoint.LastSource(bases, nil), Lanes: lanes, Bases: bases,
		Rules: checkpoint.Rules{Link: name, Sync: true, MaxRewind: 1 << 62, DstGroup: filter.Target}}
	names := xslices.Map(slices.Collect(maps.Keys(bases)), filter.Target)
	in.Target = checkpoint.Reread(ctx, s.Dst, names)
	rows := checkpoint.Plan(in)
	for i := range rows {
		checkpoint.Doubt(&rows[i], bases[rows[i].Group][rows[i].Key].Suspect)
		if rows[i].Write && rows[i].State == checkpoint.StatePending {
			rows[i].Detail = "no service is running to commit the offset"
		}
	}
	return checkpoint.Pass{At: lastWritten(bases), Groups: in.Source.Groups, Target: in.Target.Groups, Rows: rows, Lanes: lanes}, ctx.Err()
}

func lastWritten(bases map[string]map[checkpoint.Key]checkpoint.Base) (at time.Time) {
	for _, byPartition := range bases {
		for _, b := range byPartition {
			if b.At.After(at) {
				at = b.At
			}
		}
	}
	return at
}

// landedLanes returns the lanes in which groups have synced offsets, with offset maps that cover every copied record; see
// [State.Landed].
func (s *State) landedLanes(ctx context.Context, name string, bases map[string]map[checkpoint.Key]checkpoint.Base) (map[checkpoint.Key]checkpoint.Lane, error) {
	stored := make(map[model.Lane]offsetsync.LaneState)
	for _, byPartition := range bases {
		for k := range byPartition {
			id := model.Lane{Link: name, Topic: k.Topic, Partition: k.Partition}
			if st, ok := s.View.Lane(id); ok {
				stored[id] = st
			}
		}
	}
	landed, err := s.Landed(ctx, stored)
	lanes := make(map[checkpoint.Key]checkpoint.Lane, len(landed))
	for id, st := range landed {
		lanes[checkpoint.Key{Topic: id.Topic, Partition: id.Partition}] = offlineLane(st)
	}
	return lanes, err
}

func offlineLane(st offsetsync.LaneState) checkpoint.Lane {
	lane := checkpoint.Lane{DstTopic: st.Opening.Identity.DstTopic, Map: st.Map, Opening: st.Opening.N, SrcStart: -1, SrcEnd: -1, DstStart: -1, DstEnd: -1, Readable: -1}
	if st.Fault != nil {
		lane.Held = model.ReasonPlanLost
	}
	return lane
}

// OffsetsNow fetches the current committed offsets of the requested groups from c. known lists the link's groups by their
// source names, and rename gives their names on c.
func OffsetsNow(ctx context.Context, link string, c *kafka.Cluster, req api.TranslateRequest, known []string, rename func(string) string,
	view *offsetsync.View) ([]apiview.GroupOffset, error) {
	names := apiview.WantedGroups(req, known)
	renamed := xslices.Map(names, rename)
	at := time.Now()
	return apiview.OffsetsOfCluster(link, checkpoint.Reread(ctx, c, renamed), req, names, rename, apiview.LinkKeys(view, req.Reverse), at)
}

// groupOffsets returns the committed offsets to translate: the target's for a reverse request, otherwise the source's. If the
// source is unreachable, it returns those last stored in the state topic.
func (o *Offline) groupOffsets(ctx context.Context, name string, state *State, req api.TranslateRequest) ([]apiview.GroupOffset, error) {
	cfg := o.LinkConfig(name)
	filter, err := cfg.SyncFilter()
	if err != nil {
		return nil, err
	}
	bases := state.Bases.All()
	known := slices.Collect(maps.Keys(bases))
	if req.Reverse {
		return OffsetsNow(ctx, name, state.Dst, req, known, filter.Target, state.View)
	}
	if src := o.reachableSource(ctx, cfg); src != nil {
		names := apiview.WantedGroups(req, known)
		at := time.Now()
		p, err := checkpoint.Resumable(ctx, src, checkpoint.Reread(ctx, src, names), checkpoint.ResumeOptions{Filter: filter, Bases: bases,
			Lanes: checkpoint.StoredLanes(state.View), Selects: func(topic string) bool { ok, _ := cfg.Selects(topic); return ok }})
		if err != nil {
			return nil, err
		}
		return apiview.OffsetsOfCluster(name, p, req, names, filter.Target, apiview.LinkKeys(state.View, false), at)
	}
	return apiview.OffsetsOfBases(name, bases, req, filter.Target)
}

// sourceTimeout bounds the check that a source is reachable.
const sourceTimeout = 5 * time.Second

// reachableSource returns the clients of a link's source, or nil if it does not respond.
func (o *Offline) reachableSource(ctx context.Context, link config.Link) *kafka.Cluster {
	src, err := o.clusters.Source(link)
	if err != nil {
		o.log.Warn("cannot query the source", "error", err)
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sourceTimeout)
	defer cancel()
	if _, err := src.ID(ctx); err != nil {
		return nil
	}
	return src
}
