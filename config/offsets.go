package config

// PreservesOffsets reports whether records are to have their source offsets on the target.
func (l Link) PreservesOffsets() bool { return l.Offsets == "preserve" }

// checkOffsets rejects offsets: preserve on link i if it may drop or move records.
func (l *loader) checkOffsets(i int) {
	link, at := l.config.Links[i], path{"links", index(i), "offsets"}
	switch {
	case !link.PreservesOffsets():
	case len(link.Repartition) > 0:
		l.reject(at, "preserve cannot be combined with repartition, which moves records to other partitions", "map, or a link without repartition")
	case len(link.Rules) > 0:
		l.reject(at, "preserve cannot be combined with rules, which may drop records", "map, or a link without rules")
	}
}
