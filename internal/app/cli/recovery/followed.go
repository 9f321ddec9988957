package recovery

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/members"
	"lockstep/internal/model"
)

// reverseRunsTimeout is short, since the reverse link's state is on the old source.
const reverseRunsTimeout = 3 * time.Second

// notFollowed returns the groups that have not followed a recent failover, also after its failback. It is optional work.
func (a *app) notFollowed(cmd *cobra.Command, d api.FailoverKeeper, run model.FailoverRun, runs []model.FailoverRun) []model.NotFollowed {
	if !members.Watched(run) || follower(run, runs) != nil && a.hasReturned(cmd, d, run) {
		return nil
	}
	own, here := d.(*standby.Runner)
	if !here {
		return xslices.Filter(a.clustersOf(cmd, run.Plan.Link).NotFollowed, func(n model.NotFollowed) bool { return n.Run == run.ID })
	}
	s, err := own.Offline.ForFailover(cmd.Context(), run.Plan.Link)
	if err != nil {
		return nil
	}
	return s.NotFollowed(cmd.Context(), run)
}

// hasReturned reports whether the link in the other direction has failed over since a run.
func (a *app) hasReturned(cmd *cobra.Command, d api.FailoverKeeper, run model.FailoverRun) bool {
	links, _ := a.Links(cmd)
	reversed := a.clustersOf(cmd, run.Plan.Link).ReverseOf
	i := slices.IndexFunc(links, func(l api.Link) bool { return l.ReverseOf == run.Plan.Link || l.Name == reversed })
	if i < 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), reverseRunsTimeout)
	defer cancel()
	runs, _ := d.FailoverRuns(ctx, links[i].Name)
	return slices.ContainsFunc(runs, func(r model.FailoverRun) bool {
		return r.Began.After(run.Began) && members.Watched(r)
	})
}

// writeNotFollowed names the groups without members in one line, since right after a failover that is all of them.
func (a *app) writeNotFollowed(groups []model.NotFollowed, run model.FailoverRun) {
	if len(groups) == 0 || a.Output == "json" {
		return
	}
	fmt.Fprintln(a.Stdout, "\ngroups that had members on the source, and have not followed:")
	byDetail := xslices.Group(groups, func(n model.NotFollowed) string { return n.Detail })
	for _, detail := range slices.Sorted(maps.Keys(byDetail)) {
		names := xslices.Map(byDetail[detail], func(n model.NotFollowed) string { return n.Group })
		ui.WriteItem(a.Stdout, strings.Join(names, ", ")+": "+detail)
	}
	if run.State == model.RunDone { // otherwise their offsets may still be missing
		ui.WriteHanging(a.Stdout, "next: ", "if they should be running, restart their members with the target's brokers")
	}
}
