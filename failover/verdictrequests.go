package failover

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/finding"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator/term"
)

// checkRequests names the guarantees that are weaker because a cluster does not offer or allow a request. A seal that is not
// offered is a warning, since no operator can change that; one that is denied is unsafe until the ACL is granted.
func (v *verdict) checkRequests() {
	markersOffered := true
	for _, l := range v.Lacks {
		switch {
		case l.Key == kmsg.WriteTxnMarkers:
			markersOffered = false
			if l.NoSeal() || v.Way == term.WayNone {
				l.Without = kafka.WithoutSeal
				v.add(draft{kind: finding.NoSeal.At(model.LevelWarning), text: l.String(),
					remedy: model.Say("before a failover, make sure that no lockstep process of this link is frozen or cut off from the target")}, "")
			}
		case l.Effect == kafka.Weaker:
			v.add(draft{kind: finding.NotOffered, key: l.String(), text: l.String()}, "")
		}
	}
	if v.Way == term.WayNone && markersOffered {
		v.add(draft{kind: finding.NoSeal, text: "the target allows no seal: a lockstep process that was frozen could still write",
			remedy: model.CmdValidate.With().In("grant ALTER on the cluster or WRITE on the transactional id; ", " prints the commands")}, "")
	}
}
