package diagnosis

import (
	"fmt"

	"lockstep/failover/drill"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

// mismatches adds what the stored verifications found.
func (d *diagnosis) mismatches() {
	v := d.Link.Verification
	if v == nil {
		return
	}
	if v.FailedLanes > 0 && d.outage() == nil {
		d.add(model.Cause{Kind: "verification_failed", Severity: model.SeverityWarning, Since: v.At, Detail: v.Error, Runbook: "verify",
			Summary: "the last verification could not read " + phrase.GroupedCount(v.FailedLanes, "lane"), Next: d.steps("fix that, then lockstep verify " + d.Link.Name)})
	}
	if v.Open == 0 {
		return
	}
	c := d.add(model.Cause{Kind: "mismatch", Severity: model.SeverityCritical, Summary: "the target differs from the source in " + phrase.GroupedCount(v.Open, "record"),
		Cost: "consumers would read other records on the target", Next: d.steps(v.Remedy)})
	if len(v.Mismatches) > 0 {
		m := v.Mismatches[0]
		c.Since, c.Detail = m.FoundAt, fmt.Sprintf("%s/%d: %s", m.Topic, m.Partition, m.Detail)
	}
}

// schemas adds what the latest schema sync could not do.
func (d *diagnosis) schemas() {
	s := d.Link.Schemas
	if s == nil {
		return
	}
	if len(s.Problems) > 0 {
		p := s.Problems[0]
		c := d.add(model.Cause{Kind: "schema_missing", Severity: model.SeverityCritical, Summary: "the target lacks " + phrase.GroupedCount(s.Missing, "schema version"),
			Detail: p.Name() + ": " + p.Detail, Cost: "consumers there cannot decode some records", Next: asText(p.Remedy), Runbook: "schemas"})
		if p.Subject == "" && p.Record.Part == "" {
			c.Summary, c.Detail = "the target lacks schemas", p.Detail
		}
	}
	if s.Error != "" {
		c := d.add(model.Cause{Kind: "schemas_stale", Severity: model.SeverityWarning, Summary: "the schema sync failed", Since: s.At, Detail: s.Error,
			Cost: "new schemas are not copied", Next: d.steps("check that both registries respond and accept the login"), Runbook: "schemas"})
		if s.CheckOnly {
			c.Summary, c.Cost = "the schemas of records could not be checked", "the target may lack new schemas"
		}
	}
	for _, warning := range s.Warnings {
		d.add(model.Cause{Kind: "schemas_differ", Severity: model.SeverityWarning, Summary: warning, Runbook: "schemas"})
	}
}

// drill adds a latest drill that did not pass.
func (d *diagnosis) drill() {
	if last := d.Link.Drill; last != nil && drill.Result(last.Result) != drill.OK {
		d.add(model.Cause{Kind: "drill", Severity: model.SeverityWarning, Summary: "result of the latest drill: " + last.Result, Since: last.At, Runbook: "drill",
			Next: []model.NextStep{{Text: "read its report", Command: "lockstep drill show " + d.Link.Name + " " + last.ID}}})
	}
}
