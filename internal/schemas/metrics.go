package schemas

import (
	"github.com/prometheus/client_golang/prometheus"

	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// Collector reads the status of each link when it is scraped.
type Collector struct {
	links                     func() map[string]model.SchemaStatus
	versions, listed, failing *prometheus.Desc
}

// NewCollector returns a collector of the links that the function returns.
func NewCollector(links func() map[string]model.SchemaStatus) *Collector {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, append([]string{"link"}, labels...), nil)
	}
	return &Collector{
		links:    links,
		versions: desc("lockstep_schemas_versions", "Schema versions that are copied, pending or refused.", "state"),
		listed:   desc("lockstep_schemas_listed_timestamp_seconds", "When the source's registry was listed last."),
		failing:  desc("lockstep_schemas_sync_failed", "1 if the latest schema sync did not finish."),
	}
}

// Describe implements prometheus.Collector.
func (c *Collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{c.versions, c.listed, c.failing} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c *Collector) Collect(ch chan<- prometheus.Metric) {
	for link, s := range c.links() {
		gauge := func(d *prometheus.Desc, value float64, labels ...string) {
			ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, append([]string{link}, labels...)...)
		}
		gauge(c.failing, xslices.OneIf(s.Error != ""))
		if s.At.IsZero() {
			continue
		}
		gauge(c.versions, float64(s.Versions-s.Missing), "copied")
		gauge(c.versions, float64(s.Missing-s.Refused), "pending")
		gauge(c.versions, float64(s.Refused), "refused")
		gauge(c.listed, float64(s.At.UnixMilli())/1000)
	}
}
