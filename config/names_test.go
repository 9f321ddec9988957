package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const threeClusters = `
clusters:
  A: {brokers: ["a:9092"]}
  B: {brokers: ["b:9092"]}
  C: {brokers: ["c:9092"]}
links:
`

// flows returns prefixed links such as "AB" for all topics, each with its reverse link.
func flows(names ...string) string {
	text := threeClusters
	for _, n := range names {
		text += fmt.Sprintf("  - {name: %[1]s, source: %[2]c, target: %[3]c, topics: {include: ['.*'], rename: '%[2]c.{topic}'}, mirrormaker: {topics: true, policy: default}}\n"+
			"  - {name: %[1]s-back, source: %[3]c, target: %[2]c, reverse_of: %[1]s, topics: {include: ['.*']}}\n", n, n[0], n[1])
	}
	return text
}

// outcome says what a link makes of a source topic.
func outcome(l Link, topic string) string {
	switch ok, _ := l.Selects(topic); {
	case ok:
		return l.TargetTopic(topic)
	case l.CopiesHeartbeats(topic):
		return "heartbeats to " + l.TargetTopic(topic)
	}
	return ""
}

func TestPolicy_SelectsAndNames(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]map[string]string{
		"topics: {include: ['.*', heartbeats], rename: 'A.{topic}'}, mirrormaker: {topics: true, policy: default}": {
			"orders": "A.orders", "C.orders": "A.C.orders", "A.orders": "A.A.orders", "B.orders": "", "C.B.orders": "", "orders.B": "A.orders.B", "B.": "A.B.", "AB.x": "A.AB.x",
			"heartbeats": "heartbeats to A.heartbeats", "C.heartbeats": "heartbeats to A.C.heartbeats", "B.heartbeats": "", "C.B.heartbeats": "",
			"orders.heartbeats": "A.orders.heartbeats", "C.checkpoints.internal": "", "mm2x.internal": "", ".hidden": "", "app.internal": "A.app.internal",
		},
		"topics: {include: [orders], rename: 'A_{topic}'}, mirrormaker: {topics: true, policy: default, separator: _}": {
			"heartbeats": "heartbeats to A_heartbeats", "X_heartbeats": "heartbeats to A_X_heartbeats", "C.heartbeats": "", "B_heartbeats": "", "__heartbeats": "",
		},
		"topics: {include: ['.*'], rename: 'A.{topic}'}, mirrormaker: {topics: true, policy: default, skip: [heartbeat_copies]}": {"heartbeats": "", "C.heartbeats": ""},
		"topics: {include: ['.*']}, mirrormaker: {topics: true, policy: identity}": {
			"orders": "orders", "B.orders": "B.orders", "heartbeats": "heartbeats to A.heartbeats", "B.heartbeats": "", "device-heartbeats": "A.device-heartbeats", "B.device-heartbeats": "",
		},
		"topics: {include: ['.*'], rename: 'A{topic}'}, mirrormaker: {topics: true, policy: default, separator: ''}": {
			"orders": "Aorders", "Billing": "", "toB": "AtoB", "heartbeats": "heartbeats to Aheartbeats", "Bheartbeats": "", "Ccheckpointsinternal": "",
		},
		"topics: {include: [orders], rename: 'A{topic}'}, mirrormaker: {topics: true, policy: default, separator: ''}": {"heartbeats": ""},
		"topics: {include: ['.*']}, mirrormaker: {topics: true, policy: default, separator: ''}":                       {"orders": "orders", "heartbeats": ""},
		"topics: {include: ['.*'], rename: 'A.{topic}'}, mirrormaker: {topics: true}":                                  {"B.orders": "A.B.orders", "heartbeats": ""},
	} {
		l := loadText(t, threeClusters+"  - {name: dr, source: A, target: B, "+keys+"}").Links[0]
		for topic, name := range want {
			if got := outcome(l, topic); got != name {
				t.Errorf("%s: topic %s: %q, want %q", keys, topic, got, name)
			}
		}
	}
}

func TestPolicy_FlowsSettleWithoutCollisions(t *testing.T) {
	t.Parallel()
	for names, want := range map[string]string{
		"AB BA":             "A: B.t t; B: A.t t; C: t",
		"AC BC":             "A: t; B: t; C: A.t B.t t",
		"AB BC CA":          "A: C.B.t C.t t; B: A.C.t A.t t; C: B.A.t B.t t",
		"AB BA AC CA BC CB": "A: B.C.t B.t C.B.t C.t t; B: A.C.t A.t C.A.t C.t t; C: A.B.t A.t B.A.t B.t t",
	} {
		links := loadText(t, flows(strings.Fields(names)...)).Links
		topics := map[string][]string{"A": {"t"}, "B": {"t"}, "C": {"t"}}
		for range 5 {
			for _, l := range links {
				for _, topic := range topics[l.Source] {
					if dst := outcome(l, topic); l.ReverseOf == "" && dst != "" && !slices.Contains(topics[l.Target], dst) {
						topics[l.Target] = append(topics[l.Target], dst)
					}
				}
			}
		}
		var got []string
		for _, c := range slices.Sorted(maps.Keys(topics)) {
			got = append(got, c+": "+strings.Join(slices.Sorted(slices.Values(topics[c])), " "))
		}
		if diff := cmp.Diff(want, strings.Join(got, "; ")); diff != "" {
			t.Errorf("%s: %s", names, diff)
		}
		if found := Collisions(links, topics); len(found) > 0 {
			t.Errorf("%s: %v", names, found)
		}
	}
}

