package archives_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/base/bucket"
	"lockstep/internal/base/recordjson"
	"lockstep/internal/feature/archive"
	"lockstep/internal/feature/archive/export"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/storetest"
)

func shown(b []byte) string {
	if b == nil {
		return "null"
	}
	return fmt.Sprintf("<%x>", b)
}

// january is a time in January 2026.
func january(day, hour int) time.Time { return time.Date(2026, 1, day, hour, 0, 0, 0, time.UTC) }

// write produces one batch to a topic's first partition.
func (v *vault) write(topic string, at time.Time, values ...string) {
	v.Helper()
	var records []*kgo.Record
	for _, value := range values {
		records = append(records, &kgo.Record{Key: []byte(value), Value: []byte(value), Timestamp: at})
	}
	kafkatest.Produce(v, v.src, topic, 0, records)
}

func (v *vault) export(exit int, into string, flags ...string) clitest.Output {
	v.Helper()
	return v.read(exit, "export", append([]string{"--into", into, "--format", "jsonl"}, flags...)...)
}

func (v *vault) exportedFiles(dir string) []string {
	files, err := filepath.Glob(filepath.Join(dir, "topic=*/day=*/*"))
	v.must(err)
	return files
}

// wantExported checks the values in exports as JSON Lines, and that each is in the directory of its topic and day.
func (v *vault) wantExported(want string, dirs ...string) {
	v.Helper()
	var got []string
	for _, dir := range dirs {
		for _, file := range v.exportedFiles(dir) {
			raw, err := os.ReadFile(file)
			v.must(err)
			for text := range strings.Lines(string(raw)) {
				var l recordjson.Line
				v.must(json.Unmarshal([]byte(text), &l))
				if got = append(got, *l.Value); !strings.Contains(file, "/topic="+l.Topic+"/day="+l.Time.Format(time.DateOnly)+"/") {
					v.Errorf("%s has %s", file, text)
				}
			}
		}
	}
	if diff := cmp.Diff(slices.Sorted(strings.FieldsSeq(want)), slices.Sorted(slices.Values(got))); diff != "" {
		v.Errorf("the exported values differ:\n%s", diff)
	}
}

func TestExport_DuckDBReadsEveryRecordExactly(t *testing.T) {
	t.Parallel()
	kafkatest.Long(t)
	v, src, _ := fakeVault(t)
	v.topic("odd", 2, "retention.ms=-1")
	records := []kafkatest.BatchRecord{
		{},
		{Key: []byte{}, Value: []byte{}},
		{Key: []byte{0xff, 0}, Value: []byte{0xc3, 0x28}},
		{Key: []byte("k\x00<é>\n"), Value: []byte(strings.Repeat("large ", 50_000))},
		{Value: []byte("null"), Headers: []kgo.RecordHeader{{Key: "a"}, {Key: "a", Value: []byte{}}, {Key: "", Value: []byte{0xfe}}, {Key: "\xff", Value: []byte("b")}}},
	}
	var want []string
	for _, c := range []struct {
		timestamp int64
		shown     string // the day, the time and the timestamp
	}{
		{january(5, 0).UnixMilli() - 1, "2026-01-04 1 %d 1767571199999 1767571199999"}, {0, "1970-01-01 1 %d 0 0"}, {-1, "None 1 %d None None"},
		{253402300799999, "9999-12-31 1 %d 253402300799999 253402300799999"}, {math.MaxInt64, "None 1 %d None 9223372036854775807"},
	} {
		b := kafkatest.NewBatch(-1, 0, 0, len(records)).At(c.timestamp)
		for i, r := range records {
			r.OffsetDelta = int32(i)
			b.Records[i] = r
			line := "odd " + fmt.Sprintf(c.shown, len(want)) + " " + shown(r.Key) + " " + shown(r.Value)
			for _, h := range r.Headers {
				line += " " + shown([]byte(h.Key)) + "=" + shown(h.Value)
			}
			want = append(want, line)
		}
		v.must(kerr.ErrorForCode(kafkatest.ProduceRaw(t, src, "odd", 1, b.Bytes()).ErrorCode))
	}
	v.archive()
	for _, format := range []string{"parquet", "jsonl"} {
		into := t.TempDir()
		v.export(0, into, "--format", format).Contains("wrote 25 records in 4 files")
		if diff := cmp.Diff(want, kafkatest.RunPython(t, "testdata/query.py", into, format)); diff != "" {
			t.Errorf("%s:\n%.3000s", format, diff)
		}
	}
}

