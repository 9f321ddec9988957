package failback

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"lockstep/failover"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/cut"
	"lockstep/internal/feature/difference"
	"lockstep/internal/model"
	"lockstep/offsetsync"
)

// countInRun bounds how long a run counts the differences that it does not export.
const countInRun = 30 * time.Second

// accounted returns what the account of differences needs of a lane. The promoted cluster has a retention of its own.
func (l *lane) accounted() difference.Lane {
	var st offsetsync.LaneState
	if l.hasState && !l.logGone() {
		st = l.state
	}
	d := l.account.Lane(l.Lane, st)
	d.Mirror, d.Ended, d.Expires = l.newPart.Topic, true, true
	d.SrcStart, d.DstStart, d.DeletedAtFailover = l.oldStart, l.newStart, l.deletedBelow
	d.Uncopied = model.OffsetRange{From: max(l.From, l.oldStart), To: l.End}
	if l.Lost {
		d.Common = &l.From
	}
	return d
}

// inTail reports whether a difference is part of what the failover did not copy. That includes the transactions that it left out.
func inTail(d model.Difference) bool {
	return !d.Earlier && (d.Reason == model.DiffersByTail || d.Reason == model.DiffersByCut)
}

// tail returns the part of the tail that the old source still has.
func (l *lane) tail() difference.List {
	d := l.accounted()
	return d.WithoutForwarded(d.RetainedLoss().Where(inTail).Below(model.SideSource, l.End))
}

func (l *lane) tailRanges() []cut.Range {
	return xslices.Map(l.tail(), func(d model.Difference) cut.Range { return cut.Range{From: d.From, To: d.To} })
}

func (l *lane) tailOffsets() (n int64) {
	for _, d := range l.tail() {
		n += d.To - d.From
	}
	return n
}

// count reads differences for a limited time. What it has not read by then stays a bound.
func (j *job) count(ctx context.Context, lanes []difference.Listed, limit time.Duration) {
	ctx, done := waiting.Optional(ctx, limit)
	defer done()
	j.Forth.Reader().Count(ctx, lanes)
}

// countTails reads the lanes' tails for a few seconds. One that has only markers and aborted records is no tail.
func (j *job) countTails(ctx context.Context, lanes []*lane) {
	tails := xslices.Map(lanes, func(l *lane) difference.Listed { return difference.Listed{Lane: l.accounted(), List: l.tail()} })
	j.count(ctx, tails, sourceTimeout)
	for i, l := range lanes {
		l.counted = tails[i].List
		if len(l.counted) == 0 && !l.Lost && l.oldStart <= l.From {
			l.From = max(l.From, l.End)
		}
	}
}

// dropsUnsaved reports whether the run empties the old source, and exports only its tail.
func (j *job) dropsUnsaved() bool { return j.choices.Tail == TailRebuild && j.choices.DropUnsaved }

// listEarlier returns, for each lane, the differences besides its tail: those that the run exports or drops, and the others. The new source's records
// from Next on are copied back.
func (j *job) listEarlier() (exported, others []difference.Listed) {
	for _, l := range j.observed.lanes {
		d := l.accounted()
		var earlier difference.List
		if l.onOldSource && l.onNewSource {
			earlier = d.All().Below(model.SideTarget, l.Next).Below(model.SideSource, l.End)
		}
		exports := func(d model.Difference) bool {
			if j.choices.Tail == TailRebuild {
				return d.Side == model.SideSource && j.copiesBack(l)
			}
			return difference.OfOtherProducer(d) && d.Saved == ""
		}
		exported = append(exported, difference.Listed{Lane: d, List: earlier.Where(func(d model.Difference) bool { return !inTail(d) && exports(d) })})
		others = append(others, difference.Listed{Lane: d, List: earlier.Where(func(d model.Difference) bool { return !inTail(d) && !exports(d) })})
	}
	return exported, others
}

