package replicator

import (
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/internal/base/finding"
	"lockstep/internal/model"
	"lockstep/internal/rules"
)

// Metrics are the counters of all links of a process.
type Metrics struct {
	delay      *prometheus.HistogramVec
	gapRecords *prometheus.CounterVec
	foreign    *prometheus.CounterVec
	throttle   *prometheus.CounterVec
	lastSave   *prometheus.GaugeVec
	sourceGone *prometheus.CounterVec

	truncations, orphans *prometheus.CounterVec
	openTxn              *prometheus.GaugeVec
	rebuilt              *prometheus.CounterVec
}

// NewMetrics registers the counters.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	m := &Metrics{
		delay: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "lockstep_copy_delay_seconds", Help: "Time from a batch's fetch response to the target's acknowledgement.",
			Buckets: prometheus.ExponentialBuckets(0.0005, 2, 18),
		}, []string{"link"}),
		gapRecords: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "lockstep_gap_records_total", Help: "Source offsets that could not be copied; lockstep gaps lists the ranges.",
		}, []string{"link"}),
		foreign: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "lockstep_foreign_writer_total", Help: "Records that another producer wrote into a mirror topic.",
		}, []string{"link", "topic"}),
		throttle: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "lockstep_throttle_seconds_total", Help: "Throttle time imposed by brokers' quotas.",
		}, []string{"link", "side"}),
		lastSave: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "lockstep_state_saved_timestamp_seconds", Help: "When cursors were last stored in the state topic.",
		}, []string{"link"}),
		sourceGone: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "lockstep_source_topics_gone_total", Help: "Source topics that were copied and are gone; their copies stay.",
		}, []string{"link"}),
		truncations: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "lockstep_source_truncations_total", Help: "Times that a source log was truncated below the offset already copied.",
		}, []string{"link"}),
		orphans: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "lockstep_orphaned_records_total", Help: "Records on the target that truncated source logs do not have any more; lockstep gaps lists the ranges.",
		}, []string{"link"}),
		openTxn: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "lockstep_open_transaction_seconds", Help: "Age of the oldest open transaction that holds a source partition's stable offset.",
		}, []string{"link"}),
		rebuilt: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "lockstep_fetch_clients_rebuilt_total", Help: "Times that a stalled fetch client was replaced.",
		}, []string{"link"}),
	}
	reg.MustRegister(m.delay, m.gapRecords, m.foreign, m.throttle, m.lastSave, m.sourceGone, m.truncations, m.orphans, m.openTxn, m.rebuilt)
	return m
}

// Forget drops the series of a link that does not run any more.
func (m *Metrics) Forget(link string) {
	of := prometheus.Labels{"link": link}
	m.delay.DeletePartialMatch(of)
	m.gapRecords.DeletePartialMatch(of)
	m.foreign.DeletePartialMatch(of)
	m.throttle.DeletePartialMatch(of)
	m.lastSave.DeletePartialMatch(of)
	m.sourceGone.DeletePartialMatch(of)
	m.truncations.DeletePartialMatch(of)
	m.orphans.DeletePartialMatch(of)
	m.openTxn.DeletePartialMatch(of)
	m.rebuilt.DeletePartialMatch(of)
}

// Collector computes the lanes' metrics at each scrape, so that they cost the copy path nothing.
type Collector struct {
	links   func() []LinkStatus
	perLane bool
	descs   map[string]*prometheus.Desc
}

// laneMetric is one per-lane metric.
type laneMetric struct {
	name, help         string
	kind               prometheus.ValueType
	value              func(*model.LaneStatus) float64
	needsSourceOffsets bool // the value has no meaning until the source has reported its high watermark
}

func laneMetrics() []laneMetric {
	g, c := prometheus.GaugeValue, prometheus.CounterValue
	return []laneMetric{
		{"lockstep_lane_source_start_offset", "Start of the source log.", g, func(s *model.LaneStatus) float64 { return float64(s.SrcStart) }, true},
		{"lockstep_lane_source_stable_offset", "Last stable offset of the source.", g, func(s *model.LaneStatus) float64 { return float64(s.SrcStable) }, true},
		{"lockstep_lane_source_end_offset", "End of the source log.", g, func(s *model.LaneStatus) float64 { return float64(s.SrcEnd) }, true},
		{"lockstep_lane_target_end_offset", "End of the target log as far as this process wrote it.", g, func(s *model.LaneStatus) float64 { return float64(s.DstEnd) }, true},
		{"lockstep_lane_lag_records", "Source offsets that are readable and not copied yet.", g, func(s *model.LaneStatus) float64 { return knownLag(s, float64(s.LagRecords())) }, true},
		{"lockstep_lane_lag_seconds", "How long the oldest record that is not copied yet has been readable.", g, func(s *model.LaneStatus) float64 { return knownLag(s, s.LagSeconds) }, true},
		{"lockstep_copied_records_total", "Records copied by this process.", c, func(s *model.LaneStatus) float64 { return float64(s.Records) }, false},
		{"lockstep_copied_bytes_total", "Bytes of batches, as sent, copied by this process.", c, func(s *model.LaneStatus) float64 { return float64(s.Bytes) }, false},
	}
}