func TestExport_PyArrowAndPandasReadIt(t *testing.T) {
	t.Parallel()
	kafkatest.Long(t)
	v, _, _ := fakeVault(t)
	into, ofStrings := t.TempDir(), t.TempDir()
	for day, topic := range []string{"orders", "users"} { // the second export continues the first
		v.topic(topic, 1, "retention.ms=-1")
		v.write(topic, january(day+1, 0), "a", "b")
		v.archive()
		v.export(0, into, "--format", "parquet")
		v.export(0, ofStrings, "--format", "parquet", "--topic-column", "string")
	}
	const records = "orders 2026-01-01 0 a, orders 2026-01-01 1 b, users 2026-01-02 0 a, users 2026-01-02 1 b"
	want := []string{records, records, "orders orders"}
	if diff := cmp.Diff(want, kafkatest.RunPython(t, "testdata/frames.py", into)); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]string{records, "string"}, kafkatest.RunPython(t, "testdata/dataset.py", ofStrings)); diff != "" {
		t.Error(diff)
	}
}

func TestExport_APlaceKeepsItsTopicColumn(t *testing.T) {
	t.Parallel()
	v, _, _ := fakeVault(t)
	v.topic("orders", 1, "retention.ms=-1")
	places := map[string]string{"string": t.TempDir(), "dictionary": t.TempDir()}
	for day := range 3 {
		v.write("orders", january(day+1, 0), "a")
		v.archive()
		for column, other := range map[string]string{"string": "dictionary", "dictionary": "string"} {
			if day == 1 {
				v.export(3, places[column], "--format", "parquet", "--topic-column", other).Contains("--topic-column " + column)
				v.export(0, places[column], "--format", "parquet")
			} else if out := v.export(0, places[column], "--format", "parquet", "--topic-column", column); strings.Contains(out.Stdout, "match") {
				t.Errorf("%s has a note: %s", column, out.Stdout)
			}
		}
	}
	for column, place := range places {
		var dictionaries []bool
		for _, file := range v.exportedFiles(place) {
			raw, err := os.ReadFile(file)
			v.must(err)
			dictionaries = append(dictionaries, bytes.Contains(raw, []byte("ARROW:schema")))
		}
		if !slices.Equal(dictionaries, slices.Repeat([]bool{column == "dictionary"}, 3)) {
			t.Errorf("with %s, the files have a dictionary: %v", column, dictionaries)
		}
	}
	v.export(2, t.TempDir(), "--topic-column", "text").Contains("neither dictionary nor string")
	lines := t.TempDir()
	v.export(0, lines, "--topic-column", "string")
	v.export(0, lines, "--topic-column", "dictionary").Contains("only to Parquet")
	v.wantExported("a a a", lines)
}

//lockstep:race
func TestExport_FollowsTheUmaskAndTheEarlierFiles(t *testing.T) {
	t.Parallel()
	v, _, _ := fakeVault(t)
	v.topic("orders", 1, "retention.ms=-1")
	v.write("orders", january(1, 0), "a")
	v.archive()
	home := t.TempDir()
	into, plainDir, plainFile := filepath.Join(home, "lake"), filepath.Join(home, "dir"), filepath.Join(home, "file")
	v.must(errors.Join(os.Mkdir(plainDir, 0o777), os.WriteFile(plainFile, nil, 0o666)))
	v.export(0, into, "--format", "parquet")
	files, err := filepath.Glob(filepath.Join(into, "*/*/*"))
	v.must(err)
	for name, plain := range map[string]string{into: plainDir, filepath.Dir(files[0]): plainDir, files[0]: plainFile} {
		got, err := os.Stat(name)
		want, plainErr := os.Stat(plain)
		if v.must(errors.Join(err, plainErr)); got.Mode() != want.Mode() {
			t.Errorf("%s has the mode %s, want %s", name, got.Mode(), want.Mode())
		}
	}
	raw, err := os.ReadFile(files[0])
	v.must(errors.Join(err, os.WriteFile(files[0], bytes.ReplaceAll(raw, []byte("ARROW:schema"), []byte("other:schema")), 0o600)))
	v.write("orders", january(2, 0), "b")
	v.archive()
	v.export(0, into, "--format", "parquet").Contains("an earlier release")
	files, _ = filepath.Glob(filepath.Join(into, "*/*/*"))
	if raw, err = os.ReadFile(files[1]); err != nil || bytes.Contains(raw, []byte("ARROW:schema")) {
		t.Errorf("the new file does not match the earlier one: %v", err)
	}
}

