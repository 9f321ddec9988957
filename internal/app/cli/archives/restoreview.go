package archives

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/restore"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/archive"
	"lockstep/internal/feature/members"
	"lockstep/internal/feature/shifts"
	"lockstep/internal/model"
)

type restoreOutput struct {
	Schema int `json:"schema"`
	restore.Plan
	*restore.Result
}

func (a app) showPlan(p restore.Plan) error {
	if a.Output == "json" {
		return a.Print(restoreOutput{api.Schema, p, nil}, nil)
	}
	return writePlan(a.Stdout, p)
}

func writePlan(w io.Writer, p restore.Plan) error {
	t := ui.Table{Head: []string{"TOPIC", "RESTORED AS", "PARTITIONS", "OFFSETS", "RETENTION"}}
	for _, topic := range p.Topics {
		retention := "as archived"
		if len(topic.Unlimited) > 0 {
			retention = "unlimited"
		}
		t.Add(topic.Name, topic.As, strconv.Itoa(topic.Partitions), phrase.Grouped(topic.Offsets), retention)
	}
	if err := t.Write(w); err != nil {
		return err
	}
	if fmt.Fprintln(w); len(p.Groups) > 0 {
		ui.WriteHanging(w, "groups: ", phrase.List(p.Groups))
	}
	if s := p.Schemas; s != nil {
		ui.WriteHanging(w, "schemas: ", fmt.Sprintf("%s, of which %s lacks %s", phrase.GroupedCount(s.Versions, "version"), s.Registry, phrase.Grouped(int64(s.Missing))))
	}
	if p.Rules != "" {
		ui.WriteHanging(w, "rules: ", "those of link "+p.Rules)
	}
	for _, c := range p.Changes {
		ui.WriteHanging(w, "changes: ", fmt.Sprintf("%s from %s to %s in %s", c.Key, cmp.Or(c.Archived, "the default"), c.Value, phrase.List(c.Topics)))
	}
	for _, s := range p.Skipped {
		var records int64
		for _, n := range s.Records {
			records += n
		}
		what := phrase.GroupedCount(records, "record")
		if records > 0 {
			what += " of " + phrase.List(command.SortedKeys(s.Records))
		}
		ui.WriteHanging(w, "skips: ", fmt.Sprintf("%s, archived after %s and up to %s", what, archive.TimeText(s.From), archive.TimeText(s.Until)))
	}
	writeTransactions(w, p.Transactions)
	writeReserve(w, p.Reserve)
	writeLines(w, "note", p.Notes)
	writeLines(w, "lacks", p.Lacks)
	if p.Ended != nil {
		writeLines(w, "warning", slices.Concat(p.Losses(), changesSince(p)))
		ui.WriteHanging(w, "plan: ", fmt.Sprintf("%s; it only checks %s on %s, as of %s, copies nothing and sets no group back",
			endedText(p), phrase.GroupedCount(len(p.Topics), "topic"), p.Target, timeAndAge(p.At)))
		return nil
	}
	verb := "restores"
	if p.Resumes {
		verb = "resumes the restore of"
	}
	ui.WriteHanging(w, "plan: ", fmt.Sprintf("%s %s to %s, as of %s", verb, contents(p), p.Target, timeAndAge(p.At)))
	return nil
}

func contents(p restore.Plan) string {
	return phrase.GroupedCount(len(p.Topics), "topic") + " and " + phrase.GroupedCount(len(p.Groups), "group")
}

