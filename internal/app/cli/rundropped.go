package cli

import (
	"fmt"
	"slices"

	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// droppedRecords counts the records of one run that on_error: drop has dropped.
type droppedRecords struct {
	Dropped       int64          `json:"dropped"`
	DroppedTopics []droppedTopic `json:"dropped_topics,omitempty"`
}

type droppedTopic struct {
	Link    string `json:"link"`
	Topic   string `json:"topic"` // the name on the source
	Records int64  `json:"records"`
}

func countDropped(lanes []model.LaneStatus) (d droppedRecords) {
	for _, t := range model.RulesByTopic(lanes) {
		if t.Dropped > 0 {
			d.Dropped += t.Dropped
			d.DroppedTopics = append(d.DroppedTopics, droppedTopic{t.Link, t.Topic, t.Dropped})
		}
	}
	return d
}

func (d droppedRecords) warning() string {
	topics := xslices.Map(d.DroppedTopics, func(t droppedTopic) string {
		return fmt.Sprintf("%s:%s (%s)", t.Link, t.Topic, phrase.Grouped(t.Records))
	})
	return fmt.Sprintf("on_error dropped %s that a rule could not read: %s", phrase.GroupedCount(d.Dropped, "record"), phrase.List(topics))
}

func (d droppedRecords) remedy() string {
	link := d.DroppedTopics[0].Link
	if slices.ContainsFunc(d.DroppedTopics, func(t droppedTopic) bool { return t.Link != link }) {
		link = "LINK"
	}
	return "lockstep rules test " + link + " shows offsets and reasons for recent records; --records reads more"
}
