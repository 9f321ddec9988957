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

// Groups shows the groups as the source showed them last: their positions are in the state topic, and what the target
// holds of them is asked for.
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
	cfg := o.LinkConfig(name)
	filter, err := cfg.Groups.Filter()
	if err != nil {
		return v, err
	}
	v.Pass, err = state.previewGroupSync(ctx, name, filter)
	return v, err
}

// LinkConfig returns the configuration of a link that was opened.
func (o *Offline) LinkConfig(name string) config.Link {
	cfg, _ := o.cfg.Link(name)
	return cfg
}

// previewGroupSync plans with the positions that the source showed last. Nothing is written, and nobody will: what would be is
// told as such.
func (s *State) previewGroupSync(ctx context.Context, name string, filter checkpoint.Filter) (checkpoint.Pass, error) {
	bases := s.Bases.All()
	lanes, err := s.landedLanes(ctx, name, bases)
	if err != nil {
		return checkpoint.Pass{}, err
	}
	in := checkpoint.Input{Now: time.Now(), Source: checkpoint.LastSource(bases, nil), Lanes: lanes, Bases: bases,
		Rules: checkpoint.Rules{Link: name, Sync: true, MaxRewind: 1 << 62, DstGroup: filter.Target}}
	var names []string
	for group := range bases {
		names = append(names, filter.Target(group))
	}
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

// landedLanes are the lanes that groups have positions in, with everything that landed on the target.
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

// OffsetsNow asks the target where groups stand. known are the groups that there are, by their names on the source.
func OffsetsNow(ctx context.Context, link string, c *kafka.Cluster, req api.TranslateRequest, known []string, rename func(string) string,
	view *offsetsync.View) ([]apiview.GroupOffset, error) {
	names := apiview.WantedGroups(req, known)
	renamed := xslices.Map(names, rename)
	at := time.Now()
	return apiview.OffsetsOfCluster(link, checkpoint.Reread(ctx, c, renamed), req, names, rename, apiview.LinkKeys(view, req.Reverse), at)
}

// groupOffsets tells where groups stand: on the target as it is now, on the source too if it answers, and else as the state
// topic was told last.
func (o *Offline) groupOffsets(ctx context.Context, name string, state *State, req api.TranslateRequest) ([]apiview.GroupOffset, error) {
	cfg := o.LinkConfig(name)
	filter, err := cfg.Groups.Filter()
	if err != nil {
		return nil, err
	}
	bases := state.Bases.All()
	known := slices.Collect(maps.Keys(bases))
	if req.Reverse {
		return OffsetsNow(ctx, name, state.Dst, req, known, filter.Target, state.View)
	}
	if src := o.reachableSource(ctx, cfg.Source); src != nil {
		names, at := apiview.WantedGroups(req, known), time.Now()
		p, err := checkpoint.Resumable(ctx, src, checkpoint.Reread(ctx, src, names), checkpoint.ResumeOptions{Filter: filter, Bases: bases,
			Lanes: checkpoint.StoredLanes(state.View), Selects: func(topic string) bool { ok, _ := cfg.Selects(topic); return ok }})
		if err != nil {
			return nil, err
		}
		return apiview.OffsetsOfCluster(name, p, req, names, filter.Target, apiview.LinkKeys(state.View, false), at)
	}
	return apiview.OffsetsOfBases(name, bases, req, filter.Target)
}

// sourceTimeout is how long a source may take to say that it is there.
const sourceTimeout = 5 * time.Second

// reachableSource returns the clients of a source, nil when it does not answer.
func (o *Offline) reachableSource(ctx context.Context, cluster string) *kafka.Cluster {
	src, err := o.clusters.Named(cluster)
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
