// Package drift defines the types shared by the packages that sync topic configs, ACLs and quotas. Read part.go first.
//
// A [Part] syncs one [Kind]. Each of its passes returns an [Item] for every difference between source and target, with the
// reason and the remedy. Regular passes, dry runs, comparisons and promotions all report this way. A "promotion" is the pass
// of a failover that prepares the target for applications. A "wave" is a failover of some topics. Parts record their writes in
// the state topic through a [Journal].
package drift

import (
	"strings"

	"lockstep/internal/model"
)

// Kind is the category of an Item.
type Kind string

// The kinds.
const (
	Partitions  Kind = "partitions"  // a topic's number of partitions
	Replication Kind = "replication" // a topic's replication factor
	Config      Kind = "configs"     // a topic config
	ACL         Kind = "acls"        // one ACL binding
	Quota       Kind = "quotas"      // one client quota of an entity
	User        Kind = "users"       // a SCRAM user
)

// State classifies a difference, and says how it is handled.
type State string

// The states. InSync items are shown only on request.
const (
	InSync      State = "in_sync"
	Pending     State = "pending"     // Lockstep writes it in this pass or the next
	Staged      State = "staged"      // written at promotion
	Opened      State = "opened"      // relaxed on purpose while the topic is a mirror; restored at promotion
	Kept        State = "kept"        // another client wrote it on the target; not overwritten
	Held        State = "held"        // a change that waits for an operator
	Refused     State = "refused"     // the target rejects it
	Excluded    State = "excluded"    // excluded by the configuration, or never synced
	Default     State = "default"     // neither cluster sets it, and the brokers' defaults differ
	Missing     State = "missing"     // only an operator can create it on the target
	Unavailable State = "unavailable" // a cluster does not allow reading or writing it
)

// Item compares one topic config, ACL, quota, user or count between source and target.
type Item struct {
	Kind  Kind
	Topic string // on the source; "" if the item belongs to no single topic
	// DstTopic is the topic's name on the target.
	DstTopic string
	Name     string // a config name, an ACL in one line, an entity and its quota key, or a user
	// Source and Target are the current values, and Wanted is the value that the target should have as a standby; nil if unset.
	Source, Target, Wanted *string
	State                  State
	Why                    string        // the reason; "" if State is enough
	Remedy                 string        // a command or configuration change; "" if no action is needed
	Advice                 *model.Advice // Remedy as data
	Side                   Side          // where a change would resolve the difference; "" if Lockstep resolves it
	Does                   string        // the pass's action, such as "set retention.ms to 60000"; "" for none
	Done                   bool          // the action succeeded
	Err                    error         // why the action failed
	// Effect is the consequence for applications after a failover, as one plain clause; "" when there is none to name.
	Effect string
	// Destroys says that the target would delete or compact away records that the source keeps.
	Destroys bool
	// Warning says that the difference loses nothing and may be intended, so it fails no comparison.
	Warning bool
	// BelowDefault says that a mirror has fewer replicas than the target gives a topic by default.
	BelowDefault bool
}

// Side is where an operator can resolve a difference.
type Side string

// The sides.
const (
	Source        Side = "source"
	Target        Side = "target"
	Configuration Side = "configuration"
)

// Text returns a pointer to s, for the values of an Item.
func Text(s string) *string { return &s }

// String returns an item's name in one line, such as "configs orders retention.ms".
func (i Item) String() string {
	return strings.Join(strings.Fields(string(i.Kind)+" "+i.Topic+" "+i.Name), " ")
}
