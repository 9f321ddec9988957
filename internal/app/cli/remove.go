package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/config"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/grants"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

// ownerSilence is how long a removal looks whether somebody still runs the link: as long as another instance looks
// before it takes one over.
const ownerSilence = 30 * time.Second

func (a *app) linksRemoveCommand() *cobra.Command {
	var c ui.Consent
	var target string
	cmd := &cobra.Command{
		Use:   "remove LINK --target CLUSTER",
		Short: "Delete the state topic of a link that is no longer configured",
		Long: `Delete the topic lockstep.LINK.state on the target; no service is needed. The link's offset
translation and recorded gaps are lost for good. The copied topics and their records stay; those
that Lockstep created have unlimited retention until you set one.

It is rejected while the link is in the configuration, or if an owner sends a heartbeat within
30 seconds.`,
		Example: `  lockstep links remove old --target backup`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if target == "" {
				return ui.Usage(errors.New("name the cluster that the link copied to with --target, as the configuration calls it"))
			}
			if err := a.CheckConsent(&c); err != nil {
				return err
			}
			cfg, err := a.LoadClusters(cmd)
			if err != nil {
				return err
			}
			return a.remove(cmd, &c, cfg, command.Link(cmd), target)
		},
	}
	cmd.Flags().StringVar(&target, "target", "", "cluster of the configuration that the link copied to")
	c.AddFlags(cmd)
	return a.NamedLink(cmd)
}

func (a *app) remove(cmd *cobra.Command, c *ui.Consent, cfg *config.Config, link, target string) error {
	if _, ok := cfg.Link(link); ok {
		return ui.Refused(fmt.Errorf("the configuration has link %s: first remove it there and stop the service that runs it", link))
	}
	settings, ok := cfg.Clusters[target]
	if !ok {
		return ui.Usage(fmt.Errorf("the configuration has no cluster %q", target))
	}
	log := command.NewLogger(a.Stderr, config.Log{Level: "warn"})
	dst, err := kafka.Dial(settings, kafka.Options{Logger: log})
	if err != nil {
		return err
	}
	defer dst.Close()
	r := newRemover(cmd.Context(), dst, link, a.Stderr, log)
	defer r.close()
	return a.CarryOut(cmd, c, ui.Change{Plan: r.plan, Do: r.do})
}

// remover deletes the state topic of a link that nobody runs.
type remover struct {
	dst     *kafka.Cluster
	link    string
	out     io.Writer // progress
	silence time.Duration

	state    *statelog.Log
	view     *offsetsync.View
	stop     context.CancelFunc
	followed chan struct{} // closed when following the state topic has ended, for the reason in why
	why      error
	step     model.OrderStep
	looked   sign // what the plan saw last
}

func newRemover(ctx context.Context, dst *kafka.Cluster, link string, out io.Writer, log *slog.Logger) *remover {
	ctx, stop := context.WithCancel(ctx)
	r := &remover{dst: dst, link: link, out: out, silence: ownerSilence, stop: stop, followed: make(chan struct{}),
		state: statelog.New(dst, link, statelog.Options{Logger: log})}
	r.view = offsetsync.NewView(r.state)
	go func() {
		defer close(r.followed)
		r.why = r.view.Run(ctx)
	}()
	return r
}

func (r *remover) close() {
	r.stop()
	<-r.followed
	r.state.Close()
}

// sign is what an owner leaves behind when it lives.
type sign struct {
	claim    string
	released bool
	beat     time.Time
	owner    string
}

func (r *remover) sign() sign {
	claim, _ := r.view.Claim()
	beat, _ := r.view.LastBeat()
	return sign{claim: claim.ID, released: claim.Released, beat: beat.Seen, owner: claim.Owner}
}

// read brings the view up to the present.
func (r *remover) read(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	read := make(chan error, 1)
	go func() { read <- r.view.Barrier(ctx) }()
	select {
	case err := <-read:
		return err
	case <-r.followed:
		return r.why
	}
}

