package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
	"lockstep/internal/model"
)

func (a *app) topicsSyncCommand() *cobra.Command {
	var c ui.Consent
	var kinds []string
	var confirm int
	var trim bool
	cmd := &cobra.Command{
		Use:   "sync [LINK | LINK:TOPIC...]",
		Short: "Sync topic configs, ACLs and quotas to the target now",
		Long: `Sync topic configs, ACLs and quotas to the target now. This overwrites changes made on the
target (state kept) and retries what it rejected. ACLs and quotas that belong to no single topic
are synced with the whole link.

Lockstep removes only what it created. If the source lost many ACLs at once, their removal is
held until --confirm gives their number.

After a failover it only adds the ACLs and quotas that were never synced. After a failover of
some topics, name those.

--trim hands over mirrors that Lockstep did not create, such as adopted ones. From then on they
lose the records that the source has deleted. The plan counts those; this cannot be undone.`,
		Example: `  lockstep topics sync dr --kinds acls
  lockstep topics sync dr:orders
  lockstep topics sync dr:orders --trim --dry-run`,
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: a.completeCopied,
		RunE: func(cmd *cobra.Command, args []string) error {
			for _, k := range kinds {
				if !slices.Contains(api.SyncKinds, k) {
					return ui.Usage(fmt.Errorf("--kinds %s: kinds are %s", k, strings.Join(api.SyncKinds, ", ")))
				}
			}
			if confirm < 0 {
				return ui.Usage(fmt.Errorf("--confirm %d: want the number of removals", confirm))
			}
			orders, err := a.ordersOrOnlyLink(cmd, model.OrderSync, args)
			if err != nil {
				return err
			}
			for i := range orders {
				orders[i].order.Kinds, orders[i].order.Confirm, orders[i].order.Trim = kinds, confirm, trim
			}
			return a.give(cmd, &c, orders...)
		},
	}
	cmd.Flags().StringSliceVar(&kinds, "kinds", nil, "only these: "+strings.Join(api.SyncKinds, ", "))
	cmd.Flags().IntVar(&confirm, "confirm", 0, "number of ACLs or quotas that may be removed")
	cmd.Flags().BoolVar(&trim, "trim", false, "delete from adopted mirrors what the source deletes, from now on")
	a.AddLinkFlag(cmd, "link name (default: the only link)")
	c.AddFlags(cmd)
	return cmd
}

// ordersOrOnlyLink is linkOrTopicOrders for a command line. Without names it means the only link.
func (a *app) ordersOrOnlyLink(cmd *cobra.Command, kind model.OrderKind, names []string) ([]linkOrder, error) {
	if len(names) == 0 {
		link, err := a.OnlyLink(cmd)
		if err != nil {
			return nil, err
		}
		names = []string{link}
	}
	orders, err := linkOrTopicOrders(kind, command.Link(cmd), names)
	if err != nil {
		return nil, ui.Usage(err)
	}
	return orders, nil
}

// linkOrTopicOrders makes one order per link out of names of links and topics. A link that is named as a whole is meant as
// a whole. With link, the value of --link, a plain name is one of its topics.
func linkOrTopicOrders(kind model.OrderKind, link string, names []string) ([]linkOrder, error) {
	var whole, topics []string
	for _, name := range names {
		switch {
		case strings.Contains(name, ":") && link != "" && !strings.HasPrefix(name, link+":"):
			return nil, fmt.Errorf("%q is not of --link %s", name, link)
		case strings.Contains(name, ":"):
			topics = append(topics, name)
		case link != "" && name != link:
			topics = append(topics, link+":"+name)
		default:
			whole = append(whole, name)
		}
	}
	orders, err := topicOrders(kind, topics)
	if err != nil {
		return nil, err
	}
	for _, link := range whole {
		orderFor(&orders, link, kind).Topics = nil
	}
	return orders, nil
}
