package standby

import (
	"context"
	"fmt"
	"io"
	"strings"

	"lockstep/api"
	"lockstep/config"
	"lockstep/failover"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// ListDifferences returns the records that only one cluster of a link has. The caller runs View.
func (s *State) ListDifferences(ctx context.Context, src *kafka.Cluster, link config.Link) (api.Differences, error) {
	account, err := s.withSource(src, link).CountDifferences(ctx)
	return differencesOf(link, account), err
}

func (s *State) withSource(src *kafka.Cluster, link config.Link) *failover.Standby {
	standby := s.Standby(link)
	standby.Src = src
	return standby
}

func differencesOf(link config.Link, account failover.Account) api.Differences {
	out := api.Differences{Schema: api.Schema, Differences: []api.RecordDifference{}}
	clusters := map[model.Side]string{model.SideSource: link.Source, model.SideTarget: link.Target}
	for _, d := range account.List() {
		out.Differences = append(out.Differences, api.RecordDifference{Link: link.Name, Cluster: clusters[d.Side], Difference: d})
	}
	out.Total = len(out.Differences)
	var causes []string
	if account.Unread != nil {
		causes = strings.Split(account.Unread.Error(), "\n")
	}
	if account.Source != nil {
		causes = append(causes, fmt.Sprintf("cluster %s may have later records, since it cannot be read: %v", link.Source, account.Source))
	}
	out.Incomplete = strings.Join(causes, "; ")
	return out
}

// Differences implements api.DifferenceReader.
func (o *Offline) Differences(ctx context.Context, name string) (api.Differences, error) {
	state, src, err := o.openWithSource(ctx, name)
	if err != nil {
		return api.Differences{}, err
	}
	return state.ListDifferences(ctx, src, o.LinkConfig(name))
}

// ExportDifferences writes the records that only one cluster of a link has, and returns them. partial says that it could not read some.
func (o *Offline) ExportDifferences(ctx context.Context, name string, out io.Writer) (written api.Differences, partial bool, _ error) {
	state, src, err := o.openWithSource(ctx, name)
	if err != nil {
		return written, false, err
	}
	account, err := state.withSource(src, o.LinkConfig(name)).ExportDifferences(ctx, out)
	return differencesOf(o.LinkConfig(name), account), account.Unread != nil, err
}
