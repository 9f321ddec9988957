package grants

import (
	"slices"
	"testing"

	"lockstep/config"
)

func TestNeeded_Renames(t *testing.T) {
	t.Parallel()
	c, err := config.Load(config.Source{Text: []byte(`
clusters: {a: {brokers: ["a:9092"]}, b: {brokers: ["b:9092"]}}
links:
  - name: dr
    source: a
    target: b
    topics: {include: &topics ['prod\..*', 'logs-.*', audit], rename: 'a.{topic}', renames: [{match: 'prod\.(.*)', to: 'dr.$1'}, {match: audit, to: trail}]}
  - {name: back, source: b, target: a, reverse_of: dr, topics: {include: *topics}}
`)})
	if err != nil {
		t.Fatal(err)
	}
	onA, onB := []Name{{"prod.", true}, {"logs-", true}, {"audit", false}}, []Name{{"dr.", true}, {"a.logs-", true}, {"trail", false}}
	if src, dst := topicsOf(c.Links[0]); !slices.Equal(src, onA) || !slices.Equal(dst, onB) {
		t.Errorf("the link needs %v and %v", src, dst)
	}
	if src, dst := topicsOf(c.Links[1]); !slices.Equal(src, onB) || !slices.Equal(dst, onA) {
		t.Errorf("the reverse link needs %v and %v", src, dst)
	}
}
