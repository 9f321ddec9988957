package cli

import (
	"github.com/spf13/cobra"

	"lockstep/internal/app/ui"
	"lockstep/internal/model"
)

func (a *app) topicsAcknowledgeCommand() *cobra.Command {
	var c ui.Consent
	cmd := &cobra.Command{
		Use:   "acknowledge [LINK | LINK:TOPIC...]",
		Short: "Accept that topics have other offsets on the target",
		Long: `Accept that topics have other offsets on the target. That ends the plan's warning of their Connect
sinks, and with offsets: preserve it lets the failover verdict be yes. Without topics, it applies to
all that are shifted now. Offsets that consumers store outside Kafka then need lockstep translate.

It also covers later shifts of the topic, until its mirror is equal again or is recreated.`,
		Example: `  lockstep topics acknowledge dr:orders --reason "only consumer groups read it"
  lockstep topics acknowledge dr --dry-run`,
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: a.completeCopied,
		RunE: func(cmd *cobra.Command, args []string) error {
			orders, err := a.ordersOrOnlyLink(cmd, model.OrderAcknowledge, args)
			if err != nil {
				return err
			}
			return a.give(cmd, &c, orders...)
		},
	}
	a.AddLinkFlag(cmd, linkOfNames)
	c.AddFlags(cmd)
	return cmd
}
