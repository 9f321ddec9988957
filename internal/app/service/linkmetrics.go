package service

import (
	"math"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/api"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/shifts"
	"lockstep/internal/model"
	"lockstep/internal/outcome"
)

var (
	descFailedOver   = prometheus.NewDesc("lockstep_link_failed_over", "1 once the link's target has taken over from the source, else 0.", []string{"link"}, nil)
	descWaveTopics   = prometheus.NewDesc("lockstep_topics_failed_over", "Topics that were failed over without the rest of the link, and so have no standby.", []string{"link"}, nil)
	descSplitBrain   = prometheus.NewDesc("lockstep_link_split_brain", "1 once a producer wrote to the old source after its target had taken over, else 0.", []string{"link"}, nil)
	descStaging      = prometheus.NewDesc("lockstep_link_staging", "1 for a link with purpose: staging; otherwise the series is absent.", []string{"link"}, nil)
	descClusterUp    = prometheus.NewDesc("lockstep_link_cluster_up", "1 while this node can read the metadata of the link's source or target, else 0. Absent for an idle or stopped link.", []string{"link", "side"}, nil)
	descClusterInfo  = prometheus.NewDesc("lockstep_link_cluster_info", "Always 1; names the link's source or target.", []string{"link", "side", "cluster"}, nil)
	descFailoverSafe = prometheus.NewDesc("lockstep_failover_safe", "1 while a failover of the link would be safe, 0 while it would not.", []string{"link"}, nil)

	descSkipped = prometheus.NewDesc("lockstep_failover_skipped_records",
		"Records that the link's groups would never read after a failover now, apart from the lag; an upper bound.", []string{"link"}, nil)
	descRepeated = prometheus.NewDesc("lockstep_failover_repeated_records",
		"Records that the link's groups would read again after a failover now.", []string{"link"}, nil)
	descGroupSkipped = prometheus.NewDesc("lockstep_group_skipped_records",
		"The group's part of lockstep_failover_skipped_records; absent if it has none.", []string{"link", "group"}, nil)
	descGroupRepeated = prometheus.NewDesc("lockstep_group_repeated_records",
		"The group's part of lockstep_failover_repeated_records; absent if it has none.", []string{"link", "group"}, nil)

	descOffsetsTopics = prometheus.NewDesc("lockstep_offsets_topics",
		"Topics of a link with offsets: preserve, by how their target offsets compare with the source's.", []string{"link", "state"}, nil)
	descOffsetsShift = prometheus.NewDesc("lockstep_offsets_shift",
		"Target offset minus source offset in the worst partition of a shifted topic.", []string{"link", "topic", "cause"}, nil)

	descCutWhole = prometheus.NewDesc("lockstep_cut_whole",
		"1 while an unplanned failover of a link with transactions: whole would leave whole transactions, else 0.", []string{"link"}, nil)
	descCutAge = prometheus.NewDesc("lockstep_cut_age_seconds",
		"Age of the newest cut of a link with transactions: whole; +Inf if there is none.", []string{"link"}, nil)
	descCutLeftOut = prometheus.NewDesc("lockstep_cut_left_out_records",
		"Committed records in the pending topic that a failover to the newest cut leaves out.", []string{"link"}, nil)
	descCutPending = prometheus.NewDesc("lockstep_cut_pending_bytes",
		"Bytes of the pending topic that are still needed; at 1 GiB the link gives up its cut.", []string{"link"}, nil)
)

// linkCollector exports which links are failed over, and the verdict, offsets and cuts of those that this node leads.
type linkCollector struct{ links *links }

// Describe implements prometheus.Collector.
func (linkCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{descFailedOver, descWaveTopics, descSplitBrain, descFailoverSafe, descStaging, descClusterUp, descClusterInfo,
		descSkipped, descRepeated, descGroupSkipped, descGroupRepeated, descOffsetsTopics, descOffsetsShift, descCutWhole, descCutAge, descCutLeftOut, descCutPending} {
		ch <- d
	}
}

