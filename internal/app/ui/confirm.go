package ui

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/model"
)

// Change is something that a command is about to change. plan looks and changes nothing; do does it and returns the same
// steps with how each ended. An error of do means that nothing was done at all.
type Change struct {
	Plan func(ctx context.Context) ([]model.OrderStep, error)
	Do   func(ctx context.Context) ([]model.OrderStep, error)
	// Recheck runs after a prompt, and returns an error if do would no longer do what was shown. It is nil where do executes
	// the plan itself.
	Recheck func(ctx context.Context) error
	View    View   // nil: the plan is the table of its steps
	Next    string // the command to suggest when all is done; optional
	// WhyNothing is the note for an empty plan; optional.
	WhyNothing string
	// OfGroups says that the steps move groups. Their texts say what a group skips, since the column SKIPS counts a lane's gap.
	OfGroups bool
}

// View shows a change in words of its own, for people before it is done and after, and as JSON.
type View interface {
	ShowPlan(w io.Writer) error
	ShowResult(w io.Writer) error
	Answer() any
}

// Consent is what the command line says about going ahead: the flags that every command has which changes something.
type Consent struct {
	Yes, DryRun bool
	Reason      string
	Timeout     time.Duration // set before AddFlags, it is the default
}

// AddFlags adds --yes, --dry-run, --reason and --timeout to cmd.
func (c *Consent) AddFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.BoolVarP(&c.Yes, "yes", "y", false, "do not prompt for confirmation")
	f.BoolVar(&c.DryRun, "dry-run", false, "print the plan and change nothing")
	f.StringVar(&c.Reason, "reason", "", "note to record with this change")
	f.DurationVar(&c.Timeout, "timeout", cmp.Or(c.Timeout, time.Minute), "how long to wait until it is done")
}

// CarryOut is the one way in which commands change something: the plan is printed and asked about, then done. Without a
// terminal nothing is done unless --yes says so.
func (tty *Terminal) CarryOut(cmd *cobra.Command, c *Consent, ch Change) error {
	if err := tty.CheckConsent(c); err != nil {
		return err
	}
	ctx := cmd.Context()
	steps, err := ch.Plan(ctx)
	if err != nil {
		return err
	}
	possible := possible(steps)
	if c.DryRun || possible == 0 {
		if err := tty.printPlan(ch, steps); err != nil || possible > 0 || len(steps) == 0 {
			return err
		}
		return Refused(fmt.Errorf("%s: nothing was done", refusedText(steps)))
	}
	if err := showPlan(tty.Stderr, ch, steps); err != nil {
		return err
	}
	return tty.Proceed(ctx, c, ch.Recheck, func(ctx context.Context) error {
		planned := steps
		steps, err := ch.Do(ctx)
		if err != nil {
			return interrupted(ctx, err)
		}
		if err := tty.printResult(ch, planned, steps); err != nil {
			return err
		}
		return verdict(steps, errors.Is(ctx.Err(), context.DeadlineExceeded))
	})
}

// Proceed follows a printed plan: without --yes it prompts and then calls recheck, which may be nil. Then it calls do, under
// the timeout.
func (tty *Terminal) Proceed(ctx context.Context, c *Consent, recheck, do func(context.Context) error) error {
	if !c.Yes {
		if err := tty.confirm(ctx); err != nil {
			return err
		}
	}
	waiting.LiftLimit(ctx)
	ctx, cancel := context.WithTimeoutCause(ctx, c.Timeout, fmt.Errorf("--timeout %s is over: %w", c.Timeout, context.DeadlineExceeded))
	defer cancel()
	ctx = waiting.ShareTime(ctx)
	if !c.Yes && recheck != nil {
		if err := recheck(ctx); err != nil {
			return err
		}
	}
	return do(ctx)
}

// CheckConsent rejects flags with which a change can neither be confirmed nor shown.
func (tty *Terminal) CheckConsent(c *Consent) error {
	if err := tty.CheckOutput("table", "json"); err != nil {
		return err
	}
	if c.Timeout < time.Second {
		return Usage(fmt.Errorf("--timeout %v: want a second or more", c.Timeout))
	}
	if !c.Yes && !c.DryRun && !tty.Interactive {
		return Usage(errors.New("there is no terminal to prompt on: use --yes to proceed, or --dry-run to see the plan"))
	}
	return nil
}

// printPlan prints a plan that is not going to be carried out.
func (tty *Terminal) printPlan(ch Change, steps []model.OrderStep) error {
	if tty.Output == "json" {
		return tty.Print(ch.answer(steps), nil)
	}
	if len(steps) == 0 && ch.View == nil {
		fmt.Fprintln(tty.Stdout, "nothing to do")
		if ch.WhyNothing != "" {
			WriteHanging(tty.Stderr, "note: ", ch.WhyNothing)
		}
		return nil
	}
	return showPlan(tty.Stdout, ch, steps)
}

