package acl

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockstep/config"
)

func TestTranslate_Renames(t *testing.T) {
	t.Parallel()
	prefix, merged := link(`prod\..*`), link(".*")
	prefix.Topics.Renames = []config.TopicRename{{Match: `prod\.(.*)`, To: "dr.$1"}}
	merged.Topics.Renames = []config.TopicRename{{Match: `(eu|us)\.(.*)`, To: "all.$2"}}
	reads := func(name string) Binding { return on(topicType, name, literal, "a", read) }
	readsAll := func(name string) Binding { return on(topicType, name, prefixed, "a", read) }
	for name, c := range map[string]struct {
		link         config.Link
		topics       []string
		source, want []Binding
		reported     int
	}{
		"literal, also of a future topic": {prefix, []string{"prod.a"}, []Binding{reads("prod.a"), reads("prod.b")}, []Binding{reads("dr.a"), reads("dr.b")}, 0},
		"a prefix that stays one":         {prefix, []string{"prod.ab"}, []Binding{readsAll("prod.a")}, []Binding{readsAll("dr.a")}, 0},
		"a prefix across the rename":      {prefix, []string{"prod.a"}, []Binding{readsAll("pro")}, []Binding{reads("dr.a")}, 1},
		"a prefix that others will join":  {merged, []string{"eu.a"}, []Binding{readsAll("eu.")}, []Binding{reads("all.a")}, 1},
		"a topic that lost a collision":   {merged, []string{"eu.a"}, []Binding{reads("us.a"), deny(reads("us.a")), readsAll("us.")}, nil, 0},
		"a name that another may get":     {merged, []string{"eu.a"}, []Binding{reads("us.b"), deny(reads("us.c")), readsAll("us.")}, []Binding{deny(reads("all.c"))}, 0},
	} {
		w := world(t, scope(c.link, c.topics), nil, nil)
		now, _ := Translate(c.source, w, "migrate")
		if diff := cmp.Diff(texts(c.want), texts(now)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
		if got := w.skippedACLs(c.source, c.link); len(got) != c.reported {
			t.Errorf("%s: reported %v, want %d", name, got, c.reported)
		}
	}
}
