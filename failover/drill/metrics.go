package drill

import "github.com/prometheus/client_golang/prometheus"

// LinkHistory is one link's drills for the metrics.
type LinkHistory struct {
	Link string
	History
}

// Collector exports the results of drills as Prometheus metrics.
type Collector struct {
	links        func() []LinkHistory
	good, checks *prometheus.Desc
}

// NewCollector returns a collector that calls links at each scrape.
func NewCollector(links func() []LinkHistory) *Collector {
	return &Collector{
		links: links,
		good: prometheus.NewDesc("lockstep_last_drill_timestamp_seconds",
			"Start time of the latest drill in which every check was ok; no series before there is one.", []string{"link"}, nil),
		checks: prometheus.NewDesc("lockstep_last_drill_checks", "Checks of the latest drill, by result.", []string{"link", "result"}, nil),
	}
}

// Describe implements prometheus.Collector.
func (c *Collector) Describe(ch chan<- *prometheus.Desc) {
	ch <- c.good
	ch <- c.checks
}

// Collect implements prometheus.Collector.
func (c *Collector) Collect(ch chan<- prometheus.Metric) {
	for _, l := range c.links() {
		if l.Good.ID != "" {
			ch <- prometheus.MustNewConstMetric(c.good, prometheus.GaugeValue, float64(l.Good.At.UnixMilli())/1000, l.Link)
		}
		if l.Last.ID == "" {
			continue
		}
		counts := map[Result]int{OK: 0, Warning: 0, NotRun: 0, Failed: 0}
		for _, x := range l.Last.Checks {
			counts[x.Result]++
		}
		for result, n := range counts {
			ch <- prometheus.MustNewConstMetric(c.checks, prometheus.GaugeValue, float64(n), l.Link, string(result))
		}
	}
}
