package config

import (
	"fmt"
	"io"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

// numbered joins n copies of a text, in each of which # is the copy's number.
func numbered(n int, text, separator string) string {
	items := make([]string, n)
	for i := range items {
		items[i] = strings.ReplaceAll(text, "#", fmt.Sprintf("%05d", i))
	}
	return strings.Join(items, separator)
}

// longList is a configuration whose ITEMS are size copies of item, or a tenth of that.
type longList struct {
	name, text, item string
	size             int
}

func longLists() []longList {
	const (
		registries = "clusters: {a: {brokers: ['a:1'], schema_registry: {url: 'http://a'}}, b: {brokers: ['b:1'], schema_registry: {url: 'http://b'}}}\n"
		link       = registries + "links:\n- name: dr\n  source: a\n  target: b\n  "
		all        = link + "topics: {include: ['.*']}\n  "
		staging    = all + "purpose: staging\n  "
		forth      = "{name: l#, source: a, target: b, topics: {include: [shop.t-#]}}"
		back       = "{name: r#, source: b, target: a, reverse_of: l#, topics: {include: [shop.t-#]}}"
	)
	return []longList{
		{"include", link + "topics: {include: [ITEMS]}", "shop.t-#", 50_000},
		{"prefixes", link + "topics: {include: [ITEMS]}", `'shop\.t-#.*'`, 10_000},
		{"suffixes", link + "topics: {include: [ITEMS]}", `'.*-#'`, 10_000},
		{"misspelt", link + "topics: {include: [ITEMS]}", "shop.x-#", 10_000},
		{"exclude", link + "topics: {include: ['.*'], exclude: [ITEMS]}", "shop.t-#", 10_000},
		{"wildcards", link + "topics: {include: ['.*'], exclude: [ITEMS]}", "'shop.x-#*'", 10_000},
		{"renames", link + "topics: {include: ['.*'], renames: [ITEMS]}", "{match: shop.t-#, to: copy-#}", 1000},
		{"groups", all + "groups: {include: [ITEMS], pipelines: [ITEMS]}", "shop.t-#", 10_000},
		{"excluded groups", all + "groups: {exclude: [ITEMS]}", "shop.t-#", 10_000},
		{"configs", all + "configs: {exclude: [ITEMS]}", "shop.t-#", 10_000},
		{"subjects", link + "topics: {include: ['shop.*']}\n  schemas: {sync: true, include: [ITEMS], rewrite_values: [ITEMS]}", "shop.t-#", 10_000},
		{"merge_topics", all + "merge_topics: [ITEMS]", "{topics: [shop.t-#], merge: 'off'}", 1000},
		{"merge_ignores", all + "merge_ignores: [ITEMS]", "shop.t-#", 10_000},
		{"unmasked", staging + "unmasked: [ITEMS]", "shop.t-#", 10_000},
		{"repartition", staging + "repartition: [ITEMS]", "shop.t-#", 10_000},
		{"rules", staging + "unmasked: ['.*']\n  rules: [ITEMS]", "{topics: [shop.t-#], sample: 0.5}", 1000},
		{"topics of a rule", staging + "unmasked: ['.*']\n  rules: [{topics: [ITEMS], sample: 0.5}]", "shop.t-#", 10_000},
		{"masks", staging + "rules: [{topics: [t], strict: true, allow: [key as any], mask: [ITEMS]}]", "{field: value.f#, with: remove}", 200},
		{"allow", staging + "rules: [{topics: [t], strict: true, allow: [key as any, ITEMS]}]", "value.f#", 990},
		{"links", registries + "links: [ITEMS]", forth, 1000},
		{"reverse links", registries + "links: [ITEMS]", forth + ", " + back, 100},
		{"clusters", "clusters: {a: {brokers: ['a:1']}, b: {brokers: ['b:1']}, ITEMS}\n" + "links: [" + strings.ReplaceAll(forth, "#", "") + "]", "c#: {brokers: ['c#:1']}", 990},
		{"brokers", "clusters: {a: {brokers: [ITEMS]}, b: {brokers: [ITEMS], tls: {}}}\n" + "links: [" + strings.ReplaceAll(forth, "#", "") + "]", "'@-#:1'", 10_000},
		{"archives", registries + "archives: [ITEMS]", "{name: v#, source: a, url: 's3://b/#', encryption: none, topics: {include: [t]}}", 1000},
		{"archived topics", registries + "archives: [{name: v, source: a, url: 's3://b', encryption: none, topics: {include: [ITEMS]}}]", "shop.t-#", 10_000},
	}
}

// use loads the configuration with n items, prints and compares it, and matches n names against its first link or archive.
func (l longList) use(t *testing.T, n int) {
	t.Helper()
	text := l.text
	for _, host := range []string{"a", "b"} {
		text = strings.Replace(text, "ITEMS", numbered(n, strings.ReplaceAll(l.item, "@", host), ", "), 1)
	}
	c, err := Load(Source{File: "f", Text: []byte(text), ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	if err := c.WriteYAML(io.Discard); err != nil || len(Diff(c, c)) > 0 || len(c.Digest()) == 0 {
		t.Fatalf("the configuration cannot be printed, or differs from itself: %v", err)
	}
	names := strings.Fields(numbered(n, "shop.t-#", " "))
	Collisions(c.Links, map[string][]string{"a": names})
	if len(c.Links) > 0 {
		matchAll(t, c.Links[0], names)
	} else {
		matchAll(t, c.Archives[0].Selection(), names)
	}
}

func matchAll(t *testing.T, l Link, names []string) {
	t.Helper()
	groups, groupsErr := l.Groups.Filter()
	syncs, configsErr := l.Configs.Filter()
	if groupsErr != nil || configsErr != nil {
		t.Fatal(groupsErr, configsErr)
	}
	merging := l.Merging()
	for _, name := range names {
		l.Selects(name)
		l.SourceTopic(l.TargetTopic(name))
		l.Repartitions(name)
		groups.Excludes(name)
		groups.Pipeline(name)
		syncs(name)
		merging.Largest(name)
		merging.Ignores(name)
	}
	l.Unmatched(names)
	l.SelectionWarnings(names)
}

// growth returns what a counter gains with a tenth of n items, and with n.
func (l longList) growth(t *testing.T, n int, counter func() float64) (small, large float64) {
	t.Helper()
	runtime.GC()
	start := counter()
	l.use(t, n/10)
	small = counter() - start
	runtime.GC()
	start = counter()
	l.use(t, n)
	return small, counter() - start
}

// It is not parallel, since it counts the allocations of the process.
func TestLongLists_AllocateInProportion(t *testing.T) {
	kafkatest.NoRace(t)
	allocated := func() float64 {
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return float64(m.TotalAlloc)
	}
	for _, l := range longLists() {
		if small, large := l.growth(t, min(l.size, 200), allocated); large > 15*small {
			t.Errorf("%s: ten times the items allocate %.0f times the bytes", l.name, large/small)
		}
	}
}

func TestLongLists_Cost(t *testing.T) {
	kafkatest.Long(t)
	seconds := func() float64 {
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
			t.Fatal(err)
		}
		return time.Duration(u.Utime.Nano() + u.Stime.Nano()).Seconds()
	}
	worst := 0.0
	for _, l := range longLists() {
		small, large := l.growth(t, l.size, seconds)
		t.Logf("%s: %.3f s for %d items, %.3f s for %d", l.name, small, l.size/10, large, l.size)
		worst = max(worst, large)
	}
	kafkatest.Measure(t, "long_list_cpu_seconds", worst)
}
