package failback

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/failover"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/connect"
	"lockstep/internal/feature/difference"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
	"lockstep/topicsync"
	"lockstep/topicsync/acl"
	"lockstep/topicsync/configs"
	"lockstep/topicsync/quota"
)

// The values of --tail, which decides what happens to the old source's uncopied records after their export.
const (
	TailKeep    = "keep"    // they stay on the old source only, so the two logs differ permanently
	TailForward = "forward" // they are also appended to the new source
	TailRebuild = "rebuild" // the old source's topics are emptied and copied again
)

// Options are the links, state and export location that a failback needs.
type Options struct {
	// Forth is the link that failed over, with the state stored on its target, the new source.
	Forth *failover.Standby
	// Links are all configured links, the reverse link among them.
	Links []config.Link
	// Open opens the reverse link's state on the old source. If there is no state topic, it creates one if create is set, and
	// otherwise returns nil.
	Open func(ctx context.Context, back config.Link, create bool) (*State, error)
	// Export is the file that the tail is written to; %s is replaced by the run's id.
	Export string
	// Fallback is the directory that gets that file if its own is not writable. Optional.
	Fallback string
	// Node is the node of a service that writes Export to its data directory; "" in a command.
	Node string
	// Progress receives increments: the offsets that a step has read, and the offsets that it has found to read. Optional.
	Progress func(done, total int64)
}

// State is the content of the reverse link's state topic, on the old source.
type State struct {
	View  *offsetsync.View
	Store *offsetsync.Store
	Bases *checkpoint.Bases
	Made  topicsync.Journal // the topics that Lockstep created on the old source
	// Configs, ACLs and Quotas record which values the reverse link may change on the old source. If one is nil, nothing is handed over.
	Configs *configs.Journal
	ACLs    *acl.Journal
	Quotas  *quota.Journal
	// Sinks stores which groups belong to Kafka Connect's sinks. Optional.
	Sinks *connect.Sinks
	// Differences gets the records that stay on one cluster only. Optional.
	Differences *difference.Log
}

// Check validates an operator's options. It sends no request.
func Check(o model.FailoverOptions) error {
	switch {
	case len(o.Topics) > 0 && (o.Tail != TailKeep || o.Fence != "" || o.Quiet != 0):
		return errors.New("--topics recreates topics that are gone, and cannot be combined with other failback options")
	case o.Tail != TailKeep && o.Tail != TailForward && o.Tail != TailRebuild:
		return fmt.Errorf("--tail %s: want %s, %s or %s", o.Tail, TailKeep, TailForward, TailRebuild)
	case o.DropUnsaved && o.Tail != TailRebuild:
		return errors.New("--drop-unsaved needs --tail rebuild: no other failback deletes records")
	case o.Quiet < 0:
		return fmt.Errorf("--quiet %v: want a number of seconds", o.Quiet)
	case o.Fence != "" && o.Fence != failover.FenceACL:
		return fmt.Errorf("--fence %s: want %s", o.Fence, failover.FenceACL)
	}
	return nil
}

// MissingError says that a link has no reverse link in the configuration.
type MissingError struct{ Forth config.Link }

// Error implements error. The message includes the configuration line to add.
func (e *MissingError) Error() string {
	l := e.Forth
	quoted := func(texts []string) string {
		out := xslices.Map(texts, func(t string) string { return "'" + strings.ReplaceAll(t, "'", "''") + "'" })
		return "[" + strings.Join(out, ", ") + "]"
	}
	if why := l.Irreversible(); why != "" {
		return fmt.Sprintf("link %s has no reverse link, and cannot have one: %s", l.Name, why)
	}
	topics := "include: " + quoted(l.Topics.Include)
	if len(l.Topics.Exclude) > 0 {
		topics += ", exclude: " + quoted(l.Topics.Exclude)
	}
	options := ""
	if l.PreservesOffsets() {
		options = " offsets: preserve,"
	}
	if l.KeepsTransactions() {
		options += " transactions: whole,"
	}
	add := "Add"
	if l.MirrorMaker.HasPolicy() {
		add = "With --mm2, set LOCKSTEP_MM2_FAILBACK=true for this command and for the service, and restart the service. With YAML, add"
	}
	return fmt.Sprintf("link %[1]s has no reverse link. %[5]s this line under links, also in the service's file, with any other keys that %[1]s sets except rename, renames and mirrormaker:\n"+
		"  - {name: %[1]s-back, source: %[2]s, target: %[3]s, reverse_of: %[1]s,%[6]s topics: {%[4]s}}", l.Name, l.Target, l.Source, topics, add, options)
}

