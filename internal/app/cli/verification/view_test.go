package verification

import (
	"strings"
	"testing"
	"time"

	"lockstep/verify"
)

func TestOptions_ReadsAndRejectsFlags(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 1, 31, 8, 0, 0, 0, time.UTC)
	all := func(string) bool { return true }
	good := flags{since: "24h", sample: "0.5%", maxBytes: "1GiB", maxRate: "2MB/s"}
	o, err := good.options(all, now)
	if err != nil || !o.Since.Equal(now.Add(-24*time.Hour)) || o.Sample != 0.005 || o.MaxBytes != 1<<30 || o.BytesPerSecond != 2e6 {
		t.Errorf("%+v, %v", o, err)
	}
	for _, c := range []struct {
		change func(*flags)
		want   string
	}{
		{func(f *flags) { f.topics = []string{""} }, "--topics has an empty name"},
		{func(f *flags) { f.since = "" }, "--since"},
		{func(f *flags) { f.since = "2026-01-30 08:00" }, "has no zone"},
		{func(f *flags) { f.since = "2026-02-01T08:00:00Z" }, "in the future"},
		{func(f *flags) { f.sample = "0.5" }, "want a percentage"},
		{func(f *flags) { f.sample = "NaN%" }, "want a percentage"},
		{func(f *flags) { f.sample = "101%" }, "want a percentage"},
		{func(f *flags) { f.maxBytes = "0" }, "--max-bytes: want more than 0"},
		{func(f *flags) { f.maxRate = "fast" }, "--max-rate"},
	} {
		bad := good
		c.change(&bad)
		if _, err := bad.options(all, now); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v, want %q", bad, err, c.want)
		}
	}
}

func TestWriteReport_JoinsThePartitionsOfATopic(t *testing.T) {
	t.Parallel()
	lag := []verify.NotCompared{{Reason: verify.NotCopiedYet, Source: verify.Range{From: 10, To: 15}, Detail: "not copied yet"}}
	counts := verify.Counts{Missing: 2, Changed: 3}
	r := verify.Report{Counts: counts, Lanes: []verify.Lane{
		{Topic: "orders", Records: 1000, NotCompared: lag},
		{Topic: "orders", Partition: 1, Records: 500, NotCompared: lag, Counts: counts, Findings: []verify.Finding{
			{Kind: verify.Missing, Records: 2, Source: verify.Range{From: 4, To: 6}, Target: verify.Range{From: 3, To: 3}},
			{Kind: verify.Changed, Records: 1, Source: verify.Range{From: 8, To: 9}, Target: verify.Range{From: 5, To: 6}, Fields: []string{"value"}},
		}},
		{Topic: "users", Error: "no ACL", NotCompared: lag},
	}}
	const want = `TOPIC   PARTITIONS  EQUAL RECORDS  RESULT
orders  2           1,500          2 missing, 3 changed
users   1           0              incomplete

PARTITION  FINDING          RECORDS  SOURCE OFFSETS  TARGET OFFSETS
orders/1   missing          2        4-5             none (at 3)
orders/1   changed (value)  1        8               5
and 2 records more; -o json lists up to 100 findings for each partition

Errors:
  - users/0: no ACL

Not compared:
  - orders, 2 partitions, 10 source offsets: not copied yet
  - users/0, source offsets 10-14: not copied yet

`
	var got strings.Builder
	if err := writeReport(&got, r); err != nil || got.String() != want {
		t.Errorf("%v:\n%s\nwant:\n%s", err, got.String(), want)
	}
}
