package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
	"lockstep/internal/when"
)

// failedOverWithTail returns a node whose link has failed over, and left three records on the old source.
func failedOverWithTail(t *testing.T) *servicetest.Node {
	t.Helper()
	p := servicetest.Start(t, "  - {name: dr, source: a, target: b, topics: {include: [orders]}}\n"+
		"  - {name: dr-back, source: b, target: a, reverse_of: dr, topics: {include: [orders]}}\n")
	kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: "orders", Partitions: 1})
	kafkatest.Produce(t, p.Src, "orders", 0, kafkatest.Records(20, 1))
	p.Await("dr:orders/0 copying")
	lockstep(t).For(p).Want(ui.ExitOK, "failover", "run", "dr", "--yes", "--force")
	tail, _ := numbered("tail", 3)
	kafkatest.Produce(t, p.Src, "orders", 0, tail)
	return p
}

// exportedIn checks that dir has one export of three records, and that failback export prints it.
func exportedIn(t *testing.T, p *servicetest.Node, dir string, flags ...string) {
	t.Helper()
	found, _ := filepath.Glob(filepath.Join(dir, "*lockstep-tail-*"))
	if len(found) != 1 {
		t.Fatalf("%s has %q, want one export", dir, found)
	}
	want, err := os.ReadFile(found[0])
	if err != nil || strings.Count(string(want), `"value":"tail-`) != 3 {
		t.Fatalf("the export is %q, %v", want, err)
	}
	if out, errs, code := lockstep(t).Run(append([]string{"failback", "export", "dr", "-c", p.File}, flags...)...); code != ui.ExitOK || out != string(want) {
		t.Errorf("failback export: exit code %d, printed %q%s, want %q", code, out, errs, want)
	}
}

func TestFailbackExport_UsesTheDataDirectoryIfTheCurrentIsNotWritable(t *testing.T) {
	p := failedOverWithTail(t)
	gone := t.TempDir() // root ignores a directory's mode
	t.Chdir(gone)
	if err := os.Remove(gone); err != nil {
		t.Fatal(err)
	}
	data := filepath.Dir(p.File)
	if plan := lockstep(t).For(p).Want(ui.ExitOK, "failback", "plan", "dr", "-o", "json").Text(); !strings.Contains(plan, filepath.Join(data, "lockstep-tail-RUN.jsonl")) {
		t.Errorf("the plan does not name the file in %s:\n%s", data, plan)
	}
	lockstep(t).For(p).Want(ui.ExitOK, "failback", "run", "dr", "--quiet", "0.1", "--yes")
	exportedIn(t, p, data)
}

func TestFailbackExport_TheTailTopicExpires(t *testing.T) {
	t.Parallel()
	const topic, day = "lockstep.dr.tail", 24 * time.Hour
	for name, c := range map[string]struct {
		existing, retention string
		keeps               time.Duration
	}{
		"a new topic":         {retention: "2592000000", keeps: 30 * day},
		"an unlimited topic":  {existing: "-1", retention: "-1"},
		"an operator's topic": {existing: "172800000", retention: "172800000", keeps: 2 * day},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.Simulate(t, func(t *testing.T) {
				p, began := failedOverWithTail(t), time.Now().Truncate(time.Second)
				old, future := began.Add(-100*day), began.Add(100*day)
				for _, at := range []time.Time{old, future} {
					if err := p.Src.Admin().ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Timestamp: at}).FirstErr(); err != nil {
						t.Fatal(err)
					}
				}
				if c.existing != "" {
					kafkatest.Topic(t, p.Dst, kafkatest.TopicOptions{Name: topic, Partitions: 1, Configs: map[string]string{"retention.ms": c.existing}})
				}
				said := lockstep(t).For(p).Want(ui.ExitOK, "failback", "run", "dr", "--quiet", "0.1", "--yes", "--export", t.TempDir()).Text()
				status, _, _ := lockstep(t).Run("failback", "status", "dr", "-o", "json", "-c", p.File)
				var a api.FailoverRunAnswer
				if err := json.Unmarshal([]byte(status), &a); err != nil {
					t.Fatal(err)
				}
				until := a.Run.TailTopicExpires
				if from := until.Add(-c.keeps); until.IsZero() != (c.keeps == 0) || c.keeps > 0 && (from.Before(began) || from.After(time.Now())) {
					t.Errorf("the records expire at %s", until)
				}
				said = strings.Join(strings.Fields(said), " ")
				if strings.Contains(said, "keeps them") != (c.keeps > 0) || c.keeps > 0 && !strings.Contains(said, "keeps them until "+when.Text(until)) {
					t.Errorf("the result is: %s", said)
				}
				has, err := linktest.Dial(t, "b", p.Dst).DescribeTopic(t.Context(), topic)
				if got := has.Values(); err != nil || got["retention.ms"] != c.retention || (got["segment.ms"] == "86400000") != (c.existing == "") {
					t.Errorf("the topic has %v: %v", got, err)
				}
				var own []string
				for _, r := range kafkatest.Read(t, p.Dst, topic, 0, true) {
					last := r.Headers[len(r.Headers)-1]
					ofExport, unchanged := !r.Timestamp.Before(began) && !r.Timestamp.After(time.Now()), string(last.Value) == fmt.Sprint(r.Timestamp.UnixMilli())
					if c.keeps > 0 && !ofExport || c.keeps == 0 && !unchanged {
						t.Errorf("record %d has the timestamp %s", r.Offset, r.Timestamp)
					}
					own = append(own, last.Key+"="+string(last.Value))
				}
				if want := []string{fmt.Sprint("lockstep.timestamp=", old.UnixMilli()), fmt.Sprint("lockstep.timestamp=", future.UnixMilli())}; len(own) != 5 || !slices.Equal(own[3:], want) {
					t.Errorf("the records have %q, want the last two with %q", own, want)
				}
			})
		})
	}
}

func TestFailbackExport_ToANamedPlace(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p, dir := failedOverWithTail(t), t.TempDir()
		rejects := func(want string, args ...string) {
			t.Helper()
			if told := lockstep(t).For(p).Want(ui.ExitRefused, append([]string{"failback"}, args...)...).Text(); !strings.Contains(strings.Join(strings.Fields(told), " "), want) {
				t.Errorf("%v does not say %q:\n%s", args, want, told)
			}
		}
		rejects("no such file or directory; name another place with --export", "run", "dr", "--yes", "--export", filepath.Join(dir, "missing", "tail"))
		rejects("no failback of link dr has exported records", "export", "dr")
		lockstep(t).For(p).Want(ui.ExitOK, "failback", "run", "dr", "--quiet", "0.1", "--yes", "--export", dir)
		rejects("in topic lockstep.dr.tail", "export", "dr")
		exportedIn(t, p, dir, "--dir", dir)
	})
}
