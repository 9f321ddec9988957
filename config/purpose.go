package config

// The purposes of a link.
const (
	PurposeStandby = "standby"
	PurposeStaging = "staging"
)

// Allowed is what a link's purpose allows.
type Allowed struct {
	Failover     bool // failovers, failbacks, drills and reverse links, and so the verdict and its inputs
	Rules        bool // rules, unmasked and repartition
	Slices       bool // stop_at without a warning, --from and --to
	Refresh      bool // emptying mirrors to copy them again
	OtherClients bool // the target's own producers write to mirrors, and its consumers commit offsets
	AllSchemas   bool // schema sync includes the subjects that name no topic
	LimitPerNode bool // limits.bytes_per_second applies to each node, not to all together
}

var allowed = map[string]Allowed{
	PurposeStandby: {Failover: true, AllSchemas: true, LimitPerNode: true},
	PurposeStaging: {Rules: true, Slices: true, Refresh: true, OtherClients: true},
}

// Allows returns what the link's purpose allows. A link without a valid purpose is a standby.
func (l Link) Allows() Allowed {
	if a, ok := allowed[l.Purpose]; ok {
		return a
	}
	return allowed[PurposeStandby]
}

// Staging reports whether the link feeds a test environment instead of a standby. To decide what it may do, use [Link.Allows].
func (l Link) Staging() bool { return l.Purpose == PurposeStaging }
