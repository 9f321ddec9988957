package readers

import (
	"strings"
	"testing"

	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/topicsync/quota"
)

func quotaOf(user string, rate, window float64) Quota {
	return Quota{ConsumerRate: quota.ConsumerRate{Entity: "user " + user, Names: []string{user}, Rate: rate}, Window: window}
}

//lockstep:race
func TestPolicy_Limit(t *testing.T) {
	t.Parallel()
	quotas := func(qs ...Quota) known { return known{quotas: qs} }
	shares := func(group, topic string) known {
		return known{shares: []kafka.ShareTopic{{Group: group, Topic: topic}}}
	}
	for name, c := range map[string]struct {
		policy policy
		bytes  int32
		cause  string
	}{
		"nothing":                   {policy{}, 1 << 20, ""},
		"not read yet":              {policy{pending: 1}, 0, "not read yet"},
		"off":                       {policy{link: config.Link{Merge: "off"}, target: quotas(quotaOf("a", 30_000, 10))}, 0, "configuration"},
		"a size above a quota":      {policy{link: config.Link{Merge: "4MiB"}, target: quotas(quotaOf("a", 30_000, 10))}, 30_000, "user a"},
		"a large quota":             {policy{target: quotas(quotaOf("a", 1e300, 10))}, 1 << 20, ""},
		"the source's short window": {policy{source: quotas(quotaOf("a", 50_000, 2)), target: quotas(quotaOf("b", 30_000, 10))}, 10_000, "user a"},
		"a blocked client":          {policy{target: quotas(quotaOf("a", 1, 10), quotaOf("b", 30_000, 10))}, 30_000, "user b"},
		"an ignored client":         {policy{target: quotas(quotaOf("ignored", 1000, 10), quotaOf("b", 30_000, 10))}, 30_000, "user b"},
		"a share group":             {policy{source: shares("g", "jobs")}, 0, "share group g"},
		"one on the mirror":         {policy{target: shares("g", "dr.jobs")}, 0, "share group g"},
		"one on another topic":      {policy{target: shares("g", "jobs")}, 1 << 20, ""},
		"an ignored one":            {policy{source: shares("ignored", "jobs")}, 1 << 20, ""},
	} {
		p := c.policy
		p.link.Topics.Rename, p.link.MergeIgnores = "dr.{topic}", []string{"ign.*"}
		p.merging = p.link.Merging()
		if got := p.limit("jobs"); got.Bytes != c.bytes || !strings.Contains(got.Cause, c.cause) || (got.Cause == "") != (c.cause == "") {
			t.Errorf("%s: %+v, want %d bytes because of %q", name, got, c.bytes, c.cause)
		}
	}
}
