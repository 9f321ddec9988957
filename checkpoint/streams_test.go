package checkpoint

import (
	"slices"
	"testing"
)

func TestMarkStreams(t *testing.T) {
	t.Parallel()
	topics := []string{"app-counts-changelog", "word-count-KSTREAM-AGGREGATE-0000000003-repartition", "bare-changelog", "other-store", "shared-x-changelog"}
	groups := map[string]Group{"new": {Type: TypeStreams}, "shared": {Type: TypeShare}}
	for _, name := range []string{"app", "word-count", "ap", "bare", "other", "app-counts"} {
		groups[name] = Group{Type: TypeClassic, Protocol: "consumer"}
	}
	MarkStreams(groups, slices.Values(topics))
	for name, g := range groups {
		if want := name == "app" || name == "word-count" || name == "new"; g.Streams != want {
			t.Errorf("group %s: Streams is %t, want %t", name, g.Streams, want)
		}
	}
}

func TestSyncer_MarksStreamsApplications(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.sides.put("src", "app", 0)
	if r.pass().Groups["app"].Streams {
		t.Error("a group without such topics is a Streams application")
	}
	r.lanes[Key{"app-counts-changelog", 0}] = standard(t)
	if !r.pass().Groups["app"].Streams {
		t.Error("a group with a changelog topic is no Streams application")
	}
}
