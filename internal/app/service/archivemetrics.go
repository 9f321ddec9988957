package service

import (
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// archiveCollector exports the archives that this node writes.
type archiveCollector struct{ archives *archives }

// Describe implements prometheus.Collector. It describes nothing, which makes the collector an unchecked one.
func (archiveCollector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c archiveCollector) Collect(out chan<- prometheus.Metric) {
	const gauge, counter = prometheus.GaugeValue, prometheus.CounterValue
	source := prometheus.NewDesc("lockstep_archive_source_info", "Always 1; names the archived cluster.", []string{"archive", "cluster"}, nil)
	for _, s := range c.archives.status(false) {
		add := func(name, help string, kind prometheus.ValueType, value float64) {
			out <- prometheus.MustNewConstMetric(prometheus.NewDesc(name, help, []string{"archive"}, nil), kind, value, s.Name)
		}
		out <- prometheus.MustNewConstMetric(source, gauge, 1, s.Name, s.Source)
		add("lockstep_archive_age_seconds", "Age of the newest complete commit; +Inf if none is known.", gauge, archiveAge(s.CompleteAt))
		add("lockstep_archive_interval_seconds", "Configured interval between commits.", gauge, s.EverySeconds)
		add("lockstep_archive_failures_total", "Failed attempts to commit.", counter, float64(s.Failures))
		if s.CommittedAt.IsZero() { // the rest is unknown, and 0 gaps would make the old ones look new
			continue
		}
		add("lockstep_archive_topics", "Topics in the newest commit.", gauge, float64(s.Topics))
		add("lockstep_archive_topics_unselected", "Topics that the source has, and that the archive no longer selects or another writer leaves out.", gauge,
			float64(len(s.Unselected)+len(xslices.ValueOr(s.OtherWriter, model.OtherWriter{}).Lacks)))
		add("lockstep_archive_partitions_behind", "Partitions that the newest commit does not hold up to their end.", gauge, float64(s.Behind))
		add("lockstep_archive_gaps", "Gaps recorded in the archive.", gauge, float64(s.Gaps))
		add("lockstep_archive_stored_bytes", "Size of the archive.", gauge, float64(s.Bytes))
		if s.Transactions != nil {
			add("lockstep_archive_cut_whole", "1 while a restore of the newest commit would have whole transactions, else 0.", gauge, xslices.OneIf(s.Transactions.Whole))
			add("lockstep_archive_cut_age_seconds", "Age of the newest cut of whole transactions; +Inf if there is none.", gauge, archiveAge(s.Transactions.At))
		}
		add("lockstep_archive_expiry_failing", "1 while expiry waits for a complete commit, or old commits cannot be read again or deleted.", gauge, xslices.OneIf(s.ExpiryError != ""))
	}
}

func archiveAge(at time.Time) float64 {
	if at.IsZero() {
		return math.Inf(1)
	}
	return time.Since(at).Abs().Seconds() // a commit from the future must not hide a stale archive
}
