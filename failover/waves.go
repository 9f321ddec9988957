package failover

import (
	"slices"

	"lockstep/internal/base/finding"
	"lockstep/internal/base/ownership"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

// A wave is a failover of some topics. It cannot be reversed alone: a reverse link is released as a whole, and would then copy
// the other topics, their offsets and their ACLs back into the cluster that they come from.

// IsWave reports whether a pause belongs to a topic that a wave has failed over. It is false for the same kind of pause on a
// topic that a failback restores.
func (j *Journal) IsWave(p model.Pause) bool { return ownership.IsWave(p) }

// WaveTopics returns the topics that waves have failed over.
func (s *Standby) WaveTopics() []string { return ownership.Of(s.View.Pauses()).Topics() }

// alreadyFailedOver returns those of the topics that an earlier wave has failed over.
func (s *Standby) alreadyFailedOver(topics []string) []string {
	return slices.DeleteFunc(s.WaveTopics(), func(t string) bool { return !slices.Contains(topics, t) })
}

// HandedOver returns the topics of the waves that are done, so that no run has anything left to do in them.
func (s *Standby) HandedOver() map[string]bool {
	topics := make(map[string]bool)
	for _, p := range s.View.Pauses() {
		if run, known := s.Journal.Run(p.ID); ownership.IsWave(p) && (!known || run.State == model.RunDone) {
			topics[p.Topic] = true
		}
	}
	return topics
}

// waveLoss is what a wave counted in one of its topics.
type waveLoss struct {
	model.TopicRisk
	lacking bool // records may be uncopied
	drained bool // a planned wave has copied all
}

// waveLosses returns the results of the waves in effect, by topic. The journal may no longer have the oldest.
func (s *Standby) waveLosses() map[string]waveLoss {
	losses := make(map[string]waveLoss)
	for _, stop := range s.View.Stops() {
		run, known := s.Journal.Run(stop.ID)
		if !known || stop.Lifted || len(stop.Topics) == 0 || run.Plan.Kind != model.KindFailover {
			continue
		}
		for _, r := range run.Plan.RPO {
			counted := r.Records != nil && !r.AtLeast
			drained := counted && run.Plan.Options.Planned
			losses[r.Topic] = waveLoss{TopicRisk: r, drained: drained, lacking: !drained && (!counted || *r.Records > 0 || r.AsOf.Before(run.Plan.At))}
		}
	}
	return losses
}

// LackingWaveTopics returns the topics whose waves may have left records uncopied.
func (s *Standby) LackingWaveTopics() []string {
	losses := s.waveLosses()
	return slices.DeleteFunc(s.WaveTopics(), func(topic string) bool { return !losses[topic].lacking })
}

// floor returns a later count of the topic, or the wave's own if that knows of more. A later count can lack the source's end
// offsets, or have older ones.
func (w waveLoss) floor(later model.TopicRisk, deleted bool) model.TopicRisk {
	readSince := !deleted && later.AsOf.After(w.AsOf)
	if !w.lacking || readSince || later.Records == nil || w.Records != nil && *later.Records > *w.Records {
		return later
	}
	return w.TopicRisk
}

// waveFindings says what a failover of only some topics entails.
func (s *Standby) waveFindings(o model.FailoverOptions) []model.Finding {
	if len(o.Topics) == 0 {
		return nil
	}
	if again := s.alreadyFailedOver(o.Topics); len(again) > 0 {
		return []model.Finding{finding.FailedOver.New("already failed over: "+phrase.ListUpTo(namedItems, again),
			model.Say("name only other topics in --topics"), again...)}
	}
	found := []model.Finding{finding.PartialFailover.New(phrase.Count(len(o.Topics), "topic")+" ("+phrase.List(o.Topics)+") will have no standby",
		model.WaveAdvice(s.Link.Name), o.Topics...)}
	if o.Fence == FenceQuota {
		found = append(found, finding.FenceTooWide.New("--fence quota also throttles the producers of all other topics of "+s.Src.Name()+", until a failback",
			model.Say("use --fence acl, or stop the producers yourself")))
	}
	return found
}
