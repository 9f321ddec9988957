package config

import (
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
