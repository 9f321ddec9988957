package verification

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/apiview"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/verify"
)

// checkAcknowledge rejects the flags of a comparison with --acknowledge, and those of an acknowledgement without it.
func (f flags) checkAcknowledge(changed func(name string) bool) error {
	wrong, why := []string{"yes", "dry-run", "reason"}, "needs --acknowledge"
	if f.acknowledge {
		wrong, why = []string{"since", "sample", "max-bytes", "max-rate"}, "cannot be used with --acknowledge, which compares nothing"
	}
	switch i := slices.IndexFunc(wrong, changed); {
	case i >= 0:
		return fmt.Errorf("--%s %s", wrong[i], why)
	case f.acknowledge && !f.consent.DryRun && strings.TrimSpace(f.consent.Reason) == "":
		return errors.New("--acknowledge needs --reason, which says why the difference is acceptable")
	case len(f.consent.Reason) > api.MaxAcknowledgeReason:
		return fmt.Errorf("--reason has %d bytes; the limit is %d", len(f.consent.Reason), api.MaxAcknowledgeReason)
	}
	return nil
}

// acknowledge accepts the open mismatches that its plan shows. It connects to the target only.
func (a *app) acknowledge(cmd *cobra.Command, cfg *config.Config, given *flags) error {
	off := standby.NewOffline(cmd.Context(), cfg, command.NewLogger(a.Stderr, config.Log{Level: "error"}))
	defer off.Close()
	var state *standby.State
	var open []verify.Mismatch
	return a.CarryOut(cmd, &given.consent, ui.Change{
		Next: a.Line("status"),
		Plan: func(ctx context.Context) (_ []model.OrderStep, err error) {
			if state, err = off.Open(ctx, command.Link(cmd)); err != nil {
				return nil, err
			}
			if open, err = state.Verified.Open(given.topics); err != nil {
				return nil, ui.Usage(err)
			}
			return standby.AcknowledgeSteps(open, false), nil
		},
		Do: func(ctx context.Context) ([]model.OrderStep, error) {
			err := state.Verified.Acknowledge(ctx, open, verify.Ack{By: standby.Operator(), Reason: given.consent.Reason, At: time.Now().UTC()})
			return standby.AcknowledgeSteps(open, true), withACL(err)
		},
	})
}

// store stores a run's outcome, and returns lines on what follows for the failover verdict. A failure is only a warning.
func store(ctx context.Context, results *verify.Results, recorder *verify.Recorder, r verify.Report, link config.Link) (lines string) {
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	if err := recorder.Store(ctx, r); err != nil {
		return fmt.Sprintf("warning: the result is not stored, so status and the failover verdict do not show it: %v\n", withACL(err))
	}
	topics := xslices.Set(r.Lanes, func(l verify.Lane) string { return l.Topic })
	s := results.Summary(func(topic string) bool { return topics[topic] })
	if s.Acknowledged > 0 {
		lines = fmt.Sprintf("acknowledged earlier: %s\n", phrase.GroupedCount(s.Acknowledged, "differing record"))
	}
	if i := slices.IndexFunc(s.Mismatches, func(m verify.Mismatch) bool { return m.Ack == nil }); i >= 0 {
		what := phrase.GroupedCount(s.Open, "differing record")
		if r.Result != verify.Different {
			what += " that this run did not compare, such as " + s.Mismatches[i].String()
		}
		effect := "the failover verdict is no because of"
		if !link.Allows().Failover {
			effect = "lockstep status shows"
		}
		lines += fmt.Sprintf("%s %s\n  what to do: %s\n", effect, what, apiview.MismatchAdvice(link, s.Mismatches[i]))
	}
	return lines
}

// withACL names the missing ACL in an error of writing to the state topic.
func withACL(err error) error {
	if errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return fmt.Errorf("this user needs WRITE on the state topic: %w", err)
	}
	return err
}
