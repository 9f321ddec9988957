package failover

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator/term"
)

// checkRequests names the guarantees that are weaker because a cluster does not offer or allow a request. A seal that is not
// offered is a warning, since no operator can change that; one that is denied is unsafe until the ACL is granted.
func (v *verdict) checkRequests() {
	stopProcesses := model.Say("before a failover, make sure that no lockstep process of this link is frozen or cut off from the target")
	markersOffered := true
	for _, l := range v.Lacks {
		switch {
		case l.Key == kmsg.WriteTxnMarkers:
			markersOffered = false
			if l.NoSeal() || v.Way == term.WayNone {
				l.Without = kafka.WithoutSeal
				v.Add(finding.Draft{Kind: finding.NoSeal.At(model.LevelWarning), Text: l.String(), Remedy: stopProcesses})
			}
		case l.Effect == kafka.Weaker:
			v.Add(finding.Draft{Kind: finding.NotOffered, Key: l.String(), Text: l.String()})
		}
	}
	if len(v.markerless) > 0 && markersOffered {
		v.Add(finding.Draft{Kind: finding.NoSeal.At(model.LevelWarning), Remedy: stopProcesses,
			Text: "markers are rejected in " + phrase.List(v.markerless) + ", as in diskless topics: " + kafka.WithoutSeal})
	}
	if v.Way == term.WayNone && markersOffered {
		v.Add(finding.Draft{Kind: finding.NoSeal, Text: "the target allows no seal: a lockstep process that was frozen could still write",
			Remedy: model.CmdValidate.With().In("grant ALTER on the cluster or WRITE on the transactional id; ", " prints the commands")})
	}
}
