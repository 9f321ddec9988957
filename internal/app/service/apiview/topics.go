package apiview

import (
	"maps"
	"slices"

	"lockstep/api"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/topicsync"
	"lockstep/topicsync/drift"
)

// Topics converts a link's topics, and the differences that the latest pass of topic sync found, to the API's types.
type Topics struct {
	Link   string
	Topics []topicsync.TopicStatus
	Report topicsync.Report
	Lanes  []api.Lane // ordered by topic; none without a running service
	Pauses []api.Pause
}

// All returns every topic.
func (v Topics) All() []api.Topic {
	differs := make(map[string]api.Counts)
	for _, i := range v.Report.Items() {
		if i.Topic == "" {
			continue
		}
		c := differs[i.Topic]
		count(&c, i)
		differs[i.Topic] = c
	}
	replication := replicationByTopic(v.Lanes)
	out := make([]api.Topic, 0, len(v.Topics))
	for _, t := range v.Topics {
		c := differs[t.Topic]
		if c.ByState == nil {
			c.ByState = map[string]int{}
		}
		out = append(out, api.Topic{Link: v.Link, Topic: t.Topic, TargetTopic: t.DstTopic, State: string(t.State), Detail: t.Detail, Remedy: t.Remedy,
			Partitions: t.Partitions, TargetPartitions: t.DstPartitions, Since: t.Since.UTC(), Differs: c, Replication: replication[t.Topic]})
	}
	v.markFailedOver(out)
	return out
}

// markFailedOver sets the state of the topics that were failed over alone.
func (v Topics) markFailedOver(topics []api.Topic) {
	waves := make(map[string]api.Pause)
	for _, p := range v.Pauses {
		if p.FailedOver {
			waves[p.Topic] = p
		}
	}
	for i := range topics {
		t := &topics[i]
		if p, ok := waves[t.Topic]; ok && t.State != api.TopicSkipped {
			t.State, t.Since, t.Detail, t.Remedy = api.TopicFailedOver, p.At, "no standby", model.WaveAdvice(v.Link).String()
		}
	}
}

func replicationByTopic(lanes []api.Lane) map[string]*api.TopicReplication {
	out := make(map[string]*api.TopicReplication)
	for len(lanes) > 0 {
		r, n := new(api.TopicReplication), 0
		for ; n < len(lanes) && lanes[n].Topic == lanes[0].Topic; n++ {
			r.CopiedRecords += lanes[n].CopiedRecords
			r.CopiedBytes += lanes[n].CopiedBytes
		}
		var lag api.RPO
		r.State, r.Lanes, lag = api.Summarize(lanes[:n])
		r.LagRecords = lag.Records
		r.LagSeconds = lag.Seconds
		r.LagAtLeast = lag.AtLeast
		out[lanes[0].Topic], lanes = r, lanes[n:]
	}
	return out
}

// count adds a difference to c, unless the pass has just removed that difference.
func count(c *api.Counts, i drift.Item) {
	if i.Done {
		return
	}
	if c.ByState == nil {
		c.ByState = map[string]int{}
	}
	c.Total++
	c.ByState[string(i.State)]++
}

// Kept returns the sync status of each kind of resource, such as topic configs, ACLs and quotas.
func Kept(r topicsync.Report) (out []api.Kept) {
	for _, kind := range slices.Sorted(maps.Keys(r.Outcomes)) {
		o := r.Outcomes[kind]
		k := api.Kept{Kind: string(kind), Condition: string(o.Condition), Why: o.Why, Remedy: o.Remedy, Advice: o.Advice, Differs: api.Counts{ByState: map[string]int{}}}
		for _, i := range o.Items {
			count(&k.Differs, i)
		}
		out = append(out, k)
	}
	return out
}

// Diff converts a comparison of source and target to the API's type.
func Diff(link string, r topicsync.Report) api.Diff {
	d := api.Diff{Kinds: Kept(r)}
	for _, i := range r.Items() {
		d.Differences = append(d.Differences, api.Difference{Link: link, Kind: string(i.Kind), Topic: i.Topic, TargetTopic: i.DstTopic, Name: i.Name,
			Source: i.Source, Target: i.Target, State: string(i.State), Why: i.Why, Remedy: i.Remedy, Side: string(i.Side), Effect: i.Effect, Destroys: i.Destroys, Warning: i.Warning})
	}
	return d
}

// CheckTopics returns an error if the link does not copy one of the named topics.
func CheckTopics(link string, scope drift.Scope, names []string) error {
	if unknown := NotCopied(scope, names); len(unknown) > 0 {
		return api.NotFound("lockstep topics list --all shows the topics, and why one is not copied", "link %q copies no topic %q to its target", link, unknown[0])
	}
	return nil
}

// NotCopied returns the topics that are not in scope, which holds the link's topics that exist on both clusters.
func NotCopied(scope drift.Scope, topics []string) []string {
	known := xslices.Set(scope.Topics, func(t drift.Topic) string { return t.Src })
	return xslices.Filter(topics, func(t string) bool { return !known[t] })
}