func TestExport_ToMinIO(t *testing.T) {
	kafkatest.Long(t)
	store := storetest.StartMinIO(t)
	for _, setting := range store.Env() {
		name, value, _ := strings.Cut(setting, "=")
		t.Setenv(name, value)
	}
	v, _, _ := fakeVault(t)
	v.topic("orders", 1, "retention.ms=-1")
	v.write("orders", january(1, 0), "a")
	v.write("orders", january(2, 0), "b")
	v.archive()
	v.export(0, store.URL("lake"), "--to", "2026-01-01").Contains("wrote 1 record")
	v.export(0, store.URL("lake")).Contains("wrote 1 record")
	copied := t.TempDir()
	for key, data := range store.Objects(t) {
		file := filepath.Join(copied, key)
		v.must(os.MkdirAll(filepath.Dir(file), 0o700))
		v.must(os.WriteFile(file, data, 0o600))
	}
	v.wantExported("a b", filepath.Join(copied, "lake"))
}

//lockstep:race
func TestExport_PeriodsAndRepeatsHoldEachRecordOnce(t *testing.T) {
	t.Parallel()
	v, src, _ := fakeVault(t)
	v.topic("orders", 2, "retention.ms=-1")
	v.write("orders", january(1, 23), "a")
	v.write("orders", january(2, 0), "b")
	v.produce("orders", 3, 1, kafkatest.ProduceOptions{Txn: kafkatest.Abort})
	v.write("orders", january(1, 22), "late")
	v.write("orders", january(3, 0), "c")
	v.archive()
	v.must(src.DeleteRecords("orders", 0, 7))
	v.archive()
	first, second, third := t.TempDir(), t.TempDir(), t.TempDir()
	v.export(0, first, "--to", "2026-01-01")
	v.wantExported("a", first)
	v.export(0, second, "--from", "2026-01-02", "--to", "2026-01-02")
	v.wantExported("b late", second)
	v.export(0, third, "--from", "2026-01-02", "--timezone", "Europe/Berlin")
	v.wantExported("a b late c", third)

	v.export(0, second).Contains("wrote 2 records")
	v.export(0, second).Contains("wrote 0 records")
	v.must(os.RemoveAll(filepath.Join(second, "topic=orders/day=2026-01-02")))
	v.write("orders", january(3, 1), "d")
	v.archive()
	v.export(0, second).Contains("wrote 2 records")
	v.wantExported("a b late c d", second)

	v.export(3, second, "--format", "parquet").Contains("another format")
	v.export(2, second, "--format", "csv").Contains("neither parquet nor jsonl")
	v.export(2, "").Contains("--into")
	v.export(2, second, "--from", "2026-01-03", "--to", "2026-01-01").Contains("is not after")
	v.export(3, second, "--topics", "none").Contains(`no topic matches "none"`)
}

// Files that are lost at random stand for exports that were killed at any point.
func TestExport_ResumesWithOtherPeriodsAndLittleMemory(t *testing.T) {
	t.Parallel()
	v, src, _ := fakeVault(t)
	v.topic("orders", 4, "retention.ms=-1")
	random, all := rand.New(rand.NewPCG(1, 2)), ""
	for p := range int32(4) {
		var records []*kgo.Record
		for i := range 40 {
			value := fmt.Sprintf("%d/%d", p, i)
			all, records = all+" "+value, append(records, &kgo.Record{Value: []byte(value), Timestamp: january(2, 3*i-random.IntN(20))})
		}
		kafkatest.Produce(t, src, "orders", p, records, kafkatest.ProduceOptions{BatchRecords: 4, Codec: "lz4"})
	}
	v.archive()
	text, err := os.ReadFile(v.key)
	v.must(err)
	key, err := archive.ParseKey(text)
	v.must(err)
	from, err := archive.Open(t.Context(), v.dir, key)
	v.must(err)
	run := func(dir string, p model.Period, memory int) export.Result {
		newest, err := from.Salvage(t.Context(), time.Time{})
		v.must(err)
		into, err := bucket.Open(t.Context(), dir, false)
		v.must(err)
		r, err := export.Run(t.Context(), export.Options{Archive: from, State: newest, Topics: []string{"orders"}, Period: p, Into: into,
			Format: export.JSONLines, Memory: memory}, new(export.Progress))
		v.must(err)
		return r
	}
	for range 2 {
		dirs, cut := []string{t.TempDir(), t.TempDir()}, january(2, random.IntN(100))
		if r := run(dirs[0], model.Period{}, 2000); r.Files < 20 {
			t.Errorf("%d records in %d files exceed the memory", r.Records, r.Files)
		}
		for _, file := range v.exportedFiles(dirs[0]) {
			if random.IntN(3) == 0 {
				v.must(os.Remove(file))
			}
		}
		run(dirs[0], model.Period{From: cut}, 5000)
		run(dirs[0], model.Period{}, 0)
		v.wantExported(all, dirs[0])
		v.must(os.RemoveAll(filepath.Join(dirs[0], "topic=orders")))
		run(dirs[0], model.Period{To: cut}, 0)
		run(dirs[1], model.Period{From: cut}, 0)
		v.wantExported(all, dirs...)
	}
}

