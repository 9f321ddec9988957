package failback

import (
	"fmt"

	"lockstep/failover"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/topicsync/quota"
)

// wavesRefusal explains why topics that were failed over with --topics cannot be failed back alone, and names the remedy.
func (o Options) wavesRefusal(topics []string) string {
	link := o.Forth.Link.Name
	remedy := model.WaveAdvice(link).String()
	if _, whole := failover.LinkStop(o.Forth.View); whole {
		remedy = "lockstep failback run " + link + " without --topics reverses the whole link"
	}
	return fmt.Sprintf("%s (%s) failed over to %s with --topics; %s", phrase.Count(len(topics), "topic"), phrase.List(topics), o.Forth.Dst.Name(), remedy)
}

// stoppedRefusal explains why topics that a wave or an unfinished restore has stopped cannot be restored.
func (o Options) stoppedRefusal(s offsetsync.Stop) string {
	if run, _ := o.Forth.Journal.Run(s.ID); run.Plan.Kind == model.KindFailback {
		return fmt.Sprintf("run %s is already restoring %s", s.ID, phrase.List(s.Topics))
	}
	return o.wavesRefusal(s.Topics)
}

// throttledQuotas returns the quotas that the failover and the waves before it have throttled, with their earlier values.
func (j *job) throttledQuotas() []quota.Slowed {
	var all []quota.Slowed
	for _, s := range j.Forth.View.Stops() {
		if isActive(s) {
			all = append(all, j.Forth.Journal.Throttled(s.ID)...)
		}
	}
	return quota.Original(all)
}
