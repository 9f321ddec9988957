package apiview

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// LaneReader returns a lane's stored state, or false if there is none.
type LaneReader func(model.Lane) (offsetsync.LaneState, bool, error)

// Translate translates the request's offsets, then the given committed offsets of groups, with the lanes' offset maps.
func Translate(link string, req api.TranslateRequest, stands []GroupOffset, lane LaneReader) ([]api.Offset, error) {
	out := make([]api.Offset, 0, len(req.Offsets)+len(stands))
	for _, p := range req.Offsets {
		st, ok, err := lane(model.Lane{Link: link, Topic: p.Topic, Partition: p.Partition})
		if err != nil {
			return nil, err
		}
		out = append(out, translated(link, p, req.Reverse, st, ok))
	}
	for _, s := range stands {
		o, err := s.translated(link, req.Reverse, lane)
		if err != nil {
			return nil, err
		}
		out = append(out, o)
	}
	return out, nil
}

func translated(link string, p api.Position, reverse bool, st offsetsync.LaneState, known bool) api.Offset {
	o := api.Offset{Link: link, Topic: p.Topic, Partition: p.Partition, State: api.OffsetUnknown}
	asked, answer := &o.SourceOffset, &o.TargetOffset
	if reverse {
		asked, answer = answer, asked
	}
	*asked = &p.Offset
	if !known || st.Fault != nil {
		return o
	}
	o.TargetTopic = st.Opening.Identity.DstTopic
	t := st.Map.Translate(p.Offset)
	if reverse {
		t = st.Map.Invert(p.Offset)
	}
	*answer, o.State = &t.Offset, t.Kind.String()
	switch t.Kind {
	case offsetsync.BeforeStart:
		o.Unmapped = st.Map.Unmapped(t)
		if !o.Unmapped {
			o.NeverCopied = t.Off
		}
	case offsetsync.Ahead:
		o.Ahead = t.Off
	case offsetsync.Exact, offsetsync.Hole:
	}
	return o
}

// GroupOffset is a committed offset of a group on the cluster from which it is translated.
type GroupOffset struct {
	group, dstGroup string
	key             checkpoint.Key // by the source's topic name, also in reverse, unless the topic is not the link's
	next            int64          // the committed offset; -1 if it could not be read
	copied          bool           // the topic is one of the link's
	from            string         // one of the api.From… constants
	at              time.Time
	inverse         *checkpoint.Lane // set where the topic is an opposite link's mirror
}

// LaneKeys maps a link's partitions from their names on the cluster whose offsets are translated to their names on the source.
type LaneKeys map[checkpoint.Key]checkpoint.Key

// LinkKeys returns the partitions that the state topic knows.
func LinkKeys(view *offsetsync.View, reverse bool) LaneKeys {
	out := make(LaneKeys)
	for _, id := range view.Lanes() {
		src := checkpoint.Key{Topic: id.Topic, Partition: id.Partition}
		asked := src
		if st, ok := view.Lane(id); reverse && ok {
			asked.Topic = st.Opening.Identity.DstTopic
		}
		out[asked] = src
	}
	return out
}

// OffsetsOfPass returns the requested groups' committed offsets on the source, as of a pass of group sync.
func OffsetsOfPass(link string, p checkpoint.Pass, req api.TranslateRequest) ([]GroupOffset, error) {
	if p.At.IsZero() {
		return nil, notYetLooked(p.Err)
	}
	rows := xslices.Group(p.Rows, func(r checkpoint.Row) string { return r.Group })
	names := WantedGroups(req, slices.Collect(maps.Keys(rows)))
	var out []GroupOffset
	for _, name := range names {
		rs, known := rows[name]
		if !known {
			return nil, noGroup(link, name)
		}
		at := p.At
		if stale, ok := p.Stale[name]; ok {
			at = stale
		}
		out = append(out, offsetsOfRows(rs, p.Lanes, at)...)
		if !req.AllGroups {
			out = append(out, elsewhere(name, rs, p.Groups[name].Offsets, at)...)
		}
	}
	return sorted(out), nil
}

func offsetsOfRows(rows []checkpoint.Row, lanes map[checkpoint.Key]checkpoint.Lane, at time.Time) (out []GroupOffset) {
	for _, r := range rows {
		if r.Key != (checkpoint.Key{}) && (r.Source >= 0 || r.State == checkpoint.StateUnstable) {
			s := GroupOffset{group: r.Group, dstGroup: r.DstGroup, key: r.Key, next: r.ResumeAt(), copied: true, from: api.FromService, at: at}
			if lane := lanes[r.Key]; lane.Inverse != nil && lane.Map != nil && lane.Held == "" {
				s.inverse = &lane
			}
			out = append(out, s)
		}
	}
	return out
}

