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
	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
	"lockstep/topicsync"
	"lockstep/topicsync/acl"
	"lockstep/topicsync/configs"
	"lockstep/topicsync/quota"
)

// What becomes of the records on the old source that never arrived.
const (
	TailKeep    = "keep"    // they stay where they are, and newer ones follow behind them; the logs differ there for ever
	TailForward = "forward" // they are appended to what took over, too
	TailRebuild = "rebuild" // the old source's topics are emptied and copied anew
)

// Options are what a failback works on.
type Options struct {
	// Forth is the link that failed over, as its target tells, which is what took over.
	Forth *failover.Standby
	// Links are all of the configuration: one of them is its way back.
	Links []config.Link
	// Open opens what the way back keeps on the old source. There may be nothing yet: it returns nil then, or with create makes it.
	Open func(ctx context.Context, back config.Link, create bool) (*State, error)
	// Export is the file that the tail is written to; the run's id stands for %s.
	Export string
	// Fallback is the directory that gets that file if its own is not writable. Optional.
	Fallback string
	// Node is the node of a service that writes Export to its data directory; "" in a command.
	Node string
	// Progress is called with records that a step has handled since the last call, and with records that it finds to handle. Optional.
	Progress func(done, total int64)
}

// State is what the way back keeps on the old source.
type State struct {
	View  *offsetsync.View
	Store *offsetsync.Store
	Bases *checkpoint.Bases
	Made  topicsync.Journal // which topics lockstep made there
	// Configs, ACLs and Quotas record what it may change there. Without them it takes over nothing.
	Configs *configs.Journal
	ACLs    *acl.Journal
	Quotas  *quota.Journal
	// Sinks stores which groups belong to Kafka Connect's sinks. Optional.
	Sinks *connect.Sinks
}

// Check returns what is wrong with an operator's choices, before anything is asked.
func Check(o model.FailoverOptions) error {
	switch {
	case len(o.Topics) > 0 && (o.Tail != TailKeep || o.Fence != "" || o.Quiet != 0):
		return errors.New("--topics recreates topics that are gone, and cannot be combined with other failback options")
	case o.Tail != TailKeep && o.Tail != TailForward && o.Tail != TailRebuild:
		return fmt.Errorf("--tail %s: want %s, %s or %s", o.Tail, TailKeep, TailForward, TailRebuild)
	case o.Quiet < 0:
		return fmt.Errorf("--quiet %v: want a number of seconds", o.Quiet)
	case o.Fence != "" && o.Fence != failover.FenceACL:
		return fmt.Errorf("--fence %s: want %s", o.Fence, failover.FenceACL)
	}
	return nil
}

// MissingError says that a link has no way back in the configuration.
type MissingError struct{ Forth config.Link }

// Error implements error. It has the lines to add.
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
	add := "Add"
	if l.MirrorMaker.HasPolicy() {
		add = "With --mm2, set LOCKSTEP_MM2_FAILBACK=true for this command and for the service, and restart the service. With YAML, add"
	}
	return fmt.Sprintf("link %[1]s has no reverse link. %[5]s this line under links, also in the service's file, with any other keys that %[1]s sets except rename, renames and mirrormaker:\n"+
		"  - {name: %[1]s-back, source: %[2]s, target: %[3]s, reverse_of: %[1]s, topics: {%[4]s}}", l.Name, l.Target, l.Source, topics, add)
}

// Reverse returns the link that leads back from where a link leads to: its reverse_of, or the link that it is the reverse of.
func Reverse(links []config.Link, of config.Link) (config.Link, error) {
	for _, l := range links {
		if l.ReverseOf == of.Name || of.ReverseOf == l.Name {
			return l, nil
		}
	}
	return config.Link{}, &MissingError{of}
}

// job is one failback under way, or planned.
type job struct {
	Options
	Back         config.Link
	choices      model.FailoverOptions
	observed     observedState
	reverseState *State // nil while there is none
	codecs       *batch.Codecs
	sinks        connect.Found       // applied to Back
	unsearched   *connect.Unsearched // nil unless there may be more
	hold         *failover.Hold      // nil in a plan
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
	j.reverseState, err = o.Open(ctx, j.Back, false)
	if err != nil {
		return nil, err
	}
	j.findSinks(ctx)
	j.observed, err = j.observe(ctx)
	return j, err
}

// New looks at everything and plans a failback. It changes nothing.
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
	return j.asJob(j.plan(ctx), nil), nil
}

// Resume looks at everything and returns the link's unfinished failback, to be gone on with.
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
		return r.asJob(run.Plan, &run), nil
	}
	j, err := o.newJob(ctx, run.Plan.Options)
	if err != nil {
		return nil, err
	}
	return j.asJob(run.Plan, &run), nil
}

func (j *job) asJob(plan model.FailoverPlan, run *model.FailoverRun) *failover.Job {
	return &failover.Job{Plan: plan, Standby: j.Forth, Unfinished: run, Actions: func(h *failover.Hold) []failover.Action {
		j.hold = h
		return j.actions()
	}}
}
