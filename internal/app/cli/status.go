package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/diagnosis"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/finding"
	"lockstep/internal/feature/shifts"
	"lockstep/internal/model"
)

// asked checks the output format, and returns a client of the service.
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
	if len(links) == 0 { // an empty result would read as no lag and no gaps
		return ui.Usage(errors.New("the service runs no link: lockstep status shows its archives and nodes"))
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
	return api.NotFound("", "no link %q: lockstep status lists the links", name)
}

func (a *app) statusCommand() *cobra.Command {
	var verbose bool
	cmd := &cobra.Command{
		Use:   "status [LINK]",
		Short: "Show state, lag and problems of each link",
		Long: `Show what is wrong with the links of the running service, the worst first: since when, what it
costs, the next command and the runbook. What does not fit one screen is left to --verbose.

BEHIND and LAG are the records and the time that a failover would lose now. LANES counts those
that are copying, and GROUPS those that are synced. COMPLETE is the age of an archive's newest
complete commit.`,
		Example: `  lockstep status
  lockstep status dr --verbose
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
				status.Archives = nil
				status.Links = slices.DeleteFunc(status.Links, func(l api.Link) bool { return l.Name != only })
				if len(status.Links) == 0 {
					return unknownLink(only)
				}
			}
			if a.Output != "table" {
				return a.Print(status, statusCSV(status.Links))
			}
			return a.writeStatus(cmd.Context(), svc, status, verbose)
		},
	}
	cmd.Flags().BoolVarP(&verbose, "verbose", "v", false, "show every cause in full, and the details of each link")
	return a.AnyLink(cmd)
}

// writeStatus prints the causes, the links, the archives, and then the configuration and the nodes.
func (a *app) writeStatus(ctx context.Context, b api.Backend, status api.Status, verbose bool) error {
	causes, err := a.causesOf(ctx, b, status)
	if err != nil {
		return err
	}
	causes = slices.DeleteFunc(causes, func(c linkCause) bool { return c.Kind == finding.GroupAlarm.Name && !verbose }) // no fault of the link
	var rest strings.Builder
	width := ui.Width(a.Stdout)
	w := ui.WithWidth(&rest, width)
	if verbose {
		writeCauses(w, causes)
		causes = nil
		for i, l := range status.Links {
			if i > 0 {
				fmt.Fprintln(w)
			}
			err = errors.Join(err, writeDetails(w, l))
		}
	} else if len(status.Links) > 0 || len(status.Archives) == 0 {
		err = writeLinks(w, status.Links)
	}
	err = errors.Join(err, writeArchives(w, status.Archives, len(status.Links) > 0))
	configTroubles(w, status.Config)
	clusterTroubles(w, status.Cluster)
	_, written := io.WriteString(a.Stdout, fitCauses(causes, screenRows-ui.Rows(rest.String(), cmp.Or(width, screenColumns)), width)+rest.String())
	return errors.Join(err, written)
}

// writeLinks prints a row and the failover verdict for each link. The clusters are left out if a row would not fit with them.
func writeLinks(w io.Writer, links []api.Link) error {
	t := &ui.Table{Head: []string{"LINK", "FROM", "TO", "STATE", "BEHIND", "LAG", "LANES", "GROUPS"}}
	for _, l := range links {
		moreRecords, moreSeconds := lowerBounds(l)
		records, lag := atLeast(ui.Offset(l.RPO.Records), moreRecords), atLeast(ui.Seconds(l.RPO.Seconds), moreSeconds)
		state, lanes, groups := l.State, shareText(l.Lanes, model.StateCopying, model.StateFinished), shareText(l.Groups, checkpoint.StateSynced)
		switch {
		case l.Idle():
			state, records, lag, lanes, groups = "idle", "", "", "", ""
		case l.State == api.LinkStateFailedOver:
			records, lag, lanes, groups = "", "", "", ""
		case slices.ContainsFunc(l.Causes, diagnosis.IsOutage):
			lanes, groups = shareText[string](l.Lanes), shareText[string](l.Groups)
			if state == api.LinkStateCopying {
				state = api.LinkStateRetrying
			}
		}
		t.Add(l.Name, l.Source, l.Target, state, records, lag, lanes, groups)
	}
	var unwrapped strings.Builder
	if width := ui.Width(w); width > 0 && t.Write(&unwrapped) == nil && ui.Rows(unwrapped.String(), width) > 1+len(links) {
		t.Head = slices.Delete(t.Head, 1, 3)
		for i, row := range t.Rows {
			t.Rows[i] = slices.Delete(row, 1, 3)
		}
	}
	err, separator := t.Write(w), "\n"
	for _, l := range links {
		if l.Offsets != nil {
			ui.Printf(w, "%s%s: offsets: %s\n", separator, l.Name, shifts.Summary(l.Offsets))
			separator = ""
		}
		if c := l.SafeToFailOver.Transactions; c != nil {
			ui.Printf(w, "%s", separator)
			ui.WriteHanging(w, l.Name+": transactions: ", c.Summary)
			separator = ""
		}
		if verdict := verdictText(l); verdict != "" {
			ui.Printf(w, "%s%s: %s\n", separator, l.Name, verdict)
			separator = ""
		}
	}
	return err
}

// lowerBounds says whether a link may be behind by more records, and by more seconds, than its RPO has.
func lowerBounds(l api.Link) (records, seconds bool) {
	// In an outage, a lane without new records may not have noticed it.
	records = l.RPO.UnknownLanes > 0 || slices.ContainsFunc(l.Causes, diagnosis.IsOutage)
	return records, records || l.RPO.AtLeast
}

// atLeast marks a cell if it is a lower bound. Zero says nothing then.
func atLeast(cell string, lowerBound bool) string {
	switch {
	case !lowerBound:
		return cell
	case strings.Trim(cell, "-0.s") == "":
		return "-"
	}
	return ">=" + cell
}

func statusCSV(links []api.Link) *ui.Table {
	t := &ui.Table{Head: []string{"LINK", "FROM", "TO", "STATE", "BEHIND", "SECONDS", "LANES", "GROUPS", "TERM", "SEAL", "BEHIND AT LEAST", "SECONDS AT LEAST",
		"LANES COPYING", "LANES STOPPED", "GROUPS SYNCED"}}
	for _, l := range links {
		moreRecords, moreSeconds := lowerBounds(l)
		t.Add(l.Name, l.Source, l.Target, l.State, ui.Offset(l.RPO.Records), ui.Decimal(l.RPO.Seconds), strconv.Itoa(l.Lanes.Total),
			strconv.Itoa(l.Groups.Total), strconv.FormatUint(l.Term, 10), l.Seal, ui.AtLeast(l.RPO.Records, moreRecords), ui.AtLeast(l.RPO.Seconds, moreSeconds),
			strconv.Itoa(countIn(l.Lanes, model.StateCopying)), strconv.Itoa(countIn(l.Lanes, model.StateStopped)), strconv.Itoa(countIn(l.Groups, checkpoint.StateSynced)))
	}
	return t
}

// shareText says how many are in one of the good states: "3 of 5", or "5" if all are.
func shareText[State ~string](c api.Counts, good ...State) string {
	switch n := countIn(c, good...); {
	case c.Total == 0:
		return "none"
	case n < c.Total:
		return fmt.Sprintf("%d of %d", n, c.Total)
	}
	return strconv.Itoa(c.Total)
}

func countIn[State ~string](c api.Counts, states ...State) (n int) {
	for _, state := range states {
		n += c.ByState[string(state)]
	}
	return n
}

func lanesText(c api.Counts) string { return cmp.Or(strings.Join(lanesParts(c), ", "), "none") }

func lanesParts(c api.Counts) (parts []string) {
	for state, n := range c.ByState {
		parts = append(parts, fmt.Sprintf("%d %s", n, state))
	}
	slices.Sort(parts)
	return parts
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
