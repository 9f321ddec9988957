package cli

import (
	"github.com/spf13/cobra"

	"lockstep/config"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/input"
)

func (a *app) configCommand() *cobra.Command {
	c := &cobra.Command{
		Use:     "config",
		Short:   "Show the configuration or its reference",
		Example: `  lockstep config show`,
	}
	show := &cobra.Command{
		Use:     "show",
		Short:   "Print the effective configuration, without secrets",
		Example: `  lockstep config show -c lockstep.yaml`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg, err := a.LoadAsService(cmd)
			if err != nil {
				return err
			}
			for _, w := range cfg.Warnings {
				ui.Printf(a.Stderr, "warning: %s\n", w)
			}
			for _, hook := range [][]string{cfg.Hooks.BeforeFailover, cfg.Hooks.AfterFailover} {
				for i := 1; i < len(hook); i++ { // arguments often hold a token
					hook[i] = config.Redacted
				}
			}
			stores := []*string{&cfg.Snapshots.Store}
			for i := range cfg.Archives {
				stores = append(stores, &cfg.Archives[i].URL)
			}
			for _, store := range stores {
				if input.MayHoldLogin(*store) {
					*store = config.Redacted
				}
			}
			return cfg.WriteYAML(a.Stdout)
		},
	}
	config.AddFlags(show.Flags())
	reference := &cobra.Command{
		Use:     "reference",
		Short:   "Print every key with its default, unit and meaning",
		Example: `  lockstep config reference`,
		RunE:    func(*cobra.Command, []string) error { return config.WriteReference(a.Stdout) },
	}
	c.AddCommand(show, reference)
	return c
}
