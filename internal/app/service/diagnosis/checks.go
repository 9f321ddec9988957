package diagnosis

import (
	"fmt"

	"lockstep/failover/drill"
	"lockstep/internal/base/finding"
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
		d.add(finding.VerificationFailed, model.Cause{Since: v.At, Detail: v.Error,
			Summary: "the last verification could not read " + phrase.GroupedCount(v.FailedLanes, "lane"), Next: model.CmdVerify.With(d.Link.Name).In("fix that, then ", "").Steps()})
	}
	if v.Open == 0 {
		return
	}
	c := d.add(finding.Mismatch, model.Cause{Summary: "the target differs from the source in " + phrase.GroupedCount(v.Open, "record"),
		Cost: "consumers would read other records on the target", Next: model.AdviceOf(v.Remedy, v.Advice).Steps()})
	if len(v.Mismatches) > 0 {
		m := v.Mismatches[0]
		c.Since, c.Detail = m.FoundAt, fmt.Sprintf("%s/%d: %s", m.Topic, m.Partition, m.Detail)
	}
}

// truncatedState adds a truncation of the state topic that no verification has followed.
func (d *diagnosis) truncatedState() {
	if v := d.Link.Verification; d.Truncated.IsZero() || v != nil && v.At.After(d.Truncated) {
		return
	}
	d.add(finding.StateTruncated, model.Cause{Summary: "the state topic lost its newest records, as in an unclean election", Since: d.Truncated,
		Cost: "recorded gaps may be lost", Next: model.CmdVerify.With(d.Link.Name).In("compare the mirrors with the source", "").Steps()})
}

// schemas adds what the latest schema sync could not do.
func (d *diagnosis) schemas() {
	s := d.Link.Schemas
	if s == nil {
		return
	}
	if len(s.Problems) > 0 {
		p := s.Problems[0]
		c := d.add(finding.SchemaMissing, model.Cause{Summary: "the target lacks " + phrase.GroupedCount(s.Missing, "schema version"),
			Detail: p.Name() + ": " + p.Detail, Cost: "consumers there cannot decode some records", Next: model.Say(p.Remedy).Steps()})
		if p.Subject == "" && p.Record.Part == "" {
			c.Summary, c.Detail = "the target lacks schemas", p.Detail
		}
	}
	if s.Error != "" {
		c := d.add(finding.SchemasStale, model.Cause{Summary: "the schema sync failed", Since: s.At, Detail: s.Error,
			Cost: "new schemas are not copied", Next: model.Say("check that both registries respond and accept the login").Steps()})
		if s.CheckOnly {
			c.Summary, c.Cost = "the schemas of records could not be checked", "the target may lack new schemas"
		}
	}
	for _, warning := range s.Warnings {
		d.add(finding.SchemasDiffer, model.Cause{Summary: warning})
	}
}

// drill adds a latest drill that did not pass.
func (d *diagnosis) drill() {
	if last := d.Link.Drill; last != nil && drill.Result(last.Result) != drill.OK {
		d.add(finding.Drill, model.Cause{Summary: "result of the latest drill: " + last.Result, Since: last.At,
			Next: model.CmdShowDrill.With(d.Link.Name, last.ID).In("read its report", "").Steps()})
	}
}
