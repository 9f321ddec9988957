package standby

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"lockstep/config"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
)

// noStateError is the error of opening a link whose target has no state topic.
type noStateError struct{ error }

func (e noStateError) Unwrap() error { return e.error }

// explainMissingState returns the error for a target without a state topic. It needs no source: the target's topics show
// whether the link may have copied there.
func explainMissingState(ctx context.Context, dst *kafka.Cluster, l config.Link) error {
	topic := statelog.Topic(l.Name)
	meta, err := dst.Metadata(ctx)
	if err != nil {
		return fmt.Errorf("cluster %s has no topic %s, and its other topics cannot be listed: %w", l.Target, topic, err)
	}
	mirrors := xslices.Filter(slices.Sorted(maps.Keys(meta.Topics)), func(name string) bool { return !meta.Topics[name].Internal && l.MayWrite(name) })
	if len(mirrors) == 0 {
		return fmt.Errorf("cluster %s has no topic %s: link %s never copied to it", l.Target, topic, l.Name)
	}
	return fmt.Errorf("state topic %s is missing on cluster %s, which has %s that link %s would write, such as %s. Unless the link has never run, "+
		"its state topic was deleted: offsets cannot be translated, and lockstep cannot fail over. If the source is lost, stop lockstep and start the "+
		"applications on %[2]s from the committed offsets that their groups have there. Otherwise %[6]s",
		topic, l.Target, phrase.GroupedCount(len(mirrors), "topic"), l.Name, mirrors[0], StateLostAdvice(l.Name).String())
}

// StateLostAdvice says how a link resumes without its state topic.
func StateLostAdvice(link string) model.Advice {
	return model.CmdRunAdopt.With().In("restart the service with --adopt, which compares records so that nothing is copied twice: ", "").
		And(model.CmdAdoptMatch.With(link+":TOPIC").In("after a plain restart, do that for each topic: ", ""), model.Say(AdoptCopiesAgain))
}

// AdoptCopiesAgain belongs to every remedy that leads to topics adopt without --match.
const AdoptCopiesAgain = "without --match, topics adopt copies records again that the mirror already holds; with --from latest it skips those that the mirror lacks"
