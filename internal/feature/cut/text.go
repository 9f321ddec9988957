package cut

import (
	"maps"
	"slices"
	"strconv"

	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

// UncoveredText lists producers of transaction version 1 with their topics.
func UncoveredText(byTopic map[string][]model.UncoveredProducer) string {
	topics := make(map[int64][]string)
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		for _, p := range byTopic[topic] {
			topics[p.ID] = append(topics[p.ID], topic)
		}
	}
	var producers []string
	for _, id := range slices.Sorted(maps.Keys(topics)) {
		producers = append(producers, "producer "+strconv.FormatInt(id, 10)+" ("+phrase.List(topics[id])+")")
	}
	return phrase.List(producers)
}
