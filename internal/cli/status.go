package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/failover/drill"
	"lockstep/internal/cli/command"
	"lockstep/internal/model"
	"lockstep/internal/phrase"
	"lockstep/internal/ui"
)

// asked returns a client for a command that prints what the service tells, in any form.
func (a *app) asked(cmd *cobra.Command) (*api.Client, error) {
	if err := a.CheckOutput("table", "json", "csv"); err != nil {
		return nil, err
	}
	return a.Service(cmd)
}

// ask calls f for every link of the running service, or only for the named one.
func (a *app) ask(cmd *cobra.Command, only string, f func(svc *api.Client, name string) error) error {
	svc, err := a.asked(cmd)
	if err != nil {
		return err
	}
	return eachLink(cmd.Context(), svc, only, func(name string) error { return f(svc, name) })
}

// eachLink calls f for every link, or only for the named one.
func eachLink(ctx context.Context, b api.Backend, only string, f func(name string) error) error {
	links, err := b.Links(ctx)
	if err != nil {
		return err
	}
	found := false
	for _, l := range links {
		if only == "" || l.Name == only {
			found = true
			if err := f(l.Name); err != nil {
				return err
			}
		}
	}
	if !found {
		return unknownLink(only)
	}
	return nil
}

func unknownLink(name string) error {
	return ui.Usage(fmt.Errorf("no link %q: lockstep status lists the links", name))
}

func (a *app) statusCommand() *cobra.Command {
	return a.AnyLink(&cobra.Command{
		Use:   "status [LINK]",
		Short: "Show state, lag and problems of each link",
		Long: `Show each link of the running service, and every problem with its remedy.

BEHIND and SECONDS are what a failover would lose now. TERM counts the changes of the link's
producer. SEAL is how older producers are fenced; it is "-" until that was needed.`,
		Example: `  lockstep status
  lockstep status dr -o json`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			svc, err := a.asked(cmd)
			if err != nil {
				return err
			}
			status, err := svc.Status(cmd.Context())
			if err != nil {
				return err
			}
			if only := command.Link(cmd); only != "" {
				if status.Links = slices.DeleteFunc(status.Links, func(l api.Link) bool { return l.Name != only }); len(status.Links) == 0 {
					return unknownLink(only)
				}
			}
			if err := a.Print(status, a.statusTable(status.Links)); err != nil || a.Output != "table" {
				return err
			}
			a.roundTripLines(status.Links)
			a.configTroubles(status.Config)
			a.clusterTroubles(status.Cluster)
			return a.troubles(cmd.Context(), svc, status.Links)
		},
	})
}

// configTroubles prints one line for a configuration that is not the file's.
func (a *app) configTroubles(c *api.ConfigStatus) {
	if c == nil {
		return
	}
	if f := c.Failed; f != nil {
		more := ""
		if n := len(f.Faults) - 1; n > 0 {
			more = fmt.Sprintf(" (and %d more; the log and -o json have all)", n)
		}
		ui.Printf(a.Stdout, "\nthe changed configuration is not applied, since %s: %s%s\n", f.At.UTC().Format("2006-01-02 15:04:05Z"), f.Faults[0], more)
	}
	if len(c.Pending) > 0 {
		keys := make([]string, len(c.Pending))
		for i, p := range c.Pending {
			keys[i] = p.Key
		}
		ui.Printf(a.Stdout, "\napplied at the next start: %s\n", strings.Join(keys, ", "))
	}
}

// clusterTroubles prints a line about the nodes, and one for each that is not as it should be.
func (a *app) clusterTroubles(c *api.Cluster) {
	if c == nil {
		return
	}
	for _, w := range c.Warnings {
		ui.Printf(a.Stdout, "\nwarning: %s\n", w)
	}
	if c.Leader == "" {
		ui.Printf(a.Stdout, "\nno leader: lanes continue on their nodes but cannot move; this is the view of node %s\n", c.Node)
		return
	}
	alive := 0
	for _, m := range c.Members {
		if m.State != api.MemberSilent {
			alive++
		}
	}
	ui.Printf(a.Stdout, "\n%d of %s alive, %s leads", alive, phrase.GroupedCount(len(c.Members), "node"), c.Leader)
	if c.Unassigned > 0 {
		ui.Printf(a.Stdout, "; %s without a node", phrase.GroupedCount(c.Unassigned, "lane"))
	}
	fmt.Fprintln(a.Stdout)
	if w := quorumWarning(*c); w != "" {
		ui.Printf(a.Stdout, "  warning: %s\n", w)
	}
	for _, m := range c.Members {
		switch {
		case len(m.Conflict) > 0:
			ui.Printf(a.Stdout, "  node %s: config_conflict in %s\n", m.ID, strings.Join(m.Conflict, ", "))
			a.remedy("give all nodes the same file; the older one stays active until then")
		case m.State != api.MemberAlive:
			ui.Printf(a.Stdout, "  node %s: %s\n", m.ID, m.State)
		}
	}
}