//lockstep:race
func TestExport_AWrongTimestampEmptiesNoLaterPeriod(t *testing.T) {
	t.Parallel()
	v, _, _ := fakeVault(t)
	v.topic("orders", 1, "retention.ms=-1")
	v.write("orders", january(1, 0), "a")
	v.write("orders", time.Now().AddDate(100, 0, 0), "wrong")
	v.write("orders", january(2, 0), "b")
	v.archive()
	into := t.TempDir()
	v.export(0, into, "--to", "2026-01-02").Contains("the period ends at offset 1")
	v.wantExported("a", into)
	v.export(0, into, "--from", "2026-01-03", "--to", time.Now().Add(2*time.Hour).Format(time.RFC3339)).Contains("after the newest commit")
	v.wantExported("a wrong b", into)
}

func TestExport_HasDeletedAndRecreatedTopics(t *testing.T) {
	t.Parallel()
	for _, opts := range [][]kfake.Opt{nil, {kafkatest.WithoutTopicIDs()}} {
		v, src, _ := fakeVault(t, opts...)
		for _, values := range [][]string{{"a", "b"}, {"c", "d", "e"}, {"f"}} {
			v.must(src.CreateTopic("orders", 1, map[string]string{"retention.ms": "-1"}))
			v.write("orders", january(1, 0), values...)
			v.archive()
			v.must(src.DeleteTopic("orders"))
		}
		into := t.TempDir()
		v.archive()
		v.export(0, into, "--topics", "orders", "--from", "2026-01-01", "--to", "2026-01-01")
		v.export(0, into).Contains("wrote 0 records")
		v.wantExported("a b c d e f", into)
	}
}

func TestExport_NamesTheGapOfADeletedTopicWithoutRecords(t *testing.T) {
	t.Parallel()
	v, src, _ := fakeVault(t)
	v.topic("orders", 1)
	v.topic("users", 1)
	v.archive()
	v.produce("orders", 3, 1)
	v.must(src.DeleteRecords("orders", 0, 3))
	v.archive()
	v.must(src.DeleteTopic("orders"))
	v.archive()
	v.export(5, t.TempDir()).Says("orders/0: offsets 0 to 2 were deleted before they were archived")
}

func TestExport_OfATopicThatWasDeletedDuringACommit(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		deletedAt kmsg.Key
		behind    bool // in the commit before
		exit      int
		says      string
	}{
		"nothing is lost":                 {kmsg.ListOffsets, false, 0, "wrote 1 record"},
		"a listed record was not fetched": {kmsg.Fetch, false, 5, "incomplete: orders/0: read orders/0 at 1"},
		"it was behind already":           {kmsg.ListOffsets, true, 5, "incomplete: orders/0"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			v, src, _ := fakeVault(t)
			v.topic("orders", 1, "retention.ms=-1")
			v.topic("users", 1)
			v.write("orders", january(1, 0), "a")
			v.archive()
			if c.exit != 0 {
				v.write("orders", january(1, 0), "b")
			}
			if c.behind {
				denied := src.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "orders", Err: kerr.TopicAuthorizationFailed, Count: -1})
				v.run(5, "run", "--once", "-c", v.config)
				denied.Remove()
			}
			var deleted atomic.Bool
			src.ControlKey(c.deletedAt.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
				if !deleted.Swap(true) {
					src.SleepControl(func() { v.must(src.DeleteTopic("orders")) })
				}
				return nil, nil, false
			})
			v.archive()
			into := t.TempDir()
			v.export(c.exit, into).Says(c.says)
			v.wantExported("a", into)
		})
	}
}

