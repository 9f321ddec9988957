package members

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/config"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

// manyMarkers is from how many a plan names the libraries that deliver them, without evidence of one.
const manyMarkers = 100

// Markers is what a link that can write markers would write.
type Markers struct {
	Link config.Link
	// Covers reports whether a source topic's mirror would get them.
	Covers func(topic string) bool
	// Reserve counts a plan's markers by source topic.
	Reserve map[string]int64
	// Avoidable says that --reserve 0 would write fewer.
	Avoidable bool
}

// Findings returns one warning for all groups that would get markers as records. Without such a group, it returns a note if many
// markers are due in topics whose readers are not known to skip them.
func (m Markers) Findings(groups map[string]Group) []model.Finding {
	var names []string
	used := make(map[string]bool)
	read, unknown := make(map[string]bool), make(map[string]bool) // by topic
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		g := groups[name]
		for _, topic := range g.Topics {
			read[topic] = true
			unknown[topic] = unknown[topic] || slices.Contains(g.Libraries, "")
		}
		for _, l := range libraries {
			if l.delivers && slices.Contains(g.Libraries, l.name) && slices.ContainsFunc(g.Topics, m.Covers) {
				used[l.name] = true
				names = append(names, name)
			}
		}
	}
	if len(names) > 0 {
		return []model.Finding{m.warning(slices.Compact(names), used)}
	}
	var unchecked int64
	for topic, n := range m.Reserve {
		if unknown[topic] || !read[topic] {
			unchecked += n
		}
	}
	if unchecked < manyMarkers {
		return nil
	}
	text := "consumers with " + Delivering() + " get the reserve as records"
	return []model.Finding{finding.MarkersDelivered.At(model.LevelNote).For("unknown").New(text, nil)}
}

func (m Markers) warning(groups []string, used map[string]bool) model.Finding {
	var names, remedies []string
	doubt := ""
	for _, l := range libraries {
		if used[l.name] {
			names = append(names, l.name)
		}
		if used[l.name] && l.fixedIn != "" {
			remedies = append(remedies, "upgrade to "+l.fixedIn+" or newer")
		}
		if used[l.name] && l.twin != "" {
			doubt = "; " + l.twin + " of the same version skips markers, but has the same client id as " + l.name
		}
	}
	remedies = append(remedies, "drop records whose value is six zero bytes in the application")
	if m.Avoidable {
		remedies = append(remedies, "fail over with --reserve 0, after which offsets that are stored outside Kafka may skip records")
	}
	when, cost := "after a crash, a failover or a failback", "a batch can be written twice after a crash"
	if m.Link.PreservesOffsets() {
		when, cost = "for each seal, hole and offset of the reserve", cost+", there is no reserve, and holes shift offsets"
	}
	switch {
	case !m.Link.WritesMarkers():
		when = "where the link has written a seal before it got markers: none"
	case !m.Link.KeepsTransactions():
		remedies = append(remedies, "set markers: none in link "+cmp.Or(m.Link.ReverseOf, m.Link.Name)+", which removes no marker, and with which "+cost)
	}
	text := fmt.Sprintf("%s (%s) with %s can get a marker as a false record %s",
		phrase.Count(len(groups), "group"), phrase.ListUpTo(finding.NamedItems, groups), strings.Join(names, " or "), when)
	return finding.MarkersDelivered.About(text+doubt, model.Say(strings.Join(remedies, "; or ")), finding.Groups(groups)...)
}
