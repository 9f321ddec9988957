package cli

import (
	"cmp"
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
	"lockstep/internal/feature/pending"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

// ownerSilence is how long a removal waits for a heartbeat of the link's owner. Another instance waits equally long before it
// takes a link over.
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
	if _, valid := cfg.Link(link); valid || cfg.Invalid.Of(config.LinkPart(link)) != nil {
		return ui.Refused(fmt.Errorf("the configuration has link %s: first remove it there and stop the service that runs it", link))
	}
	settings, ok := cfg.Clusters[target]
	if !ok {
		return cmp.Or(cfg.Invalid.Of(config.ClusterPart(target)), ui.Usage(fmt.Errorf("the configuration has no cluster %q", target)))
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

// remover deletes the state topic of a link that no instance runs.
type remover struct {
	dst     *kafka.Cluster
	link    string
	out     io.Writer // progress
	silence time.Duration

	state    *statelog.Log
	view     *offsetsync.View
	stop     context.CancelFunc
	followed chan struct{} // closed when the view has stopped, with its error in why
	why      error
	step     model.OrderStep
	looked   sign // as of the end of plan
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

// sign is the link's claim and last heartbeat. It keeps changing while the owner is alive.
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

// read waits until the view has reached the end of the state topic.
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

// plan reads the state topic, and waits long enough to know that no instance runs the link.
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
		// Deleting needs no read access, but without reading there is no proof that the link is idle.
		return nil, fmt.Errorf("read %s: %w", r.state.Topic(), err)
	}
	if err := r.awaitSilence(ctx); err != nil {
		return nil, err
	}
	r.looked = r.sign()
	r.step.Does = fmt.Sprintf("topic %s with %s is deleted; target topics and records stay, with the retention that they have now "+
		"(unlimited, where lockstep created them); the offset translation of this link is lost permanently",
		r.state.Topic(), phrase.GroupedCount(len(r.view.Lanes()), "lane"))
	if r.hasPending(ctx) {
		r.step.Does += "; topic " + pending.Topic(r.link) + " is deleted too, with the transactions that no cut included"
	}
	return []model.OrderStep{r.step}, nil
}

func (r *remover) exists(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	return r.state.Exists(ctx)
}

// awaitSilence fails if an owner is active within r.silence. It does not wait for a link that is unclaimed or released.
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

// alive returns an error if a heartbeat or a new claim has arrived since first, unless the same owner has released the link.
func (r *remover) alive(first sign) error {
	now := r.sign()
	if now == first || now.released && now.claim == first.claim {
		return nil
	}
	return ui.Refused(fmt.Errorf("link %s has a live owner (%s): stop that service first", r.link, now.owner))
}

// do checks again for an owner, deletes the topic, and waits until the topic is gone from the metadata.
func (r *remover) do(ctx context.Context) ([]model.OrderStep, error) {
	if err := r.read(ctx); err != nil {
		return nil, fmt.Errorf("read %s: %w", r.state.Topic(), err)
	}
	if err := r.alive(r.looked); err != nil {
		return nil, err
	}
	r.stop()
	err := r.deletePending(ctx)
	if err == nil {
		err = r.deleteTopic(ctx, r.state.Topic())
	}
	defer waiting.Begin(ctx, "the deletion of topic "+r.state.Topic(), nil).End(ctx)
	for backoff := (pause.Backoff{First: 100 * time.Millisecond, Max: time.Second}); err == nil; {
		exists, eerr := r.exists(ctx)
		if eerr != nil || !exists {
			err = eerr
			break
		}
		if !backoff.Wait(ctx) {
			return []model.OrderStep{r.step}, nil // the deletion was requested, but not confirmed
		}
	}
	if err != nil {
		r.step.Error = err.Error()
	}
	r.step.Done = err == nil
	return []model.OrderStep{r.step}, nil
}

// hasPending reports whether the target shows a pending topic of the link.
func (r *remover) hasPending(ctx context.Context) bool {
	meta, err := r.dst.Metadata(ctx, pending.Topic(r.link))
	return err == nil && len(meta.Topics[pending.Topic(r.link)].Parts) > 0
}

func (r *remover) deletePending(ctx context.Context) error {
	if !r.hasPending(ctx) {
		return nil
	}
	return r.deleteTopic(ctx, pending.Topic(r.link))
}

func (r *remover) deleteTopic(ctx context.Context, topic string) error {
	err := r.dst.DeleteTopic(ctx, topic)
	switch {
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return fmt.Errorf("delete %s: %w; grant it: %s", topic, err, grants.Hint("Delete", grants.Named(grants.Topic, grants.Name{Text: topic})))
	case err != nil:
		return fmt.Errorf("delete %s: %w", topic, err)
	}
	return nil
}
