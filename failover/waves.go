package failover

import (
	"maps"
	"slices"

	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

// A wave is a failover of some topics. It cannot be reversed alone: a reverse link is released as a whole, and would then copy
// the other topics, their offsets and their ACLs back into the cluster that they come from.

// IsWave reports whether a pause belongs to a topic that a wave has failed over. It is false for the same kind of pause on a
// topic that a failback restores.
func (j *Journal) IsWave(p model.Pause) bool { return p.Final && !p.Restores }

// WaveTopics returns, in order, the topics that waves have failed over.
func (s *Standby) WaveTopics() []string { return slices.Sorted(maps.Keys(s.State().WaveTopics())) }

// HandedOver returns the topics of the waves that are done, so that no run has anything left to do in them.
func (s *Standby) HandedOver() map[string]bool { return s.State().HandedOver() }

// waveLoss is what a wave counted in one of its topics.
type waveLoss struct {
	model.TopicRisk
	lacking bool // records may be uncopied
	drained bool // a planned wave has copied all
}

// waveLosses returns the results of the waves in effect, by topic. The journal may no longer have the oldest.
func (s *Standby) waveLosses() map[string]waveLoss {
	losses := make(map[string]waveLoss)
	for _, f := range s.State().Failovers {
		if !f.IsWave() {
			continue
		}
		for _, r := range f.Run.Plan.RPO {
			counted := r.Records != nil && !r.AtLeast
			drained := counted && f.Run.Plan.Options.Planned
			losses[r.Topic] = waveLoss{TopicRisk: r, drained: drained, lacking: !drained && (!counted || *r.Records > 0 || r.AsOf.Before(f.Run.Plan.At))}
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
	found := []model.Finding{finding.PartialFailover.New(phrase.Count(len(o.Topics), "topic")+" ("+phrase.List(o.Topics)+") will have no standby",
		s.State().Tail().Advise(model.WaveAdvice(s.Link.Name), s.Link.Name), o.Topics...)}
	if o.Fence == FenceQuota {
		found = append(found, finding.FenceTooWide.New("--fence quota also throttles the producers of all other topics of "+s.Src.Name()+", until a failback",
			model.Say("use --fence acl, or stop the producers yourself")))
	}
	return found
}
