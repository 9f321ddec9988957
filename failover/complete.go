package failover

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/checkpoint"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/pending"
	"lockstep/internal/model"
	"lockstep/replicator"
	"lockstep/replicator/batch"
	"lockstep/topicsync"
)

// A run stores its cut and its [cutDecision] before it appends anything, so that a resumed run continues the same way.
const (
	keptCut      = "cut"
	keptDecision = "cut-decision"
)

type cutDecision struct {
	Fault    string           `json:"fault,omitempty"`
	Records  int64            `json:"records"` // to append, in all attempts
	Progress pending.Progress `json:"progress"`
}

func (j *job) completeText() string {
	f := cmp.Or(j.observed.cut, new(cutFacts))
	text := "appends " + phrase.GroupedCount(f.rest.Records, "pending record") + ", up to the cut"
	if f.fault != "" {
		text = "appends all " + phrase.GroupedCount(f.rest.Records, "pending record")
	}
	if f.unread {
		text = "appends the pending records, which could not be counted"
	}
	if j.Link.PreservesOffsets() {
		text += "; after a seal, the first may get higher offsets"
	}
	return text
}

// shiftedText names the partitions in which the records after the freeze step have other offsets than on the source.
func (j *job) shiftedText(run *model.FailoverRun) string {
	var shifted []string
	frozen := j.Journal.Frozen(j.Link.Name, run.ID)
	for _, l := range j.settledLanes() {
		if !j.Link.PreservesOffsets() || !l.usable() {
			continue
		}
		if s := l.State.Shift(); l.State.Cursor.Src > frozen[l.Lane].Src && (s.By != 0 || s.EqualFrom > frozen[l.Lane].Src) {
			shifted = append(shifted, l.name())
		}
	}
	if len(shifted) == 0 {
		return ""
	}
	return "some have other offsets than on the source, in " + phrase.List(shifted)
}

// complete appends the pending records that the lanes had not sent. It keeps the run open only for errors that a resumed run can
// overcome.
func (j *job) complete(ctx context.Context, run *model.FailoverRun) (Result, error) {
	defer waiting.BeginUnlimited(ctx, "the pending records on cluster "+j.Dst.Name()).End(ctx)
	f, err := j.keepCut(ctx, run)
	if err != nil {
		return Result{}, err
	}
	var res Result
	decision, err := j.completeOnce(ctx, run, f)
	backoff := pause.Backoff{First: sealBackoff, Max: sealBackoffMax}
	for began := time.Now(); err != nil && !hopeless(err) && !errors.Is(err, ErrTaken) && time.Since(began) < sealRetryFor && backoff.Wait(ctx); {
		decision, err = j.completeOnce(ctx, run, f)
	}
	switch {
	case ctx.Err() != nil || errors.Is(err, ErrTaken):
		return res, cmp.Or(err, ctx.Err())
	case err == nil:
		res.Detail = phrase.Clauses(phrase.GroupedCount(decision.Records, "record")+" appended", run.Warn(j.shiftedText(run)))
	case hopeless(err):
		f.fault = err.Error()
		res.Detail = run.Warn("not all pending records are appended: " + err.Error())
	default:
		f.fault = "the step complete is not done"
		res.Left = "not all pending records are appended, so resume before applications start: " + phrase.Clauses(err.Error(), model.DenialAdvice(err.Error()).String())
	}
	settled := j.observeAfterSettle(ctx, run)
	run.Plan.RPO = f.countLeftOut(sumRisks(settled, j.countedLosses(ctx, &settled, countInRun)))
	f.progress.HeldBy = ""
	run.Plan.Transactions = withCut(j.recordsAtRisk(ctx, settled.Lanes), f.report(run.Began))
	return res, nil
}

// hopeless reports whether an error of completeOnce would only repeat.
func hopeless(err error) bool {
	return slices.ContainsFunc([]error{pending.ErrInUse, errCutLost, batch.ErrCorrupt, batch.ErrTooBig, kerr.MessageTooLarge, kerr.RecordListTooLarge,
		kerr.InvalidRecord, kerr.InvalidTimestamp}, func(cause error) bool { return errors.Is(err, cause) })
}

var errCutLost = errors.New("the cut cannot be completed")

// keepCut returns the run's cut. The first call takes the newest, which includes all that any lane has followed.
func (j *job) keepCut(ctx context.Context, run *model.FailoverRun) (*cutFacts, error) {
	if err := j.View.Barrier(ctx); err != nil {
		return nil, err
	}
	c, progress := j.Cuts.Newest()
	f := &cutFacts{cut: cmp.Or(j.keptCut(run), c), progress: progress}
	if f.cut != c || c == nil {
		return f, nil
	}
	encoded, err := c.Encode()
	if err != nil {
		return nil, err
	}
	return f, j.hold.Keep(ctx, keptCut, [][]byte{encoded})
}

func (j *job) keptCut(run *model.FailoverRun) *pending.Cut {
	if parts := j.Journal.Kept(run.ID, keptCut); len(parts) > 0 {
		return pending.Decode(bytes.Join(parts, nil))
	}
	return nil
}

