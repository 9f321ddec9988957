package cut

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

// UncoveredText lists producers of transaction version 1 with their topics.
func UncoveredText(byTopic map[string][]model.UncoveredProducer) string {
	topics, ids := make(map[int64][]string), make(map[int64]string)
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		for _, p := range byTopic[topic] {
			topics[p.ID] = append(topics[p.ID], topic)
			ids[p.ID] = cmp.Or(p.TransactionalID, ids[p.ID])
		}
	}
	var producers []string
	for _, id := range slices.Sorted(maps.Keys(topics)) {
		name := "producer id " + strconv.FormatInt(id, 10)
		if ids[id] != "" {
			name = "transactional id " + strconv.Quote(ids[id])
		}
		producers = append(producers, name+" ("+phrase.List(topics[id])+")")
	}
	return phrase.List(producers)
}
