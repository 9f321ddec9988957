package apiview

import (
	"lockstep/api"
	"lockstep/failover/drill"
)

// Drill returns the API's form of a report.
func Drill(r drill.Report) api.DrillReport {
	out := api.DrillReport{ID: r.ID, Link: r.Link, Source: r.Source, Target: r.Target, At: r.At, Seconds: r.Seconds, By: r.By, Result: string(r.Result),
		Seed: r.Seed, Checks: []api.DrillCheck{}, RPO: api.RPO{Records: r.RPO.Records, Seconds: r.RPO.Seconds},
		RTO: api.RTO{Seconds: r.RTO.Seconds, Parts: []api.RTOPart{}}, LeftBehind: r.LeftBehind}
	for _, c := range r.Checks {
		check := api.DrillCheck{Check: c.Name, Result: string(c.Result), Detail: c.Detail, MoreFindings: c.More, Seconds: c.Seconds}
		for _, f := range c.Findings {
			check.Findings = append(check.Findings, api.DrillFinding{Result: string(f.Result), Group: f.Group, Place: f.Place, Detail: f.Detail, Remedy: f.Remedy})
		}
		out.Checks = append(out.Checks, check)
	}
	for _, p := range r.RTO.Parts {
		out.RTO.Parts = append(out.RTO.Parts, api.RTOPart{Part: p.Name, Seconds: p.Seconds, How: p.How})
	}
	return out
}
