package failback

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/checkpoint"
	"lockstep/failover"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/grants"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/topicsync"
)

// A run cannot be aborted once an irreversible step has started. So the plan checks the ACLs, topics and export file that the
// steps need, with reads and validate-only requests.

// checks are the findings of a plan's checks.
type checks struct{ finding.List }

// blocker and remark return the kind that a failback's reasons and notes share, with the word that tells them apart.
func blocker(reason string) finding.Kind { return finding.OfFailback.For(reason) }
func remark(reason string) finding.Kind  { return blocker(reason).At(model.LevelNote) }

// judge returns a plan with the verdict. Its sentences name the findings' first items, since a stored run keeps only those.
func (f *checks) judge(plan model.FailoverPlan) model.FailoverPlan {
	named := f.Findings()
	for i, found := range named {
		if len(found.Items) > 0 && found.Level != model.LevelUnsafe {
			named[i].Detail += " (" + phrase.List(found.Items) + ")"
		}
	}
	plan = finding.VerdictOf(named).In(plan)
	plan.Findings = f.Findings()
	return plan
}

// failIfKnown records a check's error as a blocker, or as a warning if it is inconclusive.
func (f *checks) failIfKnown(reason string, err error) {
	if inconclusive(err) {
		f.unchecked(err)
	} else {
		f.Fail(blocker(reason), err)
	}
}

// unchecked warns of a check that could not run.
func (f *checks) unchecked(err error) {
	if err != nil {
		f.Put(finding.NeedsUnchecked.New("what the run needs was not checked in full: "+err.Error(),
			model.Say("if that lasts, the run stops at the step that needs it, and can be resumed")))
	}
}

// inconclusive reports whether an error leaves a check undecided: the request got no response, or one that a retry may change.
func inconclusive(err error) bool {
	if errors.Is(err, kafka.ErrBrokersDown) {
		return false
	}
	if broker, ok := errors.AsType[*kerr.Error](err); ok {
		return broker.Retriable || errors.Is(broker, kerr.UnknownServerError)
	}
	_, network := errors.AsType[net.Error](err) // which includes a context's deadline
	return network || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

const (
	// aclsTimeout bounds one check of ACLs.
	aclsTimeout = 20 * time.Second
	// noteTimeout bounds a check that can only add a note or a warning.
	noteTimeout = time.Minute
)

// require adds a blocker if Lockstep's user on c is known to lack a needed ACL. Doubt is not enough, since a failback cannot
// be forced.
func (f *checks) require(ctx context.Context, c *kafka.Cluster, needed ...grants.Grant) {
	f.Fail(blocker(finding.GrantsMissing.Name), f.checkACLs(ctx, c, needed))
}

// recommend warns of missing ACLs without which a run may still finish. otherwise describes the consequence.
func (f *checks) recommend(ctx context.Context, c *kafka.Cluster, otherwise string, needed ...grants.Grant) {
	if err := f.checkACLs(ctx, c, needed); err != nil {
		f.Put(finding.GrantsMissing.New(err.Error()+": "+otherwise,
			model.CmdValidate.With().In("", " prints the commands that grant them")))
	}
}

// checkACLs returns an error that names the ACLs which Lockstep's user on c is known to lack. If the check fails, it adds a warning.
func (f *checks) checkACLs(ctx context.Context, c *kafka.Cluster, needed []grants.Grant) error {
	if len(needed) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, aclsTimeout)
	defer cancel()
	report, err := grants.Look(ctx, c, needed, nil)
	f.unchecked(err)
	if len(report.Missing) == 0 {
		return nil
	}
	missing := xslices.Map(report.Missing, func(g grants.Grant) string { return fmt.Sprintf("%s for step %s", g, g.For) })
	return fmt.Errorf("the user of cluster %s lacks %s", c.Name(), phrase.List(missing))
}

// grantsOn returns a step's ACLs: one for each resource name and operation.
func grantsOn(r grants.Resource, names []string, step string, ops ...grants.Operation) (out []grants.Grant) {
	for _, name := range names {
		for _, op := range ops {
			out = append(out, grants.Grant{Resource: r, Name: grants.Name{Text: name}, Operation: op, For: step})
		}
	}
	return out
}

// checkNeeds checks the prerequisites of a failback's steps, from the export on.
func (j *job) checkNeeds(ctx context.Context, f *checks) {
	if _, returned := j.laterReverseFailover(); returned || j.state.Whole == nil {
		return // there is nothing to reverse
	}
	onOldSource := grantsOn(grants.Topic, []string{statelog.Topic(j.Back.Name)}, StepTurn, grants.Read, grants.Write)
	switch j.choices.Tail {
	case TailRebuild:
		emptied := topicsWhere(j.reversedLanes(), (*lane).hasOldRecords)
		onOldSource = slices.Concat(onOldSource, grantsOn(grants.Topic, emptied, StepTail, grants.Delete), grantsOn(grants.Topic, j.oldTopics(), StepTail, grants.DescribeConfigs))
	case TailForward:
		_, topics := j.lanesToForward()
		f.require(ctx, j.Forth.Dst, grantsOn(grants.Topic, topics, StepTail, grants.Write)...)
	}
	f.require(ctx, j.Forth.Src, onOldSource...)
	if j.tailOffsets() > 0 || j.choices.Tail == TailRebuild && !j.choices.DropUnsaved && j.earlier.Records > 0 {
		f.Fail(blocker("export"), j.exportPlace().Check())
		f.recommend(ctx, j.Forth.Dst, "the uncopied records cannot be exported", grantsOn(grants.Topic, []string{j.tailTopic()}, StepExport, grants.Write)...)
	}
	f.failIfKnown(finding.StateTopic.Name, j.checkStateTopic(ctx))
	f.failIfKnown("create_topic", j.checkMissingTopics(ctx))
	j.checkGroups(ctx, f)
	j.checkFence(ctx, f)
	j.checkOpenTransactions(ctx, f)
	j.checkChanges(ctx, f)
	fills := j.Back.PreservesOffsets() && !j.Forth.Src.RefusesMarkers(ctx)
	f.checkOffsets(j.Forth.Link, j.Back, j.reversedLanes(), j.choices.Tail, fills)
}