func showPlan(w io.Writer, ch Change, steps []model.OrderStep) error {
	if ch.View != nil {
		return ch.View.ShowPlan(w)
	}
	if err := planTable(steps, ch.OfGroups).Write(w); err != nil {
		return err
	}
	for _, s := range steps {
		if s.Warning != "" {
			Printf(w, "warning: %s\n", s.Warning)
		}
	}
	fmt.Fprintln(w, planSummary(steps))
	return nil
}

// printResult prints how a change ended. If all went as planned, it does not repeat the steps.
func (tty *Terminal) printResult(ch Change, planned, steps []model.OrderStep) error {
	switch {
	case tty.Output == "json":
		return tty.Print(ch.answer(steps), nil)
	case ch.View != nil:
		return ch.View.ShowResult(tty.Stdout)
	}
	if !slices.EqualFunc(planned, steps, func(p, s model.OrderStep) bool { return s.Done && s.Subject == p.Subject && s.Does == p.Does }) {
		if err := resultTable(steps).Write(tty.Stdout); err != nil {
			return err
		}
	}
	for _, s := range steps {
		if s.Saved != "" {
			Printf(tty.Stdout, "%s: exported %s\n", s.Subject, s.Saved)
		}
	}
	if verdict(steps, false) == nil { // otherwise the error is the result
		WriteResult(tty.Stdout, phrase.GroupedCount(len(steps), "step")+" done")
		if ch.Next != "" {
			WriteNext(tty.Stdout, "", ch.Next)
		}
	}
	return nil
}

func (ch Change) answer(steps []model.OrderStep) any {
	if ch.View != nil {
		return ch.View.Answer()
	}
	return api.OrderAnswer{Schema: api.Schema, Steps: append([]model.OrderStep{}, steps...)}
}

// confirm prompts, and returns nil only for a yes. Whatever else happens, nothing has been done.
func (tty *Terminal) confirm(ctx context.Context) error {
	defer waiting.Mute(ctx)()
	fmt.Fprintf(tty.Stderr, "Go ahead? [y/N] ")
	answer := make(chan string, 1)
	go func() { // stays behind when ctx ends first: a read of a terminal cannot be ended, the process ends instead
		line, err := bufio.NewReader(tty.Stdin).ReadString('\n')
		if err != nil && !errors.Is(err, io.EOF) {
			line = ""
		}
		answer <- line
	}()
	select {
	case line := <-answer:
		switch strings.ToLower(strings.TrimSpace(line)) {
		case "y", "yes":
			return nil
		}
		if !strings.HasSuffix(line, "\n") { // the end of the input, not of a line
			fmt.Fprintln(tty.Stderr)
		}
		return errors.New("not confirmed: nothing was done")
	case <-ctx.Done():
		fmt.Fprintln(tty.Stderr)
		return errors.New("interrupted: nothing was done")
	}
}

// interrupted adds to an error of doing that it may have come too late to hold anything up.
func interrupted(ctx context.Context, err error) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return fmt.Errorf("interrupted; the change may still be in progress, see lockstep status: %w", err)
	}
	return err
}

// possible counts the steps that are not refused.
func possible(steps []model.OrderStep) (n int) {
	for _, s := range steps {
		if s.Refused == "" {
			n++
		}
	}
	return n
}

func refusedText(steps []model.OrderStep) string {
	if len(steps) == 1 {
		return steps[0].Subject + " is refused"
	}
	return fmt.Sprintf("all %d steps are refused", len(steps))
}

// verdict gives the steps' ends their exit code; late says that the time was over.
func verdict(steps []model.OrderStep, late bool) error {
	var done, refusals, failed, pending int
	for _, s := range steps {
		switch outcome(s) {
		case outcomeDone:
			done++
		case outcomeRefused:
			refusals++
		case outcomeFailed:
			failed++
		case outcomePending:
			pending++
		}
	}
	switch {
	case done == len(steps):
		return nil
	case done > 0 && refusals+failed > 0:
		return WithExitCode(ExitPartial, fmt.Errorf("%d of %d steps are done; the others say above why not", done, len(steps)))
	case pending > 0 || failed > 0 && late:
		return WithExitCode(ExitTimeout, fmt.Errorf("%d of %d steps were not done in time; check lockstep status, then run the command again", pending+failed, len(steps)))
	case failed > 0:
		return fmt.Errorf("no step is complete: %d of %d failed", failed, len(steps))
	}
	return Refused(fmt.Errorf("%s: nothing was done", refusedText(steps)))
}
