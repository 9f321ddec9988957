package configs

import (
	"context"
	"maps"

	"lockstep/topicsync/drift"
)

// Upstream describes a source topic that is itself another link's mirror, as B is in a chain A -> B -> C. A's topic is the origin.
type Upstream struct {
	// StateTopic is the other link's, on the source. The record's Source and Inherited have A's values in place of B's standby values.
	StateTopic string `json:"state_topic,omitempty"`
	// Unknown says why A's values are unknown or may be out of date, and Remedy how to fix that.
	Unknown string `json:"unknown,omitempty"`
	Remedy  string `json:"remedy,omitempty"`
}

// sourceConfigs are a source topic's configs, as they are stored in its record.
type sourceConfigs struct {
	explicit, inherited map[string]string
	upstream            Upstream
}

func (r Record) sourceConfigs() sourceConfigs {
	return sourceConfigs{r.Source, r.Inherited, r.Upstream}
}

// hasUnboundedTimestamps reports whether a topic sets the timestamp bounds of a standby.
func hasUnboundedTimestamps(explicit map[string]string) bool {
	return explicit[KeyBeforeMax] == unbounded && explicit[KeyAfterMax] == unbounded || explicit[keyDifferenceMax] == unbounded
}

func hasUnlimitedRetention(explicit map[string]string) bool {
	return explicit[KeyRetention] == Forever && explicit[KeyRetentionBytes] == Forever
}

// resolveSource returns the configs that a topic should get at promotion: the source topic's, or its origin's if the source
// topic is a standby.
func (r *pass) resolveSource(ctx context.Context, t drift.Topic, source Settings, stored Record) sourceConfigs {
	o := sourceConfigs{explicit: source.Explicit, inherited: source.inherited()}
	if !hasUnboundedTimestamps(o.explicit) && !hasUnlimitedRetention(o.explicit) {
		return o
	}
	if !r.upstreamsRead {
		r.upstreamsRead = true
		r.upstreams.refresh(ctx)
	}
	up, stateTopic, found := r.upstreams.find(t, o.explicit)
	switch {
	case found:
		o = o.withOriginValues(up)
		o.upstream = Upstream{stateTopic, up.Upstream.Unknown, up.Upstream.Remedy}
		if up.Inherited == nil {
			o.upstream.Unknown = "the source topic is a mirror, and " + stateTopic + " does not hold its origin's broker defaults"
			o.upstream.Remedy = "upgrade the Lockstep that writes " + stateTopic + ", and allow it DescribeConfigs on its source"
		}
		if failure := r.upstreams.failures[stateTopic]; failure.Unknown != "" {
			o.upstream.Unknown, o.upstream.Remedy = failure.Unknown, failure.Remedy
		}
	case r.upstreams.firstFailure().Unknown != "" && stored.Upstream.StateTopic != "": // the origin's stored values are better than standby values
		o = stored.sourceConfigs()
		o.upstream = r.upstreams.firstFailure()
		o.upstream.StateTopic = stored.Upstream.StateTopic
	case r.upstreams.firstFailure().Unknown != "" && hasUnboundedTimestamps(o.explicit):
		o.upstream = r.upstreams.firstFailure()
	case hasUnboundedTimestamps(o.explicit) && (hasUnlimitedRetention(o.explicit) || o.explicit[KeyTimestampType] == createTime):
		o.upstream.Unknown = "the source topic has the configs of a standby, and no state topic that this user can see on cluster " + r.o.Source.Name() + " lists it"
		o.upstream.Remedy = "if another link writes it, " + drift.Grant("Read", "--resource-pattern-type prefixed --topic lockstep.")
	}
	return o
}

// owns reports whether the record's link wrote the value that key has in explicit, the target topic's explicit configs.
func (r Record) owns(key string, explicit map[string]string) bool {
	base, ok := r.Written[key]
	return ok && base.matches(valueOf(explicit, key))
}

// withOriginValues replaces the configs that an upstream link wrote on its mirror, or defers until promotion, by the values of
// that link's source. Configs that an operator set on the mirror stay.
func (o sourceConfigs) withOriginValues(up Record) sourceConfigs {
	out := sourceConfigs{explicit: maps.Clone(o.explicit), inherited: maps.Clone(o.inherited)}
	standby := hasUnboundedTimestamps(o.explicit)
	for _, key := range sortedKeys(up.Written, up.Source, up.Inherited) {
		heldBack := standby && !values(o.explicit).has(key) && (isTimestampKey(key) || isSizeLimit(key))
		if !up.owns(key, o.explicit) && !heldBack {
			continue
		}
		if retention := key == KeyRetention || key == KeyRetentionBytes; retention && up.Inherited == nil && !values(up.Source).has(key) {
			continue // the origin's retention is unknown, and a default could delete records that it retains
		}
		delete(out.explicit, key)
		delete(out.inherited, key)
		if value, ok := up.Source[key]; ok {
			out.explicit[key] = value
		} else if value, ok := up.Inherited[key]; ok {
			out.inherited[key] = value
		}
	}
	return out
}