// checkStateTopic returns why the reverse link's state topic could not be created or used.
func (j *job) checkStateTopic(ctx context.Context) error {
	mirrors, err := topicsync.Durability(ctx, j.Back, j.Forth.Dst)
	if err != nil {
		return err
	}
	log := statelog.New(j.Forth.Src, j.Back.Name, statelog.Options{})
	defer log.Close()
	if _, err := log.Preview(ctx, mirrors); err != nil {
		return err
	}
	return log.CheckWritable(ctx)
}

// checkMissingTopics returns why a topic or partition that the old source lacks could not be created.
func (j *job) checkMissingTopics(ctx context.Context) error {
	mirrors := xslices.SortedKeys(j.missingLanes(), func(l *lane) string { return l.newPart.Topic })
	if len(mirrors) == 0 {
		return nil
	}
	newMeta, newErr := j.Forth.Dst.Metadata(ctx, mirrors...)
	oldMeta, oldErr := j.Forth.Src.Metadata(ctx)
	if err := errors.Join(newErr, oldErr); err != nil {
		return err
	}
	wanted, _ := topicsync.Select(j.Back, newMeta.Topics, oldMeta.Topics, nil)
	for _, r := range topicsync.Preview(ctx, j.Back, j.Forth.Dst, j.Forth.Src, wanted, len(oldMeta.Brokers)) {
		if r.Err != nil {
			return r.Err
		}
	}
	return nil
}

// checkFence notes the deny ACLs that the release step deletes, which may be an operator's. It checks that Lockstep may delete
// them, and may restore throttled quotas.
func (j *job) checkFence(ctx context.Context, f *checks) {
	if len(j.throttledQuotas()) > 0 {
		f.require(ctx, j.Forth.Fence, grants.Grant{Resource: grants.Cluster, Operation: grants.AlterConfigs, For: StepTurn})
		f.Add(finding.Draft{Kind: remark("throttled"), Text: "step " + StepTurn + " restores the quotas of cluster " + j.Forth.Src.Name() + "; then " + failover.RestartThrottled})
	}
	blocked, err := j.writeDeniedTopics(ctx)
	f.failIfKnown("fence", err)
	if len(blocked) > 0 {
		f.require(ctx, j.Forth.Fence, grants.Grant{Resource: grants.Cluster, Operation: grants.Alter, For: StepRelease})
		f.Count(remark("fence"), "topic", finding.Topics(blocked), "step "+StepRelease+" deletes the ACL that denies writes to everyone on {count} of cluster "+j.Forth.Src.Name()+
			" ({names}), because it blocks lockstep too: stop the old producers first", nil)
	}
}

// checkNeeds checks the prerequisites of a restore's steps after the seal. rows are the offsets that the restore commits.
func (r *restorer) checkNeeds(ctx context.Context, f *checks, rows []checkpoint.Row) {
	meta, err := r.Forth.Src.Metadata(ctx, r.choices.Topics...)
	for _, t := range r.topics {
		if err == nil && t.mirror.Err == nil { // one cause usually fails all topics
			if _, rejected := r.create(ctx, true, t, len(meta.Brokers)); rejected != nil && !errors.Is(rejected, kerr.TopicAlreadyExists) {
				err = fmt.Errorf("topic %s cannot be created on cluster %s: %w", t.name, r.Forth.Src.Name(), rejected)
			}
		}
	}
	f.failIfKnown("create_topic", err)
	mirrors, recreated := r.existingTopics()
	groups := xslices.SortedKeys(rows, func(row checkpoint.Row) string { return row.Group })
	f.require(ctx, r.Forth.Dst, grantsOn(grants.Topic, mirrors, StepMake, grants.AlterConfigs)...)
	f.require(ctx, r.Forth.Src, slices.Concat(grantsOn(grants.Topic, recreated, StepMake, grants.Alter), grantsOn(grants.Topic, r.choices.Topics, StepCopy, grants.Write, grants.Read),
		grantsOn(grants.Group, groups, StepGroups, grants.Read), grantsOn(grants.Topic, r.choices.Topics, StepRelease, grants.AlterConfigs))...)
	if part, names := r.aclPart(); part != nil && r.Forth.Link.ACLs.Sync {
		missing, err := part.ToRestore(ctx, r.Forth.Fence, names)
		f.failIfKnown("acls", err)
		if len(missing) > 0 {
			f.require(ctx, r.Forth.Fence, grants.Grant{Resource: grants.Cluster, Operation: grants.Alter, For: StepPermissions})
		}
	}
}

// optional returns the context of a check that only warns. If its time runs out, done says so.
func (f *checks) optional(ctx context.Context, what string) (_ context.Context, done func()) {
	ctx, end := waiting.Optional(ctx, noteTimeout)
	return ctx, func() {
		if ctx.Err() != nil {
			f.unchecked(fmt.Errorf("%s: %w", what, context.Cause(ctx)))
		}
		end()
	}
}
