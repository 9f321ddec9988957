package members

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/kafka"
)

const kafkaGo, oldPython, pythonNG = "segmentio/kafka-go", "kafka-python before 2.0.6", "kafka-python-ng"

var link = config.Link{Name: "dr", Topics: config.Topics{Include: []string{"orders"}}, Groups: config.Groups{Sync: true, Include: []string{"app"}}}

func TestLibraryOf(t *testing.T) {
	t.Parallel()
	for id, want := range map[string]string{
		"shop@pod-7 (github.com/segmentio/kafka-go)": kafkaGo, "kafka-python-1.4.7": oldPython, "kafka-python-2.0.5": oldPython, "kafka-python-2.0.3-dev": oldPython,
		"kafka-python-2.0.6": "kafka-python", "kafka-python-2.0.10": "kafka-python", "kafka-python-10.0.2": "kafka-python",
		"kafka-python-2.1.0": pythonNG, "kafka-python-2.2.0": pythonNG, "kafka-python-2.2.3": pythonNG,
		"kafka-python-2.1.1": "kafka-python", "kafka-python-2.2.4": "kafka-python", "kafka-python-2.2.10": "kafka-python", "kafka-python-2.2.21": "kafka-python",
		"consumer-app-1": "Java", "consumer-of-orders": "", "my-kafka-python-2.0.2": "", "": "",
	} {
		if got := libraryOf(id); got != want {
			t.Errorf("%q is %q, want %q", id, got, want)
		}
	}
}

