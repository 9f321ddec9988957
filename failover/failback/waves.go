package failback

import (
	"fmt"

	"lockstep/failover"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
	"lockstep/topicsync/quota"
)

// wavesRefusal explains why topics that were failed over with --topics cannot be failed back alone, and names the remedy.
func (o Options) wavesRefusal(topics []string) string {
	_, whole := failover.LinkStop(o.Forth.View)
	return wavesText(o.Forth.Link.Name, o.Forth.Dst.Name(), topics, whole)
}

// wavesText is the text of wavesRefusal. whole says that the whole link is stopped too.
func wavesText(link, dst string, topics []string, whole bool) string {
	remedy := model.WaveAdvice(link).String()
	if whole {
		remedy = "lockstep failback run " + link + " without --topics reverses the whole link"
	}
	return fmt.Sprintf("%s (%s) failed over to %s with --topics; %s", phrase.Count(len(topics), "topic"), phrase.List(topics), dst, remedy)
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