// knownLag returns -1, which gives no series, for a lane whose lag is not known, or that was failed over.
func knownLag(s *model.LaneStatus, lag float64) float64 {
	if s.Reason.HidesLag() || s.Reason == model.ReasonFailedOver {
		return -1
	}
	return lag
}

// NewCollector returns a collector that calls links at each scrape. perLane adds topic and partition labels. Without it, a
// link's values are summed, except for the lag in seconds, which is their maximum.
func NewCollector(perLane bool, links func() []LinkStatus) *Collector {
	c := &Collector{links: links, perLane: perLane, descs: make(map[string]*prometheus.Desc)}
	labels := []string{"link"}
	if perLane {
		labels = append(labels, "topic", "partition")
	}
	for _, f := range laneMetrics() {
		c.descs[f.name] = prometheus.NewDesc(f.name, f.help, labels, nil)
	}
	c.descs[stateMetric] = prometheus.NewDesc(stateMetric, "Lanes by state.", []string{"link", "state", "reason"}, nil)
	c.descs[heldMetric] = prometheus.NewDesc(heldMetric, "1 while the whole link is stalled, with the reason.", []string{"link", "reason"}, nil)
	c.descs[unsealedMetric] = prometheus.NewDesc(unsealedMetric, "Lanes whose older term could not be fenced yet.", []string{"link"}, nil)
	c.descs[unknownMetric] = prometheus.NewDesc(unknownMetric, "Lanes whose lag is not known. Sums exclude them.", []string{"link"}, nil)
	c.descs[formMetric] = prometheus.NewDesc(formMetric, "Batches acknowledged, by the form they were sent in.", []string{"link", "form"}, nil)
	c.descs[roundTripMetric] = prometheus.NewDesc(roundTripMetric, "Network round trip to the farthest broker of the source or the target.", []string{"link", "side"}, nil)
	c.descs[bottleneckMetric] = prometheus.NewDesc(bottleneckMetric, "Lanes that are behind, by the limit they meet.", []string{"link", "limit"}, nil)
	c.descs[ruledMetric] = prometheus.NewDesc(ruledMetric, "Records that rules filtered, did not sample, turned into tombstones, or dropped as unreadable.", []string{"link", "topic", "outcome"}, nil)
	c.descs[entryMetric] = prometheus.NewDesc(entryMetric, "Kept records with a value that an entry of their rule was not written for.", []string{"link", "topic", "entry", "outcome"}, nil)
	c.descs[maskMetric] = prometheus.NewDesc(maskMetric, "Kept records, by whether a mask found its field.", []string{"link", "topic", "mask", "outcome"}, nil)
	return c
}

const (
	ruledMetric = "lockstep_rule_records_total"
	entryMetric = "lockstep_rule_entry_records_total"
	maskMetric  = "lockstep_mask_records_total"

	stateMetric = "lockstep_lane_state"
	formMetric  = "lockstep_batches_total"

	heldMetric = "lockstep_link_held"

	unsealedMetric = "lockstep_lanes_unsealed"

	unknownMetric = "lockstep_lanes_lag_unknown"

	roundTripMetric  = "lockstep_round_trip_seconds"
	bottleneckMetric = "lockstep_lanes_limited"
)

