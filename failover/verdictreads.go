package failover

import (
	"fmt"
	"strconv"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

// checkReads names the partitions that groups read without a committed offset, unless the failover gives them one.
func (v *verdict) checkReads() {
	for _, r := range v.uncommitted() {
		if r.automatic || !v.covers(r.key.Topic) {
			continue
		}
		d := finding.Draft{Kind: finding.GroupNoOffset, Remedy: r.resetCommand(v.Link).In("if it does, ", " sets its offset"),
			Text: "without a committed offset: if it starts at the latest offset, it skips those records, and whatever is written before it starts"}
		if r.blocked {
			d.Key, d.Remedy = "blocked", r.resetCommand(v.Link).In("unless its members on the target already read that partition, stop them; then ", " sets its offset")
		}
		if !r.settled {
			d.Kind = d.Kind.At(model.LevelNote)
		}
		v.Add(d, r.subject().Saying("("+phrase.Count(int(r.records), "copied record")+")"))
	}
}

func (r uncommittedRead) subject() model.Subject {
	return model.Subject{Group: r.group, Topic: r.key.Topic, Partition: new(r.key.Partition), Records: r.records}
}

// resetCommand commits the offset on the target. It does not need the source.
func (r uncommittedRead) resetCommand(link config.Link) model.Command {
	group := r.group
	if filter, err := link.Groups.Filter(); err == nil {
		group = filter.Target(group)
	}
	return model.CmdResetOffset.With(link.Name, "--group="+checkpoint.ShellWord(group), fmt.Sprintf("%s:%d", r.lane.Part.Topic, r.key.Partition),
		strconv.FormatInt(r.targetOffset, 10))
}
