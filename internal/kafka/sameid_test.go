package kafka

import (
	"strings"
	"testing"

	"lockstep/internal/model"
)

//lockstep:race
func TestExplainSameID(t *testing.T) {
	t.Parallel()
	meta := func(broker string, topics map[string]byte) Meta {
		m := Meta{ClusterID: "id", Brokers: map[int32]string{1: broker}, Topics: map[string]TopicMeta{}}
		for name, id := range topics {
			m.Topics[name] = TopicMeta{ID: model.TopicID{id}}
		}
		return m
	}
	src := meta("a:1", map[string]byte{"orders": 1})
	for name, c := range map[string]struct {
		dst  Meta
		want string
	}{
		"all is equal":           {src, "one and the same"},
		"a topic was created":    {meta("a:1", map[string]byte{"orders": 1, "new": 2}), "one and the same"},
		"other brokers":          {meta("b:1", map[string]byte{"orders": 1}), "different brokers"},
		"no topics":              {meta("a:1", nil), "different topics"},
		"another topic, by name": {meta("a:1", map[string]byte{"orders": 2}), "different topics"},
	} {
		got := ExplainSameID("a", "b", src, c.dst).Error()
		if !strings.Contains(got, c.want) || strings.Contains(got, "CLUSTER_ID") != strings.HasPrefix(c.want, "different") {
			t.Errorf("%s: %s", name, got)
		}
	}
}
