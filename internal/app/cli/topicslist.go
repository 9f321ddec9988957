package cli

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
)

const offlineTopics = "\n\nIt queries the running service, or else both clusters. With --link, topics need no LINK: prefix."

func (a *app) topicsListCommand() *cobra.Command {
	var link string
	var all bool
	c := &cobra.Command{
		Use:   "list [LINK | LINK:TOPIC...]",
		Short: "List the source's topics: copied, or why not",
		Long: `List the source's topics: copied, or why not. DIFFERS counts a topic's differences on the
target; lockstep topics diff shows them. Excluded topics are listed with --all, or when named.` + offlineTopics,
		Example: `  lockstep topics list --all
  lockstep topics list dr:orders`,
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: a.completeCopied,
		RunE: func(cmd *cobra.Command, args []string) error {
			orders, err := linkOrTopicOrders("", link, args)
			if err != nil {
				return ui.Usage(err)
			}
			out := api.Topics{Schema: api.Schema, Topics: []api.Topic{}}
			err = a.askTopics(cmd, link, orders, func(b api.Backend, name string, names []string) error {
				topics, err := b.Topics(cmd.Context(), name)
				out.Topics = append(out.Topics, chooseTopics(topics, names, all)...)
				return err
			})
			if err != nil {
				return err
			}
			if missing := missingTopics(orders, out.Topics); len(missing) > 0 {
				return ui.Usage(fmt.Errorf("the source has no topic %s: lockstep topics list --all shows its topics", strings.Join(missing, ", ")))
			}
			out.Total = len(out.Topics)
			return a.Print(out, a.topicsTable(out.Topics))
		},
	}
	c.Flags().StringVar(&link, "link", "", "only this link")
	c.Flags().BoolVar(&all, "all", false, "include topics that the link excludes")
	return c
}

// missingTopics are the names that the sources do not know.
func missingTopics(orders []linkOrder, topics []api.Topic) (out []string) {
	for _, o := range orders {
		for _, name := range o.order.Topics {
			if !slices.ContainsFunc(topics, func(t api.Topic) bool { return t.Link == o.link && t.Topic == name }) {
				out = append(out, o.link+":"+name)
			}
		}
	}
	return out
}

// chooseTopics returns the topics that are named, or without names those that are to be shown.
func chooseTopics(topics []api.Topic, names []string, all bool) []api.Topic {
	return slices.DeleteFunc(topics, func(t api.Topic) bool {
		if len(names) > 0 {
			return !slices.Contains(names, t.Topic)
		}
		return !all && t.State == api.TopicSkipped
	})
}

func (a *app) topicsTable(topics []api.Topic) *ui.Table {
	t := &ui.Table{Head: []string{"TOPIC", "TARGET", "STATE", "PARTITIONS", "DIFFERS", "DETAIL", "TARGET PARTITIONS"}, CSVOnly: 1}
	for i, x := range topics {
		if r := x.Replication; r != nil && r.State != api.LinkStateCopying && x.Detail == "" && a.Output == "table" {
			x.Detail = "lanes: " + strings.Join(lanesParts(r.Lanes), ", ")
		}
		if x.Offsets != nil {
			x.Detail = phrase.Clauses(x.Detail, "offsets "+x.Offsets.Detail)
		}
		differs := a.Cell(strings.Join(lanesParts(x.Differs), ", "), new(float64(x.Differs.Total)))
		t.Add(x.Link+":"+ui.Printable(x.Topic), targetName(x), x.State, a.Cell(partitionsText(x), new(float64(x.Partitions))), differs, x.Detail, targetPartitions(x))
		repeated := i+1 < len(topics) && x.State == api.TopicFailedOver && topics[i+1].Remedy == x.Remedy
		if x.Remedy != "" && a.Output == "table" && !repeated {
			t.Add("", "", "what to do", ui.Harmless(remedyText(x.Remedy)))
		}
	}
	return t
}

// targetName is the name on the target, where it is another one.
func targetName(t api.Topic) string {
	if t.TargetTopic == t.Topic {
		return "same"
	}
	return ui.Printable(t.TargetTopic)
}

func targetPartitions(t api.Topic) string {
	if t.TargetPartitions == 0 {
		return "-"
	}
	return strconv.Itoa(t.TargetPartitions)
}

func partitionsText(t api.Topic) string {
	if t.Partitions == t.TargetPartitions || t.TargetPartitions == 0 {
		return strconv.Itoa(t.Partitions)
	}
	return fmt.Sprintf("%d, target %d", t.Partitions, t.TargetPartitions)
}

// askTopics is askTarget for the links that orders name, or for all if there are none. f gets the topics that are named for a link.
func (a *app) askTopics(cmd *cobra.Command, only string, orders []linkOrder, f func(b api.Backend, name string, topics []string) error) error {
	if only == "" && len(orders) == 1 {
		only = orders[0].link
	}
	return a.askTarget(cmd, only, func(b api.Backend, name string) error {
		if len(orders) == 0 {
			return f(b, name, nil)
		}
		if i := slices.IndexFunc(orders, func(o linkOrder) bool { return o.link == name }); i >= 0 {
			return f(b, name, orders[i].order.Topics)
		}
		return nil
	})
}
