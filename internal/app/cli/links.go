package cli

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

func (a *app) linksCommand() *cobra.Command {
	c := &cobra.Command{
		Use:     "links",
		Short:   "List, pause, resume and remove links",
		Example: `  lockstep links list`,
	}
	c.AddCommand(
		a.linksListCommand(), a.linksShowCommand(),
		a.linksOrderCommand(model.OrderPause, "pause", "Stop copying a link until it is resumed",
			"Stop copying a link until it is resumed. Requests in flight are finished, and the pause survives restarts."),
		a.linksOrderCommand(model.OrderResume, "resume", "Resume a paused link",
			"Resume a paused link. Each lane continues at the offset where it stopped."),
		a.linksOrderCommand(model.OrderAccept, "accept", "Resume a link whose source cluster was replaced",
			"Resume a link whose source cluster was replaced (reason source_replaced). First check that it is the right cluster. Records that only "+
				"the old source had stay on the target, and lockstep gaps lists them."),
		a.linksRefreshCommand(), a.linksRemoveCommand(),
	)
	return c
}

func (a *app) linksListCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Short:   "List the links with their state",
		Example: `  lockstep links list`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			svc, err := a.asked(cmd)
			if err != nil {
				return err
			}
			links, err := svc.Links(cmd.Context())
			if err != nil {
				return err
			}
			t := &ui.Table{Head: []string{"NAME", "FROM", "TO", "STATE", "REASON"}}
			for _, l := range links {
				if l.Idle() && a.Output == "table" {
					l.State, l.Reason = "idle", "the other direction is active"
				}
				t.Add(l.Name, l.Source, l.Target, l.State, cmp.Or(l.Reason, "-"))
			}
			return a.Print(api.Status{Schema: api.Schema, Links: links}, t)
		},
	}
}

func (a *app) linksShowCommand() *cobra.Command {
	return a.OneLink(&cobra.Command{
		Use:     "show [LINK]",
		Short:   "Show one link in detail",
		Example: `  lockstep links show dr`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := a.CheckOutput("table", "json"); err != nil {
				return err
			}
			svc, err := a.Service(cmd)
			if err != nil {
				return err
			}
			l, err := svc.Link(cmd.Context(), command.Link(cmd))
			if err != nil {
				return err
			}
			if a.Output != "table" {
				return a.Print(api.LinkStatus{Schema: api.Schema, Link: l}, nil)
			}
			return a.writeStatus(cmd.Context(), svc, api.Status{Links: []api.Link{l}}, true)
		},
	})
}

func linkTable(l api.Link) *ui.Table {
	t := &ui.Table{Head: []string{"LINK", l.Name}}
	t.Add("from", clusterText(l.Source, l.SourceID))
	t.Add("to", clusterText(l.Target, l.TargetID))
	if l.Staging {
		t.Add("purpose", "staging")
	}
	if l.Idle() {
		t.Add("state", "idle until a failback makes it the active direction")
		return t
	}
	t.Add("round trip", roundTripsText(l))
	state := l.State
	if !l.Since.IsZero() {
		state += " for " + ui.Age(l.Since)
	}
	t.Add("state", state)
	t.Add("owner", cmp.Or(l.Owner, "-"))
	t.Add("term", strconv.FormatUint(l.Term, 10))
	if l.Seal != "unknown" { // a healthy link may never need a seal
		t.Add("seal", l.Seal)
	}
	t.Add("behind", ui.BehindText(l.RPO.Records, l.RPO.Seconds, l.RPO.AtLeast))
	if l.RPO.UnknownLanes > 0 {
		t.Add("", "without "+phrase.GroupedCount(l.RPO.UnknownLanes, "lane")+" whose lag is not known")
	}
	t.Add("lanes", fmt.Sprintf("%d: %s", l.Lanes.Total, lanesText(l.Lanes)))
	t.Add("groups", fmt.Sprintf("%d: %s", l.Groups.Total, lanesText(l.Groups)))
	for _, p := range l.Pauses {
		what := "the link"
		if p.Topic != "" {
			what = "topic " + p.Topic
		}
		label := "paused"
		if p.FailedOver {
			label = "no standby"
		}
		t.Add(label, fmt.Sprintf("%s, by %s at %s: %s", what, cmp.Or(p.By, "an operator"), p.At.UTC().Format("2006-01-02 15:04:05Z"), cmp.Or(p.Reason, "no reason given")))
	}
	return t
}

func clusterText(name, id string) string {
	if id == "" {
		return name
	}
	return name + ", cluster id " + id
}

func (a *app) linksOrderCommand(kind model.OrderKind, name, short, long string) *cobra.Command {
	var c ui.Consent
	cmd := &cobra.Command{
		Use:     name + " [LINK]",
		Example: "  lockstep links " + name + " dr",
		Short:   short,
		Long:    long,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.give(cmd, &c, linkOrder{command.Link(cmd), model.Order{Kind: kind}})
		},
	}
	c.AddFlags(cmd)
	return a.OneLink(cmd)
}
