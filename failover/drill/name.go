package drill

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"time"

	"lockstep/config"
)

// TopicPrefix begins the names of the topics that drills write to. Transactional ids that they take terms with begin so
// too.
const TopicPrefix = config.DrillTopics

// GroupPrefix begins the names of the copies of groups.
const GroupPrefix = config.DrillGroups

// leftoverAge is how old something must be before another drill takes it for one's that was killed.
const leftoverAge = time.Hour

const idTimeLayout = "20060102-150405"

// newID returns a name for a drill. Later ones sort behind earlier ones, and it tells when the drill began.
func newID(now time.Time) string {
	return now.UTC().Format(idTimeLayout) + fmt.Sprintf("-%04x", rand.Uint32N(1<<16))
}

var (
	ownTopic = regexp.MustCompile(`^lockstep\.drill\.([0-9]{8}-[0-9]{6})-[0-9a-f]{4}$`)
	ownGroup = regexp.MustCompile(`^lockstep-drill-([0-9]{8}-[0-9]{6})-[0-9a-f]{4}-`)
)

// drillStartOf tells when the drill began that a topic or group on the target belongs to; false for what is no drill's, as the
// state topic of a link that is called drill.
func drillStartOf(name string) (time.Time, bool) {
	m := ownTopic.FindStringSubmatch(name)
	if m == nil {
		m = ownGroup.FindStringSubmatch(name)
	}
	if m == nil {
		return time.Time{}, false
	}
	at, err := time.Parse(idTimeLayout, m[1])
	return at, err == nil
}

// isLeftover reports whether a name is that of something which a drill left behind.
func isLeftover(name string, now time.Time) bool {
	at, ok := drillStartOf(name)
	return ok && now.Sub(at) > leftoverAge
}