// showResult prints the outcome of a restore. again returns the command that restores only some of its topics.
func (a app) showResult(p restore.Plan, res restore.Result, target config.Cluster, again func(topics []string) string) error {
	if a.Output == "json" {
		return a.Print(restoreOutput{api.Schema, p, &res}, nil)
	}
	w, outcome := a.Stdout, "restored"
	writeLines(w, "warning", res.Warnings)
	writeLines(w, "lacks", p.Lacks)
	if writeLines(w, "problem", res.Problems); !res.Complete {
		outcome = "restored only part of"
	}
	if p.Schemas != nil {
		ui.WriteHanging(w, "schemas: ", fmt.Sprintf("%s has %s", p.Schemas.Registry, phrase.GroupedCount(res.SchemaVersions, "restored version")))
	}
	writeOffsets(w, res.Offsets)
	if stored := res.StoredOffsets; stored != nil && stored.Detail != "" {
		ui.WriteHanging(w, "reserve: ", stored.Detail)
	}
	writeTransactions(w, p.Transactions)
	counts := fmt.Sprintf("%s copied, %s verified", phrase.GroupedCount(res.Copied, "record"), phrase.Grouped(res.Verified))
	if p.Ended != nil {
		writeEnded(w, p, res, counts, again)
	} else {
		ui.WriteResult(w, fmt.Sprintf("%s %s as of %s; %s", outcome, contents(p), archive.TimeText(p.At), counts))
	}
	if !res.Finished {
		ui.WriteNext(w, remedy(res), "")
		if p.Resumes && !res.Damaged {
			ui.WriteNext(w, "if a topic was deleted or emptied since the restore began, delete its other topics too; the command then starts over", "")
		}
		return nil
	}
	explained := false
	for _, t := range p.Topics {
		settings := xslices.Map(command.SortedKeys(t.Unlimited), func(key string) string { return key + "=" + t.Unlimited[key] })
		if len(settings) == 0 {
			continue
		}
		if !explained {
			ui.WriteNext(w, "retention is unlimited where the archived one would delete restored records; once they are no longer needed, set it again:", "")
		}
		explained = true
		ui.Printf(w, "%skafka-configs.sh --bootstrap-server %s --alter --topic %s --add-config %s\n", ui.CommandIndent,
			phrase.ShellWord(target.Brokers[0]), phrase.ShellWord(t.As), phrase.ShellWord(strings.Join(settings, ",")))
	}
	return nil
}

func writeTransactions(w io.Writer, t *restore.Transactions) {
	if t == nil {
		return
	}
	lines := archive.CutLines(&t.ArchiveCut)
	if t.LeftOut > 0 {
		lines = append(lines, fmt.Sprintf("the cut leaves out %s, which --transactions all adds", phrase.GroupedCount(t.LeftOut, "archived record")))
	}
	writeLines(w, "transactions", lines)
}

func writeReserve(w io.Writer, r *restore.Reserve) {
	if r == nil {
		return
	}
	if r.Markers > 0 {
		ui.WriteHanging(w, "reserve: ", fmt.Sprintf("%s in %s take the offsets that the source may have handed out since. "+
			"Consumers with %s get them as records; --reserve 0 writes no reserve",
			phrase.GroupedCount(r.Markers, "marker"), phrase.GroupedCount(r.Partitions, "partition"), members.Delivering()))
	}
	writeLines(w, "warning", r.Warnings)
}

func writeOffsets(w io.Writer, offsets *model.Offsets) {
	if offsets == nil {
		return
	}
	var equal, differences []string
	for _, t := range offsets.Topics {
		switch t.State {
		case model.OffsetsEqual:
			equal = append(equal, t.Topic)
		case model.OffsetsShifted:
			differences = append(differences, fmt.Sprintf("%s is shifted %s, because %s", t.Topic, shifts.Amount(t), shifts.Explain(shifts.Cause(t))))
		case model.OffsetsEqualFrom, model.OffsetsPending:
			differences = append(differences, t.Topic+" is "+t.Detail)
		}
	}
	if len(equal) > 0 {
		ui.WriteHanging(w, "offsets: ", "equal in "+phrase.List(equal))
	}
	writeLines(w, "offsets", differences)
}

func remedy(res restore.Result) string {
	switch {
	case res.Expired:
		return "that time has expired during the restore: set keep_for: 0 for the archive and reload, delete the restored topics, and restore a later time"
	case res.Damaged:
		return "put the objects back, give their key, or run lockstep archive repair, and repeat the command; a key that was added later needs archive repair --rekey and a new restore; --force finishes without what stays lost"
	}
	return "remove the causes and repeat the command; --topic-config TOPIC:key=value replaces a config that rejects records, and --force finishes without them"
}
