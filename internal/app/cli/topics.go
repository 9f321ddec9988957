package cli

import (
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/spf13/cobra"

	"lockstep/internal/app/ui"
	"lockstep/internal/model"
)

var topicPattern = regexp.MustCompile(`^([a-zA-Z0-9._-]+):([a-zA-Z0-9._-]+)$`)

func (a *app) topicsCommand() *cobra.Command {
	c := &cobra.Command{
		Use:     "topics",
		Short:   "List, compare, sync, pause and repair topics",
		Example: `  lockstep topics list`,
	}
	c.AddCommand(
		a.topicsListCommand(), a.topicsDiffCommand(), a.topicsSyncCommand(), a.topicsRepairCommand(),
		a.topicsAcceptCommand(), a.topicsAdoptCommand(), a.topicsAcknowledgeCommand(),
		a.topicsOrderCommand(model.OrderPause, "pause", "Stop copying topics until they are resumed",
			"Stop copying topics until they are resumed; the link's other topics continue. Requests in flight are finished, "+
				"and the pause survives restarts."),
		a.topicsOrderCommand(model.OrderResume, "resume", "Resume paused topics",
			"Resume topics that were paused by name. To resume a paused link, use lockstep links resume."),
	)
	return c
}

func (a *app) topicsAcceptCommand() *cobra.Command {
	return a.topicsOrderCommand(model.OrderAccept, "accept", "Copy source topics that were deleted and recreated",
		"Copy source topics that were deleted and recreated (reason recreated). On the target, the new topic's records follow the old one's.")
}

func (a *app) topicsAdoptCommand() *cobra.Command {
	cmd := a.topicsOrderCommand(model.OrderAdopt, "adopt", "Copy into target topics that already hold records",
		`Copy into target topics that already hold records (reason not_empty). Those records stay.

With --match they are a copy of the source, made by MirrorMaker 2 or before the state topic was lost. Lockstep checks that `+
			`their producer has stopped, compares records, and resumes after the last one. Offsets translate exactly as far back as `+
			`the link's groups need, or with --from earliest in the entire log. A partition without one clear match stays stopped.

Without --match they are not compared, and their offsets have no translation. --from selects the source offset at which copying starts.`)
	cmd.Example = "  lockstep topics adopt --match dr:orders\n" + cmd.Example
	return cmd
}

func (a *app) topicsOrderCommand(kind model.OrderKind, name, short, long string) *cobra.Command {
	var c ui.Consent
	var from string
	var match bool
	cmd := &cobra.Command{
		Use:               name + " [LINK:]TOPIC...",
		Example:           "  lockstep topics " + name + " dr:orders",
		Short:             short,
		Long:              long,
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: a.completeTopics,
		RunE: func(cmd *cobra.Command, args []string) error {
			if !slices.Contains([]string{"", "earliest", "latest"}, from) {
				return ui.Usage(fmt.Errorf("--from %s: want earliest or latest", from))
			}
			if match && from == "latest" {
				return ui.Usage(errors.New("--match finds where to resume, so it takes no --from latest"))
			}
			args, err := a.WithLinks(cmd, args)
			if err != nil {
				return err
			}
			orders, err := topicOrders(kind, args)
			if err != nil {
				return ui.Usage(err)
			}
			for i := range orders {
				orders[i].order.From = from
			}
			if match {
				return a.adoptMatching(cmd, &c, orders)
			}
			return a.give(cmd, &c, orders...)
		},
	}
	if kind == model.OrderAdopt {
		cmd.Flags().StringVar(&from, "from", "", "earliest or latest (default: the link's start)")
		cmd.Flags().BoolVar(&match, "match", false, "compare records and resume after the target's last one")
	}
	a.AddLinkFlag(cmd, linkOfNames)
	c.AddFlags(cmd)
	return cmd
}