// completeOnce ends what an earlier attempt has left open, and appends the rest.
func (j *job) completeOnce(ctx context.Context, run *model.FailoverRun, f *cutFacts) (cutDecision, error) {
	unended := j.endAppended(ctx, run)
	p := j.observed
	p.Lanes = xslices.Map(p.Lanes, func(l Lane) Lane {
		if st, found := j.View.Lane(l.Lane); found && (replicator.Ended(st) || st.Cursor.Src >= l.State.Cursor.Src) {
			l.State = st
			l.Found = true
		}
		return l
	})
	decision, err := j.decide(ctx, run, f, &p)
	if err != nil || f.rest.Records == 0 {
		return decision, cmp.Or(unended, err)
	}
	err = j.appendRest(ctx, run, f, p.Lanes)
	return decision, cmp.Or(j.endAppended(ctx, run), err)
}

// decide chooses between the cut and all pending records, or repeats the stored choice.
func (j *job) decide(ctx context.Context, run *model.FailoverRun, f *cutFacts, p *Picture) (cutDecision, error) {
	kept, err := KeptOf[cutDecision](j.Journal, run.ID, keptDecision)
	if err != nil {
		return cutDecision{}, err
	}
	j.judgeCut(f, p, j.opts)
	if len(kept) > 0 {
		f.fault = cmp.Or(kept[0].Fault, f.fault)
		f.progress = kept[0].Progress
	}
	switch err := j.readRest(ctx, f, p.Lanes); {
	case err != nil:
		return cutDecision{}, err
	case len(kept) == 0:
		kept = []cutDecision{{f.fault, f.rest.Records, f.progress}}
		return kept[0], KeepAll(ctx, j.hold, keptDecision, kept)
	case f.fault != kept[0].Fault: // left-out records may be behind the lanes by now
		return kept[0], fmt.Errorf("%w: %s", errCutLost, f.fault)
	}
	return kept[0], nil
}

// appendRest returns the error of one lane that failed, preferably one for which another attempt may help.
func (j *job) appendRest(ctx context.Context, run *model.FailoverRun, f *cutFacts, lanes []Lane) error {
	t, err := TakeTerm(ctx, j.Dst, j.Link.Name, j.View, j.Store, pending.AppendOwner(run.ID))
	codecs, codecsErr := batch.NewCodecs(batch.MaxDecompressed)
	if err := cmp.Or(err, codecsErr); err != nil {
		return err
	}
	a := pending.Appender{Target: j.Dst, Store: j.Store, View: j.View, Codecs: codecs, Term: t, Limits: make(map[string]batch.Limits),
		Fills: j.Link.PreservesOffsets() && !j.Dst.RefusesMarkers(ctx), AtCut: f.fault == ""}
	lanes = xslices.Filter(lanes, func(l Lane) bool { return f.rest.Lanes[l.Lane] > 0 })
	limits, _ := topicsync.ReadLimits(ctx, j.Dst, xslices.SortedKeys(lanes, func(l Lane) string { return l.Part.Topic })) // without them, the broker decides
	for topic, l := range limits {
		a.Limits[topic] = l.Batch()
	}
	rest, err := j.completion(f, lanes).Read(ctx, func(portion map[model.Lane]pending.Rest) error { return a.Add(ctx, portion) })
	failed, closeErr := a.Close(ctx)
	err = cmp.Or(err, closeErr)
	if err == nil && rest.Fault != "" {
		err = fmt.Errorf("%w: %s", errCutLost, rest.Fault)
	}
	for _, id := range slices.SortedFunc(maps.Keys(failed), model.Lane.Compare) {
		if err == nil || hopeless(err) {
			err = fmt.Errorf("%s/%d: %w", id.Topic, id.Partition, failed[id])
		}
	}
	return err
}

// endAppended repeats the steps seal and settle for the lanes that an appender has opened.
func (j *job) endAppended(ctx context.Context, run *model.FailoverRun) error {
	if err := j.View.Barrier(ctx); err != nil {
		return err
	}
	again := *j
	again.observed.Silent = true // no node has these lanes
	again.observed.Lanes = xslices.Filter(j.observed.Lanes, func(l Lane) bool {
		st, _ := j.View.Lane(l.Lane)
		return pending.Appending(st)
	})
	if len(again.observed.Lanes) == 0 {
		return nil
	}
	scratch := cloneRun(*run)
	sealed, err := again.seal(ctx, &scratch)
	if err != nil {
		return err
	}
	ended, err := again.endLanes(ctx, &scratch)
	if left := cmp.Or(sealed.Left, ended.Left); err == nil && left != "" {
		return errors.New(left)
	}
	return err
}

// offsetsOfCut returns the committed offsets of the cut, once the run has appended all of it. Until then they would skip input.
func (j *job) offsetsOfCut(run *model.FailoverRun) []pending.Offset {
	t, c := run.Plan.Transactions, j.keptCut(run)
	if c == nil || t == nil || t.Cut == nil || t.Cut.At.IsZero() {
		return nil
	}
	return c.Offsets
}

// checkGroupsAtCut corrects what the run says about transactions, if a group's offsets stay away from the cut.
func (j *job) checkGroupsAtCut(run *model.FailoverRun, rows []checkpoint.Row) {
	doubt := groupOffCut(j.offsetsOfCut(run), xslices.Filter(rows, func(r checkpoint.Row) bool { return !outstanding(r) && r.Committer != checkpoint.Member }))
	if doubt != "" && run.Plan.Transactions.Cut.Whole {
		f := cutFacts{cut: j.keptCut(run), progress: pending.Progress{LeftOut: run.Plan.Transactions.Cut.LeftOut}, doubt: doubt}
		run.Plan.Transactions = withCut(run.Plan.Transactions, f.report(run.Began))
	}
}
