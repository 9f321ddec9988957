package e2e

import (
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// Real Debezium captures two PostgreSQL tables. Its events go to staging as Connect's JSON and as Avro, under suggested rules and
// under masks alone.
func TestStaging_DebeziumLeaksNothingAndStaysReadable(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	converters := kafkatest.NewJavaConverters(t)
	inJSON := &shop{src: src, dst: dst, prefix: captureShop(t, src), format: "json", payload: ".payload", consumer: converters.ReadConnectJSON}
	inJSON.events = inJSON.read(t, src, inJSON.prefix)
	for _, s := range []*shop{inJSON, inJSON.inAvro(t, converters)} {
		t.Run(s.format+" with suggested rules", s.testSuggestedRules)
		t.Run(s.format+" with masks alone", s.testMasksAlone)
	}
}

// shop is the tables' topics in one format.
type shop struct {
	src, dst *kafkatest.Cluster
	prefix   string // of the source's topics
	format   string
	payload  string // what follows key and value in a mask's path
	registry string // the source's setting
	consumer func(testing.TB, []*kgo.Record) []*kgo.Record
	events   map[string][]changeEvent // on the source, by table
}

// inAvro writes the same events to other topics.
func (s *shop) inAvro(t *testing.T, converters *kafkatest.Java) *shop {
	registry := kafkatest.NewRegistry(t, kafkatest.RegistryOptions{}).RegistryClient
	avro := &shop{src: s.src, dst: s.dst, prefix: "avro." + s.prefix, format: "avro", events: s.events,
		registry: fmt.Sprintf(", schema_registry: {url: %q}", registry.URL),
		consumer: func(t testing.TB, records []*kgo.Record) []*kgo.Record {
			return kafkatest.ReadAvroInPython(t, registry, records)
		}}
	createShopTopics(t, s.src, avro.prefix)
	for table := range shopOps {
		records := kafkatest.Read(t, s.src, s.prefix+table, 0, true)
		for _, r := range records {
			r.Topic = avro.prefix + table
		}
		kafkatest.Produce(t, s.src, avro.prefix+table, 0, converters.ConnectJSONToAvro(t, registry, records))
	}
	if diff := cmp.Diff(s.events, avro.read(t, s.src, avro.prefix)); diff != "" {
		t.Fatalf("the events differ (-JSON +Avro):\n%s", diff)
	}
	return avro
}

var realisticCell = regexp.MustCompile(`^"([A-Z][a-z]+ [A-Z][a-z]+-[A-Z]|\+44 7\d{3} \d{6})"$`)

func (s *shop) testSuggestedRules(t *testing.T) {
	c, mirrors := s.link(t, "suggested.")
	suggested := lockstep(t, "rules", "suggest", c.links[0].name, "-c", c.write(t)).want(t, 0)
	svc := serviceWithRules(t, c, strings.Split(suggested.stdout, "\n")...)
	tested := svc.command("rules", "test", svc.link()).want(t, 0)
	copied := svc.once(0)
	verified := svc.command("verify").want(t, 0)

	s.wantNoLeak(t, svc, mirrors, suggested, tested, copied, verified)
	for _, cell := range s.arrived(t, mirrors, shopOps) {
		switch cell.column {
		case "id", "customer_id", "tier", "visits", "attempts", "active":
			if cell.is != cell.was {
				t.Errorf("a useful value is lost: %+v", cell)
			}
		case "birth_date": // a number, which the search cannot find
			was, _ := strconv.Atoi(cell.was)
			if !parsesAs(cell.is, func(day int) bool { return day != was && was-30 <= day && day <= was+30 }) {
				t.Errorf("not shifted: %+v", cell)
			}
		case "name", "phone":
			if cell.was != "null" && !realisticCell.MatchString(cell.is) {
				t.Errorf("not realistic: %+v", cell)
			}
		}
	}
}

func (s *shop) testMasksAlone(t *testing.T) {
	c, mirrors := s.link(t, "hashed.")
	svc := serviceWithRules(t, c, "rules:", s.hashEveryColumn("customers"), s.hashEveryColumn("logins"))
	svc.start().copied(s.src, s.prefix+"logins")
	svc.stopsAs(s.prefix+"customers", 0, "unreadable")
	shown := svc.command("lanes", "show", svc.link()+":"+laneKey(s.prefix+"customers", 0)).want(t, 0).says(t, "value"+s.payload+".after.email")
	svc.stop()

	s.wantNoLeak(t, svc, mirrors, shown)
	for _, cell := range s.arrived(t, mirrors, map[string]string{"customers": opsBeforeRename, "logins": shopOps["logins"]}) {
		mayStay := cell.was == "null" || cell.was == "0" || cell.was == `"free"` // an enum gets its first value
		if (cell.is == cell.was && !mayStay) || (cell.is == "null") != (cell.was == "null") {
			t.Errorf("not hashed: %+v", cell)
		}
	}
}

// link returns a staging link without rules, and the prefix of its mirrors.
func (s *shop) link(t *testing.T, rename string) (c conf, mirrors string) {
	c = linkBetween(s.src, s.dst, []string{s.prefix + "customers", s.prefix + "logins"}, "purpose: staging")
	c.primaryMore, c.links[0].renames = s.registry, "[{match: '(.*)', to: '"+rename+"$1'}]"
	for table := range shopOps {
		whole.tidy.note(t, rename+s.prefix+table)
	}
	return c.complete(t), rename + s.prefix
}

// serviceWithRules adds a mask key and lines of YAML to the link.
func serviceWithRules(t *testing.T, c conf, lines ...string) *service {
	c.links[0].more = slices.Concat(c.links[0].more, []string{"mask_key: file:" + newMaskKey(t)}, lines)
	return newService(t, c)
}

// hashEveryColumn returns a rule for the columns that the table had in the snapshot.
func (s *shop) hashEveryColumn(table string) string {
	var masks []string
	hash := func(path string, row tableRow) {
		for _, column := range slices.Sorted(maps.Keys(row)) {
			masks = append(masks, "{field: "+path+"."+column+", with: hash}")
		}
	}
	first := s.events[table][0]
	hash("key"+s.payload, first.Key)
	hash("value"+s.payload+".before", first.After)
	hash("value"+s.payload+".after", first.After)
	return fmt.Sprintf("- {topics: ['%s'], format: %s, strict: true, allow: [key as any, value as any, headers as any], mask: [%s]}", exactly(s.prefix+table), s.format, strings.Join(masks, ", "))
}

// read has the real consumer read every key and value.
func (s *shop) read(t *testing.T, c *kafkatest.Cluster, prefix string) map[string][]changeEvent {
	t.Helper()
	events := map[string][]changeEvent{}
	for table := range shopOps {
		events[table] = changeEvents(t, s.consumer(t, kafkatest.Read(t, c, prefix+table, 0, false)))
	}
	return events
}

// arrived checks that the mirrors have these events and that an application can use them, and returns their values.
func (s *shop) arrived(t *testing.T, mirrors string, ops map[string]string) (cells []copiedCell) {
	t.Helper()
	for table, events := range s.read(t, s.dst, mirrors) {
		if got := opsOf(events); got != ops[table] {
			t.Fatalf("the mirror of %s has the events %s, want %s", table, got, ops[table])
		}
		for i, e := range events {
			if was := s.events[table][i]; e.Time != was.Time || e.Source != was.Source || len(e.Before) != len(was.Before) || len(e.After) != len(was.After) {
				t.Errorf("event %d of %s has another time, table or set of columns than on the source", i, table)
			}
		}
		cells = append(cells, copiedCells(s.events[table], events)...)
	}
	for _, cell := range cells {
		if !fitsColumn(cell.column, cell.is) {
			t.Errorf("not of the column's type: %+v", cell)
		}
	}
	wantJoinable(t, cells, "email")
	wantJoinable(t, cells, "id", "customer_id")
	return cells
}

// wantJoinable checks that values of the columns are equal on the target exactly if they are on the source.
func wantJoinable(t *testing.T, cells []copiedCell, columns ...string) {
	t.Helper()
	cells = slices.DeleteFunc(slices.Clone(cells), func(c copiedCell) bool { return !slices.Contains(columns, c.column) })
	for i, a := range cells {
		for _, b := range cells[:i] {
			if (a.was == b.was) != (a.is == b.is) {
				t.Errorf("a join has another result on the target: %+v and %+v", a, b)
				return
			}
		}
	}
}

// wantNoLeak searches the target's log files and Lockstep's own files and output, and shows that the search finds what is there.
func (s *shop) wantNoLeak(t *testing.T, svc *service, mirrors string, commands ...result) {
	t.Helper()
	dir := func(c *kafkatest.Cluster, topic string) string { return filepath.Join(c.DataDir(1), topic+"-0") }
	source, staging := map[string][]byte{}, contentsBelow(t, dir(s.dst, stateTopic(svc.link())), svc.logs, svc.conf.dataDir)
	for table := range shopOps {
		original, mirror := contentsBelow(t, dir(s.src, s.prefix+table)), contentsBelow(t, dir(s.dst, mirrors+table))
		if placeOf("__debezium.oldkey", original) == "" || placeOf(table, mirror) == "" {
			t.Errorf("the search finds no key header in %s, or not the table's name in its mirror", table)
		}
		maps.Copy(source, original)
		maps.Copy(staging, mirror)
	}
	for i, r := range commands {
		staging[fmt.Sprint("the output of command ", i)] = []byte(r.stdout + r.stderr)
	}
	for _, text := range shopPlanted {
		if placeOf(text, source) == "" {
			t.Errorf("the search does not find %s on the source", text)
		}
		if place := placeOf(text, staging); place != "" {
			t.Errorf("%s is in %s", text, place)
		}
	}
}