// Describe implements prometheus.Collector.
func (c *Collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range c.descs {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c *Collector) Collect(ch chan<- prometheus.Metric) {
	for _, s := range c.links() {
		c.lanes(ch, s)
		c.states(ch, s)
		c.linkStall(ch, s)
		c.roundTrip(ch, s.Link, "source", s.SourceRoundTrip)
		c.roundTrip(ch, s.Link, "target", s.TargetRoundTrip)
		c.bottlenecks(ch, s)
		c.ruleCounts(ch, s)
		for form, n := range s.Batches {
			ch <- prometheus.MustNewConstMetric(c.descs[formMetric], prometheus.CounterValue, float64(n), s.Link, form)
		}
	}
}

func (c *Collector) states(ch chan<- prometheus.Metric, s LinkStatus) {
	type key struct {
		state  model.State
		reason model.Reason
	}
	n := make(map[key]int)
	unsealed, unknown := 0, 0
	for i := range s.Lanes {
		n[key{s.Lanes[i].State, s.Lanes[i].Reason}]++
		if s.Lanes[i].Reason == model.ReasonUnsealed {
			unsealed++
		}
		if (s.Lanes[i].SrcEnd < 0 || s.Lanes[i].Reason.HidesLag()) && s.Lanes[i].State != model.StateClosed && s.Lanes[i].State != model.StateFinished &&
			s.Lanes[i].Reason != model.ReasonFailedOver {
			unknown++
		}
	}
	ch <- prometheus.MustNewConstMetric(c.descs[unknownMetric], prometheus.GaugeValue, float64(unknown), s.Link)
	ch <- prometheus.MustNewConstMetric(c.descs[unsealedMetric], prometheus.GaugeValue, float64(unsealed), s.Link)
	for k, v := range n {
		ch <- prometheus.MustNewConstMetric(c.descs[stateMetric], prometheus.GaugeValue, float64(v), s.Link, string(k.state), string(k.reason))
	}
}

// linkStall exports why a whole link is stalled. No lane's metric shows that for a link that has no lanes yet.
func (c *Collector) linkStall(ch chan<- prometheus.Metric, s LinkStatus) {
	held := func(v float64, reason string) {
		ch <- prometheus.MustNewConstMetric(c.descs[heldMetric], prometheus.GaugeValue, v, s.Link, reason)
	}
	if s.Uncopied {
		held(1, finding.NotCopying.Name)
	}
	if s.Reason != model.ReasonNone {
		held(1, string(s.Reason))
	} else if !s.Uncopied {
		held(0, "")
	}
}

// roundTrip exports no series for a round trip that is unknown.
func (c *Collector) roundTrip(ch chan<- prometheus.Metric, link, side string, d time.Duration) {
	if d > 0 {
		ch <- prometheus.MustNewConstMetric(c.descs[roundTripMetric], prometheus.GaugeValue, d.Seconds(), link, side)
	}
}

// bottlenecks exports a series for each limit that at least one lane meets.
func (c *Collector) bottlenecks(ch chan<- prometheus.Metric, s LinkStatus) {
	lanes := make(map[model.Limit]int)
	for i := range s.Lanes {
		if limit := s.Lanes[i].Bottleneck.Limit; limit != "" {
			lanes[limit]++
		}
	}
	for limit, n := range lanes {
		ch <- prometheus.MustNewConstMetric(c.descs[bottleneckMetric], prometheus.GaugeValue, float64(n), s.Link, string(limit))
	}
}

// ruleCounts exports the outcomes and the masks' matches of each topic that has rules.
func (c *Collector) ruleCounts(ch chan<- prometheus.Metric, s LinkStatus) {
	for _, n := range model.RulesByTopic(s.Lanes) {
		for _, m := range n.Masks {
			m.Mask = asLabel(m.Mask)
			ch <- prometheus.MustNewConstMetric(c.descs[maskMetric], prometheus.CounterValue, float64(m.Matched), s.Link, n.Topic, m.Mask, "matched")
			ch <- prometheus.MustNewConstMetric(c.descs[maskMetric], prometheus.CounterValue, float64(m.Checked-m.Matched), s.Link, n.Topic, m.Mask, "unmatched")
		}
		for _, e := range n.Entries {
			ch <- prometheus.MustNewConstMetric(c.descs[entryMetric], prometheus.CounterValue, float64(e.OtherShape), s.Link, n.Topic, asLabel(e.Entry), "other_shape")
			ch <- prometheus.MustNewConstMetric(c.descs[entryMetric], prometheus.CounterValue, float64(e.Unread), s.Link, n.Topic, asLabel(e.Entry), "unread")
		}
		for outcome, v := range map[rules.Outcome]int64{rules.Filtered: n.Filtered, rules.NotSampled: n.NotSampled, rules.Tombstoned: n.Tombstoned, rules.Dropped: n.Dropped} {
			ch <- prometheus.MustNewConstMetric(c.descs[ruledMetric], prometheus.CounterValue, float64(v), s.Link, n.Topic, outcome.String())
		}
	}
}

// asLabel quotes a field path that is not valid UTF-8, which Prometheus would reject as a label value.
func asLabel(path string) string {
	if utf8.ValidString(path) {
		return path
	}
	return strconv.Quote(path)
}

func (c *Collector) lanes(ch chan<- prometheus.Metric, s LinkStatus) {
	for _, f := range laneMetrics() {
		sum, known := s.Removed[f.name], false
		for i := range s.Lanes {
			l := &s.Lanes[i]
			v := f.value(l)
			if f.needsSourceOffsets && (l.SrcEnd < 0 || v < 0) {
				continue // an unknown lag is a missing series, not 0
			}
			known = true
			if c.perLane {
				ch <- prometheus.MustNewConstMetric(c.descs[f.name], f.kind, v, s.Link, l.Topic, strconv.Itoa(int(l.Partition)))
				continue
			}
			if f.name == "lockstep_lane_lag_seconds" {
				sum = max(sum, v)
			} else {
				sum += max(0, v)
			}
		}
		if !c.perLane && (known || !f.needsSourceOffsets) {
			ch <- prometheus.MustNewConstMetric(c.descs[f.name], f.kind, sum, s.Link)
		}
	}
}
