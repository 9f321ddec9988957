package validate

import (
	"context"
	"slices"

	"lockstep/config"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/kafka"
)

// slice warns of compacted topics of which start or stop_at leaves out records.
func (v *validator) slice(ctx context.Context, l config.Link, src kafka.Meta) {
	topics := slices.DeleteFunc(command.SortedKeys(src.Topics), func(name string) bool {
		selected, _ := l.Selects(name)
		return !selected || src.Topics[name].Internal
	})
	for _, lost := range (standby.KeyCheck{Source: v.clusters[l.Source], Slice: l.ForTopic}).Run(ctx, topics) {
		v.add("link "+l.Name+" slice", resultWarning, lost.Detail, lost.Remedy)
	}
}