func TestExport_HasWhatATopicGainedWhileItWasBehind(t *testing.T) {
	t.Parallel()
	v, src, _ := fakeVault(t)
	v.topic("orders", 2, "retention.ms=-1")
	v.write("orders", january(1, 0), "a")
	v.archive()
	v.topic("new", 2, "retention.ms=-1") // it is never complete
	v.write("new", january(1, 0), "b")
	v.write("orders", january(1, 0), "c")
	src.ControlKey(kmsg.ListOffsets.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		src.KeepControl()
		req := r.(*kmsg.ListOffsetsRequest)
		resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
		for _, topic := range req.Topics {
			out := kmsg.ListOffsetsResponseTopic{Topic: topic.Topic}
			for _, p := range topic.Partitions {
				o := kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition}
				if p.Partition == 1 {
					o.ErrorCode = kerr.TopicAuthorizationFailed.Code
				} else if p.Timestamp == -1 {
					o.Offset = map[string]int64{"new": 1, "orders": 2}[topic.Topic]
				}
				out.Partitions = append(out.Partitions, o)
			}
			resp.Topics = append(resp.Topics, out)
		}
		return resp, nil, true
	})
	v.run(5, "run", "--once", "-c", v.config)
	v.must(src.DeleteTopic("orders"))
	v.must(src.DeleteTopic("new"))
	v.archive()
	into := t.TempDir()
	v.export(5, into).Contains("incomplete: orders/1", "incomplete: new/1")
	v.wantExported("a b c", into)
}

//lockstep:race
func TestExport_APartitionThatWasArchivedTwiceHasEachRecordOnce(t *testing.T) {
	t.Parallel()
	v, src, _ := fakeVault(t)
	v.topic("users", 2, "cleanup.policy=compact", "delete.retention.ms=0", "retention.ms=-1")
	v.write("users", january(1, 0), "a", "b", "erased", "c")
	kafkatest.Produce(t, src, "users", 1, []*kgo.Record{{Key: []byte("d"), Value: []byte("d"), Timestamp: january(1, 0)}})
	v.archive()
	kafkatest.Produce(t, src, "users", 0, []*kgo.Record{{Key: []byte("erased"), Timestamp: january(1, 0)}})
	v.write("users", january(1, 0), "e")
	src.Compact()
	v.archive()
	into := t.TempDir()
	v.export(5, into).Contains("tombstones")
	v.wantExported("a b erased c d e", into)
}

func TestExport_AfterExpiry(t *testing.T) {
	t.Parallel()
	v, src, _ := fakeVault(t)
	v.topic("users", 1, "cleanup.policy=compact", "retention.ms=-1")
	v.topic("orders", 1, "retention.ms=-1")
	v.write("users", january(1, 0), "kept")
	v.write("orders", january(1, 0), "expired")
	w := v.writer(func(a *config.Archive) { a.KeepFor = config.Duration(500 * time.Millisecond) })
	v.must(w.Once(t.Context()))
	into := t.TempDir()
	v.export(0, into)
	v.must(src.DeleteRecords("orders", 0, 1))
	v.write("orders", january(2, 0), "new")
	kafkatest.Eventually(t, 20*time.Second, func() (bool, string) {
		v.must(w.Once(t.Context()))
		_, err := os.Stat(filepath.Join(v.dir, "log/000000000001"))
		return err != nil, "the first commit has not expired"
	})
	v.export(0, into).Contains("wrote 1 record")
	v.wantExported("kept expired new", into)
	into = t.TempDir()
	v.export(5, into, "--from", "2026-01-01").Contains("have expired")
	v.wantExported("kept new", into)
}

//lockstep:race
func TestExport_ReportsGapsAndDamage(t *testing.T) {
	t.Parallel()
	v, src, _ := fakeVault(t)
	v.topic("orders", 1, "retention.ms=-1")
	for i, value := range []string{"a", "b", "c"} {
		v.write("orders", january(i+1, 0), value)
		v.archive()
	}
	v.write("orders", january(4, 0), "lost")
	v.write("orders", january(5, 0), "d")
	v.must(src.DeleteRecords("orders", 0, 4))
	v.archive()
	v.export(5, t.TempDir(), "--from", "2026-01-04").Contains("offsets 3 to 3 were deleted")

	into, repair := t.TempDir(), v.damage(2)
	v.export(5, t.TempDir(), "--from", "2026-01-02").Contains("orders/0 is left out", "log/000000000002")
	v.export(5, into).Contains("offsets 1 to 1 are left out", "log/000000000002")
	v.wantExported("a c d", into)
	repair()
	v.export(0, into, "--to", "2026-01-02").Contains("wrote 1 record")
	v.wantExported("a b c d", into)

	into = t.TempDir()
	v.must(os.Remove(filepath.Join(v.dir, "log/000000000003")))
	v.export(5, into).Contains("some commits are left out", "log/000000000003")
	v.wantExported("a b d", into)
}
