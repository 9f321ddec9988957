package api

import (
	"context"
	"net/http"
	"time"
)

// TrafficInterval is the time that one entry of a TrafficHistory covers.
const TrafficInterval = time.Minute

// TrafficHistory is the response of GET …/traffic.
type TrafficHistory struct {
	Schema          int     `json:"schema"`
	IntervalSeconds float64 `json:"interval_seconds"`
	// Traffic is oldest first. Each entry has the mean rates and the highest known lag of the interval that starts at its time.
	Traffic []Traffic `json:"traffic"`
}

// TrafficReader is a Backend that serves …/traffic.
type TrafficReader interface {
	Traffic(ctx context.Context, link string) ([]Traffic, error)
}

func (h *handler) traffic(reader TrafficReader) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		traffic, err := reader.Traffic(r.Context(), r.PathValue("link"))
		h.answer(w, r, TrafficHistory{Schema: Schema, IntervalSeconds: TrafficInterval.Seconds(), Traffic: full(traffic)}, err)
	}
}