// plan reads the state and looks long enough to know that nobody runs the link.
func (r *remover) plan(ctx context.Context) ([]model.OrderStep, error) {
	exists, err := r.exists(ctx)
	if err != nil {
		return nil, fmt.Errorf("reach cluster %s: %w", r.dst.Name(), err)
	}
	if !exists {
		return nil, ui.Refused(fmt.Errorf("cluster %s has no topic %s: link %s has stored nothing there", r.dst.Name(), r.state.Topic(), r.link))
	}
	r.step = model.OrderStep{Subject: r.link, State: "not owned"}
	if err := r.read(ctx); err != nil {
		// Whoever wants to be rid of it need not be able to read it; but then nobody can say that it is idle either.
		return nil, fmt.Errorf("read %s: %w", r.state.Topic(), err)
	}
	if err := r.awaitSilence(ctx); err != nil {
		return nil, err
	}
	r.looked = r.sign()
	r.step.Does = fmt.Sprintf("topic %s with %s is deleted; target topics and records stay, with the retention that they have now "+
		"(unlimited, where lockstep created them); the offset translation of this link is lost permanently",
		r.state.Topic(), phrase.GroupedCount(len(r.view.Lanes()), "lane"))
	return []model.OrderStep{r.step}, nil
}

func (r *remover) exists(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	return r.state.Exists(ctx)
}

// awaitSilence refuses when an owner shows a sign of life. One that has given the link up needs no look.
func (r *remover) awaitSilence(ctx context.Context) error {
	first := r.sign()
	if first.claim == "" || first.released {
		return nil
	}
	r.step.State = fmt.Sprintf("owner %s, silent for %v", first.owner, r.silence)
	ui.Printf(r.out, "waiting %v for a heartbeat of the owner of %s (%s)\n", r.silence, r.link, first.owner)
	end := time.NewTimer(r.silence)
	defer end.Stop()
	tell := time.NewTicker(5 * time.Second)
	defer tell.Stop()
	for since := time.Now(); ; {
		changed := r.view.Changed()
		if err := r.alive(first); err != nil {
			return err
		}
		select {
		case <-changed:
		case <-tell.C:
			ui.Printf(r.out, "no heartbeat for %v\n", time.Since(since).Round(time.Second))
		case <-end.C:
			return r.alive(first)
		case <-ctx.Done():
			return errors.New("interrupted: nothing was done")
		}
	}
}

// alive refuses when something of an owner came after the first look.
func (r *remover) alive(first sign) error {
	now := r.sign()
	if now == first || now.released && now.claim == first.claim {
		return nil
	}
	return ui.Refused(fmt.Errorf("link %s has a live owner (%s): stop that service first", r.link, now.owner))
}

// do looks once more and deletes the topic. It returns when no broker names it any more.
func (r *remover) do(ctx context.Context) ([]model.OrderStep, error) {
	if err := r.read(ctx); err != nil {
		return nil, fmt.Errorf("read %s: %w", r.state.Topic(), err)
	}
	if err := r.alive(r.looked); err != nil {
		return nil, err
	}
	r.stop()
	err := r.deleteTopic(ctx)
	defer waiting.Begin(ctx, "the deletion of topic "+r.state.Topic(), nil).End(ctx)
	for backoff := (pause.Backoff{First: 100 * time.Millisecond, Max: time.Second}); err == nil; {
		exists, eerr := r.exists(ctx)
		if eerr != nil || !exists {
			err = eerr
			break
		}
		if !backoff.Wait(ctx) {
			return []model.OrderStep{r.step}, nil // ordered, not seen to be done
		}
	}
	if err != nil {
		r.step.Error = err.Error()
	}
	r.step.Done = err == nil
	return []model.OrderStep{r.step}, nil
}

func (r *remover) deleteTopic(ctx context.Context) error {
	topic := r.state.Topic()
	err := r.dst.DeleteTopic(ctx, topic)
	switch {
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return fmt.Errorf("delete %s: %w; grant it: %s", topic, err, grants.Hint("Delete", grants.Named(grants.Topic, grants.Name{Text: topic})))
	case err != nil:
		return fmt.Errorf("delete %s: %w", topic, err)
	}
	return nil
}
