package support

import (
	"encoding/json"
	"slices"
	"testing"

	"lockstep/config"
)

func TestPrivateKeys_Exist(t *testing.T) {
	t.Parallel()
	for _, key := range privateKeys() {
		if !slices.ContainsFunc(config.Keys(), func(k config.Key) bool { return k.Path == key }) {
			t.Errorf("%s is no configuration key", key)
		}
	}
}

//lockstep:race
func TestRedactURLs(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`the token server https://idp/token?a=1&key=x is not reachable`: `the token server https://idp/token?[redacted] is not reachable`,
		`Get "http://ann:p@ss@proxy:3128/x": EOF`:                       `Get "http://[redacted]@proxy:3128/x": EOF`,
		`http://ann:pa?ss@proxy and s3://b?endpoint=http://a:b@c&key=x`: `http://[redacted] and s3://[redacted]`,
		`https://ann:pw@idp/#key`:                                       `https://[redacted]@idp/#[redacted]`,
		`by ann@ops at https://registry:8081/subjects; why?`:            `by ann@ops at https://registry:8081/subjects; why?`,
	} {
		encoded, _ := json.Marshal(text)
		var decoded string
		err := json.Unmarshal(redactURLs(encoded), &decoded)
		if got := string(redactURLs([]byte(text))); got != want || decoded != want || err != nil {
			t.Errorf("%s\n plain %s\n JSON  %s (%v)\n want  %s", text, got, decoded, err, want)
		}
	}
}

func TestRedactFault(t *testing.T) {
	t.Parallel()
	for fault, want := range map[string]string{
		`a.yaml:7: links[0].rules[2].keep: "x" is no expression`: "a.yaml:7: links[].rules[].keep",
		`a.yaml:3: clusters.primary.brokers[1]: "x" is no host`:  "a.yaml:3: clusters.*.brokers[]",
		`a.yaml:3: clusters.primary.sasl.hunter2: unknown key`:   "a.yaml:3",
		`a.yaml:3: clusters.hunter2: is not a section`:           "a.yaml:3: clusters.*",
		`LOCKSTEP_LOG__LEVEL: log.level: "x" is not allowed`:     "LOCKSTEP_LOG__LEVEL: log.level",
		`an error of another form with hunter2`:                  "configuration",
	} {
		if got := redactFault(fault); got != want {
			t.Errorf("%s: got %q, want %q", fault, got, want)
		}
	}
}
