package e2e

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
)

// markerWarning is what a command has said of the groups that would get a link's markers as records.
type markerWarning struct {
	command, link string
	groups        []string // of a plan
	text          string   // of validate, which counts all groups and names the first ones
}

// plannedWarning returns the groups of a plan's finding markers_delivered.
func (c *libraryScene) plannedWarning(link, file string) (groups []string) {
	c.t.Helper()
	var answer api.FailoverPlan
	r := lockstep(c.t, "failover", "plan", link, "-o", "json", "-c", file)
	if err := json.Unmarshal([]byte(r.stdout), &answer); err != nil {
		c.t.Fatalf("%v in %s", err, r)
	}
	for _, f := range answer.Plan.Findings {
		if f.Kind == "markers_delivered" {
			groups = append(groups, f.Items...)
		}
	}
	return slices.Sorted(slices.Values(groups))
}

func (c *libraryScene) notePlans(command string) {
	c.t.Helper()
	for _, link := range c.s.conf.links {
		c.warnings = append(c.warnings, markerWarning{command: command, link: link.name, groups: c.plannedWarning(link.name, c.s.file)})
	}
}

func (c *libraryScene) noteValidate() {
	c.t.Helper()
	var report struct {
		Checks []struct{ What, Detail string }
	}
	r := c.s.command("validate", "-o", "json").want(c.t, 0)
	if err := json.Unmarshal([]byte(r.stdout), &report); err != nil {
		c.t.Fatalf("%v in %s", err, r)
	}
	for _, link := range c.s.conf.links {
		w := markerWarning{command: "validate", link: link.name}
		for _, check := range report.Checks {
			if check.What == "link "+link.name+" consumers" {
				w.text += check.Detail
			}
		}
		c.warnings = append(c.warnings, w)
	}
}

// awaitMembersStored waits until a plan warns of the same groups with and without the source.
func (c *libraryScene) awaitMembersStored() {
	c.t.Helper()
	without := c.s.conf
	without.primary = []string{kafkatest.Address(c.t)}
	file := without.write(c.t)
	for _, link := range c.s.conf.links {
		kafkatest.Eventually(c.t, 15*time.Second, func() (bool, string) {
			got, want := c.plannedWarning(link.name, file), c.plannedWarning(link.name, c.s.file)
			return slices.Equal(got, want), fmt.Sprintf("without the source the plan of %s warns of %q, and with it of %q", link.name, got, want)
		})
	}
}

// checkWarnings wants each warning to be about exactly the link's groups whose library has delivered markers.
func (c *libraryScene) checkWarnings() {
	c.t.Helper()
	delivering := map[string][]string{}
	for _, l := range c.libraries {
		if !l.skipsMarkers {
			delivering["dr"] = slices.Concat(delivering["dr"], l.runningGroups(), []string{l.group(ordersTopic)})
			delivering["same"] = append(delivering["same"], l.group(paymentsTopic))
		}
	}
	for _, w := range c.warnings {
		want := slices.Sorted(slices.Values(delivering[w.link]))
		if w.command == "validate" && !countsAndNames(w.text, want) || w.command != "validate" && !slices.Equal(w.groups, want) {
			c.t.Errorf("the warning is %+v, want one of the groups %q", w, want)
		}
	}
}

// countsAndNames reports whether a text such as "5 groups (a, b, c and 2 more) …" has the number of these groups, and names no other.
func countsAndNames(text string, groups []string) bool {
	rest, counted := strings.CutPrefix(text, fmt.Sprintf("%d groups (", len(groups)))
	list, _, _ := strings.Cut(rest, ")")
	named := strings.Split(strings.ReplaceAll(list, " and ", ", "), ", ")
	return counted && !slices.ContainsFunc(named, func(name string) bool {
		return !slices.Contains(groups, name) && !strings.HasSuffix(name, " more")
	})
}
