package validate

import (
	"context"
	"regexp"
	"strings"

	"lockstep/config"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
)

// KeyCheck returns the topics of a link whose masked keys are not in the partitions that producers would choose for them.
type KeyCheck func(context.Context, *config.Config, config.Link, *kafka.Cluster, kafka.Meta) ([]string, error)

// keys warns where a masked key breaks partitioning.
func (v *validator) keys(ctx context.Context, l config.Link, check KeyCheck) {
	meta, reachable := v.metas[l.Source]
	if !reachable {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, maskTimeout)
	defer cancel()
	what := "link " + l.Name + " keys"
	topics, err := check(ctx, v.cfg, l, v.clusters[l.Source], meta)
	if err != nil {
		v.add(what, resultWarning, "not checked: "+err.Error(), "")
	}
	if len(topics) == 0 {
		return
	}
	patterns := xslices.Map(topics, func(topic string) string { return "'" + regexp.QuoteMeta(topic) + "'" })
	v.add(what, resultWarning, "records with masked keys stay in the source's partitions, so a join that repartitions misses most of its pairs, "+
		"and staging's producers write a key to another partition: "+phrase.List(topics),
		"if applications join or write to them, add to the link's repartition: ["+strings.Join(patterns, ", ")+"]; lockstep runbook staging#joins says what that costs")
}
