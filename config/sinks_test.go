package config

import (
	"maps"
	"strings"
	"testing"
)

func loadWithGroups(t *testing.T, groups string, env ...string) *Config {
	t.Helper()
	c, err := Load(Source{Env: env, Text: []byte(`clusters: {a: {brokers: ["a:1"]}, b: {brokers: ["b:1"]}}
links: [{name: dr, source: a, target: b, topics: {include: [copied]}, groups: {` + groups + `}}]`)})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestGroups_ConnectSinks(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		groups, env, configTopic string
		why                      string // part of the reason; "" is synced
	}{
		"default":                     {configTopic: "copied"},
		"unknown":                     {why: noSink},
		"config topic is not copied":  {configTopic: "other", why: noSink},
		"turned off":                  {groups: "connect_sinks: false", configTopic: "copied", why: sinksOff},
		"own list":                    {groups: "exclude: ['connect-.*']", configTopic: "copied", why: sinksOff},
		"own list in a variable":      {env: "LOCKSTEP_LINKS__0__GROUPS__EXCLUDE=connect-.*", configTopic: "copied", why: sinksOff},
		"own list, turned on":         {groups: "exclude: ['connect-.*'], connect_sinks: true", configTopic: "copied"},
		"own list without connect-.*": {groups: "exclude: []"},
		"another pattern":             {groups: "exclude: ['connect-.*', '.*s3'], connect_sinks: true", configTopic: "copied", why: `".*s3" matches`},
		"not included":                {groups: "include: [billing]", configTopic: "copied", why: "groups.include"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			link := loadWithGroups(t, c.groups, c.env).Links[0].WithSinks(func(string) string { return c.configTopic })
			f, err := link.WithSinks(func(string) string { return "" }).Groups.Filter()
			if err != nil {
				t.Fatal(err)
			}
			if why := f.Excludes("connect-s3"); (why == "") != (c.why == "") || !strings.Contains(why, c.why) {
				t.Errorf("the reason is %q, want %q", why, c.why)
			}
			if got := f.NeedsSink("connect-s3"); got != (c.why == noSink) {
				t.Errorf("NeedsSink = %t", got)
			}
		})
	}
}

func TestDigest_LacksConnectSinksAsOlderVersionsDo(t *testing.T) {
	t.Parallel()
	for _, groups := range []string{"", "exclude: [x]"} {
		if _, ok := loadWithGroups(t, groups).Digest()["links[dr].groups.connect_sinks"]; ok {
			t.Errorf("with groups {%s} the digest has the key", groups)
		}
	}
}

func loadRenaming(t *testing.T, topics, groups, backGroups string) *Config {
	t.Helper()
	return loadText(t, `clusters: {a: {brokers: ["a:1"]}, b: {brokers: ["b:1"]}}
links:
  - {name: dr, source: a, target: b, topics: {include: [configs, orders], `+topics+`}, groups: {`+groups+`}}
  - {name: back, source: b, target: a, reverse_of: dr, topics: {include: [configs, orders]}, groups: {`+backGroups+`}}`)
}

const (
	renamesAll     = "rename: 'a.{topic}'"
	renamesConfigs = "renames: [{match: configs, to: a.configs}]"
	renamesOrders  = "renames: [{match: orders, to: a.orders}]"
)

func TestGroups_SinksOfALinkThatRenames(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		topics, groups, backGroups string
		forth, back                string // why the sink is excluded
	}{
		"every topic":             {topics: renamesAll, forth: renamedSink, back: renamedSink},
		"the config topic":        {topics: renamesConfigs, forth: renamedSink, back: renamedSink},
		"another topic":           {topics: renamesOrders},
		"only groups":             {groups: "rename: '{group}.a'"},
		"turned on":               {topics: renamesAll, groups: "connect_sinks: true"},
		"turned on, with pattern": {topics: renamesConfigs, groups: "connect_sinks: true"},
		"turned on in reverse":    {topics: renamesAll, backGroups: "connect_sinks: true", forth: renamedSink},
		"turned off":              {topics: renamesAll, groups: "connect_sinks: false", forth: sinksOff, back: renamedSink},
	} {
		links := loadRenaming(t, c.topics, c.groups, c.backGroups).Links
		topic, group := "configs", "connect-s3"
		for i, want := range []string{c.forth, c.back} {
			f, err := links[i].WithSinks(func(string) string { return topic }).Groups.Filter()
			if err != nil {
				t.Fatal(err)
			}
			if why := f.Excludes(group); why != want || links[i].Groups.ConnectSinks && links[i].CopiesSinksOf(topic) != (want == "") {
				t.Errorf("%s, link %s: the reason is %q, want %q", name, links[i].Name, why, want)
			}
			topic, group = links[i].TargetTopic(topic), f.Target(group)
		}
	}
}

func TestDiff_ConnectSinksGivenBesideRenames(t *testing.T) {
	t.Parallel()
	for _, topics := range []string{renamesAll, renamesConfigs} {
		unset := loadRenaming(t, topics, "", "")
		for _, value := range []string{"true", "false"} {
			given := loadRenaming(t, topics, "connect_sinks: "+value, "")
			if got := Diff(unset, given); len(got) == 0 || got[0].Key != "links[dr].groups.connect_sinks" || got[0].New != value {
				t.Errorf("%s, %s: a reload sees %v", topics, value, got)
			}
			if !maps.Equal(unset.Digest(), given.Digest()) {
				t.Errorf("%s, %s: the digests differ", topics, value)
			}
		}
	}
}

func TestDigest_HasAlarmsOnlyWhenOff(t *testing.T) {
	t.Parallel()
	for groups, want := range map[string]bool{"": false, "alarms: true": false, "alarms: false": true} {
		if _, got := loadWithGroups(t, groups).Digest()["links[dr].groups.alarms"]; got != want {
			t.Errorf("with groups {%s} the digest has the key: %v", groups, got)
		}
	}
}
