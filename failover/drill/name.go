package drill

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"time"

	"lockstep/config"
)

// TopicPrefix is the prefix of the drills' scratch topics and transactional ids.
const TopicPrefix = config.DrillTopics

// GroupPrefix is the prefix of the temporary copies of groups.
const GroupPrefix = config.DrillGroups

// leftoverAge is the age from which a drill's topic or group counts as left behind.
const leftoverAge = time.Hour

const idTimeLayout = "20060102-150405"

// newID returns a drill id. It starts with the time, so ids sort by age.
func newID(now time.Time) string {
	return now.UTC().Format(idTimeLayout) + fmt.Sprintf("-%04x", rand.Uint32N(1<<16))
}

var (
	ownTopic = regexp.MustCompile(`^lockstep\.drill\.([0-9]{8}-[0-9]{6})-[0-9a-f]{4}$`)
	ownGroup = regexp.MustCompile(`^lockstep-drill-([0-9]{8}-[0-9]{6})-[0-9a-f]{4}-`)
)

// drillStartOf parses the drill's start time from a topic or group name. It reports false for other names, such as the state
// topic of a link that is called drill.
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

// isLeftover reports whether a topic or group belongs to a drill that started more than leftoverAge ago.
func isLeftover(name string, now time.Time) bool {
	at, ok := drillStartOf(name)
	return ok && now.Sub(at) > leftoverAge
}
