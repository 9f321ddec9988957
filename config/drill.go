package config

import "time"

// Drill is the schedule of a link's automatic failover rehearsals.
type Drill struct {
	Every Duration `yaml:"every" json:"every"` // 0 is never
}

// The prefixes of a drill's topics and groups, which exist on the target for seconds.
const (
	// DrillTopics is the prefix of the topics that drills write to, and of their transactional ids.
	DrillTopics = "lockstep.drill."
	// DrillGroups is the prefix of a drill's copies of consumer groups. No link syncs such groups.
	DrillGroups = "lockstep-drill-"
)

// leastDrill is the shortest time between two drills.
const leastDrill = 10 * time.Minute

func drillKeys() []Key {
	return []Key{
		{Path: "links[].drill", Reload: ReloadLive, Type: TypeSection,
			Help: "Rehearsals of a failover that the service runs on a schedule."},
		{Path: "links[].drill.every", Type: TypeSpan, Default: "0s", Min: 0, Max: int64(366 * 24 * time.Hour),
			Allowed: "a duration with its unit, such as 7d, at least 10m; 0 for never",
			Help:    "Interval between drills that the service runs automatically.",
			Advice:  "Set it to learn before an outage that a failover would not work."},
	}
}
