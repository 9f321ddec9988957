package config

func repartitionKeys() []Key {
	return []Key{
		{Path: "links[].repartition", Type: TypeList, Allowed: patternsAllowed, check: checkPattern,
			Help:   "Source topics of a staging link whose records go to the partition that Kafka's default partitioner gives their masked key.",
			Advice: "List topics with masked keys that staging's applications join or write to; their offsets are then not translated."},
	}
}

// Repartitions reports whether a source topic's records go to the partitions of their keys.
func (l Link) Repartitions(topic string) bool {
	if len(l.Repartition) == 0 {
		return false
	}
	patterns := l.repartition
	if !patterns.compiledFrom(l.Repartition) {
		patterns = compilePatterns(l.Repartition)
	}
	return patterns.Matches(topic)
}

// checkRepartition checks the repartitioned topics of link i, and compiles their patterns.
func (l *loader) checkRepartition(i int) {
	link, at := &l.config.Links[i], path{"links", index(i)}
	if len(link.Repartition) == 0 {
		return
	}
	link.repartition = compilePatterns(link.Repartition)
	switch {
	case !link.Allows().Rules && l.ok(at.add("purpose")):
		l.reject(at.add("repartition"), "needs purpose: staging, because a standby must be an exact copy", "")
	case link.StopAt == "" && l.has(at.add("configs", "retention")) && link.Configs.Trims():
		l.reject(at.add("configs", "retention"), "would keep the records of repartitioned topics forever", "source")
	}
}