func TestReverse_RestoresTopicNames(t *testing.T) {
	t.Parallel()
	const reverse = "  - {name: back, source: B, target: A, reverse_of: dr, topics: {include: ['.*', __chosen], exclude: ['tmp.*']}}\n"
	for links, want := range map[string]map[string]string{
		"topics: {include: ['.*'], rename: 'A.{topic}'}}": {
			"A.orders": "orders", "A.A.orders": "A.orders", "orders": "", "A.": "", "A.tmp1": "", "A.heartbeats": "", "A.checkpoints.internal": "", "A.__x": "",
			"A.__chosen": "__chosen", "A.__consumer_offsets": "", "A.lockstep.back.state": "", "lockstep.dr.state": "",
		},
		"topics: {include: ['.*'], rename: 'x-{topic}-dr'}}":          {"x-orders-dr": "orders", "x-orders": "", "x-dr": ""},
		"topics: {include: ['.*']}, groups: {rename: 'dr-{group}'}}":  {"orders": "orders", "__chosen": "__chosen", "A.heartbeats": ""},
		"topics: {include: ['.*']}, mirrormaker: {policy: identity}}": {"orders": "orders", "A.my-heartbeats": "my-heartbeats", "my-heartbeats": "", "heartbeats": "", "A.heartbeats": ""},
		"topics: {include: ['.*'], rename: 'A_{topic}'}, mirrormaker: {policy: default, separator: _}}\n  - {name: up, source: C, target: A, topics: {include: [x], rename: 'C_{topic}'}}": {
			"A_orders": "orders", "A_B_orders": "", "A_C_x": "", "A_C_y": "C_y", "A_C_heartbeats": "", "A_checkpoints_internal": "",
		},
	} {
		c := loadText(t, threeClusters+reverse+"  - {name: dr, source: A, target: B, "+links)
		for topic, name := range want {
			got := outcome(c.Links[0], topic)
			if got != name {
				t.Errorf("%s: topic %s: %q, want %q", links, topic, got, name)
			}
			if src, ok := c.Links[0].SourceTopic(got); got != "" && (!ok || src != topic || c.Links[1].TargetTopic(got) != topic) {
				t.Errorf("%s: %s does not lead back to %s", links, got, topic)
			}
		}
	}
}

func TestReverse_RestoresGroupNames(t *testing.T) {
	t.Parallel()
	c := loadText(t, threeClusters+"  - {name: dr, source: A, target: B, topics: {include: [t]}, groups: {rename: 'dr-{group}'}}\n"+
		"  - {name: back, source: B, target: A, reverse_of: dr, topics: {include: [t]}, groups: {pipelines: [join]}}")
	f, err := c.Links[1].Groups.Filter()
	if err != nil {
		t.Fatal(err)
	}
	for group, want := range map[string]string{"dr-billing": "billing", "dr-dr-x": "dr-x", "billing": "", "dr-": "", "dr-connect-x": "", "dr-lockstep.x": ""} {
		if why := f.Excludes(group); (why == "") != (want != "") {
			t.Errorf("group %s: excluded because %q", group, why)
		}
		if src, _ := f.Source(want); want != "" && (f.Target(group) != want || src != group) {
			t.Errorf("group %s becomes %s, and %s comes from %s", group, f.Target(group), want, src)
		}
	}
	if !f.Pipeline("dr-join") || f.Pipeline("join") {
		t.Error("groups.pipelines is not matched against the original names")
	}
}

func TestMirrorMaker_SkipIsComparedByValue(t *testing.T) {
	t.Parallel()
	load := func(skip string) *Config {
		return loadText(t, threeClusters+"  - {name: dr, source: A, target: B, topics: {include: [t]}, mirrormaker: {topics: true, skip: ["+skip+"]}}")
	}
	if changes := Diff(load("heartbeats"), load("heartbeats")); len(changes) > 0 {
		t.Errorf("the same list differs: %v", changes)
	}
	if changes := Diff(load(""), load("heartbeats")); len(changes) != 1 {
		t.Errorf("changes: %v", changes)
	}
	if _, ok := load("").Digest()["links[dr].mirrormaker.skip"]; ok {
		t.Error("the default is in the digest, so nodes of the release would disagree")
	}
}