// Reverse returns the other link of a pair that reverse_of joins, in either direction, or a [MissingError].
func Reverse(links []config.Link, of config.Link) (config.Link, error) {
	for _, l := range links {
		if l.ReverseOf == of.Name || of.ReverseOf == l.Name {
			return l, nil
		}
	}
	return config.Link{}, &MissingError{of}
}

// job is one failback of a whole link, planned or running. Back is the reverse link.
type job struct {
	Options
	Back         config.Link
	choices      model.FailoverOptions
	state        linkstate.State // of the link that failed over
	observed     observedState
	reverseState *State // nil while the reverse link has no state topic
	codecs       *batch.Codecs
	sinks        connect.Found       // Kafka Connect's sinks, already applied to Back
	unsearched   *connect.Unsearched // nil unless the search may have missed sinks
	earlier      model.Tally         // what a plan has found to export besides the tail
	hold         *failover.Hold      // the right to write to the run's journal; nil in a plan
	awaited      bool                // this process has waited for the members on the old source
}

func (o Options) newJob(ctx context.Context, c model.FailoverOptions) (*job, error) {
	codecs, err := batch.NewCodecs(batch.MaxDecompressed)
	if err != nil {
		return nil, err
	}
	j := &job{Options: o, choices: c, codecs: codecs}
	j.Back, err = Reverse(o.Links, o.Forth.Link)
	if err != nil {
		return nil, err
	}
	if c.Reverse != "" && c.Reverse != j.Back.Name {
		return nil, fmt.Errorf("the run reverses link %s with link %s, but the configuration names link %s", o.Forth.Link.Name, c.Reverse, j.Back.Name)
	}
	j.choices.Reverse = j.Back.Name
	if err := o.checkSource(ctx); err != nil {
		return nil, err
	}
	if err := o.Forth.View.Barrier(ctx); err != nil {
		return nil, err
	}
	j.state = o.Forth.State()
	j.reverseState, err = o.Open(ctx, j.Back, false)
	if err != nil {
		return nil, err
	}
	j.findSinks(ctx)
	j.observed, err = j.observe(ctx)
	return j, err
}

// New reads both clusters and plans a failback, or a restore if c names topics. It changes nothing.
func (o Options) New(ctx context.Context, c model.FailoverOptions) (*failover.Job, error) {
	if l := o.Forth.Link; l.Schemas.Rewrites() && (len(c.Topics) > 0 || c.Tail == TailForward) {
		return nil, model.Refused(fmt.Errorf("link %s rewrites schema ids, but --topics and --tail %s append records with their ids unchanged: fail back with --tail %s or %s",
			l.Name, TailForward, TailKeep, TailRebuild))
	}
	if len(c.Topics) > 0 {
		if err := o.checkSource(ctx); err != nil {
			return nil, err
		}
		return o.planRestore(ctx, c.Topics)
	}
	j, err := o.newJob(ctx, c)
	if err != nil {
		return nil, err
	}
	return &failover.Job{Plan: j.plan(ctx), Standby: o.Forth, Actions: j.actions}, nil
}

// Resume reads both clusters and returns the link's unfinished failback or restore, ready to be run or aborted.
func (o Options) Resume(ctx context.Context) (*failover.Job, error) {
	run, err := o.Forth.Unfinished(ctx, model.KindFailback)
	if err != nil {
		return nil, err
	}
	if len(run.Plan.Options.Topics) > 0 {
		if err := o.checkSource(ctx); err != nil {
			return nil, err
		}
		r, err := o.newRestorer(ctx, run.Plan.Options)
		if err != nil {
			return nil, err
		}
		return &failover.Job{Plan: run.Plan, Standby: o.Forth, Unfinished: &run, Actions: r.actions}, nil
	}
	j, err := o.newJob(ctx, run.Plan.Options)
	if err != nil {
		return nil, err
	}
	return &failover.Job{Plan: run.Plan, Standby: o.Forth, Unfinished: &run, Actions: j.actions}, nil
}
