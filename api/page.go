package api

import (
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// maxLimit is the largest page that can be asked for. Without a limit, a list is complete.
const maxLimit = 10_000

// page is the part of a list that a request asks for with q, topic, offset and limit.
type page struct {
	search        string // in lower case
	topics        []string
	offset, limit int
}

func pageOf(r *http.Request) (page, *Error) {
	q := r.URL.Query()
	p := page{search: strings.ToLower(q.Get("q")), topics: q["topic"], limit: math.MaxInt32}
	var err error
	if text := q.Get("offset"); q.Has("offset") {
		p.offset, err = strconv.Atoi(text)
		if err != nil || p.offset < 0 {
			return p, BadRequest("an offset is a number, 0 or greater", "offset %q is not allowed", text)
		}
	}
	if text := q.Get("limit"); q.Has("limit") {
		p.limit, err = strconv.Atoi(text)
		if err != nil || p.limit < 1 || p.limit > maxLimit {
			return p, BadRequest("a limit is a number from 1 to "+strconv.Itoa(maxLimit)+"; omit it for the entire list", "limit %q is not allowed", text)
		}
	}
	return p, nil
}

// paged serves a list with the page that the request asks for.
func (h *handler) paged(serve func(http.ResponseWriter, *http.Request, page)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		p, bad := pageOf(r)
		if bad != nil {
			h.fail(w, r, bad)
			return
		}
		serve(w, r, p)
	}
}

// finds reports whether one of the names contains the search text, in any case.
func (p page) finds(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return p.search == "" || strings.Contains(strings.ToLower(name), p.search) })
}

// hasTopic reports whether the request names one of the topics, or none at all.
func (p page) hasTopic(topics ...string) bool {
	return len(p.topics) == 0 || slices.ContainsFunc(topics, func(t string) bool { return slices.Contains(p.topics, t) })
}

// findsPartition is finds for "topic/partition" and the topic's name on the target.
func (p page) findsPartition(topic string, partition int32, target string) bool {
	return p.search == "" || p.finds(topic+"/"+strconv.Itoa(int(partition)), target)
}

// pick returns a page of the items that keep accepts, and how many it accepts in all. It leaves items unchanged.
func pick[T any](p page, items []T, keep func(*T) bool) (shown []T, total int) {
	shown = []T{}
	for i := range items {
		if !keep(&items[i]) {
			continue
		}
		if total >= p.offset && len(shown) < p.limit {
			shown = append(shown, items[i])
		}
		total++
	}
	return shown, total
}