func TestUpdate(t *testing.T) {
	t.Parallel()
	now := time.Unix(1e9, 0).UTC()
	left := func(at time.Time) *Group {
		return &Group{Topics: []string{"orders"}, Libraries: []string{kafkaGo}, Left: at}
	}
	vanished := func(at time.Time) *Group { g := left(at); g.Vanished = true; return g }
	active, longAgo := left(time.Time{}), now.Add(-time.Hour)
	in := func(state string) checkpoint.Picture {
		return checkpoint.Picture{Groups: map[string]checkpoint.Group{"app": {State: state}}}
	}
	reads := func(topic string, ids ...string) *kafka.Assigned {
		return &kafka.Assigned{Parts: []kafka.Part{{Topic: topic}}, ClientIDs: ids}
	}
	for name, c := range map[string]struct {
		stored    *Group
		listed    checkpoint.Picture
		described *kafka.Assigned
		want      *Group
	}{
		"upgraded":              {active, in("Stable"), reads("orders", "sarama", "x", "sarama"), &Group{Topics: []string{"orders"}, Libraries: []string{"", "IBM/sarama"}}},
		"rebalancing":           {active, in("PreparingRebalance"), &kafka.Assigned{ClientIDs: []string{"x"}}, active},
		"reads another topic":   {active, in("Stable"), reads("other", "x"), nil},
		"stopped":               {active, in("Empty"), nil, left(now)},
		"stopped long ago":      {left(longAgo), in("Empty"), nil, left(longAgo)},
		"started again":         {left(longAgo), in("Stable"), nil, active},
		"vanished":              {active, checkpoint.Picture{}, nil, vanished(now)},
		"vanished recently":     {vanished(now), checkpoint.Picture{}, nil, vanished(now)},
		"vanished long ago":     {vanished(longAgo), checkpoint.Picture{}, nil, nil},
		"deleted":               {left(now), checkpoint.Picture{}, nil, nil},
		"its coordinator fails": {active, checkpoint.Picture{Partial: errors.New("down")}, nil, active},
		"unreadable":            {left(longAgo), checkpoint.Picture{Failed: map[string]error{"app": errors.New("denied")}}, nil, left(longAgo)},
	} {
		described, want := map[string]kafka.Assigned{}, map[string]Group{}
		if c.described != nil {
			described["app"] = *c.described
		}
		if c.want != nil {
			want["app"] = *c.want
		}
		got := Update(link, map[string]Group{"app": *c.stored, "excluded": *active}, c.listed, described, now)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestMarkers_Findings(t *testing.T) {
	t.Parallel()
	reserve := map[string]int64{"orders": 1000}
	for name, c := range map[string]struct {
		Markers
		libraries []string
		want      string // the level, and a word of each remedy
	}{
		"no reader":              {want: ""},
		"other libraries":        {libraries: []string{"", "Java"}},
		"no fixed version":       {libraries: []string{kafkaGo, "Java"}, want: "warning drop link dr, twice"},
		"a fixed version":        {libraries: []string{oldPython}, want: "warning upgrade drop link dr, twice"},
		"a reverse link":         {Markers{Link: config.Link{Name: "back", ReverseOf: "dr"}}, []string{kafkaGo}, "warning drop link dr, twice"},
		"whole transactions":     {Markers{Link: config.Link{Transactions: config.TransactionsWhole}}, []string{kafkaGo}, "warning drop"},
		"a reserve":              {Markers{Link: config.Link{Name: "dr", Offsets: "preserve"}, Reserve: reserve, Avoidable: true}, []string{kafkaGo}, "warning drop --reserve link dr, twice shift"},
		"a reserve, no group":    {Markers{Reserve: reserve}, nil, "note"},
		"a reserve, unnamed":     {Markers{Reserve: reserve}, []string{"", "Java"}, "note"},
		"a reserve, all skip it": {Markers{Reserve: reserve}, []string{"Java"}, ""},
		"a few markers":          {Markers{Reserve: map[string]int64{"orders": 3}}, nil, ""},
	} {
		groups := map[string]Group{"elsewhere": {Topics: []string{"other"}, Libraries: []string{kafkaGo}}}
		if c.libraries != nil {
			groups["app"] = Group{Topics: []string{"orders"}, Libraries: c.libraries}
		}
		if c.Link.Name == "" {
			c.Link.Name = "dr"
		}
		c.Covers = func(topic string) bool { return topic == "orders" }
		var got []string
		for _, f := range c.Findings(groups) {
			got = append(got, fmt.Sprint(f.Level))
			for _, word := range []string{"upgrade", "drop", "--reserve", "link dr,", "twice", "shift"} {
				if strings.Contains(f.Remedy, word) {
					got = append(got, word)
				}
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestMarkers_WarningSaysWhenTheClientIDIsAmbiguous(t *testing.T) {
	t.Parallel()
	m := Markers{Link: link, Covers: func(string) bool { return true }}
	found := m.Findings(map[string]Group{"app": {Topics: []string{"orders"}, Libraries: []string{libraryOf("kafka-python-2.2.3")}}})
	if len(found) != 1 || !strings.Contains(found[0].Detail, "kafka-python of the same version skips markers") || !strings.Contains(found[0].Remedy, "upgrade to kafka-python 2.2.4") {
		t.Errorf("the findings are %+v", found)
	}
}

// The table is generated by running the libraries, so the warning says only what was measured.
func TestLibraries_AgreeWithTheManual(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/applications.md")
	if err != nil {
		t.Fatal(err)
	}
	shown, skipping := make(map[string]bool), make(map[string]bool)
	for _, row := range regexp.MustCompile("(?m)^\\| (\\S+) \\| ([\\d.]+) \\| `(.+?)` \\| (\\S+) \\|").FindAllStringSubmatch(string(page), -1) {
		name, version, skips := libraryOf(row[3]), row[1]+" "+row[2], row[4] == "yes"
		i := slices.IndexFunc(libraries, func(l library) bool { return l.name == name })
		if !strings.HasPrefix(name, row[1]) || libraries[i].delivers == skips {
			t.Errorf("%s skips markers: %v; its client id is taken for %q", version, skips, name)
		}
		shown[name], skipping[version] = true, skips
	}
	for _, l := range libraries {
		if !shown[l.name] || l.fixedIn != "" && !skipping[l.fixedIn] {
			t.Errorf("the manual lacks %s, or its fixed version %q", l.name, l.fixedIn)
		}
	}
}
