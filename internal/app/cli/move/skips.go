package move

import (
	"context"
	"log/slog"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/xslices"
)

// skipWarnings names the groups that would skip records after the planned moves, for each link whose target the cluster is.
func (m *Mover) skipWarnings(ctx context.Context) (warnings []string) {
	if m.Config == nil {
		return nil
	}
	offsets := make(map[string]map[checkpoint.Key]int64)
	for _, v := range m.Plan.Moves {
		if v.Refused == "" {
			xslices.PutIn(offsets, v.Group, v.Key, v.New)
		}
	}
	o := standby.NewOffline(ctx, m.Config, slog.New(slog.DiscardHandler))
	defer o.Close()
	for _, link := range xslices.Filter(m.Config.Links, func(l config.Link) bool { return l.Target == m.Cluster.Name() }) {
		warnings = append(warnings, o.WarnOfSkips(ctx, link.Name, offsets)...)
	}
	return warnings
}
