package main

import (
	"fmt"

	"lockstep/api"
)

// safetyLines prints the failover verdict with its reasons and warnings. Notes are left to the plan.
func (a *app) safetyLines(link api.Link) {
	s := link.SafeToFailOver
	if s.Answer != "yes" && s.Answer != "no" {
		return
	}
	fmt.Fprintf(a.stdout, "\n%s: safe to fail over: %s", link.Name, s.Answer)
	if len(s.Notes) > 0 {
		fmt.Fprintf(a.stdout, " (%s in lockstep failover plan %s)", plural(len(s.Notes), "note"), link.Name)
	}
	fmt.Fprintln(a.stdout)
	for _, why := range s.Because {
		writeItem(a.stdout, why)
	}
	for _, w := range s.Warnings {
		writeItem(a.stdout, "warning: "+w)
	}
}

// behindCells returns a link's lag for the status table. Where some lanes' lag is unknown, the figures are lower bounds.
func behindCells(r api.RPO, exact bool) (records, waited string) {
	records, waited = offset(r.Records), seconds(r.Seconds)
	if r.UnknownLanes > 0 && r.Records != nil && !exact {
		return ">=" + records, ">=" + waited
	}
	return records, waited
}
