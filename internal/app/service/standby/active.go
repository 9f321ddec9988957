package standby

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"

	"lockstep/config"
)

// ActiveOfPair returns the name of a reverse link or of the link that it reverses, whichever is not idle. A link that was
// failed over is active until its failback. Either link's state topic shows which is active, so one reachable cluster is enough.
func ActiveOfPair(ctx context.Context, cfg *config.Config, reverse config.Link) (string, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	names := [2]string{reverse.ReverseOf, reverse.Name}
	var idle [2]bool
	var errs [2]error
	var wg sync.WaitGroup
	for i, name := range names {
		wg.Go(func() {
			idle[i], errs[i] = isIdle(ctx, cfg, name)
			if errs[i] == nil {
				cancel()
			}
		})
	}
	wg.Wait()
	return chooseActive(names, idle, errs)
}

// chooseActive picks the active link from the results of isIdle for the forward link and the reverse link, in that order.
func chooseActive(names [2]string, idle [2]bool, errs [2]error) (string, error) {
	if i := slices.Index(errs[:], nil); i >= 0 {
		if idle[i] {
			i = 1 - i
		}
		return names[i], nil
	}
	for _, err := range errs {
		if _, missing := errors.AsType[noStateError](err); !missing {
			return "", err
		}
	}
	return names[0], nil // neither has run yet
}

func isIdle(ctx context.Context, cfg *config.Config, name string) (bool, error) {
	o := NewOffline(ctx, cfg, slog.New(slog.DiscardHandler))
	defer o.Close()
	link := o.LinkConfig(name)
	dst, err := o.clusters.Target(link)
	if err != nil {
		return false, err
	}
	if err := dst.Reachable(ctx); err != nil {
		return false, err
	}
	state, err := o.Open(ctx, name)
	if err != nil {
		return false, err
	}
	return state.LinkState(link).Rests(), nil
}
