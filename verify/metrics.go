package verify

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// LinkMetrics is one link's values for the collector.
type LinkMetrics struct {
	Link string
	Summary
	// Every is the interval of the schedule; 0 while that is off or idle.
	Every time.Duration
	// Records and Bytes are totals of this process's scheduled runs.
	Records, Bytes int64
}

// Collector reads the values when they are scraped.
type Collector struct {
	links                                                              func() []LinkMetrics
	mismatches, unverified, failed, succeeded, interval, records, read *prometheus.Desc
}

// NewCollector returns a collector of the links that the function returns.
func NewCollector(links func() []LinkMetrics) *Collector {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, append([]string{"link"}, labels...), nil)
	}
	return &Collector{
		links:      links,
		mismatches: desc("lockstep_verify_mismatches", "Records in stored mismatches, open or acknowledged.", "state"),
		unverified: desc("lockstep_verify_unverified_offsets", "Copied source offsets that no verification has reached."),
		failed:     desc("lockstep_verify_failed_lanes", "Lanes that the latest verification could not read."),
		succeeded:  desc("lockstep_verify_last_success_timestamp_seconds", "End of the latest verification that read every lane; no series before there is one."),
		interval:   desc("lockstep_verify_interval_seconds", "verify.every; no series while the schedule is off or idle."),
		records:    desc("lockstep_verify_records_total", "Records that scheduled verifications found equal."),
		read:       desc("lockstep_verify_bytes_total", "Bytes that scheduled verifications fetched from both clusters."),
	}
}

// Describe implements prometheus.Collector.
func (c *Collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{c.mismatches, c.unverified, c.failed, c.succeeded, c.interval, c.records, c.read} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c *Collector) Collect(ch chan<- prometheus.Metric) {
	for _, l := range c.links() {
		gauge := func(d *prometheus.Desc, value float64, labels ...string) {
			ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, append([]string{l.Link}, labels...)...)
		}
		gauge(c.mismatches, float64(l.Open), "open")
		gauge(c.mismatches, float64(l.Acknowledged), "acknowledged")
		gauge(c.unverified, float64(l.Unverified))
		gauge(c.failed, float64(l.LastRun.Failed))
		if at := l.LastRun.Succeeded; !at.IsZero() {
			gauge(c.succeeded, float64(at.UnixMilli())/1000)
		}
		if l.Every > 0 {
			gauge(c.interval, l.Every.Seconds())
		}
		ch <- prometheus.MustNewConstMetric(c.records, prometheus.CounterValue, float64(l.Records), l.Link)
		ch <- prometheus.MustNewConstMetric(c.read, prometheus.CounterValue, float64(l.Bytes), l.Link)
	}
}