// checkEarlier warns of the records that the run exports besides the tail. Offsets that were not read in time are no evidence.
func (j *job) checkEarlier(ctx context.Context, f *checks) {
	exported, _ := j.listEarlier()
	j.count(ctx, exported, sourceTimeout)
	var lanes []model.Subject
	for _, l := range exported {
		if found := l.List.Where(func(d model.Difference) bool { return d.Reason != model.DiffersUnchecked }); len(found) > 0 {
			j.earlier = j.earlier.Plus(found.Sum())
			lanes = append(lanes, model.OfPartition(l.Lane.Topic, l.Lane.Partition))
		}
	}
	text, remedy := "that another producer wrote to a standby, and that the other cluster never gets", model.Say("the run exports them")
	if j.choices.Tail == TailRebuild {
		text, remedy = "from before the failover that only "+j.Forth.Src.Name()+" has", model.Say("the run exports them before it deletes them, unless you add --drop-unsaved")
	}
	if j.dropsUnsaved() {
		remedy = model.Say("--drop-unsaved deletes them without an export")
	}
	f.Count(finding.EarlierRecords, "partition", lanes, "{count} with "+phrase.Records(j.earlier)+" "+text, remedy)
}

// earlierFile returns the file for the differences besides the tail. They are kept apart from it, since the new source has some of them.
func (j *job) earlierFile(run string) string {
	name := difference.NotATail(j.exportPlace().File(run), "lockstep-")
	return strings.TrimSuffix(name, filepath.Ext(name)) + ".earlier.jsonl"
}

// leftInLane is the differences of topic T, partition P, as a run stores them.
type leftInLane struct {
	T    string          `json:"t"`
	P    int32           `json:"p"`
	List difference.List `json:"list,omitempty"`
}

// exportEarlier exports the differences besides the tail, and stores all with the run. Only a run that deletes them depends on that export.
func (j *job) exportEarlier(ctx context.Context, run *model.FailoverRun) (detail string, _ error) {
	exported, others := j.listEarlier()
	if j.dropsUnsaved() {
		exported = xslices.Map(exported, func(l difference.Listed) difference.Listed { return difference.Listed{Lane: l.Lane} })
	}
	j.count(ctx, exported, countInRun)
	file, err := j.Forth.Reader().Save(ctx, j.exportPlace(), j.earlierFile(run.ID), exported)
	run.Plan.Earlier = model.Tally{}
	switch sum := difference.Join(exported).Sum(); {
	case err != nil && j.choices.Tail == TailRebuild:
		return "", fmt.Errorf("%w; nothing was deleted: resume, or abort the run and repeat it with --drop-unsaved", err)
	case err != nil:
		detail = run.Warn("other producers' records are not exported: " + err.Error())
	case file != "":
		run.Plan.Earlier = sum
		detail = phrase.Records(sum) + " from before the failover, in " + file
	}
	if j.choices.Tail != TailRebuild {
		j.count(ctx, others, sourceTimeout)
	}
	left := make([]leftInLane, len(j.observed.lanes))
	for i, l := range j.observed.lanes {
		left[i] = leftInLane{l.Topic, l.Partition, slices.Concat(l.exportedTail(), exported[i].List, others[i].List)}
	}
	return detail, failover.KeepAll(ctx, j.hold, keptLeft, left)
}

// exportedTail returns the tail that the export has counted. After a resume, an unexported count is of logs that the run has changed.
func (l *lane) exportedTail() difference.List {
	return l.counted.Where(func(d model.Difference) bool { return d.Saved != "" && d.Records > 0 })
}

// carryDifferences hands the reverse link the differences that stay. It has none to hand over if an earlier release has run the export.
func (j *job) carryDifferences(ctx context.Context, run *model.FailoverRun, turned []offsetsync.Turned) error {
	kept, err := failover.KeptOf[leftInLane](j.Forth.Journal, run.ID, keptLeft)
	if err != nil || len(kept) == 0 || j.reverseState.Differences == nil {
		return err
	}
	lists := make(map[model.Lane]difference.List)
	for _, k := range kept {
		lists[model.Lane{Link: j.Forth.Link.Name, Topic: k.T, Partition: k.P}] = k.List
	}
	left := make(map[model.Lane]difference.List)
	for _, l := range j.mappedLanes() {
		forwarded := j.choices.Tail == TailForward && j.copiesBack(l)
		left[model.Lane{Link: j.Back.Name, Topic: l.newPart.Topic, Partition: l.Partition}] = lists[l.Lane].Where(func(d model.Difference) bool {
			return j.choices.Tail != TailRebuild && (!forwarded || !inTail(d))
		})
	}
	return j.reverseState.Differences.Carry(ctx, turned, left)
}