// elsewhere returns a group's committed offsets in topics that the link does not copy.
func elsewhere(group string, rows []checkpoint.Row, offsets map[checkpoint.Key]checkpoint.Committed, at time.Time) (out []GroupOffset) {
	have := xslices.Set(rows, func(r checkpoint.Row) checkpoint.Key { return r.Key })
	for k, c := range offsets {
		if !have[k] {
			out = append(out, GroupOffset{group, rows[0].DstGroup, k, c.Offset, false, api.FromService, at, nil})
		}
	}
	return out
}

// OffsetsOfCluster returns the committed offsets in p, which was just read from a cluster. names are the groups' names on the
// source, and rename gives their names on the target.
func OffsetsOfCluster(link string, p checkpoint.Picture, req api.TranslateRequest, names []string, rename func(string) string, lanes LaneKeys, at time.Time) ([]GroupOffset, error) {
	var out []GroupOffset
	for _, name := range names {
		there := name
		if req.Reverse {
			there = rename(name)
		}
		if err := p.Failed[there]; err != nil {
			return nil, fmt.Errorf("read the committed offsets of group %q: %w", there, err)
		}
		g, known := p.Groups[there]
		switch {
		case !known && !req.AllGroups && req.Reverse:
			return nil, api.NotFound("lockstep groups show shows the group's state", "group %q has no committed offsets on the target of link %q", there, link)
		case !known && !req.AllGroups:
			return nil, noGroup(link, name)
		}
		s := GroupOffset{group: name, dstGroup: rename(name), from: api.FromCluster, at: at}
		for k, c := range g.Offsets {
			s.key, s.copied, s.next = lanes.of(k), lanes.has(k), c.Offset
			if s.copied || !req.AllGroups {
				out = append(out, s)
			}
		}
		for k := range g.Unstable {
			s.key, s.copied, s.next = lanes.of(k), lanes.has(k), -1
			if s.copied {
				out = append(out, s)
			}
		}
	}
	return sorted(out), nil
}

func (l LaneKeys) has(k checkpoint.Key) bool { _, ok := l[k]; return ok }

func (l LaneKeys) of(k checkpoint.Key) checkpoint.Key {
	if src, ok := l[k]; ok {
		return src
	}
	return k
}

// OffsetsOfBases returns the source offsets from which the requested groups' last commits on the target were translated.
func OffsetsOfBases(link string, all map[string]map[checkpoint.Key]checkpoint.Base, req api.TranslateRequest, rename func(string) string) ([]GroupOffset, error) {
	var out []GroupOffset
	for _, name := range WantedGroups(req, slices.Collect(maps.Keys(all))) {
		bases, known := all[name]
		if !known {
			return nil, noGroup(link, name)
		}
		for k, b := range bases {
			out = append(out, GroupOffset{name, rename(name), k, b.Source, true, api.FromStateTopic, b.At, nil})
		}
	}
	return sorted(out), nil
}

// WantedGroups returns the requested groups, sorted and without duplicates. all lists every known group.
func WantedGroups(req api.TranslateRequest, all []string) []string {
	names := slices.Clone(req.Groups)
	if req.AllGroups {
		names = all
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func sorted(ss []GroupOffset) []GroupOffset {
	slices.SortFunc(ss, func(a, b GroupOffset) int {
		return cmp.Or(cmp.Compare(a.group, b.group), cmp.Compare(a.key.Topic, b.key.Topic), cmp.Compare(a.key.Partition, b.key.Partition))
	})
	return ss
}

func notYetLooked(why error) error {
	msg := "the groups have not been read yet"
	if why != nil {
		msg += ": " + why.Error()
	}
	return &api.Error{Status: 503, Code: api.CodeNotReady, Message: msg, Hint: "wait, or see lockstep status"}
}

// translated translates the committed offset with its lane's offset map.
func (s GroupOffset) translated(link string, reverse bool, lane LaneReader) (api.Offset, error) {
	p := api.Position{Topic: s.key.Topic, Partition: s.key.Partition, Offset: s.next}
	var st offsetsync.LaneState
	var known bool
	if s.inverse != nil {
		st.Map = s.inverse.Map
		st.Opening.Identity.DstTopic = s.inverse.DstTopic
		known = s.next >= 0
	} else if s.copied && s.next >= 0 {
		var err error
		if st, known, err = lane(model.Lane{Link: link, Topic: p.Topic, Partition: p.Partition}); err != nil {
			return api.Offset{}, err
		}
	}
	o := translated(link, p, reverse, st, known)
	if !s.copied {
		o.State = api.OffsetNotCopied
	}
	if s.next < 0 {
		o.SourceOffset, o.TargetOffset = nil, nil
	}
	at := s.at.UTC()
	o.Group = s.group
	o.TargetGroup = s.dstGroup
	o.PositionFrom = s.from
	o.AsOf = &at
	return o, nil
}