func (a *app) statusTable(links []api.Link) *ui.Table {
	t := &ui.Table{Head: []string{"LINK", "FROM", "TO", "STATE", "BEHIND", "SECONDS", "LANES", "GROUPS", "TERM", "SEAL"}}
	for _, l := range links {
		records, waited := behindCells(l.RPO, a.Output == "csv")
		t.Add(l.Name, l.Source, l.Target, l.State, records,
			waited, lanesText(l.Lanes), groupsText(l.Groups), strconv.FormatUint(l.Term, 10), sealText(l.Seal, a.Output))
	}
	return t
}

// sealText is how a link seals. That is not known before its first seal, which a healthy link may never need.
func sealText(way, output string) string {
	if way == "unknown" && output == "table" {
		return "-"
	}
	return way
}

// groupsText says how many groups are in step, of all.
func groupsText(c api.Counts) string {
	if c.Total == 0 {
		return "none"
	}
	if n := c.ByState["synced"]; n < c.Total {
		return fmt.Sprintf("%d of %d", n, c.Total)
	}
	return strconv.Itoa(c.Total)
}

func lanesText(c api.Counts) string { return cmp.Or(strings.Join(lanesParts(c), ", "), "none") }

func lanesParts(c api.Counts) (parts []string) {
	for state, n := range c.ByState {
		parts = append(parts, fmt.Sprintf("%d %s", n, state))
	}
	slices.Sort(parts)
	return parts
}

// shownPerReason is how many lanes that stopped for the same reason are shown one by one: what stopped 2,000 lanes is
// told three times, not 2,000 times.
const shownPerReason = 3

// troubles prints what needs somebody, with what to do: links, topics without lanes, lanes.
func (a *app) troubles(ctx context.Context, b api.Backend, links []api.Link) error {
	for _, link := range links {
		a.linkTroubles(link)
		if link.State == api.LinkStateFailedOver {
			continue // what belonged to it stands still for that reason
		}
		lanes, err := b.Lanes(ctx, link.Name)
		if err != nil {
			return err
		}
		a.laneTroubles(link, lanes)
		a.bottleneckLines(link)
		a.ruleLines(link)
		if err := a.maskLines(link.Masks); err != nil {
			return err
		}
		groups, err := b.Groups(ctx, link.Name)
		if err != nil {
			return err
		}
		a.groupTroubles(link, groups)
		a.groupAlarms(link, groups)
		a.safetyLines(link)
	}
	return nil
}

func (a *app) linkTroubles(link api.Link) {
	if link.Reason != "" {
		reason := link.Reason
		if reason == link.State {
			reason = "nothing is copied any more"
		}
		ui.Printf(a.Stdout, "\n%s %s: %s%s\n  %s\n", link.Name, link.State, reason, sinceText(link.Since), link.Detail)
		a.remedy(link.Remedy)
	}
	if link.Detail != "" && link.Reason == "" {
		ui.Printf(a.Stdout, "\n%s %s\n  %s\n", link.Name, link.State, link.Detail)
	} else if link.GroupsUnread != "" && link.Reason == "" {
		ui.Printf(a.Stdout, "\n%s: its consumer groups cannot be read\n  %s\n", link.Name, link.GroupsUnread)
	}
	a.kindLines(link)
	a.drillLine(link)
	a.verifyLines(link)
	a.schemaLines(link)
	for _, u := range link.Unmatched {
		ui.Printf(a.Stdout, "\n%s: topics.include %q matches no topic of %s\n", link.Name, u.Pattern, link.Source)
		if u.Hint != "" {
			ui.Printf(a.Stdout, "  %s\n", u.Hint)
		}
	}
	if len(link.WithoutRule) > 0 {
		ui.Printf(a.Stdout, "\n%s: not copied, because no rule matches: %s\n", link.Name, phrase.ListUpTo(10, link.WithoutRule))
		a.remedy("add a rule, or name them in unmasked or topics.exclude")
	}
	for _, p := range link.Problems {
		what := "copied"
		if p.State == api.TopicNotInSync {
			what = "in sync"
		}
		ui.Printf(a.Stdout, "\n%s: topic %s is not %s: %s\n  %s\n", link.Name, p.Topic, what, p.State, p.Detail)
		a.remedy(p.Remedy)
	}
}

