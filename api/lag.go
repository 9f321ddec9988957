package api

// LagAnswer is the response to GET …/lag. The lag command adds Groups and Check on request.
type LagAnswer struct {
	Schema int        `json:"schema"`
	Lag    []Lag      `json:"lag"`
	Groups []GroupLag `json:"groups,omitempty"`
	Check  *LagCheck  `json:"check,omitempty"`
}

// Lag is one lane's lag: the uncopied source offsets up to the last stable offset (the high watermark on a read-uncommitted
// link), and how long the oldest has waited. An unknown value is null.
type Lag struct {
	Link      string   `json:"link"`
	Topic     string   `json:"topic"`
	Partition int32    `json:"partition"`
	State     string   `json:"state"`
	Records   *int64   `json:"records"`
	Seconds   *float64 `json:"seconds"`
	AtLeast   bool     `json:"at_least,omitempty"` // the wait may be longer than Seconds
}

// GroupLag is a group's lag on the source, in total or in one partition: the readable offsets that it has not consumed, and
// how long the oldest has been readable. AtLeast says that Seconds is a lower bound. An unknown value is null.
type GroupLag struct {
	Link      string   `json:"link"`
	Group     string   `json:"group"`
	Topic     string   `json:"topic,omitempty"` // set for the lag in one partition
	Partition *int32   `json:"partition,omitempty"`
	State     string   `json:"state"`
	Records   *int64   `json:"records"`
	Seconds   *float64 `json:"seconds"`
	AtLeast   bool     `json:"at_least,omitempty"`
	Alarms    []Alarm  `json:"alarms,omitempty"`
}

// GroupLagOf returns the lag of each group, in the same order. It skips groups that are excluded, have no committed offset in
// the link's topics, or are of a type that commits none.
func GroupLagOf(groups []Group) []GroupLag {
	out := []GroupLag{}
	for _, g := range groups {
		if g.Aside() || g.State == GroupUnsupportedType {
			continue
		}
		out = append(out, GroupLag{Link: g.Link, Group: g.Group, State: g.State, Records: g.LagRecords, Seconds: g.LagSeconds, AtLeast: g.LagAtLeast, Alarms: g.Alarms})
	}
	return out
}

// PositionLagOf returns a group's lag in each partition, in the order of its Positions.
func PositionLagOf(g GroupDetail) []GroupLag {
	out := []GroupLag{}
	for _, p := range g.Positions {
		out = append(out, GroupLag{Link: g.Link, Group: g.Group.Group, Topic: p.Topic, Partition: &p.Partition, State: p.State,
			Records: p.LagRecords, Seconds: p.LagSeconds, AtLeast: p.LagAtLeast})
	}
	return out
}

// LagCheck compares lag with thresholds, as monitoring plug-ins do. Warn and Crit are the parsed thresholds, with their units.
type LagCheck struct {
	Status   string       `json:"status"` // OK, WARNING, CRITICAL, UNKNOWN
	Code     int          `json:"code"`   // the exit code: 0, 1, 2, 3
	Warn     string       `json:"warn,omitempty"`
	Crit     string       `json:"crit,omitempty"`
	Summary  string       `json:"summary"`
	Findings []LagFinding `json:"findings"` // worst first
}

// LagFinding is something that is not OK.
type LagFinding struct {
	Status  string `json:"status"`
	Subject string `json:"subject"`
	Detail  string `json:"detail"`
}
