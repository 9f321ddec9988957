package failback

import (
	"fmt"

	"lockstep/failover"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/topicsync/quota"
)

// onlyWaves rejects the failback of topics that were failed over alone, and names the failback that works.
func (o Options) onlyWaves(topics []string) string {
	link := o.Forth.Link.Name
	remedy := model.WaveAdvice(link).String()
	if _, whole := failover.LinkStop(o.Forth.View); whole {
		remedy = "lockstep failback run " + link + " without --topics reverses the whole link"
	}
	return fmt.Sprintf("%s (%s) failed over to %s with --topics; %s", phrase.Count(len(topics), "topic"), phrase.List(topics), o.Forth.Dst.Name(), remedy)
}

// stopped rejects the restore of topics that a wave or an unfinished restore has stopped.
func (o Options) stopped(s offsetsync.Stop) string {
	if run, _ := o.Forth.Journal.Run(s.ID); run.Plan.Kind == model.KindFailback {
		return fmt.Sprintf("run %s is already restoring %s", s.ID, phrase.List(s.Topics))
	}
	return o.onlyWaves(s.Topics)
}

// throttled returns the quotas that the failover and the waves before it have throttled, with their earlier values.
func (j *job) throttled() []quota.Slowed {
	var all []quota.Slowed
	for _, s := range j.Forth.View.Stops() {
		if inForce(s) {
			all = append(all, j.Forth.Journal.Throttled(s.ID)...)
		}
	}
	return quota.Original(all)
}