// kindLines prints what somebody has to know of what is kept in step besides records and groups: a line for each kind of
// which something differs, or that cannot be looked after.
func (a *app) kindLines(link api.Link) {
	for _, k := range link.Kept {
		if !k.Unkept() && k.Differs.Total == 0 {
			continue
		}
		ui.Printf(a.Stdout, "\n%s: %s: %s", link.Name, k.Kind, k.Condition)
		if k.Differs.Total > 0 {
			ui.Printf(a.Stdout, ", %s (lockstep topics diff %s)", lanesText(k.Differs), link.Name)
		}
		fmt.Fprintln(a.Stdout)
		if k.Unkept() {
			ui.Printf(a.Stdout, "  %s\n", k.Why)
			a.remedy(k.Remedy)
		}
	}
}

// laneTroubles leaves out lanes that stand still for the link's own reason.
func (a *app) laneTroubles(link api.Link, lanes []api.Lane) {
	var order []string
	byReason := make(map[string][]api.Lane)
	for _, l := range lanes {
		if l.Reason == "" || l.Reason == link.Reason || l.Reason == string(model.ReasonFailedOver) {
			continue
		}
		if len(byReason[l.Reason]) == 0 {
			order = append(order, l.Reason)
		}
		byReason[l.Reason] = append(byReason[l.Reason], l)
	}
	for _, reason := range order {
		same := byReason[reason]
		shown := same
		if len(same) > shownPerReason+1 { // one more line tells no less than "and 1 more"
			shown = same[:shownPerReason]
		}
		for _, l := range shown {
			ui.Printf(a.Stdout, "\n%s:%s/%d %s: %s%s\n  %s\n", l.Link, l.Topic, l.Partition, l.State, l.Reason, sinceText(l.Since), l.Detail)
			a.remedy(l.Remedy)
		}
		if n := len(same) - len(shown); n > 0 {
			ui.Printf(a.Stdout, "\n%s: %s more lanes: %s\n  lockstep lanes list --link %s --state %s\n", link.Name, phrase.Grouped(int64(n)), reason, link.Name, reason)
		}
	}
}

// groupAlarms prints the worst alarms of groups: critical ones first, then those that last longest.
func (a *app) groupAlarms(link api.Link, groups []api.Group) {
	type raised struct {
		group string
		api.Alarm
	}
	var all []raised
	for _, g := range groups {
		for _, al := range g.Alarms {
			all = append(all, raised{g.Group, al})
		}
	}
	slices.SortStableFunc(all, func(x, y raised) int { return cmp.Or(cmp.Compare(x.Severity, y.Severity), x.Since.Compare(y.Since)) })
	shown := all
	if len(all) > shownPerReason+1 {
		shown = all[:shownPerReason]
	}
	for _, al := range shown {
		ui.Printf(a.Stdout, "\n%s: group %s: %s %s%s\n  %s\n", link.Name, ui.Printable(al.group), al.Kind, al.Severity, sinceText(al.Since), al.Detail)
	}
	if n := len(all) - len(shown); n > 0 {
		ui.Printf(a.Stdout, "\n%s: %s more group alarms\n  lockstep lag --groups --link %s\n", link.Name, phrase.Grouped(int64(n)), link.Name)
	}
}

func (a *app) remedy(text string) {
	if text != "" {
		ui.Printf(a.Stdout, "  what to do: %s\n", remedyText(text))
	}
}

// remedyText words the remedy "by itself", which programs match in JSON, for people.
func remedyText(remedy string) string {
	if remedy == "by itself" {
		return "nothing; Lockstep retries automatically"
	}
	return remedy
}

func sinceText(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return ", since " + t.UTC().Format("2006-01-02 15:04:05Z")
}

// drillLine prints how old the last good drill of a link is, if it ever had one.
func (a *app) drillLine(link api.Link) {
	d := link.Drill
	if d == nil {
		return
	}
	text := "no drill has passed yet"
	if d.GoodAgeSeconds != nil {
		text = "the last good drill was " + (time.Duration(*d.GoodAgeSeconds) * time.Second).String() + " ago"
	}
	ui.Printf(a.Stdout, "\n%s: %s\n", link.Name, text)
	if result := drill.Result(d.Result); result != drill.OK {
		ui.Printf(a.Stdout, "  result of the latest drill: %s (lockstep drill show %s %s)\n", result, link.Name, d.ID)
	}
}
