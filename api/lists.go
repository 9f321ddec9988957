package api

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
)

// lanes lists the lanes of a link. The parameters topic and state may be repeated.
func (h *handler) lanes(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	p, bad := pageOf(r)
	order := q.Get("sort")
	if order != "" && order != "name" && order != "worst" {
		bad = BadRequest("name or worst", "sort %q is not allowed", order)
	}
	if bad != nil {
		h.fail(w, r, bad)
		return
	}
	lanes, err := h.backend.Lanes(r.Context(), r.PathValue("link"))
	filter := LaneFilter{Topics: q["topic"], States: q["state"]}
	found := make([]*Lane, 0, len(lanes))
	for i := range lanes {
		if l := &lanes[i]; filter.selects(l) && p.findsPartition(l.Topic, l.Partition, l.TargetTopic) {
			found = append(found, l)
		}
	}
	if order == "worst" {
		slices.SortFunc(found, compareWorst)
	}
	shown, total := pick(p, found, func(**Lane) bool { return true })
	h.answer(w, r, Lanes{Schema: Schema, Lanes: values(shown), Total: total}, err)
}

// topics lists the topics of a link's source. Those that the link skips need all=true, their state or their name.
func (h *handler) topics(w http.ResponseWriter, r *http.Request) {
	p, badPage := pageOf(r)
	all, bad := allParam(r)
	if bad = cmp.Or(bad, badPage); bad != nil {
		h.fail(w, r, bad)
		return
	}
	topics, err := h.backend.Topics(r.Context(), r.PathValue("link"))
	states, out := r.URL.Query()["state"], Topics{Schema: Schema}
	out.Topics, out.Total = pick(p, topics, func(t *Topic) bool {
		selected := slices.Contains(states, t.State) || t.Replication != nil && slices.Contains(states, t.Replication.State) ||
			len(states) == 0 && (all || len(p.topics) > 0 || t.State != TopicSkipped)
		return selected && p.hasTopic(t.Topic) && p.finds(t.Topic, t.TargetTopic)
	})
	h.answer(w, r, out, err)
}

// groups lists the groups of a link. Those that are excluded or have no offsets in its topics need all=true, or their state.
func (h *handler) groups(w http.ResponseWriter, r *http.Request) {
	p, badPage := pageOf(r)
	all, bad := allParam(r)
	if bad = cmp.Or(bad, badPage); bad != nil {
		h.fail(w, r, bad)
		return
	}
	groups, err := h.backend.Groups(r.Context(), r.PathValue("link"))
	groups, out := GroupFilter{States: r.URL.Query()["state"], All: all}.Apply(groups), Groups{Schema: Schema}
	out.Groups, out.Total = pick(p, groups, func(g *Group) bool { return p.hasTopic(g.Topics...) && p.finds(g.Group, g.TargetGroup) })
	h.answer(w, r, out, err)
}

// allParam reads all=true or false; without it, it is false.
func allParam(r *http.Request) (bool, *Error) {
	text := r.URL.Query().Get("all")
	all, err := strconv.ParseBool(cmp.Or(text, "false"))
	if err != nil {
		return false, BadRequest("true or false", "all %q is not allowed", text)
	}
	return all, nil
}

func (h *handler) group(w http.ResponseWriter, r *http.Request, p page) {
	d, err := h.backend.Group(r.Context(), r.PathValue("link"), groupOf(r))
	out := GroupAnswer{Schema: Schema, Group: d}
	out.Group.Positions, out.Total = pick(p, d.Positions, func(x *GroupPosition) bool { return p.findsPartition(x.Topic, x.Partition, x.TargetTopic) })
	h.answer(w, r, out, err)
}

// groupOf returns the group of a request. The parameter name overrides the path, in which a browser cannot send "." or "..".
func groupOf(r *http.Request) string { return cmp.Or(r.URL.Query().Get("name"), r.PathValue("group")) }

func (h *handler) gaps(w http.ResponseWriter, r *http.Request, p page) {
	gaps, err := h.backend.Gaps(r.Context(), r.PathValue("link"))
	out := Gaps{Schema: Schema}
	out.Gaps, out.Total = pick(p, gaps, func(g *Gap) bool { return p.hasTopic(g.Topic) && p.findsPartition(g.Topic, g.Partition, "") })
	h.answer(w, r, out, err)
}

type differencesHandler struct {
	*handler
	reader DifferenceReader
}

func (h differencesHandler) list(w http.ResponseWriter, r *http.Request, p page) {
	out, err := h.reader.Differences(r.Context(), r.PathValue("link"))
	out.Schema = Schema
	out.Differences, out.Total = pick(p, out.Differences, func(d *RecordDifference) bool {
		return p.hasTopic(d.Topic) && p.findsPartition(d.Topic, d.Partition, "")
	})
	h.answer(w, r, out, err)
}