// linkGauge exports one series of a link. labels are those after the link's name.
type linkGauge func(d *prometheus.Desc, value float64, labels ...string)

// Collect implements prometheus.Collector.
func (c linkCollector) Collect(ch chan<- prometheus.Metric) {
	for _, r := range c.links.now() {
		gauge := func(d *prometheus.Desc, value float64, labels ...string) {
			ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, append([]string{r.cfg.Name}, labels...)...)
		}
		r.collectClusters(gauge)
		r.collectFailover(gauge)
		if r.syncs() && r.link.ready.Load() {
			collectOffsets(gauge, r.link.currentOffsets())
			r.link.cutter.collect(gauge)
		}
	}
}

func (r *running) collectClusters(gauge linkGauge) {
	gauge(descClusterInfo, 1, "source", r.cfg.Source)
	gauge(descClusterInfo, 1, "target", r.cfg.Target)
	for side, probe := range map[string]*clusterProbe{"source": &r.source, "target": &r.target} {
		if up, known := probe.up(); known && !r.presumedIdle() {
			gauge(descClusterUp, up, side)
		}
	}
}

func (r *running) collectFailover(gauge linkGauge) {
	over := r.failedOver.Load()
	gauge(descFailedOver, xslices.OneIf(over != nil && over.state().LacksStandby()))
	gauge(descSplitBrain, xslices.OneIf(r.splitBrain() != nil))
	if r.link != nil {
		gauge(descWaveTopics, float64(xslices.Count(r.link.Pauses(), func(p api.Pause) bool { return p.FailedOver })))
	}
	if r.cfg.Staging() {
		gauge(descStaging, 1)
	} else if r.syncs() {
		judged := r.judge(r.status())
		if safe, known := map[string]float64{"yes": 1, "no": 0}[judged.safety.Answer]; known {
			gauge(descFailoverSafe, safe)
		}
		if cut := judged.safety.Transactions; cut != nil {
			gauge(descCutWhole, xslices.OneIf(cut.Whole))
		}
		if judged.hasGroups {
			collectOutcomes(gauge, judged.groups)
		}
	}
}

// collectOutcomes exports the link's sums, and series only for the groups that add to them.
func collectOutcomes(gauge linkGauge, groups []outcome.Group) {
	var skipped, repeated int64
	for _, g := range groups {
		name := g.Name
		if !utf8.ValidString(name) { // as in the other series of groups: a label must be valid UTF-8
			name = strconv.Quote(name)
		}
		if n := g.Skips().Records; n > 0 {
			gauge(descGroupSkipped, float64(n), name)
			skipped += n
		}
		if n := g.Repeats(); n > 0 {
			gauge(descGroupRepeated, float64(n), name)
			repeated += n
		}
	}
	gauge(descSkipped, float64(skipped))
	gauge(descRepeated, float64(repeated))
}

func collectOffsets(gauge linkGauge, o *model.Offsets) {
	if o == nil {
		return
	}
	for state, n := range map[string]int{"equal": o.Equal, "equal_from": o.EqualFrom, "shifted": o.Shifted, "acknowledged": o.Acknowledged, "pending": o.Pending} {
		gauge(descOffsetsTopics, float64(n), state)
	}
	for _, t := range o.Topics {
		if t.State == model.OffsetsShifted {
			gauge(descOffsetsShift, float64(shifts.Worst(t).Shift), t.Topic, string(shifts.Cause(t)))
		}
	}
}

func (c *cutter) collect(gauge linkGauge) {
	if c.keeper == nil {
		return
	}
	newest, progress := c.Cuts.Newest()
	age := math.Inf(1)
	if newest.Promised() {
		age = max(0, time.Since(newest.At).Seconds())
	}
	var leftOut int64
	for _, n := range progress.LeftOut {
		leftOut += n
	}
	gauge(descCutAge, age)
	gauge(descCutLeftOut, float64(leftOut))
	gauge(descCutPending, float64(progress.Bytes))
}
