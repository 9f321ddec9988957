package command

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/app/apitls"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
)

// Backend returns a client of the running service, or else a backend that reads the clusters directly. done closes it.
func (e *Env) Backend(cmd *cobra.Command, link string) (b api.Backend, done func(), err error) {
	if e.Server != "" || !e.hasConfig() {
		svc, err := e.Service(cmd)
		return svc, func() {}, err
	}
	cfg, err := e.Load(cmd)
	if err != nil && e.ConfigFlags() == "" { // the service runs with its last valid configuration
		svc, err := e.Service(cmd)
		return svc, func() {}, err
	}
	if err != nil {
		return nil, nil, err
	}
	svc, err := e.configuredClient(cmd.Context(), cfg.Contact())
	if err != nil {
		return nil, nil, err
	}
	links, err := svc.Links(cmd.Context())
	if denied(err) {
		return nil, nil, err
	}
	if err == nil && (e.ConfigFlags() == "" || serves(links, cfg, link)) {
		return svc, func() {}, nil
	}
	fmt.Fprintln(e.Stderr, "no service answers at", cfg.API.Listen+": reading the clusters directly")
	o := standby.NewOffline(cmd.Context(), cfg, NewLogger(e.Stderr, config.Log{Level: "warn"}))
	return o, o.Close, nil
}

// OrOffline adds to api.ErrNoService the hint that the clusters can be read directly.
func OrOffline(err error) error {
	if errors.Is(err, api.ErrNoService) {
		return fmt.Errorf("%w; with -c FILE the clusters are read directly", err)
	}
	return err
}

// serves reports whether a service's links include the requested ones. A different service may listen at the configured address.
func serves(links []api.Link, cfg *config.Config, only string) bool {
	have := xslices.Set(links, func(l api.Link) string { return l.Name })
	return !slices.ContainsFunc(cfg.Links, func(l config.Link) bool { return (only == "" || l.Name == only) && !have[l.Name] })
}

// Service returns a client of the running service: at --server, else at the configuration's address, else at the default one.
// It tolerates faults in the configuration: the service runs with its last valid one, and its status reports them.
func (e *Env) Service(cmd *cobra.Command) (*api.Client, error) {
	if e.Server != "" {
		return e.client(cmd.Context(), e.Server, apitls.Trust{}, e.contact(cmd))
	}
	cfg, err := e.Load(cmd)
	var bad *config.Errors
	switch {
	case err == nil:
		return e.configuredClient(cmd.Context(), cfg.Contact())
	case errors.As(err, &bad):
		return e.serviceDespite(cmd, bad)
	case ui.ExitCode(err) == ui.ExitUsage && e.ConfigFlags() == "":
		return e.client(cmd.Context(), api.DefaultServer, apitls.Trust{}, config.Contact{})
	}
	return nil, err
}

// contact returns what the configuration says about its service, for a command with --server. That needs none, so contact
// reports no errors, and leaves a pipe unread.
func (e *Env) contact(cmd *cobra.Command) config.Contact {
	source, err := e.Source(cmd)
	if err != nil || slices.ContainsFunc(append([]string{source.File}, source.MoreFiles...), isPipe) {
		return config.Contact{}
	}
	source.Client = true
	c, _ := config.Endpoint(source)
	return c
}

func isPipe(file string) bool {
	info, err := os.Stat(file)
	return err == nil && !info.Mode().IsRegular()
}

// serviceDespite is Service with a configuration that has faults.
func (e *Env) serviceDespite(cmd *cobra.Command, bad *config.Errors) (*api.Client, error) {
	source, err := e.Source(cmd)
	if err != nil {
		return nil, err
	}
	source.Client = true
	endpoint, ok := config.Endpoint(source)
	if !ok {
		return nil, bad
	}
	fmt.Fprintf(e.Stderr, "the configuration has %s (lockstep validate lists them); querying the service at %s\n", phrase.GroupedCount(len(bad.Faults), "error"), endpoint.Listen)
	return e.configuredClient(cmd.Context(), endpoint)
}
