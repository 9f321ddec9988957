package validate

import (
	"context"
	"time"

	"lockstep/config"
	"lockstep/internal/base/phrase"
	"lockstep/internal/kafka"
)

// Sampling holds the checks that apply a link's rules to recent records.
type Sampling struct {
	Masks MaskCheck
	Keys  KeyCheck
}

// MaskCheck tries a link's masks on its source. It returns the number of topics with masks that need their field, the masks that
// would stop a lane, and warnings.
type MaskCheck func(context.Context, *config.Config, config.Link, *kafka.Cluster, kafka.Meta) (topics int, stops, warnings []string)

// maskTimeout limits the check of all of a link's masks.
const maskTimeout = 20 * time.Second

// masks names the masks that need optional: true.
func (v *validator) masks(ctx context.Context, l config.Link, check MaskCheck) {
	meta, reachable := v.metas[l.Source]
	if !reachable {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, maskTimeout)
	defer cancel()
	what := "link " + l.Name + " masks"
	topics, stops, warnings := check(ctx, v.cfg, l, v.clusters[l.Source], meta)
	for _, stop := range stops {
		v.add(what, resultFailed, stop, "")
	}
	for _, warning := range warnings {
		v.add(what, resultWarning, warning, "")
	}
	if topics > 0 && len(stops)+len(warnings) == 0 {
		v.add(what, resultOK, "no schema that was found for "+phrase.GroupedCount(topics, "topic")+" lacks a mask's field", "")
	}
}
