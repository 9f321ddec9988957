package export

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"lockstep/internal/base/bucket"
	"lockstep/internal/base/recordjson"
	"lockstep/internal/feature/archive"
	"lockstep/internal/model"
)

// The names of the files are the only record of what was exported. The records of a range of offsets are written as one file for
// each of their days, and each name has the range and the number of these files. So a name says that the place has this day's
// records of the range, and a complete set of names says that the range need not be read again.

// day counts from 1970 in UTC.
type day int32

const (
	undated      day = -1
	millisPerDay     = 24 * 60 * 60 * 1000
	// hiveNull is the name by which Hive, Spark and DuckDB know a null.
	hiveNull = "__HIVE_DEFAULT_PARTITION__"
)

func dayOf(timestamp int64) day {
	if !recordjson.Dated(timestamp) {
		return undated
	}
	return day(timestamp / millisPerDay)
}

func (d day) String() string {
	if d == undated {
		return hiveNull
	}
	return time.UnixMilli(int64(d) * millisPerDay).UTC().Format(time.DateOnly)
}

// span is the offsets [from, to).
type span struct{ from, to int64 }

// spans are sorted and apart, once merged.
type spans []span

func (s spans) merged() (out spans) {
	slices.SortFunc(s, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	for _, next := range s {
		if n := len(out); n > 0 && next.from <= out[n-1].to {
			out[n-1].to = max(out[n-1].to, next.to)
		} else {
			out = append(out, next)
		}
	}
	return out
}

// skip returns the first offset from one on that is in no span.
func (s spans) skip(offset int64) int64 {
	if i := sort.Search(len(s), func(i int) bool { return s[i].to > offset }); i < len(s) && s[i].from <= offset {
		return s[i].to
	}
	return offset
}

// file is what a name says.
type file struct {
	topic     string
	day       day
	partition int32
	archive   string // the start of its id
	run       archive.RunID
	span
	days int // how many files the span has; 0 if they leave some of its records to earlier files
}

var (
	// legalTopic is Kafka's rule. It keeps the name of a topic from adding directories.
	legalTopic = regexp.MustCompile(`^[a-zA-Z0-9._-]{1,249}$`)
	fileName   = regexp.MustCompile(`^topic=([^/]+)/day=([^/]+)/p(\d{1,9})-(\w+)-r(\d{1,18})-(\d{19})-(\d{19})-(\d{1,9})\.\w+$`)
)

func (f file) name(format Format) string {
	return fmt.Sprintf("topic=%s/day=%s/p%d-%s-r%d-%019d-%019d-%d.%s", f.topic, f.day, f.partition, f.archive, f.run, f.from, f.to-1, f.days, format)
}

func parseName(name string) (f file, ok bool) {
	m := fileName.FindStringSubmatch(name)
	if m == nil {
		return f, false
	}
	number := func(i int) int64 { n, _ := strconv.ParseInt(m[i], 10, 64); return n } // checked below
	date, _ := time.Parse(time.DateOnly, m[2])
	f = file{m[1], dayOf(date.UnixMilli()), int32(number(3)), m[4], archive.RunID(number(5)), span{number(6), number(7) + 1}, int(number(8))}
	return f, f.from < f.to && f.name(Format(path.Ext(name)[1:])) == name
}

// exported is what the place has of a run.
type exported struct {
	whole spans
	ofDay map[day]spans // from sets that lack a file
}

// listExported reads the names of the files that earlier exports of this archive wrote.
func (e *exporter) listExported(ctx context.Context) error {
	sets := make(map[file][]day) // by a file without its day
	matched := e.Format != Parquet
	for o, err := range e.Into.List(ctx, "topic=", "") {
		if err != nil {
			return err
		}
		f, ok := parseName(o.Key)
		if ok && !matched && strings.HasSuffix(o.Key, "."+string(Parquet)) {
			matched = true
			if err := e.matchEarlierFiles(ctx, o); err != nil {
				return err
			}
		}
		if _, selected := slices.BinarySearch(e.Topics, f.topic); !ok || !selected {
			continue
		}
		if !strings.HasSuffix(o.Key, "."+string(e.Format)) {
			return model.Refused(fmt.Errorf("%s has an export in another format, such as %s: give that --format, or another place", e.Into, o.Key))
		}
		if d := f.day; f.archive == e.id {
			f.day = 0
			sets[f] = append(sets[f], d)
			e.result.EarlierFiles++
		}
	}
	for f, days := range sets {
		x, known := e.exported[f.run]
		if p := (partition{f.topic, f.partition}); !known {
			e.runsInPlace[p] = append(e.runsInPlace[p], f.run)
		}
		if len(days) == f.days {
			x.whole, days = append(x.whole, f.span), nil
		} else if x.ofDay == nil {
			x.ofDay = make(map[day]spans)
		}
		for _, d := range days {
			x.ofDay[d] = append(x.ofDay[d], f.span)
		}
		e.exported[f.run] = x
	}
	for run, x := range e.exported {
		for d, s := range x.ofDay {
			x.ofDay[d] = s.merged()
		}
		e.exported[run] = exported{x.whole.merged(), x.ofDay}
	}
	return nil
}

// matchEarlierFiles keeps the place's type of the column topic, since readers reject files whose types differ. A user who may not
// read the files gets the type that was asked for, or else that of the earliest releases.
func (e *exporter) matchEarlierFiles(ctx context.Context, first bucket.Object) error {
	found, err := topicColumnOf(ctx, e.Into, first)
	switch {
	case err != nil && e.TopicColumn == "":
		e.TopicColumn = TopicString
		e.notef("topic is a string in the new files; give --topic-column if that of the earlier ones differs: %v", err)
	case err != nil:
	case e.TopicColumn == "":
		e.TopicColumn = found
		if found == TopicString {
			e.notef("the files match those that an earlier release or --topic-column string wrote there, which pandas and pyarrow's read_table read only with partitioning=None")
		}
	case e.TopicColumn != found:
		return model.Refused(fmt.Errorf("%s has files in which topic is a %s, such as %s, and readers reject a mix: give --topic-column %s, or another place", e.Into, found, first.Key, found))
	}
	return nil
}
