package repartition

import (
	"lockstep/config"
	"lockstep/internal/model"
)

// Takes reports whether a source topic is the Copier's: the link repartitions it, or its mirror has not been refreshed since it did.
func (j *Journal) Takes(link config.Link, topic string) bool {
	was, stored := j.Identity(topic)
	return stored && was.DstTopic == link.TargetTopic(topic) || link.Repartitions(topic)
}

// Obstacle returns why a topic that the Copier takes cannot be copied, or nil. empty says that its mirror holds no records.
func (j *Journal) Obstacle(link config.Link, topic string, now model.Identity, empty bool) *StopError {
	stored, ok := j.of(topic, now)
	switch {
	case !link.Repartitions(topic):
		return needsRefresh(link, topic, model.ReasonNotEmpty, "the mirror's records were repartitioned, and repartition no longer names the topic")
	case ok && stored.Src.Differs(now.Src):
		return needsRefresh(link, topic, model.ReasonRecreated, "the source topic was deleted and created again")
	case ok, empty:
		return nil
	case j.hasLanes(topic):
		return needsRefresh(link, topic, model.ReasonNotEmpty, "the mirror holds records that were copied without repartition")
	}
	return &StopError{model.ReasonNotEmpty, "target topic " + now.DstTopic + " holds records, and this link has no state for it",
		model.Say("delete those records (kafka-delete-records.sh), or give the mirror another name with topics.rename; the lane then resumes")}
}

func needsRefresh(link config.Link, topic string, reason model.Reason, detail string) *StopError {
	return &StopError{reason, detail, model.CmdRefreshTopic.With(link.Name, topic).In("", " empties the mirror and copies the topic again")}
}
